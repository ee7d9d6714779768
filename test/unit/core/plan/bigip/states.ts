import type { Lease } from '../../../../../src/core/flannel/lease.ts';
import { filterPodLeases } from '../../../../../src/core/leases/bigip-lease.ts';
import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { Named, SelfIp } from '../../../../../src/core/model/bigip/objects.ts';
import { listRiskMessages } from '../../../../../src/core/model/risk.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { buildDesiredDevice } from '../../../../../src/core/plan/bigip/desired.ts';
import { assessRisks } from '../../../../../src/core/plan/bigip/risks.ts';
import { listRouteMoves } from '../../../../../src/core/plan/bigip/route-moves.ts';
import { planRoutes } from '../../../../../src/core/plan/bigip/routes/routes.ts';
import { simulateChanges } from '../../../../../src/core/plan/bigip/simulate.ts';
import { type DeviceStep, stepToChange } from '../../../../../src/core/plan/bigip/step.ts';
import {
  routedBigips,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../../../../src/core/site/site.ts';
import { ClusterView } from '../../../../../src/core/traffic/cluster-view.ts';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import { DEFAULT_SITE_YAML } from '../../../../support/sites.ts';

/** Parses the default site file after applying `edit` to its text. */
export function buildEditedSite(edit: (text: string) => string = (text) => text): Site {
  const { site, findings } = checkDocument(edit(DEFAULT_SITE_YAML), 'site.yaml');
  if (site === null) throw new Error(JSON.stringify(findings));
  return site;
}

function getFirstVxlanBigip(site: Site): TunnelBigIp {
  const [bigip] = vxlanBigips(site);
  if (bigip === undefined) throw new Error('the site has no BIG-IP');
  return bigip;
}

export const DESIRED = buildDesiredDevice(
  getFirstVxlanBigip(buildEditedSite()),
  buildEditedSite().network.config,
);

const UNDERLAY: Named<SelfIp> = {
  path: '/Common/underlay',
  address: '10.1.10.245/24',
  vlan: '/Common/internal',
  allowService: 'default',
  trafficGroup: '/Common/traffic-group-local-only',
};

/** A BIG-IP that has none of the objects of a site. */
export const UNCONFIGURED_DEVICE: DeviceState = {
  version: '15.1.5',
  build: '0.0.9',
  hostname: 'bigip-1.example.com',
  failoverState: 'active',
  peers: [],
  configsync: false,
  profile: null,
  tunnel: null,
  tunnelProfile: null,
  otherTunnels: [],
  selfIps: [UNDERLAY],
  fdb: [],
  arp: [],
  addressesInUse: [],
  routes: [],
  folders: [],
  members: [],
  automap: [],
  snatPools: [],
  mac: null,
};

/** A BIG-IP that matches the default site file. */
export const IN_SYNC_DEVICE: DeviceState = {
  ...UNCONFIGURED_DEVICE,
  profile: DESIRED.profile,
  tunnel: DESIRED.tunnel,
  selfIps: [UNDERLAY, ...(DESIRED.selfIp ? [DESIRED.selfIp] : [])],
  mac: '00:0c:29:2e:db:2e',
};

/** The state that steps lead to, by what they say they do. */
export function stateAfter(state: DeviceState, steps: readonly DeviceStep[]): DeviceState {
  return simulateChanges(
    state,
    steps.map((step) => stepToChange('', step)),
  );
}

/** Plans the routes of a site's first BIG-IP. Also returns the plan's risks and the resulting state. */
export function planFirstBigipRoutes(site: Site, device: DeviceState, leases: readonly Lease[]) {
  const [bigip] = routedBigips(site);
  if (bigip === undefined) throw new Error('the site has no BIG-IP');
  const options = { prune: false, canMoveRoutes: true, adopt: null };
  const cluster = new ClusterView(site, leases, {
    ...NO_OPTIONAL_READINGS,
    nodes: { state: 'skipped', why: '' },
  });
  const planned = planRoutes({
    bigip,
    site,
    device,
    leases,
    cluster,
    pods: [],
    outageRules: [],
    ...options,
  });
  const after = planned.steps.length === 0 ? device : stateAfter(device, planned.steps);
  const { findings } = planned;
  const nodes = filterPodLeases(leases, site);
  const moves = listRouteMoves(device, after);
  const impact = { bigip, site, nodes, findings, lost: [], before: device, after, moves };
  const risks = listRiskMessages(assessRisks({ ...impact, wereLeasesRead: true }));
  return { ...planned, after, risks };
}

/** Builds a static route that belongs to no site. */
export function buildManualRoute(network: string, gateway: string | null, attributes = {}) {
  return { path: `/Common/to-${network}`, network, gateway, description: null, ...attributes };
}
