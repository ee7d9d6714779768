import { describe } from 'vitest';
import { testFullDisk } from '../support/cli/full-disk.ts';
import { CLI_COMMAND } from '../support/cli/process.ts';

describe('on a full disk', () => testFullDisk(CLI_COMMAND));
