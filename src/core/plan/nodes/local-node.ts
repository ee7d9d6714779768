import type { Plan } from '../../model/change.ts';
import { CliError } from '../../model/errors.ts';
import { type ObservedState, unwrapReadResult } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { planAnnotations } from './annotations.ts';

/**
 * Plans the annotations of this host's Node, which must be the only Node in the observed state.
 *
 * @throws CliError if etcd or the Node could not be read, or the Node has no lease
 */
export function planLocalNodeAnnotations(observed: ObservedState, site: Site | null): Plan {
  // The values are not needed here. The calls throw if a read failed.
  unwrapReadResult(observed.etcd);
  unwrapReadResult(observed.nodes);

  const plan = planAnnotations(observed, site, true);
  const missingLease = plan.findings.find(({ rule }) => rule === 'node-without-lease');
  if (missingLease === undefined) return plan;
  throw new CliError(missingLease.message, { fix: missingLease.fix });
}
