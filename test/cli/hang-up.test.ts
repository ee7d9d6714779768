import { defineHangUpTests } from '../support/cli/hang-up-tests.ts';
import { TUNED_CLI_COMMAND } from '../support/cli/process.ts';

defineHangUpTests(TUNED_CLI_COMMAND);
