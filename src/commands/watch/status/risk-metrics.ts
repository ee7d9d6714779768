// Exports the parts of a diagnosis that do not depend on a read of the pools: the failed checks, a stopped CIS, and the nodes that a
// BIG-IP must reach but has no path to.

import { formatDeploymentName } from '../../../core/cis/deployment.ts';
import { createNodeNamer } from '../../../core/plan/nodes/node-names.ts';
import { listNodesWithoutPath } from '../../../core/traffic/paths/untested-paths.ts';
import { listStoppedCis } from '../../doctor/pure/cis-availability.ts';
import type { Diagnosis } from '../../doctor/pure/diagnose.ts';
import { arePoolsKnown } from '../../doctor/pure/impact.ts';
import type { WatchMetrics } from './metrics.ts';

/** If thousands of nodes lose their routes, only this many get a series and an alert. */
const MAX_NAMED_NODES = 10;

export class RiskMetrics {
  readonly gauges: WatchMetrics['risks'];
  /** The nodes that have a series, by BIG-IP. They keep it while they are unreachable, so that their alerts are not interrupted. */
  readonly #namedNodes = new Map<string, readonly string[]>();

  constructor(gauges: WatchMetrics['risks']) {
    this.gauges = gauges;
    this.reset();
  }

  /** The nodes in the metric `node_unreachable`, by BIG-IP. */
  get namedNodes(): ReadonlyMap<string, readonly string[]> {
    return this.#namedNodes;
  }

  publish(diagnosis: Diagnosis): void {
    this.reset();
    this.publishFailedChecks(diagnosis);
    this.publishStoppedCis(diagnosis);
    this.publishUnreachableNodes(diagnosis);
  }

  reset(): void {
    for (const gauge of Object.values(this.gauges)) gauge.reset();
  }

  /**
   * A loss is exported only where the pools are unknown, because the metrics of the pools show it more exactly, and only once a second
   * read has confirmed it. A failure without an effect merely keeps other checks from running.
   */
  private publishFailedChecks({ checks, site, observed, trafficByBigip }: Diagnosis): void {
    const allBigips = site.bigips.map(({ name }) => name);
    const mayLoseUnknownPools = (name: string) =>
      !arePoolsKnown(name, observed) && trafficByBigip.get(name)?.isActive !== false;
    // A stopped CIS has its own metric and alert.
    const failures = checks.filter(
      ({ id, status, effect }) => status === 'fail' && effect && id !== 'cis-running',
    );
    for (const { id: check, effect, subjects } of failures) {
      const namedBigips = allBigips.filter((name) => subjects.includes(name));
      const orElse = (fallback: string[]) => (namedBigips.length > 0 ? namedBigips : fallback);
      const bigips =
        effect === 'lost' ? orElse(allBigips).filter(mayLoseUnknownPools) : orElse(['']);
      const state = effect === 'lost' ? 'lost' : 'at-risk';
      for (const bigip of bigips) this.gauges.isCheckFailed.set({ bigip, check, state }, 1);
    }
  }

  private publishStoppedCis({ trafficByBigip }: Diagnosis): void {
    for (const cis of [...trafficByBigip.values()].flatMap(listStoppedCis))
      this.gauges.isCisUnavailable.set({ deployment: formatDeploymentName(cis) }, 1);
  }

  private publishUnreachableNodes({ trafficByBigip, observed }: Diagnosis): void {
    for (const bigip of this.#namedNodes.keys())
      if (!trafficByBigip.has(bigip)) this.#namedNodes.set(bigip, []);

    for (const [bigip, traffic] of trafficByBigip) {
      const arePathsNeeded = traffic.needsPodPaths || !arePoolsKnown(bigip, observed);
      const leaseNames = arePathsNeeded ? listNodesWithoutPath(traffic) : [];
      const nodes = new Set(leaseNames.map(createNodeNamer(traffic.cluster)));
      this.gauges.unreachableNodeCount.set({ bigip }, nodes.size);

      const alreadyNamed = this.#namedNodes.get(bigip)?.filter((node) => nodes.has(node)) ?? [];
      const namedNodes = [...new Set([...alreadyNamed, ...nodes])].slice(0, MAX_NAMED_NODES);
      this.#namedNodes.set(bigip, namedNodes);
      const role = traffic.isActive ? 'active' : 'standby';
      for (const node of namedNodes) this.gauges.isNodeUnreachable.set({ bigip, node, role }, 1);
    }
  }
}
