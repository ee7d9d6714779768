import path from 'node:path';
import { writePrivateJson } from '../../files/private-file.ts';
import type { PlanDocument } from '../../generated/documents.ts';
import type { Plan } from '../../model/change.ts';
import type { Runtime } from '../../output/runtime.ts';
import { buildEtcdPlanDocument } from './etcd-plan.ts';
import { buildSitePlanDocument, type SitePlanOrigin } from './site-plan.ts';

/**
 * Saves a plan to a file that only its owner can read, because a network config may contain a
 * secret.
 *
 * @throws CliError (exit 1) if the file cannot be written, or the plan cannot be saved
 */
export async function savePlan(
  plan: Plan,
  origin: SitePlanOrigin,
  file: string,
  runtime: Runtime,
): Promise<void> {
  const document = buildPlanDocument(plan, origin, runtime.clock.now());
  await writePrivateJson(path.resolve(runtime.cwd, file), document);
}

/** Chooses the format. A plan that changes only etcd has the format that earlier releases can apply too. */
function buildPlanDocument(plan: Plan, origin: SitePlanOrigin, now: Date): PlanDocument {
  const { site, observed, flags } = origin;
  const { etcd } = observed;
  const selectsEtcd = flags.only?.split(',').includes('etcd') ?? true;
  const changesOnlyEtcd = plan.changes.every(({ place }) => place === 'etcd');
  if (etcd.state !== 'read' || !selectsEtcd || !changesOnlyEtcd) {
    return buildSitePlanDocument(plan, origin, now);
  }

  const { snapshot } = etcd.value.keys;
  return buildEtcdPlanDocument(plan, { site: site.name, store: etcd.at, snapshot, now });
}
