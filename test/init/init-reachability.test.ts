/** Property: after `init --yes` and `apply --yes`, the BIG-IP reaches every node, or `init` has said what is missing. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished } from 'vitest';
import { testInBatches } from '../support/batches.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const startBigip = useBigipSimulators();

const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
const TUNNEL = '/Common/fl-tunnel';
const NODES = [
  { number: 151, subnet: 23, mac: '5a:7d:2e:91:00:97' },
  { number: 152, subnet: 61, mac: '5a:7d:2e:91:00:98' },
];

const scenarios = fc.record({
  leases: fc.constantFrom('etcd', 'kubernetes'),
  underlay: fc.constantFrom('10.1.10.245', '10.1.10.245', '192.168.5.10'),
  mode: fc.constantFrom(null, 'vxlan', 'vxlan', 'static-routes'),
  // The third octet of the `subnet` flag: above the nodes, between them, or that of a node.
  subnet: fc.constantFrom(null, null, 200, 200, 40, 23),
  hasSelfIpFlag: fc.constantFrom(false, false, true),
  hasCis: fc.boolean(),
  /** With leases in etcd: whether a lease remains from a BIG-IP that this one replaces. */
  hasOldLease: fc.boolean(),
  /** With leases in etcd: whether `init` gets `--kubeconfig`. */
  hasKubeconfig: fc.boolean(),
});
type Scenario = typeof scenarios extends fc.Arbitrary<infer T> ? T : never;

const TUNNEL_WITHOUT_CIS: Scenario = {
  leases: 'kubernetes',
  underlay: '10.1.10.245',
  mode: 'vxlan',
  subnet: 200,
  hasSelfIpFlag: false,
  hasCis: false,
  hasOldLease: false,
  hasKubeconfig: false,
};
const EXAMPLES: Scenario[] = [
  TUNNEL_WITHOUT_CIS,
  { ...TUNNEL_WITHOUT_CIS, subnet: 23 },
  { ...TUNNEL_WITHOUT_CIS, leases: 'etcd', subnet: null, hasOldLease: true },
];
const CASE_COUNT = Number(process.env['FUZZ_RUNS'] ?? 12);
const SEED = Number(process.env['FUZZ_SEED'] ?? 1);
const CASES = await fc.sample(scenarios, { seed: SEED, numRuns: CASE_COUNT, examples: EXAMPLES });

async function createSite({ leases, underlay, hasOldLease }: Scenario) {
  const store = createEtcdTestClient(etcd, 'v3');
  await store.fill({});
  if (leases === 'etcd') {
    await store.put(`${ETCD_PREFIX}/config`, CONFIG);
    const putLease = (subnet: number, value: string, ttl?: number) =>
      store.put(`${ETCD_PREFIX}/subnets/10.244.${subnet}.0-24`, value, ttl);
    for (const { number, subnet, mac } of NODES)
      await putLease(subnet, nodeLease(`10.1.10.${number}`, mac), 3600);
    if (hasOldLease) await putLease(200, nodeLease(underlay, '00:0c:29:00:00:01'));
  }

  const api = await startApiServer(
    NODES.map(({ number, subnet }) =>
      leases === 'etcd' ? nodeObject(number) : leaseNode(number, subnet),
    ),
  );
  onTestFinished(() => api.stop());
  if (leases === 'kubernetes') allocatePodCidrs(api.store, '10.244.99.0/24');
  api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', { 'net-conf.json': CONFIG });
  const bigip = await startBigip({ underlay: `${underlay}/24`, macDelay: 0 });
  return { store, api, bigip };
}

type Site = Awaited<ReturnType<typeof createSite>>;

function buildInitArguments(scenario: Scenario, { api, bigip }: Site): string[] {
  const { leases, mode, subnet, hasSelfIpFlag, hasCis, hasKubeconfig } = scenario;
  const keys = [
    `${bigip.url},ca=${bigip.ca}`,
    ...(mode ? [`mode=${mode}`] : []),
    ...(subnet ? [`subnet=10.244.${subnet}.0/24`] : []),
    ...(subnet && hasSelfIpFlag ? [`selfIP=10.244.${subnet}.9`] : []),
  ];
  return [
    ...['init', '--yes', '--name', 'a', '--bigip', keys.join(',')],
    ...(leases === 'etcd' ? ['--endpoints', etcd.endpoints.join()] : []),
    ...(leases === 'kubernetes' || hasKubeconfig ? ['--kubeconfig', api.kubeconfig('admin')] : []),
    ...(hasCis ? [] : ['--without-cis']),
  ];
}

/** Lists what `init` may report in this scenario instead of writing a site that works. */
function listExcuses({
  leases,
  underlay,
  mode,
  subnet,
  hasCis,
  hasKubeconfig,
}: Scenario): string[] {
  const isOffLink = mode === 'static-routes' && underlay !== '10.1.10.245';
  return [
    ...(isOffLink ? ['publicIP=VALUE'] : []),
    ...(subnet === 23 ? ['10.244.23.0/24 of bigip-1 is already in use'] : []),
    ...(subnet === 40 && leases === 'etcd' ? ['would take subnets from running nodes'] : []),
    ...(hasCis && leases === 'etcd' && !hasKubeconfig ? ['Pass --kubeconfig'] : []),
  ];
}

/** Returns the subnet that the nodes send to the BIG-IP's tunnel, by its lease or its Node. */
async function findReturnSubnet({ store, api, bigip }: Site): Promise<string | undefined> {
  const mac = bigip.macOf(TUNNEL) ?? 'no tunnel';
  const [key] =
    Object.entries(await store.all()).find(([, { value }]) => value.includes(mac)) ?? [];
  const node = api.store.all().find(({ metadata }) => JSON.stringify(metadata).includes(mac));
  return key?.replace(/.*\//, '') ?? (node?.['spec'] as { podCIDR?: string } | undefined)?.podCIDR;
}

/** Follows a packet to a node and back through the objects that `apply` has left. It shares no code with the planner. */
async function reachesNode(
  node: (typeof NODES)[number],
  scenario: Scenario,
  site: Site,
): Promise<boolean> {
  const { api, bigip } = site;
  const nodeIp = `10.1.10.${node.number}`;
  const gateway = findField(bigip, 'net/route', 'network', `10.244.${node.subnet}.0/24`, 'gw');
  if (gateway === nodeIp) return scenario.underlay.startsWith('10.1.10.');

  const selfIp = findField(bigip, 'net/self', 'vlan', TUNNEL, 'address') ?? '';
  const returnPrefix = (await findReturnSubnet(site))?.replace(/0[-/]24$/, '');
  if (returnPrefix === undefined || !selfIp.startsWith(returnPrefix)) return false;
  // CIS writes FDB records from the annotations of the Nodes, and an ARP entry for each pod, which must be in the self IP's network.
  const { metadata } =
    api.store.all().find(({ metadata }) => metadata.name === `node-${node.number}`) ?? {};
  if (scenario.hasCis) return selfIp.endsWith('/16') && JSON.stringify(metadata).includes(node.mac);

  const mac = findField(bigip, 'net/arp', 'ipAddress', gateway, 'macAddress');
  const records = 'net/fdb/tunnel/~Common~fl-tunnel/records';
  return mac === node.mac && findField(bigip, records, 'name', mac, 'endpoint') === nodeIp;
}

function findField(
  bigip: BigIpSimulator,
  collection: string,
  key: string,
  value: string | undefined,
  field: string,
) {
  return bigip.list(collection).find((object) => object[key] === value)?.[field] as
    | string
    | undefined;
}

async function onboard(scenario: Scenario): Promise<'reached' | 'explained'> {
  const site = await createSite(scenario);
  const cwd = temporaryFolder();
  const env = { BIGIP_USERNAME: site.bigip.user, BIGIP_PASSWORD: site.bigip.password };

  const init = await runCliFast(buildInitArguments(scenario, site), { cwd, env });
  const isWritten = existsSync(path.join(cwd, 'flannel-bigip.yaml'));
  const apply = isWritten
    ? await runCliFast(['apply', '--yes', '--settle', '1ms'], { cwd, env })
    : null;
  const results = await Promise.all(NODES.map((node) => reachesNode(node, scenario, site)));
  if (apply?.code === 0 && results.every(Boolean)) return 'reached';

  const report = [JSON.stringify(scenario), init.stderr, apply?.stdout, apply?.stderr].join('\n');
  const messages = init.stderr.replace(/\s+/g, ' ');
  expect(
    listExcuses(scenario).filter((excuse) => messages.includes(excuse)),
    report,
  ).not.toEqual([]);
  return 'explained';
}

testInBatches(
  'every site that init writes reaches all nodes after apply, or init says what is missing',
  {
    caseCount: CASE_COUNT,
    batchSize: 4,
    checkCoverage(outcomes: readonly string[]) {
      expect(outcomes).toContain('explained');
      expect(outcomes.filter((outcome) => outcome === 'reached').length).toBeGreaterThan(
        CASE_COUNT / 3,
      );
    },
  },
  async (caseNumbers) => {
    const outcomes: string[] = [];
    for (const caseNumber of caseNumbers)
      outcomes.push(await onboard(CASES[caseNumber - 1] as Scenario));
    return outcomes;
  },
);
