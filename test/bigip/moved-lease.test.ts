/** Tests that a BIG-IP which gets another public IP and subnet keeps its old lease until the new one can be written. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_TEST_NODES, listWriteRequests, TUNNEL_MACS } from '../support/bigip/site.ts';
import { TunnelSite } from '../support/bigip/tunnel-site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';

const startDevice = useBigipSimulators();
const [OLD_MAC = '', NEW_MAC = ''] = TUNNEL_MACS;
const OLD_LEASE = '10.244.100.0-24';
const NEW_LEASE = '10.244.101.0-24';
const ALL_NODES = [151, 152, 153];
const REPLACE_AND_PRUNE = ['apply', '--replace', '--prune'];

async function createSite(macOfNewTunnel: string): Promise<TunnelSite> {
  const device = await startDevice({ macs: [OLD_MAC, macOfNewTunnel, OLD_MAC], macDelay: 0 });
  const site = new TunnelSite(device, 'cis: true');
  await site.setUp();
  return site;
}

function moveInSiteFile(site: TunnelSite): void {
  site.changePublicIp();
  site.edit(/10\.244\.100\./g, '10.244.101.');
}

/** Deletes the tunnel's self IP, which otherwise blocks the new tunnel. */
function deleteOldSelfIp({ device }: TunnelSite): void {
  device.drop('net/self/~Common~10.244.100.10');
}

function listBigipLeases(site: TunnelSite): string[] {
  return site.read('store.json').match(/10\.244\.10\d\.0-24/g) ?? [];
}

describe.each([
  ['gets a new MAC', NEW_MAC],
  ['keeps its MAC', OLD_MAC],
])('a recreated tunnel that %s', (_, mac) => {
  it('keeps the working lease while an error blocks the new tunnel', async () => {
    const site = await createSite(mac);
    moveInSiteFile(site);

    const result = await site.confirm(...REPLACE_AND_PRUNE);
    expect(result).toEndWith(1, { stdout: ['[self-ip-undeclared]'] });
    expect(listBigipLeases(site)).toEqual([OLD_LEASE]);
    expect(site.listReachableNodes()).toEqual(ALL_NODES);
  });

  it('ends with one lease after --prune, and with the old one after a rollback', async () => {
    const site = await createSite(mac);
    moveInSiteFile(site);
    deleteOldSelfIp(site);

    const result = await site.confirm(...REPLACE_AND_PRUNE);
    expect(result).toEndWith(0);
    expect(listBigipLeases(site)).toEqual([NEW_LEASE]);
    expect(site.listReachableNodes()).toEqual(ALL_NODES);
    // flanneld deletes a MAC's FDB entry together with a lease.
    expect(result.stdout).toMatch(/- .*10\.244\.100\.0-24[\s\S]*\+ .*10\.244\.101\.0-24/);

    expect(await site.confirm(...extractRollbackArgs(result))).toEndWith(0);
    expect(listBigipLeases(site)).toEqual([OLD_LEASE]);
  });

  it('is not recreated if the site file has no selfIP', async () => {
    const site = await createSite(mac);
    const earlierWrites = listWriteRequests(site.device);
    site.changePublicIp();
    site.edit(/ +selfIP.*\n/, '');

    const result = await site.confirm('apply', '--replace');
    expect(result).toEndWith(1, { stdout: ['Set selfIP: 10.244.100.10 for bigip-1'] });
    site.edit('10.244.100.0', '10.244.101.0');
    expect(await site.confirm(...REPLACE_AND_PRUNE)).toEndWith(1);
    expect(listWriteRequests(site.device)).toEqual(earlierWrites);
    expect(site.listReachableNodes()).toEqual(ALL_NODES);
  });
});

it('recreates a tunnel without a self IP, although the site file has no selfIP', async () => {
  const site = await createSite(NEW_MAC);
  site.changePublicIp();
  site.edit(/ +selfIP.*\n/, '');
  deleteOldSelfIp(site);
  expect(await site.confirm('apply', '--replace')).toEndWith(0);
});

it('names apply --prune if the old lease has the MAC of the new tunnel', async () => {
  const site = await createSite(OLD_MAC);
  moveInSiteFile(site);
  deleteOldSelfIp(site);

  const result = await site.confirm('apply', '--replace');
  expect(result).toEndWith(1, { stderr: ['apply --prune'] });
  expect(result.stderr).not.toContain('Recreate the tunnel');

  expect(await site.confirm('apply', '--prune')).toEndWith(0);
  expect(listBigipLeases(site)).toEqual([NEW_LEASE]);
  expect(site.listReachableNodes()).toEqual(ALL_NODES);
});

it("rejects the MAC of another host's lease, and then deletes no lease", async () => {
  const site = await createSite(DEFAULT_TEST_NODES[0].mac);
  moveInSiteFile(site);
  deleteOldSelfIp(site);

  const result = await site.confirm(...REPLACE_AND_PRUNE);
  expect(result).toEndWith(1, { stderr: ['10.244.23.0-24 already uses', 'Recreate the tunnel'] });
  expect(listBigipLeases(site)).toEqual([OLD_LEASE]);
});

it.each([
  ['is unknown', 'device'],
  ['is declared', NEW_MAC],
])('keeps the working lease if the BIG-IP is unreadable, and the new MAC %s', async (_, mac) => {
  const site = await createSite(NEW_MAC);
  moveInSiteFile(site);
  site.edit('vtepMAC: device', `vtepMAC: "${mac}"`);

  const args = [...REPLACE_AND_PRUNE, '--confirm', 'site-a'];
  expect(await site.run(args, { env: { BIGIP_PASSWORD: 'mistyped' } })).toEndWith(1);
  expect(listBigipLeases(site)).toContain(OLD_LEASE);
});

it('deletes the lease of a BIG-IP that has left the site file, although an error blocks another one', async () => {
  const site = await createSite(NEW_MAC);
  const retired = `{ name: bigip-2, subnet: 10.244.102.0/24, publicIP: 10.1.10.250, vtepMAC: "00:0c:29:00:00:07" }`;
  site.edit('bigips:\n', `bigips:\n  - ${retired}\n`);
  expect(await site.confirm('apply')).toEndWith(0);
  site.edit(`  - ${retired}\n`, '');
  site.edit('    management:\n', '    management:\n      profile: other\n');

  expect(await site.confirm('apply', '--prune')).toEndWith(1, { stdout: ['[object-differs]'] });
  expect(listBigipLeases(site)).toEqual([OLD_LEASE]);
});
