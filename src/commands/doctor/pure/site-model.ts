import { type Application, evaluateApplications } from '../../../core/traffic/applications.ts';
import type { Observations } from './check.ts';
import { evaluatePublications, type PublicationResult } from './publications/results.ts';
import type { SiteTraffic } from './site-traffic.ts';

/** What the traffic model concludes about a site. It is evaluated once for a diagnosis, and all checks read it. */
export interface SiteModel {
  readonly trafficByBigip: SiteTraffic;
  readonly publications: readonly PublicationResult[];
  /** The pools of this cluster, by BIG-IP name. */
  readonly applications: ReadonlyMap<string, readonly Application[]>;
}

export function evaluateSite(
  observations: Observations,
  trafficByBigip: SiteTraffic = new Map(),
): SiteModel {
  const units = [...trafficByBigip.values()];
  return {
    trafficByBigip,
    publications: evaluatePublications(observations, units),
    applications: new Map(
      units.map((traffic) => [traffic.bigip.name, evaluateApplications(traffic)]),
    ),
  };
}
