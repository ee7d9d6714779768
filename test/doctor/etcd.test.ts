import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { type Etcd, startEtcd } from '../support/etcd/server.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

interface ReportedCheck {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly fix?: readonly string[];
}

const LEASE = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;
const NODE = `${ETCD_PREFIX}/subnets/10.244.21.0-24`;
const NODE_LEASE = nodeLease('10.1.10.21', '5a:7d:2e:91:0c:21');

let etcd: Etcd;
let folder: string;
afterAll(() => etcd.stop());

async function start(v2: boolean): Promise<void> {
  etcd = await startEtcd({ v2 });
  folder = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
}

async function flannelBigip(...words: readonly string[]) {
  return runCliFast([...words, '--endpoints', etcd.endpoints[0] ?? ''], { cwd: folder });
}

/** What `doctor` says of etcd, and the faults among it. */
async function doctor(...words: readonly string[]) {
  const { code, stdout } = await flannelBigip('doctor', '--only', 'etcd', '-o', 'json', ...words);
  const checks: readonly ReportedCheck[] = JSON.parse(stdout).checks;
  return { code, checks, failed: checks.filter(({ status }) => status === 'fail') };
}

describe('doctor on an etcd without the v2 API', () => {
  beforeAll(() => start(false));

  it("passes on a healthy site, and fails after the BIG-IP's lease is removed", async () => {
    const externalClient = createEtcdTestClient(etcd, 'v3');
    await externalClient.put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
    await externalClient.put(NODE, NODE_LEASE, 3600);
    expect(await flannelBigip('apply', '--yes')).toEndWith(0);
    expect(await doctor()).toMatchObject({ code: 0, failed: [] });
    expect(await flannelBigip('remove', 'bigip-1', '--yes')).toEndWith(0);
    expect(await doctor()).toMatchObject({ code: 2, failed: [{ id: 'etcd-bigip-lease' }] });
  });

  it('finds the network under another prefix', async () => {
    const { failed } = await doctor('--prefix', '/typo');
    expect(failed).toMatchObject([
      {
        id: 'etcd-config',
        message: expect.stringContaining(`in the v3 store under ${ETCD_PREFIX}`),
      },
    ]);
    expect(failed[0]?.fix?.[0]).toContain(`doctor --prefix ${ETCD_PREFIX}`);
  });
});

describe('doctor on an etcd with both stores', () => {
  beforeAll(async () => {
    await etcd.stop();
    await start(true);
  });

  it.each([
    ['v2', ETCD_PREFIX],
    ['v3', ETCD_PREFIX],
    ['v3', `${ETCD_PREFIX}/config.json`],
  ] as const)(
    'reports a network config in the wrong key, with a working fix (%s, %s)',
    async (api, key) => {
      const externalClient = createEtcdTestClient(etcd, api);
      await externalClient.put(key, CONFIG_VALUE);
      const { failed } = await doctor();
      expect(failed[0]?.message).toBe(
        `The network config is stored in the etcd key ${key}, but flanneld reads ${ETCD_PREFIX}/config.`,
      );
      const [apply = '', ...before] = [...(failed[0]?.fix ?? [])].reverse();
      const removal = `ETCDCTL_API=2 etcdctl --endpoints ${etcd.endpoints[0]} rm ${key}`;
      expect(before).toEqual(api === 'v2' ? [removal] : []);

      if (before.length > 0) await externalClient.remove(key);
      const words = apply.split(' ').slice(1);
      expect(await runCliFast([...words, '--yes'], { cwd: folder })).toEndWith(0);
      await externalClient.put(NODE, NODE_LEASE, 3600);
      expect((await doctor()).failed).toEqual([]);
      for (const remainingKey of Object.keys(await externalClient.all()))
        await externalClient.remove(remainingKey);
    },
  );

  it("does not delete a running network's config that was passed as the prefix", async () => {
    const externalClient = createEtcdTestClient(etcd, 'v2');
    const key = `${ETCD_PREFIX}/config`;
    await externalClient.put(key, CONFIG_VALUE);
    const { failed } = await doctor('--prefix', key, '--etcd-api', 'v2');
    await externalClient.remove(key);

    expect(failed[0]?.fix).toEqual([expect.stringContaining(`doctor --prefix ${ETCD_PREFIX} `)]);
  });

  it('finds the network config that flanneld reads in the other store', async () => {
    await createEtcdTestClient(etcd, 'v3').put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
    await createEtcdTestClient(etcd, 'v2').put('/other/config', CONFIG_VALUE);
    const { failed } = await doctor();
    expect(failed[0]).toMatchObject({
      id: 'etcd-leases',
      message: expect.stringContaining('in the v2 store under /other'),
    });
  });

  it('adds --etcd-api to a suggested apply if both stores hold flannel keys', async () => {
    const externalClient = createEtcdTestClient(etcd, 'v3');
    await externalClient.put(
      `${ETCD_PREFIX}/config`,
      '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
    );
    await externalClient.put(NODE, NODE_LEASE, 3600);
    await externalClient.put(LEASE, LEASE_VALUE);
    await createEtcdTestClient(etcd, 'v2').put(NODE, NODE_LEASE);
    const { failed, checks } = await doctor();
    expect(failed).toMatchObject([{ id: 'etcd-config' }]);
    expect(failed[0]?.fix?.[0]).toMatch(/^flannel-bigip apply .* --etcd-api v3\b/);
    expect(checks).toContainEqual(expect.objectContaining({ id: 'etcd-store', status: 'warn' }));
  });
});
