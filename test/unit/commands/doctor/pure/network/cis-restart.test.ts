import { describe, expect, it } from 'vitest';
import { findCausesOfLoss } from '../../../../../../src/commands/doctor/pure/causes/ping-causes.ts';
import { resolvePingDestinations } from '../../../../../../src/commands/doctor/pure/ping.ts';
import { PUBLIC_IP } from '../../../../../../src/core/flannel/annotations.ts';
import type { DeviceState } from '../../../../../../src/core/model/bigip/device-state.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { BIGIP, buildSite, buildSnapshot, node } from '../../../../snapshots.ts';
import {
  device,
  diagnoseSite,
  failed,
  healthySlices,
  host,
  idsOf,
  kubeNode,
  LEASES,
  macOf,
  NOT_READ,
  PARTS_WITH_CIS,
  type Parts,
  read,
  trace,
} from '../observations.ts';

const POD = '10.244.11.2';
const RESTART = 'kubectl -n kube-system rollout restart deployment/cis';
const DELETION = `tmsh delete net arp /Common/k8s-${POD}`;

const OTHER_ENTRIES = device().arp.filter(({ ipAddress }) => ipAddress !== POD);
const STALE_ENTRY = {
  path: `/Common/k8s-${POD}`,
  ipAddress: POD,
  macAddress: macOf(99),
  description: null,
};
const OTHER_MEMBERS = device().members.filter(({ address }) => address !== POD);
const DOWN_MEMBER = { pool: '/k8s/web', address: POD, monitored: 'down' } as const;
const MASTER = kubeNode(9, { name: 'master', annotations: {}, labels: { role: 'master' } });

/** `POD` is a member that is down, and has no ARP entry unless `state` adds one. */
function diagnoseSilentPod(state: Partial<DeviceState> = {}, parts: Parts = {}) {
  const members = [DOWN_MEMBER, ...OTHER_MEMBERS];
  return diagnoseSite({
    host: NOT_READ,
    bigip: read(device({ arp: OTHER_ENTRIES, members, ...state })),
    cisDeployments: PARTS_WITH_CIS.cisDeployments,
    pings: { answers: { [POD]: false, '10.244.12.2': true } },
    ...parts,
  });
}

describe('the restart for a stale ARP entry', () => {
  const findFix = (version: string | null, entry = STALE_ENTRY) => {
    const cisDeployments = PARTS_WITH_CIS.cisDeployments.map((cis) => ({ ...cis, version }));
    const { checks } = diagnoseSilentPod(
      { arp: [entry, ...OTHER_ENTRIES] },
      { cisVersion: null, cisDeployments, serviceSlices: healthySlices() },
    );
    return checks.find(({ id, status }) => id === 'bigip-arp' && status === 'fail');
  };

  it.each(['1.9.0', '1.14.0', '2.0.0', '2.2.3', null])(
    'is followed by the deletion of only that entry with CIS %s, which is no command of the fix',
    (version) => {
      const fix = findFix(version);
      expect(fix?.remediation?.commands).toEqual([RESTART]);
      expect(fix?.advice).toContain('Once the new CIS pod runs');
      expect(fix?.advice?.match(/tmsh delete.*/g)).toEqual([DELETION]);
    },
  );

  it.each(['1.14.1', '2.3.0', '2.16.1'])('is enough with CIS %s', (version) => {
    expect(findFix(version)?.advice).not.toContain('delete net arp');
  });

  it('is not followed by the deletion of an entry that CIS does not own', () => {
    const manualEntry = { ...STALE_ENTRY, path: '/Common/web-pod' };
    expect(findFix('1.14.0', manualEntry)?.advice).not.toContain('delete net arp');
  });

  it.each([
    ['2.7.0', expect.stringContaining('may interrupt traffic')],
    ['2.7.1', expect.stringContaining('may interrupt traffic')],
    ['2.13.0', expect.stringContaining('may interrupt traffic')],
    [null, expect.stringContaining('may interrupt traffic')],
    ['2.13.1', 'nothing'],
  ])('states its price with CIS %s', (version, interrupts) => {
    expect(findFix(version)).toMatchObject({
      remediation: { interrupts },
      advice: expect.stringContaining('annotate every Node that has a published pod'),
    });
  });

  it('is no command to paste while an ignored Node with a pool member has no annotations', () => {
    const { checks } = diagnoseSilentPod(
      { arp: [STALE_ENTRY, ...OTHER_ENTRIES] },
      {
        site: buildSite({ kubernetes: { ignoreNodes: 'role=edge' } }),
        nodes: read([kubeNode(11), kubeNode(12, { annotations: {}, labels: { role: 'edge' } })]),
      },
    );
    const fix = checks.find(({ id }) => id === 'bigip-arp');
    expect(fix?.remediation).toBeUndefined();
    expect(fix?.advice).toMatch(/Not annotated: node-12\..*rollout restart/s);
  });
});

describe('the warning about a declaration that AS3 rejects', () => {
  const WARNING = 'AS3 rejects';
  const withReleases = (...versions: (string | null)[]): Parts => ({
    cisVersion: null,
    cisDeployments: versions.flatMap((version) =>
      PARTS_WITH_CIS.cisDeployments.map((cis) => ({ ...cis, version })),
    ),
    serviceSlices: healthySlices(),
  });
  const findArpFailure = (parts: Parts) =>
    diagnoseSilentPod({}, parts).checks.find(({ id }) => id === 'bigip-arp');

  it.each([
    ['1.14.0', false],
    ['2.0.0', true],
    ['2.6.1', true],
    ['2.7.0', false],
    [null, true],
  ])('withholds no restart of CIS %s (warns: %s)', (version, warns) => {
    const failure = findArpFailure(withReleases(version));
    expect(failure?.remediation?.commands).toEqual([RESTART]);
    expect(failure?.advice?.includes(WARNING)).toBe(warns);
  });

  it.each<[string, Parts, boolean]>([
    ['only the second CIS is affected', withReleases('1.14.0', '2.1.1'), true],
    ['no Deployment was found', withReleases(), true],
    ['the user names an affected release', { ...withReleases('2.7.0'), cisVersion: '2.1.1' }, true],
    ['the user names a later release', { ...withReleases(null), cisVersion: '2.7.0' }, false],
  ])('follows the releases if %s', (_, parts, warns) => {
    expect(findArpFailure(parts)?.advice?.includes(WARNING)).toBe(warns);
  });

  const diagnoseWith = (fault: Parts) => (parts: Parts) =>
    diagnoseSite({ ...parts, ...fault }).checks;
  const lostPings = trace().pings.map((ping) => ({ ...ping, received: 0 }));
  const linksWithoutVxlan = host().links.filter(({ vxlan }) => !vxlan);
  const clone = node(13, { BackendData: { VtepMAC: macOf(12) } });

  it.each([
    [
      'a late FDB record',
      diagnoseWith({
        host: NOT_READ,
        bigip: read(
          device({ fdb: device().fdb.slice(1), members: [DOWN_MEMBER, ...OTHER_MEMBERS] }),
        ),
        silent: [POD, '10.244.11.0'],
      }),
    ],
    [
      'a silent BIG-IP',
      diagnoseWith({
        bigip: NOT_READ,
        host: read(host({ traces: [trace({ pings: lostPings })] })),
      }),
    ],
    [
      'a new MAC',
      diagnoseWith({ host: read(host({ links: linksWithoutVxlan, flanneld: 'stopped' })) }),
    ],
    [
      'a cloned node',
      diagnoseWith({
        bigip: NOT_READ,
        keys: buildSnapshot({ leases: [...LEASES, clone] }),
        nodes: read([kubeNode(11), kubeNode(12), kubeNode(13)]),
      }),
    ],
    [
      'an ARP entry that the BIG-IP does not list',
      (parts: Parts) => {
        const oldDevice = { version: '13.1.1', arp: [] };
        const diagnosis = diagnoseSilentPod(oldDevice, { ...parts, requestedPodIPs: [POD] });
        const destinations = resolvePingDestinations([POD], diagnosis.site);
        return findCausesOfLoss(destinations, new Set([POD, 'bigip-1']), diagnosis);
      },
    ],
  ])('accompanies the restart for %s, only with an affected release', (_, listChecks) => {
    expect(JSON.stringify(listChecks(withReleases('2.6.1')))).toContain(WARNING);

    const laterReport = JSON.stringify(listChecks(withReleases('2.7.0')));
    expect(laterReport).toContain('restart CIS');
    expect(laterReport).not.toContain(WARNING);
  });
});

describe("the cause of a BIG-IP's lost ping to a pod", () => {
  function listCauses(state: Partial<DeviceState> = {}, parts: Parts = {}) {
    const diagnosis = diagnoseSilentPod(state, { requestedPodIPs: [POD], ...parts });
    const destinations = resolvePingDestinations([POD], diagnosis.site);
    return findCausesOfLoss(destinations, new Set([POD, 'bigip-1']), diagnosis);
  }

  it.each([
    ['is missing', {}, 'missing an ARP entry'],
    [
      'is missing, and the member has no monitor',
      { members: [{ ...DOWN_MEMBER, monitored: null }] },
      'missing an ARP entry',
    ],
    ['is stale', { arp: [STALE_ENTRY, ...OTHER_ENTRIES] }, `the entry has ${macOf(99)}`],
  ])('is its ARP entry if that %s', (_, state, cause) => {
    expect(listCauses(state as Partial<DeviceState>)).toMatchObject([
      {
        id: 'bigip-arp',
        status: 'fail',
        subjects: ['bigip-1'],
        message: expect.stringContaining(cause),
        remediation: { commands: [RESTART] },
      },
    ]);
  });

  it('is not the missing ARP entry of another pod on its node', () => {
    const members = [DOWN_MEMBER, { ...DOWN_MEMBER, address: '10.244.11.3' }, ...OTHER_MEMBERS];
    const ready = members.map(({ address }) => address);
    const serviceSlices = createReading([
      { service: 'shop/web', ports: ['http'], ready, notReady: [] },
    ]);
    expect(idsOf(listCauses({ arp: device().arp, members }, { serviceSlices }), 'fail')).toEqual([
      'bigip-to-pods',
    ]);
  });

  it('gets new annotations before a restart if its own Node has an old MAC', () => {
    const { annotations } = kubeNode(12);
    const nodes = read([
      kubeNode(11, { annotations: { ...annotations, [PUBLIC_IP]: '10.1.10.11' } }),
      kubeNode(12),
    ]);
    expect(listCauses({ arp: [STALE_ENTRY, ...OTHER_ENTRIES] }, { nodes })).toMatchObject([
      { remediation: { commands: ['flannel-bigip apply'] } },
    ]);
  });

  it.each([
    ['correct', {}],
    [
      'stale too',
      {
        nodes: read([
          kubeNode(11, { annotations: { ...kubeNode(12).annotations, [PUBLIC_IP]: '10.1.10.11' } }),
          kubeNode(12),
        ]),
      },
    ],
  ])('is only its stale entry beside a healthy firewalld, if its annotation is %s', (_, parts) => {
    const nftChains = [{ name: 'inet firewalld filter_FORWARD', hook: 'forward' }] as const;
    const pings = { answers: { [POD]: false }, drops: { droppedBy: [], nftChains } };
    const lostPings = trace().pings.map((ping) => ({ ...ping, received: 0 }));
    const onNode = read(host({ traces: [trace({ pings: lostPings })] }));
    const causes = listCauses(
      { arp: [STALE_ENTRY, ...OTHER_ENTRIES] },
      { ...parts, pings, host: onNode },
    );
    expect(idsOf(causes, 'fail')).toEqual(['bigip-arp']);
  });

  it("is not this node's firewalld if another node's pod is silent, and a local pod has a stale entry", () => {
    const remotePod = '10.244.12.2';
    const nftChains = [{ name: 'inet firewalld filter_FORWARD', hook: 'forward' }] as const;
    const pings = {
      answers: { [POD]: false, [remotePod]: false },
      drops: { droppedBy: [], nftChains },
    };
    const parts = { pings, host: read(host()), requestedPodIPs: [remotePod] };
    const { checks } = diagnoseSilentPod({ arp: [STALE_ENTRY, ...OTHER_ENTRIES] }, parts);
    expect(idsOf(checks, 'fail')).not.toContain('linux-packet-filter');
  });

  it('has the fix that a full diagnosis gives', () => {
    const parts = { serviceSlices: healthySlices() };
    const { remediation, advice } =
      diagnoseSilentPod({}, parts).checks.find(({ status }) => status === 'fail') ?? {};
    expect(listCauses({}, parts)).toMatchObject([{ remediation, advice }]);
  });

  it('gets no restart while another Node with a pool member has no annotations', () => {
    const nodes = read([kubeNode(11), kubeNode(12, { annotations: {} })]);
    expect(listCauses({}, { nodes })).toMatchObject([
      {
        message: expect.stringMatching(/missing an ARP entry.*annotations on node-12/),
        remediation: { commands: ['flannel-bigip apply'] },
      },
    ]);
  });

  it('gets the restart beside a master that has neither flanneld nor a pool member', () => {
    const nodes = read([kubeNode(11), kubeNode(12), MASTER]);
    expect(listCauses({}, { nodes })).toMatchObject([{ remediation: { commands: [RESTART] } }]);
  });

  it('gets no restart if the address is in no pool', () => {
    const causes = listCauses({ members: OTHER_MEMBERS });
    expect(causes).toMatchObject([{ message: expect.stringContaining('is in no pool') }]);
    expect(JSON.stringify(causes)).not.toMatch(/restart/i);
  });

  it('does not call the address no member if the account sees only some partitions', () => {
    const partitionAccess = { partitions: ['Common', 'k8s'], isLimited: true };
    const [cause] = listCauses({ members: OTHER_MEMBERS, partitionAccess });
    expect(cause?.message).toContain('Not all pools were read');
  });

  it.each([
    ['unknown', {}],
    ['known', { serviceSlices: healthySlices() }],
  ])('is only possibly the ARP entry if the BIG-IP lists none, and the pods are %s', (_, parts) => {
    expect(listCauses({ version: '13.1.1', arp: [] }, parts)).toMatchObject([
      { id: 'bigip-to-pods', advice: expect.stringContaining('firewall') },
      { id: 'bigip-arp', status: 'warn', message: expect.stringContaining('One possible cause') },
    ]);
  });

  it('gets no restart if the member is no pod of a Service', () => {
    const ready = OTHER_MEMBERS.map(({ address }) => address);
    const serviceSlices = createReading([
      { service: 'shop/web', ports: ['http'], ready, notReady: [] },
    ]);
    const causes = listCauses({}, { serviceSlices });
    expect(causes).toMatchObject([
      { message: expect.stringContaining('not a pod of any Service') },
    ]);
    expect(JSON.stringify(causes)).not.toMatch(/restart/i);
  });

  it('gets no restart if the Nodes cannot be read', () => {
    const site = buildSite({ kubernetes: { kubeconfig: 'admin.conf' } });
    const causes = listCauses({}, { site, nodes: failed('The connection was refused.') });
    expect(causes).toMatchObject([
      { message: expect.stringMatching(/missing an ARP entry.*connection was refused/) },
    ]);
    expect(JSON.stringify(causes)).not.toMatch(/restart/i);
  });

  describe('beside a new node that has neither annotations nor a pool member', () => {
    const parts = {
      keys: buildSnapshot({ leases: [...LEASES, node(13)] }),
      nodes: read([kubeNode(11), kubeNode(12), kubeNode(13, { annotations: {} })]),
    };

    it('gets the restart if the entry is missing', () => {
      expect(listCauses({}, parts)).toMatchObject([{ remediation: { commands: [RESTART] } }]);
    });

    it("does not hide the loss of this node's pings to a pod", () => {
      const to = '10.244.12.2';
      const pings = trace().pings.map((ping) => ({ ...ping, received: 0 }));
      const onNode = read(host({ traces: [trace({ to, pings })] }));
      const diagnosis = diagnoseSite({ ...parts, host: onNode, requestedPodIPs: [to] });
      const destinations = resolvePingDestinations([to], diagnosis.site);
      expect(findCausesOfLoss(destinations, new Set([to]), diagnosis)).toMatchObject([
        { id: 'packets', status: 'fail' },
      ]);
    });

    it("may be this node's nftables if the entry is correct", () => {
      const nftChains = [{ name: 'inet filter forward', hook: 'forward' }] as const;
      const pings = { answers: { [POD]: false }, drops: { droppedBy: [], nftChains } };
      const causes = listCauses({ arp: device().arp }, { ...parts, pings, host: read(host()) });
      expect(idsOf(causes, 'fail')).toEqual(['linux-packet-filter']);
    });

    it('may be a firewall if the entry is correct', () => {
      expect(listCauses({ arp: device().arp }, parts)).toMatchObject([
        { id: 'bigip-to-pods', advice: expect.stringContaining('firewall') },
      ]);
    });
  });

  const nextHop = '10.244.100.211';
  const routed = {
    routes: [{ path: '/Common/r', network: '10.244.11.0/24', gateway: nextHop, description: null }],
    arp: [{ ...STALE_ENTRY, path: '/Common/n', ipAddress: nextHop, macAddress: macOf(11) }],
  };
  it.each<[string, Partial<DeviceState>, Parts]>([
    ['the entry is correct', { arp: device().arp }, {}],
    [
      'the subnet has a route',
      routed,
      { site: buildSite({ bigips: [{ ...BIGIP, podRoutes: true }] }) },
    ],
  ])('is not an ARP entry if %s', (_, state, parts) => {
    const causes = listCauses(state, parts);
    expect(idsOf(causes, 'fail')).toEqual(['bigip-to-pods']);
    expect(JSON.stringify(causes)).not.toContain('ARP');
  });
});

describe('a master without flanneld', () => {
  const madeUpRecord = { mac: '0a:0a:0a:01:0a:09', endpoint: '10.1.10.9', description: null };
  const diagnoseMaster = (parts: Parts, master = MASTER, record = madeUpRecord) =>
    diagnoseSite({
      nodes: read([kubeNode(11), kubeNode(12), master]),
      bigip: read(device({ fdb: [...device().fdb, record] })),
      ...parts,
    }).checks.filter(({ status }) => ['fail', 'warn'].includes(status));
  const site = buildSite({ kubernetes: { ignoreNodes: 'role=master' } });

  it.each(['v2', 'v3'] as const)('gets advice that names ignoreNodes, with etcd %s', (api) => {
    const advice = expect.stringContaining('kubernetes.ignoreNodes');
    expect(diagnoseMaster({ keys: buildSnapshot({ api, leases: LEASES }) })).toMatchObject([
      { id: 'nodes-lease', status: 'fail', advice },
      { id: 'bigip-fdb', status: 'warn', advice },
    ]);
  });

  it.each([
    ['Ready', MASTER],
    ['not Ready', { ...MASTER, isReady: false }],
    ['tainted', { ...MASTER, noExecute: ['dedicated'] }],
  ])('causes no failure or warning once it is ignored, if it is %s', (_, master) => {
    expect(diagnoseMaster({ site, cisVersion: null }, master)).toEqual([]);
  });

  it('does not hide the record of a removed node', () => {
    const record = { ...madeUpRecord, mac: '0a:0a:0a:01:0a:08', endpoint: '10.1.10.8' };
    expect(diagnoseMaster({ site }, MASTER, record)).toMatchObject([{ id: 'bigip-fdb' }]);
  });
});
