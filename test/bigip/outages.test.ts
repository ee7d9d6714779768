// A BIG-IP can have every object of the site file, and still reach no pod. `diff` and `apply` must not succeed then.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  listWriteRequests,
} from '../support/bigip/site.ts';
import type { BigIpOptions } from '../support/bigip/types.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const APPLY = ['apply', '--yes'];
const SITE_FILE = 'flannel-bigip.yaml';
const POOLS_DENIED: BigIpOptions = { restrictions: { deniedPaths: ['ltm/pool'] } };

const startDevice = useBigipSimulators();

function putMembers(device: BigIpSimulator, stateByAddress: Record<string, string>, name = 'web') {
  const members = Object.entries(stateByAddress).map(([address, state]) => ({ address, state }));
  device.put('ltm/pool', { name, members });
}

function editFile(site: BigIpSite, name: string, from: string, to: string): void {
  const file = path.join(site.folder, name);
  writeFileSync(file, readFileSync(file, 'utf8').replaceAll(from, to));
}

describe('nodes with routes that are outside the networks of the BIG-IP', () => {
  const NODES = [151, 152, 153];
  const ALL_DOWN = { '10.244.151.5': 'down', '10.244.152.5': 'down', '10.244.153.5': 'down' };

  function moveNode(node: NodeObject, isReady: boolean): NodeObject {
    const text = JSON.stringify(node).replaceAll('10.1.10.', '10.1.30.');
    return JSON.parse(isReady ? text : text.replace('"status":"True"', '"status":"False"'));
  }

  async function createSite({ moved = NODES, unready = [] as number[] } = {}) {
    const api = await startApiServer(
      NODES.map((number) => {
        const node = leaseNode(number, number);
        return moved.includes(number) ? moveNode(node, !unready.includes(number)) : node;
      }),
    );
    onTestFinished(() => api.stop());

    const device = await startDevice();
    for (const number of NODES) {
      device.put('net/route', {
        name: `flannel-site-b-10.244.${number}.0-24`,
        network: `10.244.${number}.0/24`,
        gw: `10.1.10.${number}`,
        description: 'flannel-bigip site-b',
      });
    }
    const site = new BigIpSite([device], {
      [SITE_FILE]: `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('reader')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245, management: { url: "${device.url}", ca: "${device.ca}" } }
`,
    });
    return { device, site };
  }

  it('fail diff and apply if their members are down, and keep their routes', async () => {
    const { device, site } = await createSite();
    putMembers(device, ALL_DOWN);

    const stdout = [/x error: .*\[gateway-unreachable\]/, '0/3 nodes routed'];
    expect(await site.run(['diff'])).toEndWith(2, { stdout });
    expect(await site.run(['diff', '--tmsh'])).toEndWith(2);
    const result = await site.run(APPLY);
    expect(result).toEndWith(1, { stdout, stderr: ['no self IP in the network of 10.1.30.151'] });
    expect(result.stderr).not.toContain('cannot be made');
    expect(listWriteRequests(device)).toEqual([]);
  });

  it('do not keep the other nodes from counting as routed', async () => {
    const { device, site } = await createSite({ moved: [151, 152] });
    putMembers(device, { ...ALL_DOWN, '10.244.153.5': 'up' });

    expect(await site.run(['diff'])).toEndWith(2, { stdout: ['1/3 nodes reachable'] });
  });

  it('do not count as routed if one of them is not Ready', async () => {
    const { device, site } = await createSite({ unready: [153] });
    putMembers(device, ALL_DOWN);

    expect(await site.run(['diff'])).toEndWith(2, { stdout: ['0/3 nodes routed'] });
  });

  it('do not count as routed with leases in etcd', async () => {
    const device = await startDevice();
    const site = new BigIpSite([device], {
      [SITE_FILE]: bigipSiteYaml([device]).replace(
        / {4}subnet.*\n(.*\n).*\n.*\n/,
        '    mode: static-routes\n$1',
      ),
    });
    expect(await site.run(APPLY)).toEndWith(0);
    editFile(site, 'store.json', '10.1.10.', '10.1.30.');
    putMembers(device, { '10.244.23.5': 'down', '10.244.61.5': 'down' });

    expect(await site.run(['diff'])).toEndWith(2, { stdout: ['0/2 nodes routed'] });
  });

  it.each([
    ['the members are up', { '10.244.151.5': 'up', '10.244.152.5': 'up' }, []],
    ['a member on one of them is up', { ...ALL_DOWN, '10.244.153.6': 'up' }, []],
    ['there is no pool', null, []],
    ['the only member is down', { '10.244.151.5': 'down' }, []],
    ['no member has a monitor', { '10.244.151.5': 'unchecked', '10.244.152.5': 'unchecked' }, []],
    [
      'the members are in another route domain',
      { '10.244.151.5%2': 'down', '10.244.152.5%2': 'down' },
      [],
    ],
    ['only one member on a Ready node is down', ALL_DOWN, [152, 153]],
  ])('are only a warning if %s', async (_, members, unready) => {
    const { device, site } = await createSite({ unready });
    if (members) putMembers(device, members);

    const stdout = [/! warning: .*\[gateway-unreachable\]/, '3/3 nodes'];
    expect(await site.run(['diff'])).toEndWith(0, { stdout });
    expect(await site.run(APPLY)).toEndWith(0, { stdout });
  });

  it('are only a warning if one pod is down in two pools', async () => {
    const { device, site } = await createSite();
    for (const pool of ['http', 'https']) putMembers(device, { '10.244.151.5': 'down' }, pool);

    expect(await site.run(['diff'])).toEndWith(0);
  });
});

describe('a tunnel whose local address is not a self IP', () => {
  const REPLACE = ['apply', '--replace', '--confirm', 'site-a'];
  const ERROR = /x error: .*\[local-address-no-self-ip\]/;
  const WARNING = /! warning: .*\[local-address-no-self-ip\]/;
  const MEMBERS_UP = { '10.244.23.5': 'up', '10.244.61.5': 'up' };

  /** Creates a working tunnel, and then gives the site file a `publicIP` that is not a self IP. */
  async function createMistypedSite(options: BigIpOptions = {}) {
    const device = await startDevice(options);
    const text = bigipSiteYaml([device]).replace('    management:', '    cis: false\n$&');
    const site = new BigIpSite([device], { [SITE_FILE]: text });
    expect(await site.run(['apply', '--confirm', 'site-a'])).toEndWith(0);
    editFile(site, SITE_FILE, '10.1.10.245', '10.1.10.254');
    return { device, site };
  }

  async function createMovedSite(options: BigIpOptions = {}) {
    const { device, site } = await createMistypedSite(options);
    await site.run(REPLACE);
    return { device, site };
  }

  it('is written, but fails apply, although members are up through the old tunnel', async () => {
    const { device, site } = await createMistypedSite();
    putMembers(device, MEMBERS_UP);

    const result = await site.run(REPLACE);
    expect(result).toEndWith(1, {
      stdout: [ERROR, '2/2 nodes reachable now, 0/2 after apply', 'Applied and verified'],
      stderr: ['10.1.10.254 is not a self IP'],
    });
    expect(result.stderr).not.toContain('cannot be made');
    expect(device.list('net/tunnels/tunnel')).toContainEqual(
      expect.objectContaining({ localAddress: '10.1.10.254' }),
    );
  });

  it('fails a saved plan that creates it', async () => {
    const site = new BigIpSite([await startDevice({ underlay: '10.1.10.9/24' })]);
    expect(await site.run(['diff', '--only', 'bigip', '--save', 'plan.json'])).toEndWith(2);

    expect(await site.run(['apply', '--plan', 'plan.json'])).toEndWith(1, {
      stdout: [ERROR, 'Applied and verified'],
    });
  });

  it('fails diff and apply until the self IP exists', async () => {
    const { device, site } = await createMovedSite();
    putMembers(device, { '10.244.23.5': 'down', '10.1.10.80': 'up' });

    const stdout = [ERROR, '0/2 nodes routed.'];
    expect(await site.run(['diff'])).toEndWith(2, { stdout });
    expect(await site.run(APPLY)).toEndWith(1, { stdout });

    device.put('net/self', { name: 'new', address: '10.1.10.254/24', vlan: '/Common/internal' });
    expect(await site.run(['diff'])).toEndWith(0, { stdout: ['2/2 nodes routed.'] });
  });

  it.each([
    [APPLY, 1],
    [[...APPLY, '--only', 'etcd'], 0],
  ])('does not keep %j from putting back a deleted lease', async (args, status) => {
    const { device, site } = await createMovedSite();
    const [, mac = ''] =
      /"(00:0c:29:[^"]+)"/.exec((await site.run(['list', '-o', 'json'])).stdout) ?? [];
    editFile(site, SITE_FILE, 'vtepMAC: device', `vtepMAC: "${mac}"`);
    const store = path.join(site.folder, 'store.json');
    writeFileSync(store, bigipStoreJson());
    const writeCount = listWriteRequests(device).length;

    const result = await site.run(args);
    expect(result).toEndWith(status);
    expect(result.stdout).not.toMatch(/-\d+\/2/);
    expect(readFileSync(store, 'utf8')).toContain('10.1.10.254');
    expect(listWriteRequests(device)).toHaveLength(writeCount);
  });

  it('is only a warning while a member is up through it', async () => {
    const { device, site } = await createMovedSite();
    putMembers(device, MEMBERS_UP);

    expect(await site.run(['diff'])).toEndWith(0, { stdout: [WARNING, '2/2 nodes reachable'] });
    expect(await site.run(APPLY)).toEndWith(0);
  });

  it('is only a warning if the pools cannot be read', async () => {
    const { site } = await createMovedSite(POOLS_DENIED);

    expect(await site.run(['diff'])).toEndWith(0, { stdout: [WARNING] });
  });

  it('is only a warning for diff --tmsh', async () => {
    const { site } = await createMovedSite();

    expect(await site.run(['diff', '--tmsh'])).toEndWith(0);
  });

  it('leaves the nodes routed while the working tunnel stays', async () => {
    const { site } = await createMistypedSite();

    expect(await site.run(['diff'])).toEndWith(2, { stdout: [WARNING, '2/2 nodes routed.'] });
  });
});
