import { describe, expect, it } from 'vitest';
import {
  createBundleRecord,
  decodeObservedState,
} from '../../../../../../src/commands/doctor/pure/bundle/bundle.ts';
import type { HostState } from '../../../../../../src/core/model/host.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { buildSnapshot, node, PREFIX, reservation } from '../../../../snapshots.ts';
import {
  diagnoseSite,
  failed,
  host,
  kubeNode,
  LEASES,
  macOf,
  NOT_READ,
  type Parts,
  read,
} from '../observations.ts';

const name = 'flannel.service';
const UNIT_COMMAND = /systemctl|journalctl/;
const withHost = (state: Partial<HostState> = {}) => ({
  host: read(host({ flanneldUnit: { name, usesEtcd: true }, ...state })),
});
const withLeases = (leases: typeof LEASES) => ({ ...withHost(), keys: buildSnapshot({ leases }) });
const withoutLease = (index: number) => withLeases(LEASES.filter((_, i) => i !== index));
const links = host().links.filter(({ vxlan }) => !vxlan);
const flanneld = { since: '2026-01-01T00:00:00.000Z', release: null, complaint: null };
const SHARED_MAC = {
  nodes: read([kubeNode(12), kubeNode(11)]),
  ...withLeases([node(11), node(12, { BackendData: { VtepMAC: macOf(11) } }), ...LEASES.slice(2)]),
};

function diagnoseWithLeftover(parts: Parts, prefix: string, runningPrefix: string) {
  const observations = diagnoseSite(parts);
  const leftoverUnit = { name, prefix, runningPrefix };
  return diagnose({ ...observations, observed: { ...observations.observed, leftoverUnit } });
}

describe.each([
  ["the unit's prefix", PREFIX, '/other'],
  ['the prefix of the running flanneld', '/other', PREFIX],
])('a diagnosis of %s', (_, prefix, runningPrefix) => {
  it.each<[string, Parts]>([
    ['this node has no lease', withoutLease(0)],
    ['another node has no lease', withoutLease(1)],
    ['a lease is missing and the host is not checked', { ...withoutLease(0), host: NOT_READ }],
    ['a key is invalid', withLeases([...LEASES, reservation('bigip', '{}')])],
    ['two nodes share a MAC', SHARED_MAC],
    [
      'the device is missing',
      withHost({ links, flanneld, unitsBoundToFlanneld: ['docker.service'] }),
    ],
    [
      'subnet.env is outdated',
      withHost({ subnetEnv: { path: '/run/s.env', text: 'FLANNEL_SUBNET=10.244.77.1/24' } }),
    ],
  ])('names both prefixes, and starts no unit, if %s', (_, parts) => {
    const usual = diagnoseSite(parts).checks;
    const { checks } = diagnoseWithLeftover(parts, prefix, runningPrefix);

    expect(JSON.stringify(usual)).toMatch(UNIT_COMMAND);
    expect(JSON.stringify(checks)).not.toMatch(UNIT_COMMAND);
    expect(checks.map(({ status }) => status)).toEqual(usual.map(({ status }) => status));
    const { advice } = checks.find(({ status }) => status === 'fail') ?? {};
    for (const word of [name, prefix, runningPrefix]) expect(advice).toContain(word);
  });

  it('keeps the advice for an etcd that cannot be read', () => {
    const { checks } = diagnoseWithLeftover({ etcd: failed('Refused') }, prefix, runningPrefix);
    expect(checks.find(({ id }) => id === 'etcd-reachable')?.advice).toContain('see to it');
  });
});

it('repairs routes only from the leases that the running flanneld uses', () => {
  const print = (...prefixes: [string, string]) =>
    JSON.stringify(diagnoseWithLeftover(withHost({ routes: [] }), ...prefixes).checks);
  expect(print('/other', PREFIX)).toContain('node repair');
  expect(print(PREFIX, '/other')).not.toContain('node repair');
});

it('lists the steps of a fix in order, but not as commands to paste', () => {
  const { checks } = diagnoseWithLeftover(withHost({ links, flanneld }), '/other', PREFIX);
  const check = checks.find(({ id }) => id === 'linux-device');
  expect(check?.remediation).toBeUndefined();
  expect(check?.advice).toMatch(/stop flanneld.*ip link add.*restart flanneld/s);
});

it("names a unit that is in use in the planner's advice", () => {
  const check = diagnoseSite(SHARED_MAC).checks.find(({ advice }) => advice?.includes('pin-mac'));
  expect(check?.advice).toMatch(/systemctl restart flannel .*requires flannel\.service/s);
});

it('stores the leftover unit in a support bundle', () => {
  const record = createBundleRecord('', diagnoseWithLeftover({}, '/other', PREFIX), []);
  expect(decodeObservedState(record).leftoverUnit).toEqual({
    name,
    prefix: '/other',
    runningPrefix: PREFIX,
  });
});
