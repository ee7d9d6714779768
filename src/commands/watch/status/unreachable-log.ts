import type { Clock } from '../../../util/clock.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { ConditionTracker } from '../log.ts';
import { RUN_DOCTOR } from '../pools/outage-log.ts';
import { UNREACHABLE_LOG_DELAY_MS } from '../timing.ts';

/** Logs each node that stays in the metric `node_unreachable`. The cause may be one that no reconciler reports, such as a missing flanneld. */
export class UnreachableNodeLog {
  readonly conditions: ConditionTracker;
  readonly clock: Clock;
  /** By BIG-IP and node, the monotonic time at which the node is logged. It is infinite once that has happened. */
  readonly #logTimesByBigip = new Map<string, ReadonlyMap<string, number>>();

  constructor(conditions: ConditionTracker, clock: Clock) {
    this.conditions = conditions;
    this.clock = clock;
  }

  /** The time until `update` has a node to log. */
  get remainingMs(): number {
    const logTimes = [...this.#logTimesByBigip.values()].flatMap((times) => [...times.values()]);
    return Math.min(...logTimes) - this.clock.monotonicMs();
  }

  update(nodesByBigip: ReadonlyMap<string, readonly string[]>): void {
    const now = this.clock.monotonicMs();
    for (const [bigip, nodes] of nodesByBigip) {
      const knownTimes = this.#logTimesByBigip.get(bigip);
      const logTimes = new Map(
        nodes.map((node) => [node, knownTimes?.get(node) ?? now + UNREACHABLE_LOG_DELAY_MS]),
      );
      const dueNodes = [...logTimes].filter(([, time]) => time <= now).map(([node]) => node);
      for (const node of dueNodes) logTimes.set(node, Number.POSITIVE_INFINITY);
      this.#logTimesByBigip.set(bigip, logTimes);
      if (dueNodes.length === 0) continue;

      const message = `${bigip} has no path to the pods on ${truncatedList(dueNodes)}`;
      const fields = { source: bigip, nodes: dueNodes.join(), fix: RUN_DOCTOR };
      this.conditions.log('warn', message, fields);
    }
  }
}
