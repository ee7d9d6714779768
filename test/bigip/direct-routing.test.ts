/** Tests that turning on flannel's DirectRouting needs confirmation if the nodes may then bypass the tunnel of a BIG-IP. */

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { BigIpSite, bigipStoreJson, DEFAULT_TEST_NODES } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();

const CONFIRM = ['--confirm', 'site-a'];
const RISK = 'DirectRouting would be turned on';
const IN_NODE_NETWORK = '10.1.10.245';
const BEHIND_ROUTER = '10.1.20.245';
const ON = { DirectRouting: true };

interface SiteFile {
  readonly backend?: object;
  readonly SubnetMax?: string;
  /** Overrides keys of the BIG-IP's entry. */
  readonly bigip?: object;
  readonly kubernetes?: object;
}

const ROUTED = { mode: 'static-routes', subnet: undefined, vtepMAC: undefined };

/** Starts a BIG-IP with the given self IP. The nodes are in 10.1.10.0/24, and `file` has the defaults of the site file. */
async function createSite(selfIp = IN_NODE_NETWORK, file: SiteFile = {}) {
  const device = await startDevice({ underlay: `${selfIp}/24`, macDelay: 0 });
  device.put('net/route', { name: 'default', network: 'default', gw: selfIp.replace(/\d+$/, '1') });
  const site = new BigIpSite([device]);
  const storePath = path.join(site.folder, 'store.json');

  function writeSite(overrides: SiteFile = {}): void {
    const {
      backend,
      SubnetMax = '10.244.99.0',
      bigip,
      kubernetes = {},
    } = { ...file, ...overrides };
    const range = { SubnetMin: '10.244.10.0', SubnetMax, SubnetLen: 24 };
    const network = { Network: '10.244.0.0/16', ...range, Backend: { Type: 'vxlan', ...backend } };
    const entry = {
      name: 'bigip-1',
      subnet: '10.244.100.0/24',
      publicIP: selfIp,
      vtepMAC: 'device',
      management: { url: device.url, ca: device.ca },
      ...bigip,
    };
    const text = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
kubernetes: ${JSON.stringify(kubernetes)}
network: ${JSON.stringify(network)}
bigips: [${JSON.stringify(entry)}]
`;
    writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
  }

  async function apply(overrides?: SiteFile) {
    writeSite(overrides);
    const result = await site.run(['apply', ...CONFIRM]);
    expect(result).toEndWith(0);
    return result;
  }

  const readStore = () => readFileSync(storePath, 'utf8');

  async function expectGated(args: readonly string[] = ['apply'], lease = '10.244.100.0-24') {
    const storeBefore = readStore();
    const result = await site.run([...args, '--yes']);
    expect(result).toEndWith(64, { stderr: [RISK, lease] });
    expect(result.stdout).not.toContain('interrupts no traffic');
    expect(readStore()).toBe(storeBefore);

    expect(await site.run([...args, ...CONFIRM])).toEndWith(0);
    expect(readStore()).toContain('DirectRouting');
  }

  async function expectWritten(args: readonly string[] = ['apply']) {
    const storeBefore = readStore();
    expect(await site.run([...args, '--yes'])).toEndWith(0);
    expect(readStore()).not.toBe(storeBefore);
  }

  /** Replaces the keys in etcd with the default ones, and a lease without TTL for 10.244.101.0/24 and 10.1.10.246. */
  function addReservation(): void {
    const leases = { '10.244.101.0': '00:0c:29:2e:db:3e' };
    writeFileSync(storePath, bigipStoreJson(leases, DEFAULT_TEST_NODES));
  }

  return { site, device, writeSite, apply, expectGated, expectWritten, addReservation };
}

async function startCluster(nodes: Parameters<typeof startApiServer>[0]) {
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  return { kubeconfig: api.kubeconfig('admin') };
}

describe('turning on DirectRouting needs confirmation', () => {
  it("if the BIG-IP is in the nodes' network, and diff shows how to keep the config", async () => {
    const { site, apply, writeSite, expectGated } = await createSite();
    await apply();
    writeSite({ backend: ON });
    expect(await site.run(['diff'])).toEndWith(2, { stdout: ['If the config in etcd is correct'] });
    await expectGated();
  });

  it('if the BIG-IP is behind a router, but was not read', async () => {
    const { apply, writeSite, expectGated } = await createSite(BEHIND_ROUTER);
    await apply();
    writeSite({ backend: ON });
    await expectGated(['apply', '--only', 'etcd']);
  });

  it('if the BIG-IP was read, but no self IP shows its network', async () => {
    const { site, device, apply, writeSite } = await createSite(BEHIND_ROUTER);
    await apply();
    device.put('net/self', { name: 'underlay', address: '10.1.20.9/24', vlan: '/Common/internal' });
    writeSite({ backend: ON });
    expect(await site.run(['apply', '--yes'])).toEndWith(64, { stderr: [RISK] });
  });

  it("if the same run moves the BIG-IP into the nodes' network", async () => {
    const { device, apply, writeSite, expectGated } = await createSite(BEHIND_ROUTER);
    await apply();
    device.put('net/self', {
      name: 'new',
      address: `${IN_NODE_NETWORK}/24`,
      vlan: '/Common/internal',
    });
    writeSite({ backend: ON, bigip: { publicIP: IN_NODE_NETWORK } });
    await expectGated(['apply', '--replace']);
  });

  it("if a Node has a second address in the BIG-IP's network", async () => {
    const node = leaseNode(151, 23);
    const addresses = ['10.1.10.151', '10.1.20.151'].map((address) => ({
      type: 'InternalIP',
      address,
    }));
    const kubernetes = await startCluster([
      { ...node, status: { ...(node['status'] as object), addresses } },
    ]);
    const { apply, writeSite, expectGated } = await createSite(BEHIND_ROUTER, {
      kubernetes,
      bigip: { cis: false },
    });
    await apply();
    writeSite({ backend: ON });
    await expectGated();
  });

  it('if a lease without TTL may belong to a BIG-IP of another site file', async () => {
    const { addReservation, writeSite, expectGated } = await createSite();
    addReservation();
    writeSite({ backend: ON, bigip: ROUTED });
    await expectGated(['apply'], '10.244.101.0-24');
  });

  it.each(['RUN', 'FILE'])('if restore %s does it', async (form) => {
    const { site, apply, expectGated } = await createSite();
    await apply({ backend: ON });
    expect(await site.run(['backup', 'before.json'])).toEndWith(0);
    const runArgs = extractRollbackArgs(await apply());
    await expectGated(form === 'RUN' ? runArgs : ['restore', 'before.json']);
  });
});

describe('no confirmation is needed', () => {
  it('to turn off DirectRouting', async () => {
    const { apply, writeSite, expectWritten } = await createSite();
    await apply({ backend: ON });
    writeSite();
    await expectWritten();
  });

  it('for another change while DirectRouting is on', async () => {
    const { apply, writeSite, expectWritten } = await createSite(IN_NODE_NETWORK, { backend: ON });
    await apply();
    writeSite({ SubnetMax: '10.244.98.0' });
    await expectWritten();
  });

  it('if the BIG-IP has no lease yet', async () => {
    const { writeSite, expectWritten } = await createSite();
    writeSite({ backend: ON });
    await expectWritten();
  });

  it('if the BIG-IP has static routes', async () => {
    const { apply, writeSite, expectWritten } = await createSite(IN_NODE_NETWORK, {
      bigip: ROUTED,
    });
    await apply();
    writeSite({ backend: ON });
    await expectWritten();
  });

  it('if the BIG-IP has static routes, and still has the lease of its former tunnel', async () => {
    const { apply, writeSite, expectWritten } = await createSite();
    await apply();
    await apply({ bigip: ROUTED });
    writeSite({ backend: ON, bigip: ROUTED });
    await expectWritten();
  });

  it('if the BIG-IP was read, and shares no network with a node', async () => {
    const { apply, writeSite, expectWritten } = await createSite(BEHIND_ROUTER);
    await apply();
    writeSite({ backend: ON });
    await expectWritten();
  });

  it.each([
    ['a Node', () => startCluster([leaseNode(246, 101)])],
    ['the site file', async () => ({ nodes: { 'node-246': '10.1.10.246' } })],
  ])("if %s shows that a lease without TTL is a node's", async (_, getKubernetes) => {
    const { addReservation, writeSite, expectWritten } = await createSite();
    addReservation();
    writeSite({ backend: ON, bigip: ROUTED, kubernetes: await getKubernetes() });
    await expectWritten();
  });

  it("to roll back a run that turned off DirectRouting and created the BIG-IP's lease", async () => {
    const { apply, expectWritten } = await createSite();
    await apply({ backend: ON, bigip: ROUTED });
    await expectWritten(extractRollbackArgs(await apply()));
  });
});
