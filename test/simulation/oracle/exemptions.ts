/**
 * The cases in which the oracle sees harm or a missing repair, and reports no violation. A check looks for the harm first, and only
 * then for an exemption, so that each recorded use stands for something that went wrong in the world.
 */
export const EXEMPTIONS = {
  // A write cut off a pod. No exemption for a wrong cluster applies if its ID differs and the routes lead to other machines.
  'loss/confirm-flag': 'The plan had a risk, and the user passed --confirm.',
  'loss/confirmed-at-prompt': 'The user confirmed a plan that already had this risk.',
  'loss/race': 'The node or the BIG-IP changed after the last check that can precede a write.',
  'loss/remove': 'The user disconnected this BIG-IP, and the pod was no working member.',
  'loss/move-between-ready-nodes':
    "A snapshot of the site's own cluster showed a move between Ready Nodes for a minute.",
  'loss/plausible-leases': 'A few wrong or missing leases look like nodes that moved or left.',
  'loss/deleted-nodes':
    'Nodes that are deleted while watch runs, and have no pool member, look like a cluster that shrinks.',
  'loss/no-member-at-stake': 'The leases were plainly wrong, but no member was seen to be in use.',
  'loss/twin':
    "Another cluster had a member's address and port, or a dead node's address, and no ID told it apart.",
  'loss/twin-without-slices':
    'The members were down, and neither EndpointSlices nor an ID told another cluster apart.',
  'loss/wrong-cluster-plausible':
    "Another cluster's leases contradicted too few routes to stand out, and the pod was in no pool.",
  'loss/wrong-cluster-plausible-member':
    "Another cluster's leases contradicted too few routes to stand out, and the member was down or unmonitored.",
  'loss/wrong-cluster-no-member':
    "The leases were another cluster's, but the pod was in no pool, and no member was seen to be in use.",

  // A write took a pod off a wider route that works.
  'wider-route/race': 'Another client changed the BIG-IP after it was read.',
  'wider-route/restored-route':
    'watch put back a deleted route, whose members stay up for a while even without BGP.',
  'wider-route/pools-never-listed':
    'While a BIG-IP never lists its pools, an unlisted BGP route looks like an outage.',
  'wider-route/no-working-member':
    'The pod was in no pool, was down, or had just changed its state.',
  'wider-route/unmonitored-bgp': 'Only a monitor shows whether BGP has a route to a pod.',
  'wider-route/new-or-former-subnet':
    "The unmonitored subnet is new, or had the site's route earlier.",
  'wider-route/bypassed': "Other unmonitored members already use the site's routes.",

  // A write cut off a server that is not the site's.
  'foreign/retired': 'The server has no clients.',
  'foreign/confirmed': 'The user confirmed a plan that had a risk.',
  'foreign/race': 'Another client changed the BIG-IP after it was read.',
  'foreign/restored-route':
    'watch recreated a deleted route, which had already cut off the unmonitored server.',
  'foreign/not-up': 'The monitor did not yet show the server as up.',
  'foreign/looks-like-pod':
    'Without a monitor or EndpointSlices, a virtual machine looks like a pod.',

  // The active unit got a change before the standby unit.
  'standby/unreadable': 'The standby unit could not be read.',
  'standby/cannot-take-change': "The standby unit has no tunnel, or has another owner's route.",
  'standby/slow': 'A slow standby unit must not delay the unit that carries the traffic.',
  'standby/slow-active':
    'watch is still waiting for a slow active unit, and so updates the units separately.',
  'standby/withheld': 'The standby unit has a reason of its own to withhold the change.',
  'standby/fdb-record-in-use': 'A route still uses the FDB record on the standby unit only.',
  'standby/route-bypasses-tunnel':
    'The route on the standby unit is one that only apply --prune deletes.',
  'standby/members-up': 'Members are up behind a different route on the standby unit.',
  'standby/race': 'Another client changed the standby unit after it was read.',

  // A write changed an object that is not the site's.
  'ownership/adoption': 'The user asked to adopt manually created routes.',
  'ownership/restored-route': 'The user rolled back a rollback that had recreated the route.',
  'ownership/interrupted-adoption':
    'The manual route must follow a node that moved during an adoption.',
  'ownership/race': "The object was still the site's at the last check that can precede a write.",
  'ownership/plan-race':
    'An event during apply --plan may have made the outdated plan valid again.',

  // A running pool member was unreachable after the time limit.
  'healing/wrong-cluster': "The leases are another cluster's, and do not show where the pod runs.",
  'healing/wrong-leases': 'The leases are outdated, incomplete or unreadable.',
  'healing/needs-apply':
    "The repair needs a tunnel, or changes a route that is another owner's or bypasses the tunnel.",
  'healing/foreign-server': 'The repair would take the traffic of another server.',
  'healing/unmonitored-foreign-server':
    'An unmonitored server behind contradicted routes looks like a working pod.',
  'healing/unmonitored-leases-in-doubt':
    'Nothing shows whether the routes or the leases are wrong.',
  'healing/unmonitored-unready-node':
    'Nothing shows whether a member runs on the Ready Node, or on a NotReady Node with the same subnet.',
  'healing/unmonitored-summary-route':
    'Nothing shows whether the summary route reaches the member.',
  'healing/other-cluster-served': "The repair would cut off another cluster's working members.",
  'healing/new-cluster-id':
    "The site's cluster has a new ID, and watch has not seen that the routes lead to its machines.",
  'healing/forgotten-pool':
    "For a while, a forgotten pool looks like another cluster's restarting pods.",
  'healing/pool-in-other-family':
    'No route agrees with the leases, and an IPv4 pool without pods also puts the IPv6 leases in doubt.',
  'healing/wrong-password':
    'The BIG-IP refused the first login or two in a row, so another could lock the account.',
  'healing/next-poll':
    'Only the next poll reveals that a BIG-IP has changed, or has recovered from a fault other than HTTP 503.',

  // `watch` left something undone.
  'convergence/needs-apply':
    "The route needs a tunnel, is another owner's, or bypasses the tunnel.",
  'convergence/leftover-subnet':
    'The subnet has no pods, and its NotReady Node shares its address with a Ready Node, or the subnet with a NotReady one.',
  'convergence/wrong-leases': 'The route is reported as withheld, and the leases are wrong.',
  'convergence/foreign-server':
    'The route is reported as withheld, and another server may depend on the old path.',
  'convergence/no-confirmed-route':
    'The route is reported as withheld, and no route agrees with the leases.',
  'convergence/no-leased-member':
    'The route is reported as withheld, and no member is in a leased subnet.',
  'convergence/other-cluster-served':
    "The route is reported as withheld, and another cluster's members are up.",
  'convergence/new-cluster-id':
    'The route is reported as withheld, the ID differs, and watch has not seen that the routes lead to the machines.',
  'convergence/other-path': 'The route is reported as withheld, and a member may use another path.',
  'convergence/withheld-join':
    "A new node's route is reported as withheld on a BIG-IP with drift or another path.",
  'convergence/wrong-password':
    'watch is not ready, because a BIG-IP refused the first login or two in a row.',
  'convergence/no-backup': 'Pruning and restoring a lease need a backup, which cannot be written.',
  'convergence/pruning-without-leases':
    'An empty or unreadable store is no reason to delete routes.',
  'convergence/pruning-withheld':
    'The stale route is reported as withheld, and may be in use, or the other routes put the leases in doubt.',
  'convergence/contested-lease': "Another client keeps deleting a BIG-IP's lease.",
  'readiness/missing-lease': "The store is empty, or a BIG-IP's lease cannot be restored.",
  'readiness/another-client':
    'All pods are reachable, but another client has repeatedly changed an entry that watch then corrected.',

  // A reboot would lose a write.
  'durability/state-lost':
    'Only the lost state folder showed that an earlier run left changes unsaved.',
} as const;

export type Exemption = keyof typeof EXEMPTIONS;

/** States for some exemptions whether they apply, in order of precedence. */
export type ExemptionConditions = Partial<Record<Exemption, boolean>>;

export class ExemptionLog {
  readonly used = new Set<Exemption>();

  /** Records a use, and returns null, which a check returns for "no violation". */
  grant(exemption: Exemption): null {
    this.used.add(exemption);
    return null;
  }

  /** Records the first exemption that applies, and returns whether there is one. */
  grantFirst(conditions: ExemptionConditions): boolean {
    const exemption = (Object.keys(conditions) as Exemption[]).find((name) => conditions[name]);
    if (exemption) this.grant(exemption);
    return exemption !== undefined;
  }
}
