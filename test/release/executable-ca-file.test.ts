import path from 'node:path';
import { runCli } from '../support/cli/process.ts';
import { defineCaFileTests } from '../support/etcd/ca-file-tests.ts';

const command = [path.resolve('dist/flannel-bigip')] as const;

defineCaFileTests((args, options) => runCli(args, { ...options, command }));
