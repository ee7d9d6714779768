// Derives from the observations what several checks share: the plan, the leases, this host's node and the traffic model.

import type { Lease } from '../../../core/flannel/lease.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { resolveSite } from '../../../core/leases/resolve-site.ts';
import type { Plan } from '../../../core/model/change.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { planApply } from '../../../core/plan/apply.ts';
import { type HostNode, identifyHostNode } from '../../../core/plan/host/host-node.ts';
import {
  addIgnoreNodesAdvice,
  ignoreNodesLeftOutByCis,
} from '../../../core/plan/nodes/cis-node-selector.ts';
import { getLeasesForReachability } from '../../../core/plan/nodes/node-reservations.ts';
import { checkForWrongLeaseStore } from '../../../core/plan/nodes/subnet-manager.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../../core/plan/options.ts';
import type { Observations } from './check.ts';
import { markHiddenPools } from './restricted-access.ts';
import { evaluateSite, type SiteModel } from './site-model.ts';
import { modelSiteTraffic } from './site-traffic.ts';
import { findUnmatchedNodes, type UnmatchedNodes } from './unmatched-nodes.ts';

/** How much a diagnosis covers. */
export type Extent =
  /** Everything that a site file describes, or that `doctor --bigip` has derived. */
  | { readonly kind: 'site' }
  /** Only CIS, the pools and the pings, for a derived site whose cluster cannot have static routes to its nodes. */
  | { readonly kind: 'pools'; readonly routesUncheckedBecause: string }
  /** Only etcd, the Nodes and CIS, for a site that was derived from the leases. */
  | { readonly kind: 'leases' }
  /** Only this host, compared with etcd. */
  | { readonly kind: 'host' }
  /** Only CIS and its resources, for a user who has neither a site file nor access to a BIG-IP. */
  | { readonly kind: 'cis' };

/** How the observed state differs from the site. */
interface SiteComparison {
  /** What `apply` would do. */
  readonly plan: Plan;
  readonly unmatched: UnmatchedNodes;
  /** Set if the site file expects flannel's leases in etcd, but the cluster shows that flannel stores them in Kubernetes. */
  readonly etcdUnusedError: Finding | null;
}

export interface DiagnosisBasis extends Observations, SiteModel {
  readonly extent: Extent;
  /** Null unless the diagnosis covers a site. */
  readonly comparison: SiteComparison | null;
  /** Null if the leases could not be read. */
  readonly leases: readonly Lease[] | null;
  /** Describes the flannel node on which `doctor` runs. It is null if this host is not a node. */
  readonly localNode: HostNode | null;
}

export function prepareDiagnosis(input: Observations, extent: Extent): DiagnosisBasis {
  const defaults = { extent, comparison: null, leases: null, localNode: null };
  switch (extent.kind) {
    case 'site':
    case 'leases':
      return { ...defaults, ...prepareSite(input) };
    case 'pools':
      return { ...defaults, ...preparePools(input) };
    case 'host':
      return { ...defaults, ...prepareHost(input) };
    case 'cis':
      return { ...defaults, ...input, ...evaluateSite(input) };
  }
}

function prepareSite(input: Observations): Omit<DiagnosisBasis, 'extent'> {
  const resolved = resolveObservations(input);
  const observations = input.isSiteDerived
    ? { ...resolved, site: ignoreNodesLeftOutByCis(resolved) }
    : resolved;
  const { site, observed } = observations;

  const planOptions = {
    ...DEFAULT_APPLY_OPTIONS,
    countsReachableNodes: false,
    includesRejectedBackend: true,
  };
  const sitePlan = planApply(site, observed, () => true, planOptions);
  const plan = addIgnoreNodesAdvice(sitePlan, observations);

  const observedLeases = getLeasesForReachability(observed, site);
  const etcdUnusedError = findEtcdUnusedError(observedLeases, observations);
  const leases = etcdUnusedError === null ? observedLeases : null;
  const unmatched = findUnmatchedNodes(leases, observed, site);
  const localNode =
    site.cni === 'flannel' && leases && observed.host.state === 'read'
      ? identifyHostNode(observed.host.value, leases, site.network.config, site.bigips)
      : null;
  const trafficByBigip = modelSiteTraffic(observations, leases);
  const model = evaluateSite(observations, trafficByBigip);

  const comparison = { plan, unmatched, etcdUnusedError };
  return { ...observations, ...model, comparison, leases, localNode };
}

function preparePools(input: Observations) {
  const observations = resolveObservations(input);
  const leases = getLeasesForReachability(observations.observed, observations.site);
  const trafficByBigip = modelSiteTraffic(observations, leases, true);
  return { ...observations, ...evaluateSite(observations, trafficByBigip), leases };
}

function prepareHost(input: Observations) {
  const { etcd, host } = input.observed;
  const { config = null, leases = [] } = etcd.state === 'read' ? etcd.value.keys : {};
  const site = config ? { ...input.site, network: { ...input.site.network, config } } : input.site;
  const localNode =
    config && host.state === 'read' ? identifyHostNode(host.value, leases, config, []) : null;
  return { ...input, ...evaluateSite(input), site, leases, localNode };
}

function resolveObservations(input: Observations): Observations {
  return markHiddenPools({ ...input, site: resolveSite(input.site, input.observed) });
}

function findEtcdUnusedError(
  leases: readonly Lease[] | null,
  { site, observed }: Observations,
): Finding | null {
  if (storesSubnetsInKubernetes(site)) return null;
  const finding = checkForWrongLeaseStore(observed, leases, site.bigips);
  return finding?.severity === 'error' ? finding : null;
}
