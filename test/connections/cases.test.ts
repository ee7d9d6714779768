import { TUNED_CLI_COMMAND } from '../support/cli/process.ts';
import { defineConnectionTests } from '../support/connections/cases/connection-tests.ts';
import { defineDoctorTests } from '../support/connections/cases/doctor-tests.ts';

const form = { command: TUNED_CLI_COMMAND, isExecutable: false };
defineConnectionTests(form);
defineDoctorTests(form);
