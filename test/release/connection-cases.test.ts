import path from 'node:path';
import { describe } from 'vitest';
import { CLI_COMMAND } from '../support/cli/process.ts';
import { defineConnectionTests } from '../support/connections/cases/connection-tests.ts';

describe('the npm build', () =>
  defineConnectionTests({ command: CLI_COMMAND, isExecutable: false }));

describe('the executable', () =>
  defineConnectionTests({ command: [path.resolve('dist/flannel-bigip')], isExecutable: true }));
