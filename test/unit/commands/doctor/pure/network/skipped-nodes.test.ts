// CIS writes no FDB record for a tainted or unready Node, depending on its release. A restart of CIS cannot bring back such a record.

import { describe, expect, it } from 'vitest';
import { findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import type { CisDeployment } from '../../../../../../src/core/model/cis.ts';
import type { KubeNode } from '../../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { BIGIP } from '../../../../snapshots.ts';
import { buildClusterSite, flannelNode } from '../node-cluster.ts';
import {
  BIGIP_MAC,
  device,
  diagnoseSite,
  idsOf,
  kubeNode,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
} from '../observations.ts';

const POD = '10.244.11.2';
const OTHER_POD = '10.244.12.2';
const UNREACHABLE = 'node.kubernetes.io/unreachable';
const TAINTED = { noExecute: ['dedicated'] };
const UNREADY = { isReady: false, noExecute: [UNREACHABLE] };

const BIGIP_NODE = flannelNode(
  100,
  {
    name: 'bigip-1',
    podCIDR: '10.244.100.0/24',
    internalIPs: [],
    isReady: false,
    noExecute: ['flannel-bigip/not-a-node', UNREACHABLE],
  },
  { ip: '10.1.10.245', mac: BIGIP_MAC },
);

const WITHOUT_RECORD: Partial<DeviceState> = {
  fdb: device().fdb.slice(1),
  members: device().members.map((member) =>
    member.address === POD ? { ...member, monitored: 'down' } : member,
  ),
};

const WITHOUT_RECORD_OR_MEMBER: Partial<DeviceState> = {
  fdb: device().fdb.slice(1),
  arp: device().arp.slice(1),
  members: device().members.slice(1),
};

function cis(version: string | null, parts: Partial<CisDeployment> = {}): CisDeployment {
  return { ...(PARTS_WITH_CIS.cisDeployments[0] as CisDeployment), version, ...parts };
}

function listPods(ready: readonly string[], notReady: readonly string[] = []) {
  return createReading([{ service: 'shop/web', ports: ['http'], ready, notReady }]);
}

/** Diagnoses a cluster with leases in Kubernetes, in which node-11 has the given state. Only the Deployment shows the release of CIS. */
function diagnoseNode(
  version: string | null,
  node: Partial<KubeNode>,
  state: Partial<DeviceState>,
  parts: Parts = {},
) {
  const bigip = device(state);
  const hasRecord = bigip.fdb.some(({ endpoint }) => endpoint === '10.1.10.11');
  return diagnoseSite({
    site: buildClusterSite({ bigips: [BIGIP] }),
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([flannelNode(11, node), flannelNode(12), BIGIP_NODE]),
    bigip: read(bigip),
    cisVersion: null,
    cisDeployments: [cis(version)],
    serviceSlices: listPods(bigip.members.map(({ address }) => address)),
    silent: hasRecord ? [] : [POD, '10.244.11.0'],
    ...parts,
  });
}

const TAINT_ADVICE = /NoExecute taint\. Affected Nodes: node-11\..*node-11 dedicated:NoExecute-/s;

describe('a Node without an FDB record', () => {
  it.each([
    ['has a pool member', WITHOUT_RECORD],
    ['has no pool member yet', WITHOUT_RECORD_OR_MEMBER],
  ])('fails for its taint, and needs no restart of CIS 2.9.0, if it %s', (_, state) => {
    const { checks } = diagnoseNode('2.9.0', TAINTED, state, { waitedMs: 60_000 });

    expect(findFirstFailure(checks)).toMatchObject({
      id: 'bigip-fdb',
      advice: expect.stringMatching(TAINT_ADVICE),
    });
    expect(JSON.stringify(checks)).not.toMatch(/restart|release of CIS is unknown/i);
  });

  it('fails for its taint with leases in etcd too, if only the image shows the release', () => {
    const { checks } = diagnoseSite({
      host: NOT_READ,
      nodes: read([kubeNode(11, TAINTED), kubeNode(12)]),
      bigip: read(device(WITHOUT_RECORD)),
      cisVersion: null,
      cisDeployments: [cis('2.9.0')],
      silent: [POD, '10.244.11.0'],
    });

    expect(findFirstFailure(checks)?.advice).toMatch(TAINT_ADVICE);
    expect(JSON.stringify(checks)).not.toMatch(/restart/i);
  });

  it.each([
    ['2.20.0', { isReady: false }],
    ['2.9.0', UNREADY],
    [null, UNREADY],
  ])('fails for its condition under CIS %s, if it has a pool member', (version, node) => {
    const { checks } = diagnoseNode(version, node, WITHOUT_RECORD);

    expect(findFirstFailure(checks)?.advice).toMatch(/not Ready.*kubectl describe node node-11/);
    expect(JSON.stringify(checks)).not.toMatch(/restart|kubectl taint/i);
  });

  it.each([
    ['was drained', UNREADY],
    ['was drained, and has a taint of its own', { ...UNREADY, noExecute: ['dedicated'] }],
  ])('is no problem if it is not Ready, and %s', (_, node) => {
    const { checks } = diagnoseNode('2.9.0', node, WITHOUT_RECORD_OR_MEMBER);
    expect(idsOf(checks, 'fail')).toEqual([]);
    expect(JSON.stringify(checks)).not.toContain('creates no FDB record');
  });

  it('does not fail if it is not Ready, and neither is its pod', () => {
    const serviceSlices = listPods([OTHER_POD], [POD]);
    const { checks } = diagnoseNode('2.20.0', UNREADY, WITHOUT_RECORD, { serviceSlices });
    expect(idsOf(checks, 'fail')).toEqual([]);
  });

  const outdatedRecord = { mac: macOf(99), endpoint: '10.1.10.11', description: null };
  const leftoverNode = flannelNode(13, UNREADY, { ip: '10.1.10.11' });

  it.each<[string, string | null, Partial<KubeNode>, Partial<DeviceState>, Parts]>([
    ['the image of CIS accepts taints', '2.20.0', TAINTED, {}, {}],
    ['the site file names such a release', '2.9.0', TAINTED, {}, { cisVersion: '2.20.0' }],
    ['the image of CIS accepts unready Nodes', '2.9.0', { isReady: false }, {}, {}],
    ['CIS has written no record at all', '2.9.0', TAINTED, { fdb: [] }, {}],
    [
      'CIS has written a record with its former MAC',
      null,
      TAINTED,
      { fdb: device().fdb.with(0, outdatedRecord) },
      { silent: [POD, '10.244.11.0'] },
    ],
    [
      'only the CIS of another tunnel rejects taints',
      '2.20.0',
      TAINTED,
      {},
      { cisDeployments: [cis('2.9.0', { name: 'other', tunnel: 'other' }), cis('2.20.0')] },
    ],
    [
      'no CIS has the tunnel',
      null,
      TAINTED,
      {},
      { cisDeployments: [cis('2.9.0', { tunnel: null })] },
    ],
    [
      'only a leftover Node with its address is not Ready',
      '2.20.0',
      {},
      {},
      { nodes: read([flannelNode(11), flannelNode(12), leftoverNode, BIGIP_NODE]) },
    ],
    [
      'flannel-bigip writes the records',
      '2.9.0',
      TAINTED,
      {},
      { site: buildClusterSite({ bigips: [{ ...BIGIP, cis: false }] }), cisDeployments: [] },
    ],
  ])('is not blamed on its taint or condition if %s', (_, version, node, state, parts) => {
    const { checks } = diagnoseNode(version, node, { ...WITHOUT_RECORD, ...state }, parts);
    expect(idsOf(checks, 'fail')).toContain('bigip-fdb');
    expect(JSON.stringify(checks)).not.toContain('creates no FDB record');
  });

  it('says that the taint may not be the cause if the release of CIS is unknown', () => {
    const advice = findFirstFailure(diagnoseNode(null, TAINTED, WITHOUT_RECORD).checks)?.advice;
    expect(advice).toMatch(TAINT_ADVICE);
    expect(advice).toMatch(/release of CIS is unknown.*doctor --cis-version VERSION/);
  });

  it('keeps the fix for another Node whose record is missing too', () => {
    const nodes = read([flannelNode(11, TAINTED), flannelNode(12), flannelNode(13), BIGIP_NODE]);
    const { checks } = diagnoseNode('2.9.0', TAINTED, WITHOUT_RECORD, { nodes });

    expect(findFirstFailure(checks)).toMatchObject({
      remediation: { commands: ['flannel-bigip doctor --wait 1m'] },
      advice: expect.stringMatching(TAINT_ADVICE),
    });
  });
});

describe('a site that has every FDB record', () => {
  it.each([
    ['a tainted Node under CIS 2.20.0', '2.20.0', TAINTED],
    ['a tainted Node under an unknown CIS', null, TAINTED],
    ['a tainted Node under an image whose tag is wrong', '2.9.0', TAINTED],
    ["only the BIG-IP's own tainted and unready Node, under CIS 2.9.0", '2.9.0', {}],
    ["only the BIG-IP's own tainted and unready Node, under CIS 2.20.0", '2.20.0', {}],
  ])('gets no warning for %s', (_, version, node) => {
    const { checks } = diagnoseNode(version, node, {});
    expect(checks.filter(({ status }) => status === 'fail' || status === 'warn')).toEqual([]);
  });
});
