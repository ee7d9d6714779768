import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { startHost } from '../support/network/host.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, nodeLease, storeWith } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

/** The address and the MAC of the host's device. */
const [IP, MAC] = ['10.1.10.151', '5a:7d:2e:91:0c:44'];
const [OLD_IP, OLD_MAC] = ['10.1.10.50', '5a:7d:2e:91:0c:50'];
const NAT_IP = '192.0.2.51';
const SECOND_NIC_IP = '192.168.0.151';

type Leases = readonly (readonly [string, string])[];

interface Situation {
  readonly leases: Leases;
  readonly internalIP: string | readonly string[];
  readonly externalIP?: string;
  readonly annotations?: Readonly<Record<string, string>>;
}

function buildStore(leases: Leases): string {
  const entries = leases.map(([ip, mac], i) => [`subnets/10.244.2${i}.0-24`, nodeLease(ip, mac)]);
  return storeWith({ config: CONFIG_VALUE }, Object.fromEntries(entries));
}

/** Starts a host with two NICs and flannel's device, and an API server with the host's Node. */
async function startNode({ leases, internalIP, externalIP, annotations = {} }: Situation) {
  const host = await startHost();
  host.addFlannelInterface(MAC);
  host.ip('addr', 'add', `${SECOND_NIC_IP}/24`, 'dev', 'peer0');
  const addresses = [
    ...[internalIP].flat().map((address) => ({ type: 'InternalIP', address })),
    ...(externalIP ? [{ type: 'ExternalIP', address: externalIP }] : []),
  ];
  const api = await startApiServer([
    { ...nodeObject(151, { annotations }), status: { addresses } },
  ]);
  onTestFinished(() => api.stop());

  // The command needs the API server on this loopback interface, so only its `ip` runs on the host.
  const cwd = temporaryFolder({ 'etcd.json': buildStore(leases) });
  const realIp = host.exec('sh', '-c', 'command -v ip').trim();
  const script = `#!/bin/sh\nexec ${host.commandPrefix.join(' ')} ${realIp} "$@"\n`;
  writeFileSync(path.join(cwd, 'ip'), script, { mode: 0o755 });
  const kubeconfig = api.kubeconfig('system:node:node-151');
  const flags = ['--yes', '--endpoints', 'file:etcd.json', '--kubeconfig', kubeconfig];
  return {
    api,
    cwd,
    annotate: (args = ['--wait', '300ms'], env = {}) =>
      runCli(['node', 'annotate', ...flags, ...args], {
        cwd,
        env: { ...env, PATH: `${cwd}:${process.env['PATH']}` },
      }),
    readAnnotations: () => api.store.get('node-151').metadata.annotations ?? {},
  };
}

const OLD_AND_NEW_LEASE: Leases = [
  [OLD_IP, OLD_MAC],
  [IP, MAC],
];

describe('node annotate --wait on a host with a new address', () => {
  const situation = { leases: OLD_AND_NEW_LEASE, internalIP: OLD_IP };

  it('writes nothing and fails until the kubelet has updated the Node', async () => {
    const { api, annotate, readAnnotations } = await startNode(situation);
    expect(await annotate()).toEndWith(1, { stderr: [OLD_IP, IP, 'once the kubelet has updated'] });
    expect(readAnnotations()).toEqual({});

    api.store.update({ ...api.store.get('node-151'), status: nodeObject(151)['status'] });
    expect(await annotate()).toEndWith(0);
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(IP, MAC));
  });

  it("does not copy the old address's lease without --wait either", async () => {
    const { annotate, readAnnotations } = await startNode(situation);
    expect(await annotate([])).toEndWith(1, { stdout: ['lease-maybe-stale'] });
    expect(readAnnotations()).toEqual({});
  });

  it("uses the lease that matches the Node's address with --node", async () => {
    const { annotate, readAnnotations } = await startNode(situation);
    expect(await annotate(['--wait', '300ms', '--node', 'node-151'])).toEndWith(0);
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(OLD_IP, OLD_MAC));
  });
});

describe('node annotate --wait on a host whose kubelet uses a second NIC', () => {
  it('updates the MAC of a Node that matches by its annotation', async () => {
    const { annotate, readAnnotations } = await startNode({
      leases: OLD_AND_NEW_LEASE,
      internalIP: SECOND_NIC_IP,
      annotations: buildFlannelAnnotations(IP, '5a:7d:2e:91:0c:01'),
    });

    expect(await annotate()).toEndWith(0, { stderr: '' });
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(IP, MAC));
  });

  it.each([
    ['flanneld has moved to the other NIC', SECOND_NIC_IP],
    ["flanneld's NIC has a new address", OLD_IP],
  ])('only warns if %s, because the kubelet will not change the Node', async (_, oldIP) => {
    const annotations = buildFlannelAnnotations(oldIP, OLD_MAC);
    const leases: Leases = [
      [oldIP, OLD_MAC],
      [IP, MAC],
    ];
    const node = await startNode({ leases, internalIP: SECOND_NIC_IP, annotations });
    const result = await node.annotate();

    expect(result).toEndWith(0, { stdout: ['The Node was not annotated', 'node-ambiguous'] });
    expect(result.stdout).not.toContain('restart flanneld');
    expect(result.stdout).not.toContain('annotations match');
    expect(node.readAnnotations()).toEqual(annotations);
  });

  it("names the restart of flanneld if the lease to delete has this host's MAC", async () => {
    const annotations = buildFlannelAnnotations(OLD_IP, MAC);
    const leases: Leases = [
      [OLD_IP, MAC],
      [IP, MAC],
    ];
    const node = await startNode({ leases, internalIP: SECOND_NIC_IP, annotations });

    expect(await node.annotate()).toEndWith(0, { stdout: ['node-ambiguous', 'restart flanneld'] });
  });
});

describe('node annotate --wait with a Node that matches no lease', () => {
  const annotations = buildFlannelAnnotations(OLD_IP, OLD_MAC);
  const situation: Situation = { leases: [[IP, MAC]], internalIP: SECOND_NIC_IP, annotations };

  it("uses this host's lease if the Node's address is on a second NIC", async () => {
    const { annotate, readAnnotations } = await startNode(situation);

    expect(await annotate()).toEndWith(0, { stdout: ['stale-arp-entry'] });
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(IP, MAC));
    expect(await annotate()).toEndWith(0, { stdout: ['annotations match'] });
  });

  it('does not warn about ARP entries if the Node had no MAC', async () => {
    const { annotate, readAnnotations } = await startNode({ ...situation, annotations: {} });

    expect((await annotate()).stdout).not.toContain('stale-arp-entry');
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(IP, MAC));
  });

  it.each<[string, Partial<Situation>]>([
    ["has another host's address, like the original of a clone", { internalIP: '192.168.0.50' }],
    ['has only one of its addresses on this host', { internalIP: [SECOND_NIC_IP, OLD_IP] }],
    ['has no InternalIP', { internalIP: [] }],
    ['has an unusable lease', { leases: [...situation.leases, [OLD_IP, 'no MAC']] }],
  ])('writes nothing if the Node %s', async (_, parts) => {
    const { annotate, readAnnotations } = await startNode({ ...situation, ...parts });

    expect(await annotate()).toEndWith(1, { stderr: ['cannot be annotated'] });
    expect(readAnnotations()).toEqual(annotations);
  });

  it('writes nothing if the site file ignores the Node', async () => {
    const { cwd, annotate, readAnnotations } = await startNode(situation);
    const site = `${DEFAULT_SITE_YAML}kubernetes: { ignoreNodes: '!edge' }\n`;
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), site);

    expect(await annotate()).toEndWith(0);
    expect(readAnnotations()).toEqual(annotations);
  });

  it("writes nothing if this host's addresses cannot be parsed", async () => {
    const { cwd, annotate, readAnnotations } = await startNode(situation);
    const ip = path.join(cwd, 'ip');
    const garble = '[ "$1" != address ] || exec echo unknown format';
    writeFileSync(
      ip,
      readFileSync(ip, 'utf8').replace('\n', () => `\n${garble}\n`),
    );

    expect(await annotate()).toEndWith(1, { stderr: ['cannot be annotated'] });
    expect(readAnnotations()).toEqual(annotations);
  });
});

describe('node annotate --wait behind NAT', () => {
  const situation: Situation = { leases: [[NAT_IP, MAC]], internalIP: IP };

  it.each([
    ["the Node's ExternalIP", { externalIP: NAT_IP }, {}],
    ["in the Node's annotation", { annotations: buildFlannelAnnotations(NAT_IP, OLD_MAC) }, {}],
    ["flanneld's public IP", {}, { FLANNELD_PUBLIC_IP: NAT_IP }],
  ])("takes the only lease with the device's MAC if its IP is %s", async (_, parts, env) => {
    const { annotate, readAnnotations } = await startNode({ ...situation, ...parts });

    const stderr = 'annotations' in parts ? '' : /^\nContainer Ingress Services/;
    expect(await annotate(undefined, env)).toEndWith(0, { stderr });
    expect(readAnnotations()).toEqual(buildFlannelAnnotations(NAT_IP, MAC));
  });

  it.each([
    ['the IP is unknown, as that of the original of a clone is', {}],
    [
      'two leases have the MAC',
      { externalIP: NAT_IP, leases: [...situation.leases, [OLD_IP, MAC]] },
    ],
  ] as const)('takes no lease if %s', async (_, parts) => {
    const { annotate, readAnnotations } = await startNode({ ...situation, ...parts });

    expect(await annotate()).toEndWith(1, { stderr: ['Timed out waiting for flanneld'] });
    expect(readAnnotations()).toEqual({});
  });

  it("does not give this host's lease to a Node with another address", async () => {
    const { annotate } = await startNode({ ...situation, internalIP: OLD_IP });

    expect(await annotate(undefined, { FLANNELD_PUBLIC_IP: NAT_IP })).toEndWith(1, {
      stderr: ['has no flannel lease'],
    });
  });

  async function startHostWithFlanneld(publicIP: string) {
    const host = await startHost({ 'etcd.json': buildStore(situation.leases) });
    host.addFlannelInterface(MAC);
    writeFileSync(path.join(host.folder, 'flanneld'), '#!/bin/sh\nread -r end\n', { mode: 0o755 });
    const [program, ...prefix] = host.commandPrefix;
    const flanneld = spawn(program, [...prefix, './flanneld', '-public-ip', publicIP]);
    onTestFinished(() => void flanneld.kill());
    await waitUntil(
      'flanneld',
      () => readFileSync(`/proc/${flanneld.pid}/comm`, 'utf8') === 'flanneld\n',
    );
    return host;
  }

  it('reads --public-ip from the running flanneld, also beside one in an unknown namespace', async () => {
    await startHostWithFlanneld('192.0.2.52');
    const host = await startHostWithFlanneld(NAT_IP);
    const flags = ['--wait', '300ms', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];

    // Only a run that has found its lease gets as far as printing a report.
    const { stdout } = await host.run('node', 'annotate', '--yes', '-o', 'json', ...flags);
    expect(JSON.parse(stdout)).toMatchObject({ changes: [] });
  });
});
