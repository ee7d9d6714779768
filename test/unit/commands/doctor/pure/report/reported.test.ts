import { describe, expect, it } from 'vitest';
import { formatChecks } from '../../../../../../src/commands/doctor/output/text-full.ts';
import { type Check, findFirstFailure } from '../../../../../../src/commands/doctor/pure/check.ts';
import type { StoredKey } from '../../../../../../src/core/flannel/snapshot.ts';
import { planApply } from '../../../../../../src/core/plan/apply.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../../../../src/core/plan/options.ts';
import type { Site } from '../../../../../../src/core/site/site.ts';
import { PLAIN } from '../../../../io/output/plain.ts';
import {
  BIGIP_KEY,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  RESERVATION,
  reservation,
} from '../../../../snapshots.ts';
import { diagnoseSite, host, kubeNode, NOT_READ, type Parts, read } from '../observations.ts';

/** Recreates problems that users have reported. The first failed check must name the cause, and its fix must resolve it. */
const BIGIP_RESERVATION = reservation(BIGIP_KEY, RESERVATION);
const NO_ANNOTATIONS = { annotations: {} };
const ROUTED = buildSite({
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});

function diagnoseLeases(leases: readonly StoredKey[], parts: Parts = {}) {
  const keys = buildSnapshot({ leases });
  const { checks } = diagnoseSite({ keys, host: NOT_READ, bigip: NOT_READ, ...parts });
  return {
    failure: findFirstFailure(checks),
    warnings: checks.filter(({ status }) => status === 'warn'),
  };
}

/** The leases that a command removes are gone. */
function without(leases: readonly StoredKey[], command = ''): StoredKey[] {
  return leases.filter(({ key }) => !command.split(' ').includes(key.replace(/^.*\//, '')));
}

/** A site whose file has these lines under `kubernetes`. */
function withNodes(text: string | undefined): Site {
  const entries = [...(text ?? '').matchAll(/(node-\d+): ([\d.]+)/g)].map(([, name, ip]) => [
    name,
    ip,
  ]);
  return { ...buildSite(), kubernetes: { nodes: Object.fromEntries(entries) } };
}

describe("nodes whose flanneld uses a different interface than the Node's IP", () => {
  const leases = [11, 12, 13].map((n) => node(n, { PublicIP: `10.1.40.${n}` }));
  const nodes = read([11, 12, 13].map((n) => kubeNode(n, NO_ANNOTATIONS)));

  it.each(['10.1.40.', '10.1.10.1'])('are offered --iface if the leases start with %s', (start) => {
    const otherLeases = [11, 12, 13].map((n) => node(n, { PublicIP: `${start}${n}` }));
    const keys = buildSnapshot({ leases: [...otherLeases, BIGIP_RESERVATION] });
    const offers = diagnoseSite({ keys, nodes }).checks.filter(({ advice }) =>
      advice?.includes('kubernetes.nodes'),
    );

    expect(offers).not.toEqual([]);
    for (const { advice } of offers)
      expect(advice).toMatch(/--iface set to the Node's IP \(10\.1\.10\.(\d+) on node-\1\)/);
  });

  it.each([
    ['a lease has expired', [11, 12]],
    ['a Node was deleted', [11, 12, 13, 14]],
  ])('are not suspected if %s', (_, numbers) => {
    const keys = buildSnapshot({ leases: [...numbers.map((n) => node(n)), BIGIP_RESERVATION] });
    expect(JSON.stringify(diagnoseSite({ keys, nodes }).checks)).not.toContain('--iface');
  });

  it('are one failure, with a site file edit that maps Nodes to leases', () => {
    const { failure, warnings } = diagnoseLeases([...leases, BIGIP_RESERVATION], { nodes });
    expect(failure?.message).toMatch(
      /node-11, node-12, node-13\b.* 10\.1\.40\.11, 10\.1\.40\.12, 10\.1\.40\.13/,
    );
    expect({ rule: failure?.rule, remediation: failure?.remediation, warnings }).toEqual({
      rule: 'node-without-lease',
      remediation: undefined,
      warnings: [],
    });
    expect(failure?.advice).toContain(
      'Set node-11: 10.1.40.11, node-12: 10.1.40.12, node-13: 10.1.40.13 under kubernetes.nodes',
    );
    // What is left is for apply to annotate.
    const next = diagnoseLeases([...leases, BIGIP_RESERVATION], {
      nodes,
      site: withNodes(failure?.advice),
    });
    expect(next.failure?.rule).toBe('node-not-annotated');
  });

  it('are matched with their leases by the VTEP MAC in their annotations', () => {
    const annotated = read([11, 12, 13].map((n) => kubeNode(n)));
    expect(diagnoseLeases([...leases, BIGIP_RESERVATION], { nodes: annotated }).failure?.rule).toBe(
      'node-not-annotated',
    );
  });

  it('cause only a warning with static routes', () => {
    const { failure, warnings } = diagnoseLeases(leases, { nodes, site: ROUTED });
    expect({ failure, warnings: warnings.map(({ rule }) => rule) }).toEqual({
      failure: undefined,
      warnings: ['node-without-lease'],
    });
    expect(formatChecks(warnings, PLAIN)).toContain('  Set node-11: 10.1.40.11, ');
  });

  it('are advised to use --iface if they share one IP, as on Vagrant', () => {
    const { failure } = diagnoseLeases([node(11, { PublicIP: '10.0.2.15' }), BIGIP_RESERVATION], {
      nodes,
    });
    expect(failure?.message).toMatch(
      /^node-11, node-12, node-13 share a single flannel lease, .* IP 10.0.2.15/,
    );
    expect(failure?.advice).toContain("--iface set to the Node's IP (10.1.10.11 on node-11)");
  });
});

describe('a range without a free subnet', () => {
  const config = { ...NETWORK, SubnetMax: '10.244.13.0' };
  const site = buildSite({ network: config });
  const nodes = read([10, 11, 14].map((n) => kubeNode(n)));
  const look = (leases: readonly StoredKey[]) =>
    diagnoseLeases(leases, { keys: buildSnapshot({ config, leases }), nodes, site });

  it.each([
    ['without a TTL', false, ''],
    ['with a TTL', true, ' --force'],
  ])('suggests removing orphaned leases %s, and names the waiting Node', (_, expires, force) => {
    const dead = [12, 13].map((n) => ({ ...node(n), expires }));
    const leases = [node(10), node(11), ...dead, BIGIP_RESERVATION];
    const { failure } = look(leases);
    expect(failure).toMatchObject({
      id: 'etcd-range',
      message:
        "flannel's allocation range is full, so no subnet is available for node-14. Leases that match no Kubernetes Node take up 2 of the 4 subnets.",
      remediation: {
        commands: [
          `flannel-bigip remove 10.244.12.0-24 10.244.13.0-24${force}`,
          'systemctl restart flanneld   # on node-14',
        ],
        interrupts: expect.stringContaining('Ping them first: 10.1.10.12, 10.1.10.13'),
      },
    });
    const joined = node(14, {}, '10.244.12.0-24');
    const next = look([...without(leases, failure?.remediation?.commands[0]), joined]);
    expect(next.failure).toBeUndefined();
  });

  it('suggests widening the range if all leases are in use', () => {
    const kubeNodes = [10, 11, 12, 13].map((n) => kubeNode(n));
    const leases = [10, 11, 12, 13].map((n) => node(n));
    const parts = { keys: buildSnapshot({ config, leases }), site };
    const { failure } = diagnoseLeases([], {
      ...parts,
      nodes: read([...kubeNodes, kubeNode(14)]),
    });
    expect(failure).toMatchObject({ id: 'etcd-range', advice: expect.stringContaining('Widen') });
  });
});

describe('a node whose lease expired and whose subnet was reallocated', () => {
  const other = node(13, {}, '10.244.11.0-24');
  const leases = [node(12), other, BIGIP_RESERVATION];

  it.each(['stopped', host().flanneld] as const)(
    'must delete subnet.env before flanneld restarts (flanneld: %j)',
    (flanneld) => {
      const keys = buildSnapshot({ leases });
      const { checks } = diagnoseSite({ keys, host: read(host({ flanneld })), nodes: NOT_READ });
      expect(findFirstFailure(checks)).toMatchObject({
        id: 'linux-node',
        message:
          'This node has no lease. Its former subnet 10.244.11.0-24 is now allocated to 10.1.10.13.',
        remediation: { commands: ['rm /run/flannel/subnet.env', 'systemctl restart flanneld'] },
      });
    },
  );

  it('gets no restart command with etcd v2, where flannel would reclaim the subnet', () => {
    const nodes = read([11, 12, 13].map((n) => kubeNode(n)));
    const getFailureForApi = (api: 'v2' | 'v3') =>
      diagnoseLeases([], { keys: buildSnapshot({ api, leases }), nodes }).failure;
    expect(getFailureForApi('v2')?.remediation).toBeUndefined();
    expect(getFailureForApi('v2')?.advice).toContain('delete the file');
    expect(getFailureForApi('v3')?.remediation?.commands).toEqual([
      'systemctl restart flanneld   # on node-11',
    ]);
  });
});

describe('a node that has reserved its subnet, as flannel documents it', () => {
  const leases = [node(11), { ...node(12), expires: false }, BIGIP_RESERVATION];

  it.each<[string, Parts]>([
    ['its Node is known', { nodes: read([11, 12].map((n) => kubeNode(n))) }],
    [
      'the site file names its address',
      { nodes: NOT_READ, site: withNodes('node-12: 10.1.10.12') },
    ],
  ])('is accepted if %s, and --prune retains its lease', (_, parts) => {
    const { observed, site, checks } = diagnoseSite({
      keys: buildSnapshot({ leases }),
      host: NOT_READ,
      ...parts,
    });
    expect(checks.filter(({ status }) => status === 'warn' || status === 'fail')).toEqual([]);
    const pruned = planApply(site, observed, () => true, { ...DEFAULT_APPLY_OPTIONS, prune: true });
    expect(pruned.changes).toEqual([]);
  });
});

describe('a node whose address has changed, as after a new DHCP lease', () => {
  const moved = kubeNode(12, { internalIPs: ['10.1.10.112'] });

  it('needs a flanneld restart to update its lease', () => {
    const { failure } = diagnoseLeases([node(11), node(12), BIGIP_RESERVATION], {
      nodes: read([kubeNode(11), moved]),
    });
    expect(failure).toMatchObject({
      id: 'nodes-lease',
      message:
        'node-12 has the IP 10.1.10.112, but its flannel lease still has 10.1.10.12. Traffic to its pods goes to the old IP.',
      remediation: { commands: ['systemctl restart flanneld   # on node-12'] },
    });
    const leases = [node(11), node(12, { PublicIP: '10.1.10.112' }), BIGIP_RESERVATION];
    const next = diagnoseLeases(leases, { nodes: read([kubeNode(11), moved]) });
    // What is left is for apply to annotate.
    expect(next.failure?.rule).toBe('node-not-annotated');
  });
});

it('prints a problem that both devices of an HA pair share once, with both names', () => {
  const units = ['bigip-1', 'bigip-2'];
  const checks = units.flatMap((name): Check[] => [
    { id: 'bigip-reachable', status: 'pass', message: `${name} answers`, subjects: [name] },
    { id: 'bigip-routes', status: 'fail', message: '/Common/w1 is taken', subjects: [name] },
    { id: 'bigip-arp', status: 'warn', message: `${name}: no entry`, subjects: [name] },
  ]);
  const text = formatChecks(checks, PLAIN);
  expect(text.match(/ bigip-routes .*/g)?.map((line) => line.trim())).toEqual([
    expect.stringMatching(/^bigip-routes +bigip-1, bigip-2: \/Common\/w1 is taken$/),
  ]);
  expect(text).toContain('1 failure, 1 warning');
  expect(text).not.toContain('bigip-1: bigip-1');
});
