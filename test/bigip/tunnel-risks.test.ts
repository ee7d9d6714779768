/** Tests which changes of a tunnel need confirmation because they do not fit flannel's network, or cannot be compared with it. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { setMemberState } from '../support/kubernetes/watched-site.ts';

const startDevice = useBigipSimulators();
const OTHER_PORT = { backend: '{ Type: vxlan, Port: 4789 }' };
const OTHER_VNI = { backend: '{ Type: vxlan, VNI: 7 }' };
const PORT_RISK = 'would use UDP port 4789, but the network config in etcd has 8472';
const ONLY_BIGIP = ['apply', '--only', 'bigip'];
const CONFIRM = ['--confirm', 'site-a'];

const omitEtcd = (text: string) => text.replace(/^etcd:.*\n/m, '');
const omitCis = (text: string) => text.replace('    management:', '    cis: false\n$&');

async function createSite(state: 'new' | 'applied') {
  const device = await startDevice();
  const site = new BigIpSite([device]);
  if (state === 'applied') expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const earlierWrites = listWriteRequests(device).length;
  const write = (name: string, text: string) => writeFileSync(path.join(site.folder, name), text);
  return {
    device,
    site,
    listWrites: () => listWriteRequests(device).slice(earlierWrites),
    breakEtcd: () => write('store.json', '{'),
    edit: (overrides: Parameters<typeof bigipSiteYaml>[1], revise = (text: string) => text) =>
      write('flannel-bigip.yaml', revise(bigipSiteYaml([device], overrides))),
  };
}

describe('a port or VNI that etcd does not have', () => {
  it.each([
    ['new', OTHER_PORT, [], PORT_RISK],
    ['applied', OTHER_PORT, [], PORT_RISK],
    ['new', OTHER_VNI, [], 'would use VNI 7, but the network config in etcd has 1'],
    ['applied', OTHER_VNI, ['--replace'], 'would use VNI 7'],
  ] as const)('needs confirmation on a %s site with %j', async (state, backend, flags, risk) => {
    const { site, edit, listWrites } = await createSite(state);
    edit(backend);

    const refused = await site.run([...ONLY_BIGIP, ...flags, '--yes']);
    expect(refused).toEndWith(64, { stderr: [risk] });
    expect(refused.stdout).not.toContain('would change from UDP port');
    expect(listWrites()).toEqual([]);
    const confirmed = await site.run([...ONLY_BIGIP, ...flags, ...CONFIRM]);
    expect(confirmed.stdout).toContain('Applied and verified');
  });

  it('needs confirmation if only a flag names etcd', async () => {
    const { site, edit } = await createSite('new');
    edit(OTHER_PORT, omitEtcd);
    const result = await site.run([...ONLY_BIGIP, '--endpoints', 'file:store.json', '--yes']);
    expect(result).toEndWith(64, { stderr: [PORT_RISK] });
  });

  it('is named before the commands of diff --tmsh', async () => {
    const { site, edit } = await createSite('new');
    edit(OTHER_PORT);
    const [firstLine] = (await site.run(['diff', '--tmsh'])).stdout.split('\n');
    expect(firstLine).toContain(`# Disruptive change: The tunnel on bigip-1 ${PORT_RISK}`);
  });

  it('is no risk of the tunnel if the same plan writes it to etcd', async () => {
    const { site, edit } = await createSite('applied');
    edit(OTHER_PORT);
    const { stdout } = await site.run(['diff', '-o', 'json']);
    expect(JSON.parse(stdout).dangers).toEqual([expect.stringContaining('2 running nodes')]);
  });

  it('is no risk if the tunnel has it already', async () => {
    const { device, site, edit } = await createSite('new');
    device.put('net/self', { name: 'second', address: '10.1.10.246/24', vlan: '/Common/internal' });
    edit(OTHER_PORT);
    expect(await site.run([...ONLY_BIGIP, ...CONFIRM])).toEndWith(0);
    edit({ ...OTHER_PORT, publicIP: '10.1.10.246' });
    expect(await site.run([...ONLY_BIGIP, '--replace', '--yes'])).toEndWith(0);
  });
});

describe('a team without etcd', () => {
  it('creates a tunnel on any port', async () => {
    const { site, edit } = await createSite('new');
    edit(OTHER_PORT, omitEtcd);
    expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(0);
  });

  it.each([
    ['down', 0],
    ['up', 64],
    ['unchecked', 64],
  ] as const)('changes the port with members that are %s, with status %i', async (state, exit) => {
    const { device, site, edit } = await createSite('applied');
    setMemberState(device, 23, state);
    device.put('ltm/pool', {
      name: 'machines',
      members: [{ name: '10.1.10.9:80', address: '10.1.10.9', state: 'up' }],
    });
    edit(OTHER_PORT, omitEtcd);
    expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(exit);
  });

  it('changes the port only with confirmation if the pools are unreadable', async () => {
    const { device, site, edit, listWrites } = await createSite('applied');
    device.fail({ path: 'ltm/pool', answer: 'role', times: 99 });
    edit(OTHER_PORT, omitEtcd);

    expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(64);
    expect(listWrites()).toEqual([]);
    expect(await site.run([...ONLY_BIGIP, ...CONFIRM])).toEndWith(0);
  });
});

describe('while etcd is unreadable', () => {
  it.each([[['--yes']], [CONFIRM]])('apply %j creates no tunnel', async (flags) => {
    const { site, breakEtcd, listWrites } = await createSite('new');
    breakEtcd();
    const result = await site.run(['apply', ...flags]);
    expect(result).toEndWith(1, { stdout: ['apply --only bigip-1 --confirm site-a'] });
    expect(listWrites()).toEqual([]);
  });

  it.each([
    ['with CIS', undefined],
    ['without CIS', omitCis],
  ])('--only bigip creates a tunnel %s only with confirmation', async (_, revise) => {
    const { device, site, edit, breakEtcd, listWrites } = await createSite('new');
    edit({}, revise);
    breakEtcd();
    expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(64);
    expect(listWrites()).toEqual([]);
    await site.run([...ONLY_BIGIP, ...CONFIRM]);
    expect(device.list('net/tunnels/tunnel').map(({ name }) => name)).toContain('fl-tunnel');
  });

  it.each([
    ['port', OTHER_PORT],
    ['self IP', { selfIP: '10.244.100.11' }],
  ])('a new %s needs confirmation', async (_, overrides) => {
    const { site, edit, breakEtcd, listWrites } = await createSite('applied');
    edit(overrides);
    breakEtcd();
    expect(await site.run([...ONLY_BIGIP, '--yes'])).toEndWith(64);
    expect(listWrites()).toEqual([]);
  });
});

describe('a public IP that is not a self IP', () => {
  const REPLACE = ['apply', '--replace'];
  const WARNING = 'local address 10.1.10.254 is not a self IP';
  const WRITTEN = 'Applied and verified';

  it('needs confirmation if it replaces the self IP on which a tunnel receives packets', async () => {
    const { site, edit, listWrites } = await createSite('applied');
    edit({ publicIP: '10.1.10.254' });

    expect(await site.run([...REPLACE, '--yes'])).toEndWith(64, { stderr: [WARNING] });
    expect(listWrites()).toEqual([]);
    expect(await site.run([...REPLACE, ...CONFIRM])).toEndWith(1, { stdout: [WRITTEN] });
  });

  it('needs no confirmation for a tunnel that is new, or receives no packets already', async () => {
    const { site, edit } = await createSite('new');
    edit({ publicIP: '10.1.10.253' });
    expect(await site.run(['apply', '--yes'])).toEndWith(1, { stdout: [WRITTEN] });

    edit({ publicIP: '10.1.10.254' });
    expect(await site.run([...REPLACE, '--yes'])).toEndWith(1, { stdout: [WARNING, WRITTEN] });
  });
});
