import { runBuiltCli } from '../support/cli/built-cli.ts';
import { defineCaFileTests } from '../support/etcd/ca-file-tests.ts';

defineCaFileTests(runBuiltCli);
