import { expect, it } from 'vitest';
import type { HostState } from '../../../../../../src/core/model/host.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { BIGIP, buildSnapshot, node } from '../../../../snapshots.ts';
import { diagnoseSite, host, LEASES, macOf, read } from '../observations.ts';

const REPAIR = 'flannel-bigip node repair';
const { fdb, links } = host();

/** Runs `doctor --only host`, after the lease 10.244.13.0-24 was added with this MAC and IP. */
function listChecks(VtepMAC: string, state: Partial<HostState> = {}, PublicIP = '10.1.10.13') {
  const leases = [...LEASES, node(13, { PublicIP, BackendData: { VtepMAC } })];
  const observations = diagnoseSite({ keys: buildSnapshot({ leases }), host: read(host(state)) });
  return diagnose(observations, { extent: { kind: 'host' } }).checks;
}

function listFixes(...args: Parameters<typeof listChecks>) {
  return listChecks(...args).flatMap(({ remediation }) => remediation ?? []);
}

function findRepairImpact(...args: Parameters<typeof listFixes>) {
  return listFixes(...args).find(({ commands }) => commands.includes(REPAIR))?.interrupts;
}

it.each([
  ['a node', macOf(12), '10.244.12.0-24', '10.1.10.12'],
  ['the BIG-IP', BIGIP.vtepMAC, '10.244.100.0-24', '10.1.10.245'],
])('leaves it to the user to take the FDB entry from %s', (_, mac, lease, address) => {
  const [check, ...otherChecks] = listChecks(mac).filter(({ id }) => id === 'linux-fdb');

  expect(otherChecks).toEqual([]);
  expect(check?.message).toContain(`${lease} (${address}) and 10.244.13.0-24 (10.1.10.13)`);
  expect(check?.advice).toContain(`can cut off ${address}`);
  expect(check?.advice).toContain(`\n  bridge fdb replace ${mac} dst 10.1.10.13 dev flannel.1`);
  expect(check?.remediation).toBeUndefined();
  expect(findRepairImpact(mac)).toBe('nothing');
});

it('names no loss if the repair is advised for a device that is down', () => {
  const withDeviceDown = links.map((link) => ({ ...link, isUp: !link.vxlan }));
  expect(findRepairImpact(macOf(12), { links: withDeviceDown })).toBe('nothing');
});

it('names the loss if the fix also restarts flanneld, which writes the entry for each lease', () => {
  const withoutBigip = { fdb: fdb.filter(({ mac }) => mac !== BIGIP.vtepMAC), neighbours: [] };
  expect(findRepairImpact(macOf(12), withoutBigip)).toContain('can cut off 10.1.10.12');
  expect(findRepairImpact(macOf(13), withoutBigip)).not.toContain('can cut off');
});

it('names no loss if both leases have the same public IP', () => {
  expect(findRepairImpact(macOf(12), {}, '10.1.10.12')).toBe('nothing');
});

it.each(['10.1.10.99', '10.1.10.245'])(
  'names no loss if the entry points at %s, which has no lease with that MAC',
  (dst) => {
    const misdirected = fdb.map((entry) => (entry.mac === macOf(12) ? { ...entry, dst } : entry));
    expect(findRepairImpact(macOf(12), { fdb: misdirected })).toBe('nothing');
  },
);

it('names no loss for the command that only deletes a stale entry', () => {
  const stale = { mac: macOf(77), dst: '10.1.10.77', dev: 'flannel.1', isPermanent: true };
  expect(listFixes(macOf(12), { fdb: [...fdb, stale] })).toContainEqual({
    commands: [expect.stringContaining(`bridge fdb del ${macOf(77)}`)],
    interrupts: 'nothing',
  });
});
