import { advise, citeCommand } from '../model/advice.ts';
import type { Risk } from '../model/risk.ts';
import type { ObservedState } from '../model/state.ts';
import type { Withholding } from '../plan/gate/gate.ts';
import {
  createVtepInUseRisk,
  findLiveMemberPerNode,
  listCisBigips,
  listVtepChanges,
  type VtepChange,
} from '../plan/nodes/vtep-changes.ts';
import type { TunnelBigIp } from '../site/site.ts';
import { ListedVtepChanges } from './listed-vtep-changes.ts';
import { LiveMemberReader } from './live-member-reader.ts';
import type { Condition } from './log.ts';
import type { WatchSession } from './session.ts';

/**
 * Assesses the risks of the annotation changes that `watch` found in a full list of the leases or Nodes. All other changes have no
 * risk, and cause no request to a BIG-IP. A BIG-IP that cannot be read adds no risk either.
 */
export class AnnotationGuard {
  readonly #listedChanges = new ListedVtepChanges();
  /** The readers by BIG-IP name. They are replaced when a list reveals a new difference, so that no older read decides about it. */
  readonly #readers = new Map<string, LiveMemberReader>();

  constructor(readonly session: WatchSession) {}

  get remainingMs(): number {
    return Math.min(...[...this.#readers.values()].map(({ remainingMs }) => remainingMs));
  }

  /**
   * Returns the risks without waiting for a BIG-IP. Call it in every round.
   *
   * @param listCount how often the leases and the Nodes have been listed so far
   * @param hasDrift false if no Node needs a change, which saves comparing them again
   */
  assess(observed: ObservedState, listCount: number, hasDrift: boolean): Risk[] {
    const { site } = this.session.watched;
    const changes = hasDrift ? listVtepChanges(site, observed) : [];
    const { listed, hasNewChange } = this.#listedChanges.select(
      changes,
      listCount,
      observed.leaseEvents,
    );
    if (hasNewChange || listed.length === 0) this.#readers.clear();

    return listCisBigips(site).flatMap((bigip) => {
      const risk = listed.length > 0 ? this.assessOnBigip(listed, bigip) : null;
      const withheldCount = risk?.id === 'members-redirected' ? risk.objects.length : 0;
      this.session.withheldCounts.set(bigip.name, 'annotations', withheldCount);
      return risk ?? [];
    });
  }

  private assessOnBigip(changes: readonly VtepChange[], bigip: TunnelBigIp): Risk | null {
    const reader = this.getReader(bigip.name);
    if (reader === null) return null;

    const { state } = reader;
    const memberByNode =
      typeof state === 'string' ? null : findLiveMemberPerNode(changes, bigip, state);
    reader.readIfDue([...(memberByNode?.values() ?? [])]);

    if (state === 'pending') return createPendingReadRisk(bigip.name, changes);
    return memberByNode?.size ? createVtepInUseRisk(bigip.name, [...memberByNode.keys()]) : null;
  }

  /** Returns null for a BIG-IP that is skipped, or that was already unreachable when the differences were found. */
  private getReader(bigipName: string): LiveMemberReader | null {
    const { session } = this;
    const provider = session.watched.access.bigips.get(bigipName)?.provider;
    if (provider && session.isConnected(bigipName) && !this.#readers.has(bigipName))
      this.#readers.set(bigipName, new LiveMemberReader(session, provider));
    return this.#readers.get(bigipName) ?? null;
  }
}

function createPendingReadRisk(bigipName: string, changes: readonly VtepChange[]): Risk {
  const objects = changes.map(({ nodeName }) => nodeName);
  const message = `The pools of ${bigipName} have not been read yet.`;
  return { id: 'pools-unknown', place: 'nodes', objects, message };
}

/** Reports the annotations that the gate withholds. The wait for a BIG-IP's first read is omitted, because it ends within seconds. */
export function describeWithheldAnnotations(withheld: readonly Withholding[]): Condition[] {
  return withheld
    .filter(({ risk }) => risk.id !== 'pools-unknown')
    .map(({ risk: { id, place, message }, objects }) => ({
      about: 'the withheld Node annotations',
      message: 'Withholding Node annotations that would move live traffic',
      reason: message,
      fix: advise`If etcd was restored, restart flanneld on these nodes, so that it corrects their leases. Otherwise, run ${citeCommand('apply')} to review and confirm the change.`,
      level: 'warn',
      isHarmless: true,
      withheld: { risk: id, place, objects },
      logFields: { risk: id, place },
    }));
}
