import { runCliFast } from '../support/cli/built-cli.ts';
import { runCli } from '../support/cli/process.ts';
import { defineCertificateTests } from '../support/connections/certificate-tests.ts';

defineCertificateTests(runCliFast, runCli);
