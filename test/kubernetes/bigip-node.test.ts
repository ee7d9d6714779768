import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const device = useBigipSimulators();
let api: ApiServer;
let bigip: BigIpSimulator;

const NODES = [leaseNode(151, 23), leaseNode(152, 61)];

function createSite(extraLines = '', user = 'admin'): BigIpSite {
  return new BigIpSite([bigip], {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig(user)}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
${extraLines}`,
  });
}

const nodeOfBigip = () => api.store.all().find(({ metadata }) => metadata.name === 'bigip-1');
const selfIps = () =>
  bigip
    .list('net/self')
    .flatMap(({ vlan, address }) => (vlan === '/Common/fl-tunnel' ? address : []));

/** Its site file is changed while `watch` cannot log in. */
async function watchWithoutLogin(site: BigIpSite) {
  const watching = startWatch(['watch'], {
    cwd: site.folder,
    env: { ...site.env, BIGIP_PASSWORD: 'wrong' },
  });
  const refusals = () => watching.stderr().split('rejected the user name or password').length - 1;
  await watching.clock.advanceUntil('the refusal', () => refusals() > 0);
  appendFileSync(path.join(site.folder, 'flannel-bigip.yaml'), '# changed\n');
  await watching.clock.advanceUntil('the same for the new file', () => refusals() > 1);
  return watching;
}

beforeEach(async () => {
  api = await startApiServer(NODES);
  allocatePodCidrs(api.store, '10.244.99.0/24');
  bigip = await device();
});
afterEach(() => api.stop());
const startWatch = useWatch();

describe('a BIG-IP in VXLAN mode, with leases in Kubernetes', () => {
  it('reports the podCIDR of the Node in JSON, when the Node is created and deleted', async () => {
    const site = createSite();
    const listNodeChanges = async (line: string) => {
      const { stdout } = await site.run([...line.split(' '), '-o', 'json']);
      const changes: { place: string }[] = JSON.parse(stdout).changes;
      return changes.filter(({ place }) => place === 'nodes');
    };
    const podCIDR = '10.244.99.0/24';

    expect(await listNodeChanges('diff')).toMatchObject([{ action: 'create', podCIDR: null }]);
    expect(await listNodeChanges('apply --yes')).toMatchObject([{ action: 'create', podCIDR }]);
    expect(await listNodeChanges('remove bigip-1 --dry-run')).toMatchObject([
      { action: 'delete', podCIDR },
    ]);
  });

  it('gets a Node with a subnet from Kubernetes, and a matching self IP and routes', async () => {
    const site = createSite('    cis: false\n');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const mac = [...bigip.list('net/tunnels/tunnel')].length;
    expect(mac).toBeGreaterThan(0);
    expect(nodeOfBigip()).toMatchObject({
      metadata: {
        annotations: {
          'flannel.alpha.coreos.com/public-ip': '10.1.10.245',
          'flannel.alpha.coreos.com/backend-data': expect.stringMatching(
            /^\{"VtepMAC":"[\da-f:]{17}"\}$/,
          ),
        },
      },
      spec: { podCIDR: '10.244.99.0/24' },
    });
    expect(selfIps()).toEqual(['10.244.99.1/24']);
    expect(bigip.list('net/route').map(({ network, gw }) => `${network} ${gw}`)).toEqual([
      expect.stringMatching(/^10\.244\.23\.0\/24 10\.244\.99\./),
      expect.stringMatching(/^10\.244\.61\.0\/24 10\.244\.99\./),
    ]);
    expect(await site.run(['diff'])).toEndWith(0);
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect({ nodeOfBigip: nodeOfBigip(), selfIps: selfIps() }).toEqual({
      nodeOfBigip: undefined,
      selfIps: [],
    });
  });

  it('is planned with descriptions of its future addresses and MAC, and with placeholders in JSON', async () => {
    const site = createSite('    cis: false\n');
    const { stdout: text } = await site.run(['diff']);
    const { stdout: json } = await site.run(['diff', '-o', 'json']);
    expect(text).toContain("(IP 1 of the BIG-IP's future subnet)");
    expect(text).toContain('{"VtepMAC":(assigned by the BIG-IP)}');
    expect(text).not.toMatch(/podCIDR\+|"device"/);
    expect(json).toMatch(/podCIDR\+1\b/);
    expect(json).not.toMatch(/future subnet|assigned by/);
  });

  it('gets the declared subnet, unless a Node has it', async () => {
    const conflictingSite = createSite('    subnet: 10.244.23.0/24\n');
    expect(await conflictingSite.run(['apply', '--yes'])).toEndWith(1, {
      stdout: ['is already in use as the podCIDR of Node node-151'],
    });
    expect(nodeOfBigip()).toBeUndefined();
    const site = createSite('    subnet: 10.244.100.0/24\n    selfIP: 10.244.100.10\n');
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(nodeOfBigip()).toMatchObject({ spec: { podCIDR: '10.244.100.0/24' } });
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('gets its subnet from a later run if Kubernetes chose none in the first one', async () => {
    await api.stop();
    api = await startApiServer(NODES);
    const site = createSite('    cis: false\n');
    expect(await site.run(['apply', '--yes'])).toEndWith(1);
    allocatePodCidrs(api.store, '10.244.99.0/24');
    expect(await site.run(['apply', '--yes'])).toEndWith(0, {
      stdout: [
        'Kubernetes allocated the pod subnet 10.244.99.0/24 to the placeholder Node of bigip-1.',
      ],
    });
    expect(nodeOfBigip()).toMatchObject({ spec: { podCIDR: '10.244.99.0/24' } });
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('loses only its Node with --only nodes, and gets it back with the same subnet', async () => {
    const site = createSite('    cis: false\n');
    await site.run(['apply', '--yes']);
    const before = nodeOfBigip();
    const line = ['remove', 'bigip-1', '--only', 'nodes', '--yes'];
    expect(await site.run(line)).toEndWith(0);
    expect({ nodeOfBigip: nodeOfBigip(), selfIps: selfIps() }).toEqual({
      nodeOfBigip: undefined,
      selfIps: ['10.244.99.1/24'],
    });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(nodeOfBigip()).toMatchObject({ spec: before?.['spec'] });
  });

  it('keeps its tunnel when only its new Node is rolled back', async () => {
    const site = createSite('    subnet: 10.244.99.0/24\n');
    await site.run(['apply', '--yes']);
    api.store.remove('bigip-1');
    const rollback = extractRollbackArgs(await site.run(['apply', '--yes']));
    const restored = await site.run([...rollback, '--yes']);
    expect(restored).toEndWith(0, { stdout: ['[bigip-lease-removed]'] });
    expect(restored.stdout).not.toContain('To roll back');
    expect(nodeOfBigip()).toBeUndefined();
    expect(bigip.list('net/tunnels/tunnel').map(({ name }) => name)).toContain('fl-tunnel');
  });

  it('is not offered a node list for the rollback of its Node, because that is read-only', async () => {
    const site = createSite('    subnet: 10.244.99.0/24\n');
    const rollback = extractRollbackArgs(await site.run(['apply', '--yes']));
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^kubernetes:.*\n/m, ''));

    const restored = await site.run([...rollback, '--yes']);
    expect(restored).toEndWith(64, { stderr: ['pass --kubeconfig'] });
    expect(restored.stderr).not.toContain('--node-list');
    expect(await site.run(['diff'])).toEndWith(64, { stderr: ['--node-list'] });
  });

  it('loses its Node, tunnel, self IP and routes when its first apply is rolled back', async () => {
    const site = createSite('    cis: false\n');
    const confirmed = [
      ...extractRollbackArgs(await site.run(['apply', '--yes'])),
      '--confirm',
      'site-b',
    ];
    expect(await site.run(confirmed)).toEndWith(0);
    expect([nodeOfBigip(), selfIps(), bigip.list('net/route')]).toEqual([undefined, [], []]);
    expect(bigip.list('net/tunnels/tunnel').map(({ name }) => name)).not.toContain('fl-tunnel');
    expect(await site.run(confirmed)).toEndWith(0, { stdout: ['Nothing is left to roll back.'] });
  });

  it.each([
    ['the site file', '    subnet: 10.244.99.0/24\n'],
    ['Kubernetes', ''],
  ])(
    'keeps a Node that was recreated with another subnet than %s gave it',
    async (_, subnetLine) => {
      const site = createSite(subnetLine);
      const rollback = extractRollbackArgs(await site.run(['apply', '--yes']));
      const { metadata, ...node } = api.store.get('bigip-1');
      api.store.remove('bigip-1');
      const spec = { podCIDR: '10.244.98.0/24', podCIDRs: ['10.244.98.0/24'] };
      api.store.create({
        ...node,
        metadata: { name: 'bigip-1', annotations: metadata.annotations ?? {} },
        spec,
      });

      expect(await site.run([...rollback, '--confirm', 'site-b'])).toEndWith(1, {
        stdout: [
          'recreated after the run, with the subnet 10.244.98.0/24',
          'The rollback is incomplete',
        ],
      });
      expect(nodeOfBigip()).toMatchObject({ spec });
    },
  );

  it('keeps the tunnel of a later run when an incomplete rollback is repeated', async () => {
    const site = createSite('    subnet: 10.244.99.0/24\n');
    const rollback = [
      ...extractRollbackArgs(await site.run(['apply', '--yes'])),
      '--confirm',
      'site-b',
    ];
    const node = api.store.get('bigip-1');
    api.store.update({ ...node, status: { nodeInfo: { kubeletVersion: 'v1.34.3' } } });
    expect(await site.run(rollback)).toEndWith(1, { stdout: ['The rollback is incomplete'] });
    api.store.remove('bigip-1');
    expect(await site.run(['apply', '--yes', '--only', 'bigip-1'])).toEndWith(0);

    expect(await site.run(rollback)).toEndWith(1, { stdout: ['have changed again since'] });
    expect(bigip.list('net/tunnels/tunnel').map(({ name }) => name)).toContain('fl-tunnel');
  });

  it('rolls back a run again together with its rollback, after another host has repeated it', async () => {
    const site = createSite('    cis: false\n    subnet: 10.244.99.0/24\n');
    const rollback = [
      ...extractRollbackArgs(await site.run(['apply', '--yes'])),
      '--confirm',
      'site-b',
    ];
    await site.run(rollback);
    await site.run(['apply', '--yes', '--backup-dir', 'elsewhere']);

    const [, args = ''] =
      /Then run:\n\s+flannel-bigip (.*)/.exec((await site.run(rollback)).stdout) ?? [];
    expect(await site.run([...args.split(' '), '--confirm', 'site-b'])).toEndWith(1, {
      // The Node has the MAC of the second tunnel, which the run did not write.
      stdout: ['Annotations on bigip-1 were modified'],
    });
    expect([selfIps(), bigip.list('net/route')]).toEqual([[], []]);
  });

  it('keeps its Node in a rollback if a kubelet has registered under that name', async () => {
    const site = createSite('    subnet: 10.244.99.0/24\n');
    const rollback = extractRollbackArgs(await site.run(['apply', '--yes']));
    api.store.update({
      ...api.store.get('bigip-1'),
      status: { nodeInfo: { kubeletVersion: 'v1.34.3' } },
    });

    expect(await site.run([...rollback, '--confirm', 'site-b'])).toEndWith(1, {
      stdout: ['The rollback is incomplete'],
    });
    expect(nodeOfBigip()).toBeDefined();
  });

  it('keeps a Node that replaced another one when that run is rolled back', async () => {
    const site = createSite('    subnet: 10.244.99.0/24\n');
    await site.run(['apply', '--yes']);
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('10.244.99.0', '10.244.98.0'));
    const { run } = JSON.parse(
      (await site.run(['apply', '--confirm', 'site-b', '-o', 'json'])).stdout,
    );

    expect(await site.run(['restore', run, '--confirm', 'site-b'])).toEndWith(1, {
      stdout: [
        'The placeholder Node bigip-1 was deleted or replaced',
        'The rollback is incomplete',
      ],
    });
    expect(nodeOfBigip()).toMatchObject({ spec: { podCIDR: '10.244.98.0/24' } });
  });

  it("has its tunnel's MAC in its Node after a tunnel replacement is rolled back", async () => {
    bigip.put('net/self', { name: 'second', address: '10.1.10.246/24', vlan: '/Common/internal' });
    const site = createSite('    subnet: 10.244.99.0/24\n');
    await site.run(['apply', '--yes']);
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('10.1.10.245', '10.1.10.246'));
    const { stdout } = await site.run(['apply', '--replace', '--yes']);
    const [, rollbackCommand = ''] =
      /To roll back, run:\n {2}flannel-bigip (.*)/.exec(stdout) ?? [];
    expect(await site.run([...rollbackCommand.split(' '), '--yes'])).toEndWith(0);
    expect(nodeOfBigip()?.metadata.annotations).toMatchObject({
      'flannel.alpha.coreos.com/public-ip': '10.1.10.245',
      'flannel.alpha.coreos.com/backend-data': `{"VtepMAC":"${bigip.macOf('/Common/fl-tunnel')}"}`,
    });
    expect(await site.run(rollbackCommand.split(' '))).toEndWith(0, {
      stdout: ['Nothing is left to roll back.'],
    });
  });

  it('names the missing RBAC manifest if the account can only read Nodes', async () => {
    const site = createSite('', 'reader');
    expect(await site.run(['apply', '--yes'])).toEndWith(1, {
      stderr: ['deploy/kubernetes/tunnel.yaml'],
    });
  });

  it('does not get its Node back from watch if another node has taken its subnet', async () => {
    const site = createSite('    cis: false\n');
    await site.run(['apply', '--yes']);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('watch to see all', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    api.store.create(leaseNode(153, 99));
    api.store.remove('bigip-1');
    await watching.clock.advanceUntil('watch to say so', () =>
      watching.stderr().includes('`flannel-bigip apply`'),
    );
    expect(nodeOfBigip()).toBeUndefined();
    watching.sendSignal('SIGTERM');
    await watching.result;
  });

  it('gets its Node back from watch after the Node is deleted', async () => {
    const site = createSite('    cis: false\n');
    await site.run(['apply', '--yes']);
    const watching = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await watching.clock.advanceUntil('watch to see all', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    const before = nodeOfBigip();
    api.store.remove('bigip-1');
    await watching.clock.advanceUntil('the Node to be back', () => nodeOfBigip() !== undefined);
    expect(nodeOfBigip()).toMatchObject({ spec: before?.['spec'] });
    expect(nodeOfBigip()?.metadata.annotations).toEqual(before?.metadata.annotations);
    watching.sendSignal('SIGTERM');
    await watching.result;
  });

  it('gets only routes from watch --only bigip-1, and no Node', async () => {
    const site = createSite('    cis: false\n');
    await site.run(['apply', '--yes']);
    const watching = startWatch(['watch', '--only', 'bigip-1'], {
      cwd: site.folder,
      env: site.env,
    });
    await watching.clock.advanceUntil('watch to see all', () =>
      watching.stderr().includes('In sync with the site file'),
    );
    api.store.remove('bigip-1');
    api.store.create(leaseNode(153, 77));
    await watching.clock.advanceUntil('the new route', () => bigip.list('net/route').length === 3);
    expect(nodeOfBigip()).toBeUndefined();
    watching.sendSignal('SIGTERM');
    expect(await watching.result).toEndWith(0);
  });

  it('gets its Node back even while its credentials are rejected, and after a change of the site file', async () => {
    const declared = 'subnet: 10.244.100.0/24, selfIP: 10.244.100.10, vtepMAC: "00:0c:29:2e:db:2e"';
    const site = createSite(`    ${declared.replaceAll(', ', '\n    ')}\n`);
    await site.run(['apply', '--yes']);
    const watching = await watchWithoutLogin(site);
    api.store.remove('bigip-1');
    await watching.clock.advanceUntil('the Node to be back', () => nodeOfBigip() !== undefined);
    watching.sendSignal('SIGTERM');
    await watching.result;
  });
});
