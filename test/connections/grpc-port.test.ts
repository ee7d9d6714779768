import { runCliFast } from '../support/cli/built-cli.ts';
import { defineGrpcPortTests } from '../support/connections/grpc-port-tests.ts';

defineGrpcPortTests(runCliFast);
