import type { Diagnosis } from '../../doctor/pure/diagnose.ts';
import type { Condition } from '../log.ts';

/**
 * Warns if a BIG-IP's tunnel conflicts with another cluster's. `watch` writes the lease of such a site and withholds nothing, so only this
 * warning keeps a user from starting CIS.
 *
 * @param hasReadPools tells whether a BIG-IP's pools were read. Until then, a tunnel that a rebuilt cluster has inherited looks the same.
 */
export function describeForeignTunnels(
  { checks }: Diagnosis,
  hasReadPools: (bigipName: string) => boolean,
): Condition[] {
  return checks
    .filter(({ id, rule }) => id === 'bigip-tunnel' && rule === 'other-cluster')
    .flatMap(({ subjects, message, advice }) =>
      subjects.filter(hasReadPools).map((name) => ({
        about: `the tunnel of ${name}`,
        message: `The site conflicts with another cluster on ${name}`,
        reason: message,
        fix: advice,
        level: 'warn' as const,
        isHarmless: true,
        logFields: { rule: 'other-cluster', place: name },
      })),
    );
}
