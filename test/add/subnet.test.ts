// How `add` selects the subnet, and what it does if no allocation range can exclude that subnet.

import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ENTER, type PromptResponse } from '../support/cli/prompts.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  configWithRange,
  leaseKey,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

const SUBNET = '10.244.100.0/24';
const BIGIP_LEASE = { [leaseKey(100)]: permanent(LEASE_VALUE) };
const APPROVE: PromptResponse = ['Apply these changes?', `y${ENTER}`];
const KEEP_RANGE_QUESTION = 'Keep the range, and write only the lease?';
const SELF_IP_QUESTION = "The tunnel's self IP:";

function clusterWithNodes(thirdOctets: readonly number[]): Keyspace {
  const leases = thirdOctets.map((octet, index) => [
    leaseKey(octet),
    { value: nodeLease(`10.1.10.${10 + index}`, `5a:7d:2e:91:0c:${10 + index}`), expires: true },
  ]);
  return { [CONFIG_KEY]: permanent(WIDE_CONFIG), ...Object.fromEntries(leases) };
}

/** 20 nodes from .15 to .111. */
const NODES_ON_BOTH_SIDES = clusterWithNodes([
  15, 19, 23, 28, 31, 37, 42, 48, 53, 57, 64, 69, 75, 81, 86, 92, 97, 103, 108, 111,
]);

describe.each(['v2', 'v3'] as const)('add on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  const connection = () => [
    '--endpoints',
    etcd.endpoints.join(','),
    '--etcd-api',
    api,
    '--settle',
    '1ms',
  ];
  const add = (...args: string[]) => runCliFast(['add', ...args, '--yes', ...connection()]);
  const addInTerminal = (args: readonly string[], responses: readonly PromptResponse[] = []) =>
    runWithPromptsInProcess(
      ['add', ...args, ...BIGIP_FLAGS, ...connection()],
      temporaryFolder(),
      responses,
      { columns: 80 },
    );

  it.each([
    [
      '10.244.100.10/16',
      /looks like the tunnel's self IP.* own subnet, such as 10\.244\.100\.0\/24\./,
    ],
    ['10.244.100.0/16', /Change it to 10\.244\.100\.0\/24\./],
    ['10.244.100.10/24', /Change it to 10\.244\.100\.0\/24\./],
    ['10.1.10.245/16', /has host bits set/],
  ])('corrects the argument %s, and writes nothing', async (argument, correction) => {
    const keys = clusterWithNodes([15]);
    await client.fill(keys);
    expect(await add(argument, ...BIGIP_FLAGS)).toEndWith(3, { stderr: [correction] });
    expect(await client.all()).toEqual(keys);
  });

  describe('if nodes have subnets on both sides', () => {
    it('offers --keep-range once, which writes only the lease', async () => {
      await client.fill(NODES_ON_BOTH_SIDES);
      expect(await add(SUBNET, ...BIGIP_FLAGS)).toEndWith(1, {
        stdout: '',
        stderr: ['--keep-range', '10.244.255.0/24'],
      });
      const before = await client.keys();

      const result = await add(SUBNET, ...BIGIP_FLAGS, '--keep-range');
      expect(result).toEndWith(0, {
        stdout: ['a node could take that subnet', 'verified: 1 change.'],
      });
      expect(result.stdout).not.toMatch(/restart/i);
      expect(await client.keys()).toEqual({
        ...before,
        [leaseKey(100)]: expect.objectContaining(permanent(LEASE_VALUE)),
      });
    });

    it('leaves a setup that init imports without drift', async () => {
      await client.fill(NODES_ON_BOTH_SIDES);
      expect(await add(SUBNET, ...BIGIP_FLAGS, '--keep-range')).toEndWith(0);
      const cwd = temporaryFolder();
      expect(
        await runCliFast(['init', '--from-live', '--yes', ...connection()], { cwd }),
      ).toEndWith(0);
      expect(await runCliFast(['diff'], { cwd })).toEndWith(0);
    });

    it.each([
      ['y', [APPROVE], 0, BIGIP_LEASE],
      ['n', [], 1, {}],
    ])(
      'asks in a terminal, and follows the answer %s',
      async (answer, laterResponses, status, newKeys) => {
        await client.fill(NODES_ON_BOTH_SIDES);
        const result = await addInTerminal(
          [SUBNET],
          [[KEEP_RANGE_QUESTION, `${answer}${ENTER}`], ...laterResponses],
        );
        expect(result).toEndWith(status);
        expect(await client.all()).toEqual({ ...NODES_ON_BOTH_SIDES, ...newKeys });
      },
    );

    it('asks if the Nodes show that the leases without TTL on both sides are theirs', async () => {
      const keys = {
        [CONFIG_KEY]: permanent(WIDE_CONFIG),
        [leaseKey(97)]: permanent(nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44')),
        [leaseKey(103)]: permanent(nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45')),
      };
      await client.fill(keys);
      const server = await startApiServer([nodeObject(151), nodeObject(152)]);
      onTestFinished(() => server.stop());

      const result = await addInTerminal(
        [SUBNET, '--kubeconfig', server.kubeconfig('admin')],
        [[KEEP_RANGE_QUESTION, `y${ENTER}`], APPROVE],
      );
      expect(result).toEndWith(0);
      expect(await client.all()).toEqual({ ...keys, ...BIGIP_LEASE });
    });

    it.each([[['--yes']], [['--confirm', ETCD_PREFIX]], [['--dry-run']]])(
      'neither asks nor keeps the range with %j',
      async (flags) => {
        await client.fill(NODES_ON_BOTH_SIDES);
        expect(await addInTerminal([SUBNET, ...flags])).toEndWith(1, { screen: ['--keep-range'] });
        expect(await client.all()).toEqual(NODES_ON_BOTH_SIDES);
      },
    );

    it("refuses a node's subnet with --keep-range, and does not ask", async () => {
      await client.fill(NODES_ON_BOTH_SIDES);
      expect(await add('10.244.97.0/24', ...BIGIP_FLAGS, '--keep-range')).toEndWith(1, {
        stderr: ['in use by the node'],
      });
      expect(await addInTerminal(['10.244.97.0/24'])).toEndWith(1);
      expect(await client.all()).toEqual(NODES_ON_BOTH_SIDES);
    });

    it('proposes a subnet between nodes only with --keep-range, if nodes have both ends of the network', async () => {
      await client.fill(clusterWithNodes([1, 255]));
      expect(await add(...BIGIP_FLAGS)).toEndWith(1, { stderr: ['--keep-range'] });
      expect(await add(...BIGIP_FLAGS, '--keep-range')).toEndWith(0, {
        stdout: ['10.244.254.0/24'],
      });
    });
  });

  describe('if all nodes are on one side', () => {
    it('narrows the range without a question', async () => {
      await client.fill(clusterWithNodes([101, 111]));
      expect(await addInTerminal([SUBNET], [APPROVE])).toEndWith(0);
      expect((await client.all())[CONFIG_KEY]).toEqual(permanent(configWithRange(101, 255)));
    });

    it('still keeps the range with --keep-range', async () => {
      await client.fill(clusterKeys());
      expect(await add(SUBNET, ...BIGIP_FLAGS, '--keep-range')).toEndWith(0, {
        stdout: ['a node could take'],
      });
      expect(await client.all()).toEqual({ ...clusterKeys(), ...BIGIP_LEASE });
    });

    it('does not warn with --keep-range if the range excludes the subnet', async () => {
      await client.fill(clusterKeys(configWithRange(1, 99)));
      const result = await add(SUBNET, ...BIGIP_FLAGS, '--keep-range');
      expect(result).toEndWith(0);
      expect(result.stdout).not.toContain('warning');
    });

    it('rejects --keep-range together with new ends', async () => {
      expect(
        await add(SUBNET, ...BIGIP_FLAGS, '--keep-range', '--subnet-max', '10.244.99.0'),
      ).toEndWith(64);
    });
  });

  describe('without a subnet', () => {
    const NARROWED = clusterKeys(configWithRange(1, 99), { 100: LEASE_VALUE });

    it.each([
      '10.244.100.10',
      '10.244.100.10%0/16',
      '10.244.100.10/255.255.0.0',
      '10.244.100.10%0/255.255.0.0',
    ])('takes the subnet of the self IP %s', async (selfIP) => {
      await client.fill(clusterKeys());
      expect(await add(...BIGIP_FLAGS, '--bigip-self-ip', selfIP)).toEndWith(0, {
        stdout: ['doctor ping 10.244.100.10'],
      });
      expect(await client.all()).toEqual(NARROWED);
    });

    it('rejects the self IP of the VLAN', async () => {
      await client.fill(clusterKeys());
      expect(await add(...BIGIP_FLAGS, '--bigip-self-ip', '10.1.10.245')).toEndWith(3, {
        stderr: ['--bigip-self-ip', "outside flannel's network"],
      });
    });

    it.each([
      ['24', 'Change it on the BIG-IP to /16.'],
      ['255.255.255.0', 'Change it on the BIG-IP to /16.'],
      ['255.0.255.0', 'The mask 255.0.255.0 is not contiguous'],
    ])('rejects a self IP with the mask %s', async (mask, reason) => {
      await client.fill(clusterKeys());
      expect(await add(...BIGIP_FLAGS, '--bigip-self-ip', `10.244.100.10/${mask}`)).toEndWith(3, {
        stderr: [reason],
      });
    });

    it.each(['', '/255.255.0.0'])(
      'asks in a terminal for the self IP, with the mask %j',
      async (mask) => {
        await client.fill(clusterKeys());
        expect(
          await addInTerminal([], [[SELF_IP_QUESTION, `10.244.100.10${mask}${ENTER}`], APPROVE]),
        ).toEndWith(0);
        expect(await client.all()).toEqual(NARROWED);
      },
    );

    it("keeps the BIG-IP's lease if the answer is empty", async () => {
      await client.fill(NARROWED);
      expect(await addInTerminal([], [[SELF_IP_QUESTION, ENTER]])).toEndWith(0, {
        screen: ['No changes.'],
      });
    });

    it("says how to move the BIG-IP's lease if the self IP lies in another subnet", async () => {
      await client.fill(clusterKeys(configWithRange(1, 254), { 255: LEASE_VALUE }));
      expect(await add(...BIGIP_FLAGS, '--bigip-self-ip', '10.244.100.10')).toEndWith(1, {
        stderr: ['remove 10.244.255.0-24', 'interrupts its traffic'],
      });
    });

    it.each([[['--yes']], [['--confirm', ETCD_PREFIX]], [['--dry-run']]])(
      'does not ask with %j',
      async (flags) => {
        await client.fill(clusterKeys());
        expect(await addInTerminal(flags)).toEndWith(0, {
          screen: ['10.244.255.0/24', '--bigip-self-ip'],
        });
      },
    );
  });

  describe('pasted values', () => {
    it('may have spaces, a CR or the default route domain', async () => {
      await client.fill(clusterKeys());
      const args = [
        ` ${SUBNET}\r`,
        '--public-ip',
        ' 10.1.10.245%0\r',
        '--vtep-mac',
        '\t00:0c:29:2e:db:2e \r\n',
      ];
      expect(
        await add(...args, '--network', '10.244.0.0/16\r', '--subnet-max', '10.244.99.0 '),
      ).toEndWith(0);
      expect(Object.keys(await client.all())).toContain(leaseKey(100));
      expect((await client.all())[leaseKey(100)]).toEqual(permanent(LEASE_VALUE));
    });

    it.each([
      ['10.1.10.245%2', 'route domain 2'],
      ['10.1.10.245%10', 'route domain 10'],
      ['10.1.10%0.245', 'not an IPv4 address'],
      ['10.1.10. 245', 'not an IPv4 address'],
    ])('rejects the public IP %s', async (publicIP, reason) => {
      await client.fill(clusterKeys());
      expect(
        await add(SUBNET, '--public-ip', publicIP, '--vtep-mac', '00:0c:29:2e:db:2e'),
      ).toEndWith(3, { stderr: [reason] });
      expect(await client.all()).toEqual(clusterKeys());
    });
  });

  it('shows every key that it writes, then one list of the remaining steps, and then the rollback', async () => {
    await client.fill(clusterKeys());
    const { screen } = await addInTerminal([SUBNET], [APPROVE]);

    const landmarks = [
      'SubnetMin',
      'SubnetMax',
      'Apply these changes?',
      'Applied and verified',
      '1. On the BIG-IP',
      'start CIS',
      'doctor ping',
      'To roll back',
    ];
    const positions = landmarks.map((text) => screen.replace(/\s+/g, ' ').indexOf(text));
    expect(positions).not.toContain(-1);
    expect(positions).toEqual(positions.toSorted((a, b) => a - b));
    expect(screen.match(/Docker|restart flanneld|prefix \//g)).toEqual(['prefix /']);
    expect(screen.trimEnd().split('\n').at(-1)).toContain('flannel-bigip restore');
  });
});
