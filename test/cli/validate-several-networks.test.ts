import { expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const RULE = 'bigip-outside-network';
const HINT = 'Give each network its subnet';
const BOTH_SUBNETS = '10.70.200.0/24,10.80.200.0/24';

const config = (network: string, length = 16) =>
  `{"Network":"${network}.0.0/${length}","SubnetMax":"${network}.199.0","Backend":{"Type":"vxlan"}}`;

const FILES = {
  'a.json': config('10.70'),
  'b.json': config('10.80'),
  'wide.json': config('10.64', 11),
  'map.json': JSON.stringify({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'kube-flannel-cfg' },
    data: { 'net-conf.json': '{"Network":"10.80.0.0/16","Backend":{"Type":"vxlan"}}' },
  }),
  'setup.sh': `#!/bin/sh
prod() { etcdctl put /prod/network/config '${config('10.70')}'; }
staging() { etcdctl put /staging/network/config '${config('10.80')}'; }
`,
};

const validate = (args: string, subnets: string) =>
  runBuiltCli(['validate', '--strict', ...args.split(' '), '--bigip-subnet', subnets], {
    cwd: temporaryFolder(FILES),
  });

it.each(['setup.sh', 'a.json b.json', `setup.sh --ignore ${RULE}`])(
  'passes %s if each network has its subnet',
  async (args) => {
    expect(await validate(args, BOTH_SUBNETS)).toEndWith(0, { stdout: ['0 warnings'] });
  },
);

it.each([
  ['a network has no subnet', 'setup.sh', '10.70.200.0/24', 1],
  ['a subnet is mistyped', 'setup.sh', '10.70.200.0/24,10.81.200.0/24', 3],
  ['a third subnet is mistyped', 'setup.sh', `${BOTH_SUBNETS},10.81.200.0/24`, 2],
  ['the other network overlaps this one', 'a.json wide.json', BOTH_SUBNETS, 1],
])('keeps the error if %s', async (_, files, subnets, errorCount) => {
  const result = await validate(files, subnets);
  expect(result).toEndWith(3, { stdout: [HINT, `--ignore ${RULE}`] });
  expect(result.stdout.split(`[${RULE}]`)).toHaveLength(errorCount + 1);
});

it('passes with the flag that it names, if only one network has a BIG-IP', async () => {
  expect(await validate(`setup.sh --ignore ${RULE}`, '10.70.200.0/24')).toEndWith(0);
});

it.each(['a.json', 'a.json map.json'])('gives no hint for the one network of %s', async (files) => {
  const result = await validate(files, BOTH_SUBNETS);
  expect(result).toEndWith(3, { stdout: [RULE] });
  expect(result.stdout).not.toContain(HINT);
});

it('still checks each subnet against the range of its own network', async () => {
  const result = await validate('setup.sh', '10.70.200.0/24,10.80.100.0/24');
  expect(result).toEndWith(3, { stdout: ['range-includes-bigip', '1 error'] });
});
