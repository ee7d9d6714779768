/** No recording shows whether a tunnel outside /Common joins route domain 0 by itself, so these tests run with both answers. */
import { describe, expect, it } from 'vitest';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';

const startSimulator = useBigipSimulators();

const FACTORY_VLANS = ['/Common/http-tunnel', '/Common/socks-tunnel', '/Common/internal'];
const TUNNEL = '/flannel/fl-tunnel';
const APPLY = ['apply', '--yes'];
const CONFIRM = ['--yes', '--confirm', 'site-a'];
const REPLACE = ['apply', '--replace', ...CONFIRM];

const readVlans = (device: BigIpSimulator) => device.list('net/route-domain')[0]?.['vlans'];
const writeVlans = (device: BigIpSimulator, vlans: readonly string[]) =>
  device.put('net/route-domain', { name: '0', id: 0, vlans });
const countListWrites = (device: BigIpSimulator) =>
  listWriteRequests(device).filter((write) => write.includes('route-domain')).length;
const hasSelfIpOnTunnel = (device: BigIpSimulator) =>
  device.list('net/self').some(({ vlan }) => vlan === TUNNEL);

function changeTunnelKey(device: BigIpSimulator): void {
  const tunnel = device.list('net/tunnels/tunnel').find(({ fullPath }) => fullPath === TUNNEL);
  device.put('net/tunnels/tunnel', { ...tunnel, key: 7 });
}

function createSite(devices: readonly BigIpSimulator[], partition = 'flannel'): BigIpSite {
  const siteFile = bigipSiteYaml(devices, { management: [`partition: ${partition}`] });
  return new BigIpSite(devices, { 'flannel-bigip.yaml': siteFile });
}

async function startDevice(options: BigIpOptions): Promise<BigIpSimulator> {
  const device = await startSimulator({ macDelay: 0, ...options });
  device.put('auth/partition', { name: 'flannel' });
  return device;
}

describe.each([true, false])('with joinsRouteDomainZero: %s', (joinsRouteDomainZero) => {
  const writesPerTunnel = joinsRouteDomainZero ? 0 : 1;

  async function startStandalone() {
    const device = await startDevice({ joinsRouteDomainZero });
    return { device, site: createSite([device]) };
  }

  it('apply adds the tunnel only if it is missing, and keeps a VLAN that is new', async () => {
    const { device, site } = await startStandalone();
    device.put('net/vlan', { name: 'dmz' });
    device.before(({ method, path }) => {
      if (method === 'POST' && path.endsWith('/tunnels/tunnel'))
        writeVlans(device, [...FACTORY_VLANS, '/Common/dmz']);
    });

    expect(await site.run(APPLY)).toEndWith(0, { stderr: '' });
    expect(readVlans(device)).toEqual([...FACTORY_VLANS, '/Common/dmz', TUNNEL]);
    expect([countListWrites(device), hasSelfIpOnTunnel(device)]).toEqual([writesPerTunnel, true]);
    expect(await site.run(['diff'])).toEndWith(0, { stdout: ['No changes'] });
  });

  it('the rollback of apply does not write the list', async () => {
    const { device, site } = await startStandalone();
    const restore = [...extractRollbackArgs(await site.run(APPLY)), ...CONFIRM];

    expect(await site.run(restore)).toEndWith(0);
    expect([readVlans(device), countListWrites(device)]).toEqual([FACTORY_VLANS, writesPerTunnel]);
    expect(await site.run(restore)).toEndWith(0, { stdout: ['No changes'] });
  });

  it('remove does not write the list, and its rollback restores the self IP', async () => {
    const { device, site } = await startStandalone();
    await site.run(APPLY);
    const removed = await site.run(['remove', 'bigip-1', ...CONFIRM]);
    expect([removed.code, countListWrites(device)]).toEqual([0, writesPerTunnel]);

    expect(await site.run([...extractRollbackArgs(removed), ...CONFIRM])).toEndWith(0);
    expect(hasSelfIpOnTunnel(device)).toBe(true);
  });

  it('a tunnel gets its self IP after --replace, and after the rollback of that', async () => {
    const { device, site } = await startStandalone();
    await site.run(APPLY);
    changeTunnelKey(device);

    const replaced = await site.run(REPLACE);
    expect([replaced.code, hasSelfIpOnTunnel(device)]).toEqual([0, true]);
    expect(await site.run([...extractRollbackArgs(replaced), ...CONFIRM])).toEndWith(0);
    expect([countListWrites(device), hasSelfIpOnTunnel(device)]).toEqual([
      3 * writesPerTunnel,
      true,
    ]);
  });

  it.each([
    ['apply', APPLY],
    ['a saved plan', ['apply', '--plan', 'plan.json']],
  ])('repeating %s completes a run that stopped after the tunnel', async (_, args) => {
    const { device, site } = await startStandalone();
    await site.run(['diff', '--only', 'bigip', '--save', 'plan.json']);
    device.fail({ path: 'route-domain/~Common~0', answer: 'role' });
    expect((await site.run(args)).code).toBe(1);

    expect(await site.run(args)).toEndWith(0);
    expect(hasSelfIpOnTunnel(device)).toBe(true);
  });

  it('the list is not in the plan for /Common, or for a tunnel that has a self IP', async () => {
    const { device, site } = await startStandalone();
    const inCommon = await createSite([device], 'Common').run(['diff']);
    expect(inCommon).toEndWith(2);
    expect(inCommon.stdout).not.toContain('VLAN list');

    await site.run(APPLY);
    writeVlans(device, FACTORY_VLANS);
    expect(await site.run(['diff'])).toEndWith(0, { stdout: ['No changes'] });
  });

  it('--replace leaves the active unit alone if the standby unit fails', async () => {
    const active = await startDevice({ joinsRouteDomainZero, hostname: 'a', peer: 'b' });
    const standby = await startDevice({
      joinsRouteDomainZero,
      hostname: 'b',
      peer: 'a',
      underlay: '10.1.10.246/24',
      failoverState: 'standby',
      macs: ['00:0c:29:2e:db:5e'],
    });
    const site = createSite([active, standby]);
    expect(await site.run([...APPLY, '--disable-configsync'])).toEndWith(0);
    [active, standby].forEach(changeTunnelKey);
    standby.fail({ method: 'POST', path: 'net/self', answer: 'role' });

    expect((await site.run(REPLACE)).code).toBe(1);
    expect([standby, active].map(hasSelfIpOnTunnel)).toEqual([false, true]);
  });

  it('diff --tmsh adds the tunnel to the list, and its rollback removes nothing', async () => {
    const { site } = await startStandalone();
    const { stdout } = await site.run(['diff', '--tmsh']);
    expect(stdout).toContain('delete net tunnels tunnel');
    expect(stdout.match(/modify net route-domain.*/g)).toEqual([
      `modify net route-domain 0 vlans add { ${TUNNEL} }`,
    ]);
  });
});

it('does not replace a list that the BIG-IP reports as empty', async () => {
  const device = await startDevice({ joinsRouteDomainZero: false });
  writeVlans(device, []);
  expect(await createSite([device]).run(APPLY)).toEndWith(1, {
    stderr: [`  tmsh modify net route-domain 0 vlans add { ${TUNNEL} }\n`],
  });
  expect(countListWrites(device)).toBe(0);
});

it('applies a saved plan that does not mention the list, like those of release 0.11', async () => {
  const device = await startDevice({ joinsRouteDomainZero: true });
  const site = createSite([device]);
  writeVlans(device, []);
  expect(await site.run(['diff', '--only', 'bigip', '--save', 'plan.json'])).toEndWith(2);
  writeVlans(device, FACTORY_VLANS);

  expect(await site.run(['apply', '--plan', 'plan.json'])).toEndWith(0);
  expect([countListWrites(device), hasSelfIpOnTunnel(device)]).toEqual([0, true]);
});

it('needs no permission to read the list if the tunnel joins by itself', async () => {
  const restrictions = { deniedPaths: ['route-domain', 'route-domain/~Common~0'] };
  const device = await startDevice({ restrictions });
  expect(await createSite([device]).run(APPLY)).toEndWith(0);
});
