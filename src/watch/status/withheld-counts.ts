import type { WatchMetrics } from './metrics.ts';

/** Changes to a BIG-IP's routes, ARP entries and FDB records, or to the Node annotations from which CIS builds its FDB. */
type WithheldKind = 'routes' | 'annotations';

/** Adds up the changes that different reconcilers withhold to protect a BIG-IP's traffic, for the metric `withheld_changes`. */
export class WithheldCounts {
  readonly #countsByBigip = new Map<string, Record<WithheldKind, number>>();

  constructor(readonly gauge: WatchMetrics['withheldChanges']) {}

  set(bigip: string, kind: WithheldKind, count: number): void {
    const counts = { routes: 0, annotations: 0, ...this.#countsByBigip.get(bigip), [kind]: count };
    this.#countsByBigip.set(bigip, counts);
    this.gauge.set({ bigip }, counts.routes + counts.annotations);
  }
}
