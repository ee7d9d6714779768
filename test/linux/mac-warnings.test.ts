import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { runCli } from '../support/cli/process.ts';
import { buildFlannelKeys, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML, nodeLease } from '../support/sites.ts';

const [IP, MAC] = ['10.1.10.151', '5a:7d:2e:91:00:97'];
const [PEER_IP, PEER_MAC] = ['10.1.10.152', '5a:7d:2e:91:00:98'];
const OLD_MAC = '5a:7d:2e:91:ff:01';
const PEER_LEASE = `10.244.21.0-24 (${PEER_IP})`;

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
let host: NamespaceHost;

beforeEach(async () => {
  await client.fill(buildFlannelKeys({ 20: 151, 21: 152 }));
  host = await startHost();
  host.addFlannelInterface(MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
  // The commands need etcd on this loopback interface, so only their iproute2 runs on the host.
  for (const program of ['ip', 'bridge']) {
    const realProgram = host.exec('sh', '-c', `command -v ${program}`).trim();
    replaceProgram(program, `exec ${host.commandPrefix.join(' ')} ${realProgram} "$@"`);
  }
});

function replaceProgram(name: string, script: string): void {
  writeFileSync(path.join(host.folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

const run = (...args: string[]) =>
  runCli(['node', ...args, '--yes', '--endpoints', etcd.endpoints.join()], {
    cwd: host.folder,
    env: { PATH: `${host.folder}:${process.env['PATH']}` },
  });
const without = (text: string) => expect.not.stringContaining(text);

describe('node pin-mac --mac', () => {
  const pin = (...args: string[]) => run('pin-mac', '--state-dir', 'state', '--mac', ...args);

  it("refuses another host's MAC, and names its lease instead of --force", async () => {
    expect(await pin(PEER_MAC)).toEndWith(1, {
      stderr: [PEER_LEASE, 'may no longer reach', without('--force')],
    });
    expect(host.ip('link', 'show', 'flannel.1')).toContain(MAC);
  });

  it('warns and obeys with --force', async () => {
    const result = await pin(PEER_MAC, '--force', '-o', 'json');
    expect(result).toEndWith(0, { stderr: ['warning:', PEER_LEASE] });
    expect(JSON.parse(result.stdout).problems).toMatchObject([
      { rule: 'vtep-mac-shared', severity: 'warning' },
    ]);
    expect(host.ip('link', 'show', 'flannel.1')).toContain(PEER_MAC);
  });

  it.each([
    ['no lease has', MAC, OLD_MAC],
    ["this host's lease has too", PEER_MAC, PEER_MAC],
  ])('advises --force for a MAC that %s', async (_, leaseMac, requestedMac) => {
    await client.put(formatLeaseKey(20), nodeLease(IP, leaseMac), 3600);
    expect(await pin(requestedMac)).toEndWith(1, { stderr: ['Pass --force'] });
    expect(await pin(requestedMac, '--force')).toEndWith(0, { stderr: '' });
  });

  describe('for a missing device', () => {
    const create = (...args: string[]) => pin(...args, '--interface', 'eth0');
    const deleteDevice = () => void host.ip('link', 'del', 'flannel.1');
    beforeEach(deleteDevice);

    it("neither creates it nor saves the MAC if only another host's lease has that MAC", async () => {
      expect(await create(PEER_MAC)).toEndWith(1, { stderr: [PEER_LEASE, '--force'] });
      expect(host.ip('link')).not.toContain('flannel.1');
      expect(existsSync(path.join(host.folder, 'state'))).toBe(false);
    });

    it('warns and obeys with --force, and needs no --force once that MAC is saved', async () => {
      const result = await create(PEER_MAC, '--force', '-o', 'json');
      expect(result).toEndWith(0, { stderr: ['warning:', PEER_LEASE] });
      expect(JSON.parse(result.stdout).problems).toMatchObject([{ rule: 'vtep-mac-shared' }]);

      deleteDevice();
      expect(await create(PEER_MAC)).toEndWith(0, { stderr: '' });
      expect(host.ip('link', 'show', 'flannel.1')).toContain(PEER_MAC);
    });

    it('needs --force too if the saved address is gone', async () => {
      expect(await create(MAC)).toEndWith(0);
      deleteDevice();
      host.ip('addr', 'del', `${IP}/24`, 'dev', 'eth0');
      host.ip('addr', 'add', '10.1.10.160/24', 'dev', 'eth0');

      expect(await create(PEER_MAC, '--wait', '0s')).toEndWith(1, { stderr: [PEER_LEASE] });
    });

    it.each([
      ['no lease has', IP, MAC, OLD_MAC],
      ["this host's lease has", IP, MAC, MAC],
      ["this host's lease has too", IP, PEER_MAC, PEER_MAC],
      ['the lease of its second address has', '10.1.10.160', MAC, MAC],
    ])('creates it with a MAC that %s', async (_, leaseIP, leaseMac, requestedMac) => {
      host.ip('addr', 'add', '10.1.10.160/24', 'dev', 'eth0');
      await client.put(formatLeaseKey(20), nodeLease(leaseIP, leaseMac), 3600);

      expect(await create(requestedMac)).toEndWith(0, { stderr: '' });
      expect(host.ip('link', 'show', 'flannel.1')).toContain(requestedMac);
    });
  });
});

describe('node annotate', () => {
  const PEER_OLD_MAC = '5a:7d:2e:91:ff:02';

  /** Runs the command with the given MACs in this host's lease and Node, and returns the result and the Nodes' annotations. */
  async function annotate(leaseMac: string, nodeMac: string, ...args: string[]) {
    await client.put(formatLeaseKey(20), nodeLease(IP, leaseMac), 3600);
    const api = await startApiServer([
      nodeObject(151, { annotations: buildFlannelAnnotations(IP, nodeMac) }),
      nodeObject(152, { annotations: buildFlannelAnnotations(PEER_IP, PEER_OLD_MAC) }),
    ]);
    onTestFinished(() => api.stop());
    const user = args.includes('--node') ? 'admin' : 'system:node:node-151';
    const result = await run('annotate', '--kubeconfig', api.kubeconfig(user), ...args);
    const read = (name: string) => api.store.get(name).metadata.annotations;
    return { result, local: read('node-151'), peer: read('node-152') };
  }

  it.each([
    ['', MAC, []],
    [', also if --node names this host', MAC, ['--node', 'node-151']],
    [', also if the Node has that MAC already', OLD_MAC, []],
  ])('fails if the lease has another MAC than the local device%s', async (_, nodeMac, args) => {
    const { result, local } = await annotate(OLD_MAC, nodeMac, ...args);
    expect(result).toEndWith(1, { stdout: ['[lease-maybe-stale]', 'restart flanneld'] });
    expect(local).toEqual(buildFlannelAnnotations(IP, nodeMac));
  });

  it.each([[[]], [['--wait', '5s']]])(
    'annotates after a reboot, when only the Node is outdated, with %j',
    async (args) => {
      const { result, local } = await annotate(MAC, OLD_MAC, ...args);
      expect(result).toEndWith(0);
      expect(local).toEqual(buildFlannelAnnotations(IP, MAC));
    },
  );

  it("does not compare the device with another host's Node", async () => {
    const { result, peer } = await annotate(OLD_MAC, MAC, '--node', 'node-152');
    expect(result).toEndWith(0);
    expect(peer).toEqual(buildFlannelAnnotations(PEER_IP, PEER_MAC));
  });

  it.each([
    ['unreadable', () => replaceProgram('ip', 'exit 1')],
    ['missing', () => host.ip('link', 'del', 'flannel.1')],
  ])('annotates if the device is %s', async (_, prepare) => {
    prepare();
    const { result, local } = await annotate(OLD_MAC, MAC);
    expect(result).toEndWith(0);
    expect(local).toEqual(buildFlannelAnnotations(IP, OLD_MAC));
  });

  it('copies only a lease that the device confirms, if etcd has another ID than the site file', async () => {
    writeFileSync(
      path.join(host.folder, 'flannel-bigip.yaml'),
      `${DEFAULT_SITE_YAML}clusterId: abc123\n`,
    );
    expect((await annotate(MAC, OLD_MAC)).local).toEqual(buildFlannelAnnotations(IP, MAC));

    const { result, peer } = await annotate(MAC, MAC, '--node', 'node-152');
    expect(result).toEndWith(1, { stdout: ['[cluster-id-differs]'] });
    expect(peer).toEqual(buildFlannelAnnotations(PEER_IP, PEER_OLD_MAC));
  });
});

describe('node repair', () => {
  it("warns if only an FDB entry has a node's other MAC", async () => {
    host.bridge(...`fdb add ${OLD_MAC} dev flannel.1 dst ${PEER_IP} self permanent`.split(' '));
    expect(await run('repair')).toEndWith(0, { stdout: ['[lease-maybe-stale]'] });
  });

  it('warns only if it replaces a MAC', async () => {
    expect(await run('repair')).toEndWith(0, { stdout: ['Repaired', without('warning')] });
    host.ip(...`neigh replace 10.244.21.0 lladdr ${PEER_MAC} dev flannel.1 nud stale`.split(' '));
    expect(await run('repair')).toEndWith(0, { stdout: ['Repaired', without('warning')] });

    await client.put(formatLeaseKey(21), nodeLease(PEER_IP, OLD_MAC), 3600);
    expect(await run('repair')).toEndWith(0, {
      stdout: [`10.244.21.0/24 (${PEER_IP})`, 'If flanneld does not use this etcd store'],
    });
  });
});
