import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import type { Plan } from '../../../core/model/change.ts';
import type { Risk, RiskId } from '../../../core/model/risk.ts';
import { isCausedByUnreadPools } from '../../../core/model/risk-traits.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { Withholding } from '../../../core/plan/gate/gate.ts';
import { listNodesWithFlanneldMac } from '../../../core/plan/nodes/mac-replacements.ts';
import {
  createVtepInUseRisk,
  findLiveMemberPerNode,
  listCisBigips,
  listVtepChanges,
  type VtepChange,
} from '../../../core/plan/nodes/vtep-changes.ts';
import type { TunnelBigIp } from '../../../core/site/site.ts';
import type { BigipPoller } from '../bigip-poller.ts';
import type { Condition } from '../log.ts';
import type { ReadTimes } from '../pools/pool-reader.ts';
import { attemptRead, type WatchSession } from '../session.ts';
import {
  FIRST_READ_TIMEOUT_MS,
  MEMBER_POLL_INTERVAL_MS,
  OUTAGE_TOLERANCE_MS,
  RESYNC_INTERVAL_MS,
} from '../timing.ts';

export type AnnotationGuardContext = Pick<
  WatchSession,
  'clock' | 'hasEnded' | 'isConnected' | 'ledger' | 'setWithheldCount' | 'wake' | 'watched'
>;

/** A BIG-IP with all its pools, from a read that started after the differences were found. */
interface Evidence {
  device: DeviceState | 'pending' | 'unreadable';
  failsSince: number | null;
}

/**
 * Assesses the risks of the annotation changes that `watch` found in a full list of the leases or Nodes. All other changes
 * cause no request to a BIG-IP. A BIG-IP that cannot be read adds no risk either.
 */
export class AnnotationGuard {
  readonly session: AnnotationGuardContext;
  readonly pollers: readonly BigipPoller[];
  /** The evidence by BIG-IP name. It is discarded when a list reveals a new difference, so that no older read decides about it. */
  readonly #evidence = new Map<string, Evidence>();

  constructor(session: AnnotationGuardContext, pollers: readonly BigipPoller[]) {
    this.session = session;
    this.pollers = pollers;
  }

  /** Returns the risks that the plan lacks, without waiting for a BIG-IP. Call it in every round. */
  assess(observed: ObservedState, plan: Plan): Risk[] {
    const { site } = this.session.watched;
    const { origins } = this.session.ledger;
    const needsComparison = plan.changes.length > 0 && origins.mayHaveListedVtepChanges;
    const changes = needsComparison ? listVtepChanges(site, observed) : [];
    const { listed, hasNewChange } = origins.recordVtepChanges(changes);
    if (hasNewChange || listed.length === 0) {
      this.#evidence.clear();
      for (const { pools } of this.pollers) pools.schedule('annotations', null);
    }

    return listCisBigips(site).flatMap((bigip) => {
      const risk = listed.length > 0 ? this.assessOnBigip(listed, bigip) : null;
      const withheldNames = new Set([
        ...(risk && !isCausedByUnreadPools(risk) ? risk.objects : []),
        ...listNodesWithFlanneldMac(plan.risks),
      ]);
      this.session.setWithheldCount(bigip.name, 'annotations', withheldNames.size);
      return risk ?? [];
    });
  }

  private assessOnBigip(changes: readonly VtepChange[], bigip: TunnelBigIp): Risk | null {
    const { name } = bigip;
    const poller = this.pollers.find((candidate) => candidate.name === name);
    if (this.session.isConnected(name))
      this.#evidence.getOrInsert(name, { device: 'pending', failsSince: null });
    const evidence = this.#evidence.get(name);
    // The BIG-IP is skipped, or was already unreachable when the differences were found.
    if (poller === undefined || evidence === undefined) return null;

    const { device } = evidence;
    const memberByNode =
      typeof device === 'string' ? null : findLiveMemberPerNode(changes, bigip, device);
    const read = () => this.readEvidence(poller, evidence, Boolean(memberByNode?.size));
    if (memberByNode?.size) {
      // Once a member is no longer up, all pools are read, because another member on its node may have come up meanwhile.
      poller.pools.observe(
        'annotations',
        [...memberByNode.values()],
        MEMBER_POLL_INTERVAL_MS,
        read,
      );
      return createVtepInUseRisk(name, [...memberByNode.keys()]);
    }

    const getDueAt = ({ endedAt }: ReadTimes) =>
      device === 'pending' ? endedAt : endedAt + RESYNC_INTERVAL_MS;
    poller.pools.schedule('annotations', { getDueAt, read });
    return device === 'pending' ? createPendingReadRisk(name, changes) : null;
  }

  /** Reads the configuration apart from `BigipPoller`, whose lock a slow write may hold. */
  private async readEvidence(
    { provider, pools }: BigipPoller,
    evidence: Evidence,
    hasLiveMembers: boolean,
  ): Promise<void> {
    const { session } = this;
    const cancelTimer = session.clock.startTimer(FIRST_READ_TIMEOUT_MS, () => {
      if (evidence.device !== 'pending') return;
      evidence.device = 'unreadable';
      session.wake();
    });
    const configuration = await attemptRead({ at: provider.at, read: () => provider.read(false) });
    const listing = configuration.state === 'read' && !session.hasEnded && (await pools.readAll());
    cancelTimer();

    if (configuration.state === 'read' && listing && listing.state === 'read') {
      evidence.device = { ...configuration.value.device, ...listing.value };
      evidence.failsSince = null;
      return;
    }
    const now = session.clock.monotonicMs();
    evidence.failsSince ??= now;
    if (!hasLiveMembers || now - evidence.failsSince >= OUTAGE_TOLERANCE_MS)
      evidence.device = 'unreadable';
  }
}

function createPendingReadRisk(bigipName: string, changes: readonly VtepChange[]): Risk {
  const objects = changes.map(({ nodeName }) => nodeName);
  const message = `The pools of ${bigipName} have not been read yet.`;
  return { id: 'pools-unknown', place: 'nodes', objects, message };
}

const LIVE_TRAFFIC_CONDITION = {
  message: 'Withholding Node annotations that would move live traffic',
  fix: advise`If etcd was restored, restart flanneld on these nodes, so that it corrects their leases. Otherwise, run ${citeCommand('apply')} to review and confirm the change.`,
  level: 'warn',
  isHarmless: true,
} as const;

const OTHER_CLUSTER_CONDITION = {
  message: 'Withholding Node annotations that may come from another cluster',
  fix: 'Check that watch reads the right etcd and the right Kubernetes cluster.',
} as const;

const FLANNELD_MAC_CONDITION = {
  message: 'Withholding Node annotations that would replace a MAC from flanneld',
  fix: advise`If flanneld runs with --kube-subnet-mgr, replace etcd with subnetManager: kubernetes in the site file. Otherwise, run ${citeCommand('apply')} to review and confirm the change.`,
  level: 'warn',
  isHarmless: true,
} as const;

function selectCondition(id: RiskId) {
  if (id === 'cluster-id-differs') return OTHER_CLUSTER_CONDITION;
  return id === 'flanneld-mac-replaced' ? FLANNELD_MAC_CONDITION : LIVE_TRAFFIC_CONDITION;
}

/** Reports the annotations that the gate withholds. The wait for a BIG-IP's first read is omitted, because it ends within seconds. */
export function describeWithheldAnnotations(withheld: readonly Withholding[]): Condition[] {
  return withheld
    .filter(({ risk }) => !isCausedByUnreadPools(risk))
    .map(({ risk: { id, place, message }, objects }) => ({
      about: 'the withheld Node annotations',
      reason: message,
      ...selectCondition(id),
      withheld: { risk: id, place, objects },
    }));
}
