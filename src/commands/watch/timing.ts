// The fixed intervals and time limits of `watch`.

// Reconciling

/** A reconciler runs at this interval if no event triggers it. */
export const RESYNC_INTERVAL_MS = 60_000;
/** Failed or incomplete work is first retried after this delay, which avoids a tight loop. */
export const RETRY_INTERVAL_MS = 2_000;
/** The backoff of a failing write stops growing here, so that a repaired BIG-IP soon gets its routes. */
export const MAX_RETRY_INTERVAL_MS = 30_000;
/** A save takes seconds and a busy cluster changes constantly, so a BIG-IP is saved at most once in this interval. */
export const SAVE_INTERVAL_MS = 60_000;
/** Repeated restores of one object within this time mean that another client keeps changing the object. */
export const RESTORE_WINDOW_MS = 600_000;
/** A slow unit returns to its HA group after this long, even with changes that fail or are withheld. If it is still slow, it leaves again. */
export const MAX_CATCH_UP_MS = 300_000;

// Waiting for reads

/** A write waits this long for an HA peer, or for an optional read of the pools, so that the route is still written within ten seconds. */
export const SLOW_BIGIP_PATIENCE_MS = 8_000;
/** Only the pools reveal whether a subnet is already reached through BGP. Where that is plausible, its route waits this long for them. */
export const LONG_POOL_PATIENCE_MS = 30_000;
/** If routes wait for the pools, `watch` warns once the read takes this much longer than usual. The read may take a minute to fail. */
export const LATE_POOLS_WARNING_MS = 2_000;
/** `watch` warns once the repair of a lease has waited this long for a read. It keeps waiting, because old data could undo a move of the tunnel. */
export const LATE_REPAIR_WARNING_MS = 8_000;
/** The gate waits this long for the EndpointSlices or the cluster's ID. It then decides without them, so that a repair does not wait for ever. */
export const SLICE_READ_PATIENCE_MS = 10_000;
/** Node annotations wait this long for the first read of a BIG-IP, so that a silent BIG-IP does not block them. */
export const FIRST_READ_TIMEOUT_MS = 5_000;
/** An optional read delays a decision by at most this long. */
export const OPTIONAL_READ_PATIENCE_MS = 1_000;

// Trusting what was read

/** A read or an event counts as current for this long, which saves repeating the read, for example for the HA peer. */
export const FRESHNESS_MS = 2_000;
/** A write counts as following a change in etcd for this long, because the write may first have waited for a slow BIG-IP. */
export const RECENT_ETCD_CHANGE_MS = 60_000;
/** Listing the Nodes takes about this long for each Node. That time extends `FRESHNESS_MS` for Node events, because a list would be no newer. */
export const LIST_MS_PER_NODE = 1;
/** A poll starts after `--interval` and takes a while. The old pools count for this much longer, so that a new node need not wait for it. */
export const POLL_GRACE_MS = 15_000;
/** Kubernetes marks an unresponsive Node as NotReady within 50 seconds. Until then, a dead Node from a restored etcd snapshot looks Ready. */
export const READY_CONFIRMATION_MS = 60_000;
/** Members that were up still count during an outage of this length, such as a restart of the BIG-IP's REST service. */
export const OUTAGE_TOLERANCE_MS = 60_000;
/** A read of the pools or a diagnosis stays valid for at least this long, so that an alert keeps firing while the next one is late or fails. */
export const MIN_RESULT_LIFETIME_MS = 180_000;
/** Pods rarely restart for this long. A pool that stays down has probably been forgotten, and no longer suggests a wrong cluster. */
export const FORGOTTEN_POOL_MS = 300_000;

// Polling

/** A BIG-IP that cannot be reached, or whose REST service is starting, is polled again after this delay, so that its routes follow soon after it recovers. */
export const UNAVAILABLE_POLL_INTERVAL_MS = 5_000;
/** The pool members that hold back a change are polled this often, so that the change follows within seconds once they are down. */
export const MEMBER_POLL_INTERVAL_MS = 4_000;
/** The interval for polling pool members is at least this long for each polled pool, which limits the load on the BIG-IP. */
export const MEMBER_POLL_MS_PER_POOL = 500;
/** The shortest interval for polling pools together with all EndpointSlices. It lets `watch` notice within 10 seconds that a risk has ended. */
export const FULL_READ_INTERVAL_MS = 8_000;
/** The Deployments are searched for a CIS only this often, because they rarely change. */
export const DEPLOYMENT_READ_INTERVAL_MS = 600_000;
/** Once a CIS has been found, polls read the Deployments this often, to notice when it stops. */
export const CIS_POLL_INTERVAL_MS = 120_000;
/** Checking whether the cluster is supported reads all Nodes, so the check runs at most once in this interval. */
export const SUPPORT_CHECK_INTERVAL_MS = 300_000;

// Work on the whole cluster, such as the diagnosis

/** A node that joins is unreachable for a moment, so only a node that stays unreachable for this long is logged. */
export const UNREACHABLE_LOG_DELAY_MS = 10_000;
/** A burst of changes counts as finished after this long without one. */
export const QUIET_PERIOD_MS = 5_000;
/** The nodes of a large cluster may never stop changing, so the work waits at most this long. */
export const MAX_POSTPONEMENT_MS = 30_000;
