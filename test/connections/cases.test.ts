import { TUNED_CLI_COMMAND } from '../support/cli/process.ts';
import { defineConnectionTests } from '../support/connections/cases/connection-tests.ts';

defineConnectionTests({ command: TUNED_CLI_COMMAND, isExecutable: false });
