import path from 'node:path';
import { describe } from 'vitest';
import { CLI_COMMAND } from '../support/cli/process.ts';
import { defineConnectionTests } from '../support/connections/cases/connection-tests.ts';
import { defineDoctorTests } from '../support/connections/cases/doctor-tests.ts';

describe.each([
  ['the npm build', { command: CLI_COMMAND, isExecutable: false }],
  ['the executable', { command: [path.resolve('dist/flannel-bigip')], isExecutable: true }],
] as const)('%s', (_, form) => {
  defineConnectionTests(form);
  defineDoctorTests(form);
});
