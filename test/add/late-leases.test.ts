// Another client writes a lease after the last read of a command, and before its first write reaches etcd.

import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  clusterKeysWithOutdatedVni,
  configWithRange,
  leaseKey,
  PEER_LEASE,
} from './keys.ts';

const SITE_FILE = `apiVersion: flannel-bigip/v1
kind: Site
name: lab
network: ${configWithRange(1, 99)}
bigips:
  - { name: bigip-1, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }
`;
const COMMANDS = {
  add: { args: ['add', '10.244.100.0/24', ...BIGIP_FLAGS], files: {} },
  apply: { args: ['apply'], files: { 'flannel-bigip.yaml': SITE_FILE } },
  'apply --plan': {
    args: ['apply', '--plan', 'plan.json'],
    files: { 'flannel-bigip.yaml': SITE_FILE },
  },
};
const NEW_NODE = nodeLease('10.1.10.160', '5a:7d:2e:91:0c:60');
const RESTART_ADVICE = 'To complete the change, restart flanneld';

describe.each(['v2', 'v3'] as const)('on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);

  describe.each(['add', 'apply', 'apply --plan'] as const)('%s', (command) => {
    async function runWithLateWrite(write: () => Promise<unknown>, approval = ['--yes']) {
      let hasWritten = false;
      const proxy = await startProxy(etcd.endpoints[0] ?? '', {
        async pass({ to, data }) {
          if (hasWritten || to !== 'server' || !data.includes('SubnetMax')) return undefined;
          hasWritten = true;
          await write();
          return undefined;
        },
      });
      onTestFinished(() => proxy.stop());

      const { args, files } = COMMANDS[command];
      const cwd = temporaryFolder(files);
      const connection = ['--endpoints', proxy.endpoint, '--etcd-api', api, '--settle', '1ms'];
      if (command === 'apply --plan') {
        const save = ['diff', '--only', 'etcd', '--save', 'plan.json', ...connection];
        expect(await runCliFast(save, { cwd })).toEndWith(2);
      }
      const result = await runCliFast([...args, ...approval, ...connection], { cwd });
      expect(hasWritten, result.stderr).toBe(true);
      const rollBack = () => {
        const [, runId = ''] = /restore (\w{8})/.exec(result.stdout) ?? [];
        return runCliFast(['restore', runId, '--yes', ...connection], { cwd });
      };
      return { result, rollBack };
    }

    it('names a node that joined outside the new range, and its rollback lets the node keep its subnet', async () => {
      await client.fill(clusterKeysWithOutdatedVni());
      const { result, rollBack } = await runWithLateWrite(() =>
        client.put(leaseKey(150), NEW_NODE, 3600),
      );

      expect(result).toEndWith(1, {
        stderr: ['10.244.150.0-24 (10.1.10.160)', 'outside the new allocation range', 'Roll back'],
      });
      expect(result.stdout).not.toMatch(/and verified|Remaining steps/);
      expect(result.stdout).not.toContain(RESTART_ADVICE);

      expect(await rollBack()).toEndWith(0);
      expect(await client.all()).toEqual({
        ...clusterKeysWithOutdatedVni(),
        [leaseKey(150)]: { value: NEW_NODE, expires: true },
      });
    });

    it("does not advise a restart if a node has taken the BIG-IP's subnet, and its rollback lets the node keep it", async () => {
      await client.fill(clusterKeysWithOutdatedVni());
      const { result, rollBack } = await runWithLateWrite(() =>
        client.put(leaseKey(100), NEW_NODE, 3600),
      );

      expect(result.stdout).not.toContain(RESTART_ADVICE);
      expect(result).toEndWith(1, {
        stderr: ['1 of 2 changes', '10.244.100.0-24 (10.1.10.160)', 'Roll back'],
      });

      expect(await rollBack()).toEndWith(1, { stdout: ['The rollback is incomplete.'] });
      expect(await client.all()).toEqual({
        ...clusterKeysWithOutdatedVni(),
        [leaseKey(100)]: { value: NEW_NODE, expires: true },
      });
    });

    it("still advises the restart if another run has written the BIG-IP's lease", async () => {
      await client.fill(clusterKeysWithOutdatedVni());
      const otherMacLease = LEASE_VALUE.replace('db:2e', 'db:99');
      const { result } = await runWithLateWrite(() => client.put(leaseKey(100), otherMacLease));

      expect(result).toEndWith(1, { stdout: [RESTART_ADVICE], stderr: ['1 of 2 changes'] });
      expect(result.stderr).not.toContain('Roll back');
    });

    it.each([
      ['public IP', LEASE_VALUE.replace('db:2e', 'db:99')],
      ['MAC', LEASE_VALUE.replace('.245', '.99')],
    ])('names a lease that got the same %s', async (field, value) => {
      await client.fill(clusterKeysWithOutdatedVni());
      const { result } = await runWithLateWrite(() => client.put(leaseKey(200), value));

      expect(result).toEndWith(1, { stderr: [`the same ${field}`, 'remove 10.244.200.0-24'] });
      expect(result.stdout).not.toContain(RESTART_ADVICE);
    });

    it.each([
      ['a node joins inside the new range', leaseKey(80), NEW_NODE, 3600],
      ['a node reboots', leaseKey(57), nodeLease('10.1.10.152', '5a:7d:2e:91:0c:99'), 3600],
      ['the HA peer gets its lease', leaseKey(101), PEER_LEASE, undefined],
    ])('succeeds if %s', async (_, key, value, ttl) => {
      await client.fill(clusterKeysWithOutdatedVni());
      const { result } = await runWithLateWrite(() => client.put(key, value, ttl));
      expect(result).toEndWith(0, { stdout: ['Applied and verified', RESTART_ADVICE] });
    });

    it('succeeds if a node reboots whose exclusion the user has confirmed', async () => {
      await client.fill({
        ...clusterKeysWithOutdatedVni(),
        [leaseKey(90)]: { value: NEW_NODE, expires: true },
      });
      const isAdd = command === 'add';
      if (!isAdd)
        await client.put(leaseKey(150), nodeLease('10.1.10.161', '5a:7d:2e:91:0c:61'), 3600);
      const [key, ip] = isAdd ? [leaseKey(90), '10.1.10.160'] : [leaseKey(150), '10.1.10.161'];
      const approval = isAdd
        ? ['--subnet-max', '10.244.60.0', '--confirm', ETCD_PREFIX]
        : ['--confirm', 'lab'];

      const reboot = () => client.put(key, nodeLease(ip, '5a:7d:2e:91:0c:99'), 3600);
      const { result } = await runWithLateWrite(reboot, approval);
      expect(result).toEndWith(0, { stdout: ['Applied and verified', RESTART_ADVICE] });
    });
  });
});
