import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { QUOTED_CLI_COMMAND, temporaryFolder } from '../support/cli/process.ts';
import { cleanEnvironment } from '../support/etcd/server.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, nodeLease } from '../support/sites.ts';

/** Runs `apply --yes` in a shell, against a store in which one node has a lease. */
function applyInShell(subnet: string, publicIP: string, suffix: string) {
  const keys = {
    [`${ETCD_PREFIX}/config`]: {
      revision: 1,
      value: CONFIG_VALUE.replace('10.244.99.0', '10.244.200.0'),
    },
    [`${ETCD_PREFIX}/subnets/${subnet}`]: {
      revision: 2,
      value: nodeLease(publicIP, '5a:7d:2e:91:0c:44'),
      expires: '2999-01-01T00:00:00.000Z',
    },
  };
  const cwd = temporaryFolder({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'store.json': JSON.stringify({ flannelBigipStore: 1, revision: 2, keys }),
  });
  const command = `${QUOTED_CLI_COMMAND} apply --yes --endpoints file:store.json ${suffix}`;
  return spawnSync('sh', ['-c', command], { cwd, env: cleanEnvironment(), encoding: 'utf8' });
}

describe.each([
  ['an error', '10.244.23.0-24', '10.1.10.245', 'has the same public IP as the node', 1],
  ['a risk', '10.244.150.0-24', '10.1.10.151', 'would get a different subnet', 64],
])('the reason for rejecting a plan with %s', (_, subnet, publicIP, reason, exitCode) => {
  const countReason = (text: string) => text.split(reason).length - 1;

  it('is printed once if stdout and stderr have the same destination', () => {
    const { status, stdout } = applyInShell(subnet, publicIP, '2>&1');
    expect({ status, count: countReason(stdout) }).toEqual({ status: exitCode, count: 1 });
    expect(stdout).toMatch(/^error: /m);
  });

  it('is part of the error if the plan is redirected', () => {
    const { status, stderr } = applyInShell(subnet, publicIP, '> plan.txt');
    expect({ status, count: countReason(stderr) }).toEqual({ status: exitCode, count: 1 });
  });

  it('is part of the error if the output is JSON', () => {
    const { stdout } = applyInShell(subnet, publicIP, '-o json 2>&1');
    expect(stdout).toMatch(new RegExp(`^error: .*${reason}`, 'm'));
  });
});
