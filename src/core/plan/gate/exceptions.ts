// The risks that `watch` may take although `apply --yes` would not. Every other risk is withheld, including any new kind.
// `../other-cluster.ts` has the exceptions for a cluster with another ID. docs/reference/safety.md summarizes both lists for users.

import type { Finding } from '../../model/finding.ts';
import type { Risk, RiskId } from '../../model/risk.ts';
import { findPodSubnet } from '../../traffic/route-subnets.ts';
import type { SubnetFact } from './approval.ts';

interface Exception {
  readonly risks: readonly RiskId[];
  /** What `watch` must have observed for every pod subnet that a change affects. Null if the exception always applies. */
  readonly requires: SubnetFact['kind'] | null;
}

const REDIRECT_RISKS = ['members-redirected', 'most-routes-redirected', 'pools-unknown'] as const;

const UNATTENDED_EXCEPTIONS: readonly Exception[] = [
  // `watch` takes back the BIG-IP's lease from a node, because the BIG-IP reaches no pod without that lease.
  { risks: ['lease-reclaimed'], requires: null },
  // After a Node changes its address, its pool members stay up until their monitors time out, so `watch` does not wait for them.
  { risks: REDIRECT_RISKS, requires: 'node-readdressed' },
  // After a subnet moves, its old node may forward traffic to the new one and keep the pool members up. Without this exception,
  // `watch` would never correct the route.
  { risks: REDIRECT_RISKS, requires: 'moved-between-ready-nodes' },
  // Pool members without a monitor are never marked down. Without this exception, a new node with such members would never get
  // its route.
  { risks: ['wider-route-unmonitored'], requires: 'new-or-routed-earlier' },
  // A node that joins while `watch` restarts does not look new. Its neighbours show that the user has accepted direct routes.
  { risks: ['wider-route-unmonitored'], requires: 'beside-routed-subnet' },
  // An autoscaler may remove most nodes. Without this exception, their stale routes would stop all pruning for good.
  { risks: ['most-routes-deleted', 'most-fdb-records-deleted'], requires: 'left-without-members' },
  // Members stay up for a moment after their route was deleted.
  { risks: ['unknown-path-in-use'], requires: 'routed-earlier' },
  // If all earlier nodes have the site's routes, a new node does not wait until all pools have been read.
  { risks: ['unknown-path-in-use'], requires: 'new-on-routed-bigip' },
  // Most BIG-IPs have a default route. Without this exception, no new node would get its route while the pools are unreadable.
  { risks: ['pools-unknown'], requires: 'new-and-unused' },
  // A foreign member in a subnet that had the site's route was not reachable before the route was deleted either.
  { risks: ['foreign-members-diverted'], requires: 'routed-earlier' },
  // In one of the cluster's own pools, an unmonitored member that is no pod may be a forgotten pod IP, which would leave a node without its route for good.
  { risks: ['mixed-pool-diverted'], requires: null },
  // BGP often only advertises virtual addresses. Without this exception, such a BIG-IP would never get a route to unmonitored members.
  { risks: ['first-routes-override-protocol'], requires: null },
];

/** Creates a function that tests whether `watch` may make a change despite a risk, given the destinations of the routes that the change affects. */
export function createRiskExceptionPredicate(facts: readonly SubnetFact[]) {
  const knownFacts = new Set(facts.map(({ kind, place, subnet }) => `${kind} ${place} ${subnet}`));
  const podSubnets = new Set(facts.map(({ subnet }) => subnet));
  return ({ id, place, suspicion }: Risk, networks: readonly string[]): boolean => {
    // The facts come from the connected cluster, so they cannot show that it is the right one.
    if (suspicion?.reason === 'other-cluster-id') return false;

    const hasFact = (network: string) => {
      const subnet = findPodSubnet(network, podSubnets);
      return UNATTENDED_EXCEPTIONS.some(
        ({ risks, requires }) =>
          risks.includes(id) && knownFacts.has(`${requires} ${place} ${subnet}`),
      );
    };
    const isAlwaysAllowed = UNATTENDED_EXCEPTIONS.some(
      ({ risks, requires }) => risks.includes(id) && requires === null,
    );
    return isAlwaysAllowed || (networks.length > 0 && networks.every(hasFact));
  };
}

/**
 * Returns whether `watch` keeps writing despite an error that blocks `apply`. That applies only to errors about Kubernetes Nodes,
 * because one faulty Node must not leave the others without their annotations.
 */
export function isErrorToleratedByWatch({ place }: Finding): boolean {
  return place === 'nodes';
}
