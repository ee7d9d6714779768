// Without `--only`, `diff` skips the Nodes if it has no kubeconfig and does not need them. Up to release 0.17, it also skipped BIG-IPs for
// which it had no credentials. A skipped target is no part of the saved plan, whichever access `apply --plan` has.

import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { CliError } from '../../../core/model/errors.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import type { Site } from '../../../core/site/site.ts';
import { listRecordedBigips } from '../../../engine/saved-plans/value-ids.ts';
import type { SitePlanDocument } from '../../../generated/documents.ts';
import { formatProviderList } from '../../../io/output/plan/read-errors.ts';

interface SavedPlanTargets {
  /** Selects the providers to connect to. */
  readonly isOpened: ProviderFilter;
  /** Selects the providers for which a new plan is made, to compare it with the saved plan. */
  readonly isPlanned: ProviderFilter;
}

/** @param only the filter for the `--only` with which the plan was saved */
export function selectSavedPlanTargets(
  saved: SitePlanDocument,
  site: Site,
  only: ProviderFilter,
): SavedPlanTargets {
  if (saved.flags.only !== null) return { isOpened: only, isPlanned: only };

  const readBigips = listRecordedBigips(saved.targets);
  const skippedBigips = site.bigips
    .map(({ name }) => name)
    .filter((name) => !readBigips.includes(name));
  // A plan does not record whether `diff` read the Nodes. They are still read, because they show which reservations belong to nodes.
  const omitsAnnotations = !storesSubnetsInKubernetes(site) && !changesNodes(saved);
  return {
    isOpened: (name) => only(name) && !skippedBigips.includes(name),
    isPlanned: (name) => only(name) && !(name === 'nodes' && omitsAnnotations),
  };
}

/** @throws CliError (exit 1) if this command has skipped a target that the saved plan needs */
export function requireNoSkippedTarget(saved: SitePlanDocument, observed: ObservedState): void {
  const neededTargets = [
    ...listRecordedBigips(saved.targets),
    ...(changesNodes(saved) ? ['nodes'] : []),
  ];
  for (const name of neededTargets) {
    const result = name === 'nodes' ? observed.nodes : observed.bigips.get(name);
    if (result?.state !== 'skipped') continue;
    throw new CliError(
      `The saved plan needs access to ${formatProviderList([name])}: ${result.why}. Nothing was written.`,
      { fix: 'Provide that access, and repeat the command.' },
    );
  }
}

function changesNodes({ changes }: SitePlanDocument): boolean {
  return changes.some(({ place }) => place === 'nodes');
}
