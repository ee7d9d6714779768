/** Builds what `doctor --bigip` observes of three flannel nodes, their Services and the pools of CIS. Pod 10.244.N.x runs on node-N. */

import { formatDoctorReport } from '../../../../../src/commands/doctor/output/text.ts';
import type { Observations } from '../../../../../src/commands/doctor/pure/check.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { PoolMember } from '../../../../../src/core/model/bigip/objects.ts';
import type { CisDeployment } from '../../../../../src/core/model/cis.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type { KubeService } from '../../../../../src/core/model/service.ts';
import type { BigipPingResults } from '../../../../../src/core/model/state.ts';
import { diagnoseDerivedSite } from '../../../../support/diagnosis.ts';
import { PLAIN } from '../../../io/output/plain.ts';
import { type ClusterParts, flannelNode, observeCluster } from './node-cluster.ts';

export const NODES = [11, 12, 13];
export const NODE_IPS = NODES.map((n) => `10.1.10.${n}`);
export const WEB_PODS = ['10.244.11.2', '10.244.12.2'];
export const WEB_POOL = '/k8s/Shared/web_8080_shop';
export const HTTP_PORT = { name: 'http', protocol: 'TCP', port: 80, targetPort: 8080 } as const;

export const CIS_ROUTES = NODES.map((n) => ({
  path: `/Common/k8s-node-${n}-10.1.10.${n}`,
  network: `10.244.${n}.0/24`,
  gateway: `10.1.10.${n}`,
  description: null,
}));

type TestService = KubeService & { readonly pods: readonly string[] };

export function service(
  name: string,
  pods: readonly string[],
  fields: Partial<KubeService> = {},
): TestService {
  return { name: `shop/${name}`, ports: [HTTP_PORT], pods, ...fields };
}

export function members(
  addresses: readonly string[],
  monitored: PoolMember['monitored'],
  fields: Partial<PoolMember> = {},
): PoolMember[] {
  return addresses.map((address) => ({
    pool: WEB_POOL,
    address,
    port: 8080,
    monitored,
    ...fields,
  }));
}

export interface ApplicationParts
  extends Partial<Pick<ClusterParts, 'site' | 'nodes' | 'observed'>> {
  readonly services?: readonly TestService[];
  /** By default, the BIG-IP has the routes of CIS, and a virtual server with SNAT automap for each pool. */
  readonly device?: Partial<DeviceState>;
  readonly cis?: Partial<CisDeployment>;
  readonly pings?: Partial<BigipPingResults>;
  readonly cisLogs?: Observations['cisLogs'];
}

export function observeApplications(parts: ApplicationParts): Observations {
  const {
    services = [service('web', WEB_PODS)],
    device = {},
    cis,
    pings,
    observed,
    ...rest
  } = parts;
  const findNode = (ip: string) => `node-${ip.split('.')[2]}`;
  const pools = new Set([
    ...(device.members ?? []).map(({ pool }) => pool),
    ...(device.emptyPools ?? []),
  ]);
  const automap = [...pools].map((pool) => ({
    path: `${pool}_vs`,
    pool,
    rules: [],
    trafficGroup: '/Common/traffic-group-1',
  }));
  const deployment = {
    name: 'cis',
    version: '2.20.1',
    tunnel: null,
    agent: 'as3',
    makesRoutes: true,
    poolMemberType: 'cluster',
    partition: 'k8s',
    bigipHost: '10.1.10.245',
    ...cis,
  };

  return observeCluster({
    nodes: NODES.map((n) => flannelNode(n)),
    ...rest,
    pods: services.flatMap(({ name, pods }) =>
      pods.map((ip) => ({ name: `${name}-${ip}`, node: findNode(ip), ip, service: name })),
    ),
    device: {
      routes: CIS_ROUTES,
      automap,
      otherVirtuals: [],
      policies: [],
      routingProtocols: {},
      ...device,
    },
    cisDeployments: createReading([deployment]),
    pings: new Map([['bigip-1', { answers: {}, drops: null, failure: null, ...pings }]]),
    observed: {
      cisDeployments: [deployment],
      services: createReading(services),
      serviceSlices: createReading(
        services.map(({ name, ports, pods }) => ({
          service: name,
          ports: ports.map((port) => port.name),
          targetPorts: ports.map(({ targetPort }) => Number(targetPort)),
          ready: pods,
          notReady: [],
          nodeByIP: Object.fromEntries(pods.map((ip) => [ip, findNode(ip)])),
        })),
      ),
      ...observed,
    },
  });
}

/** Diagnoses a site without a site file. `text` is the whole report, and `fix` the advice of its first failure or warning. */
export function diagnoseApplications(parts: ApplicationParts) {
  const diagnosis = diagnoseDerivedSite(
    { ...observeApplications(parts), cisLogs: parts.cisLogs },
    { bigipFlags: '--bigip URL', initFlags: '--bigip URL' },
    () => true,
  );
  const findStatus = (wanted: string) => diagnosis.checks.find(({ status }) => status === wanted);
  const problem = findStatus('fail') ?? findStatus('warn');
  return {
    traffic: diagnosis.verdict.traffic,
    problem,
    fix: problem?.advice,
    text: formatDoctorReport(diagnosis, PLAIN),
  };
}
