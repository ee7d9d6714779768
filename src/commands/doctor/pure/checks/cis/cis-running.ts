/** Checks that Container Ingress Services (CIS) is running. Without it, the pools keep their members until the next rollout makes them stale. */

import { formatDeploymentName, isUnavailable } from '../../../../../core/cis/deployment.ts';
import { doesCisTarget } from '../../../../../core/cis/partitions.ts';
import type { CisDeployment } from '../../../../../core/model/cis.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { groupBy } from '../../../../../util/group-by.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckContext } from '../../check-context.ts';
import { filterStoppedCis, listPossibleCis, listStoppedCis } from '../../cis-availability.ts';
import { BREAKS_LATER, BREAKS_NOTHING, failureOf } from '../../findings.ts';
import {
  adviseOnStoppedCis,
  findContestedPartition,
  guardCisStart,
} from '../../fixes/cis-start.ts';

const CHECK_ID = 'cis-running';

/** An upgrade of CIS, or the drain of its node, takes less time than this. */
const RESTART_TOLERANCE_MS = 5 * 60_000;

export function checkCisIsRunning(
  deployments: readonly CisDeployment[],
  context: CheckContext,
): void {
  const { trafficByBigip, report } = context;
  if (deployments.length === 0) {
    reportNoVisibleCis(context);
    return;
  }

  const units = [...trafficByBigip.values()];
  const deploymentsByHost = groupBy(deployments, ({ bigipHost }) => bigipHost);
  const stopped =
    units.length > 0
      ? units.flatMap(listStoppedCis)
      : [...deploymentsByHost.values()].flatMap(filterStoppedCis);
  for (const cis of new Set(stopped)) reportStoppedCis(cis, units, context);

  const instances = units.length > 0 ? [...new Set(units.flatMap(listPossibleCis))] : deployments;
  const running = instances.filter((cis) => cis.replicas && !isUnavailable(cis));
  if (running.length > 0) {
    report.pass(CHECK_ID, `CIS is running: ${truncatedList(running.map(formatDeploymentName))}`);
  } else if (instances.length > 0) {
    report.skipIfNoResult(CHECK_ID, 'The status of the CIS Deployment is unknown');
  } else {
    const hosts = truncatedList([
      ...new Set(deployments.flatMap(({ bigipHost }) => bigipHost ?? [])),
    ]);
    report.skip(
      CHECK_ID,
      `CIS manages ${hosts}, which is not a known address of the checked BIG-IPs`,
    );
  }
}

/** Many sites run no CIS. The check applies to a site only if a resource asks for CIS, or if nothing else is checked. */
function reportNoVisibleCis({ publications, site, observed, report }: CheckContext): void {
  const message =
    observed.nodes.state === 'read'
      ? 'No CIS Deployment is visible in this cluster'
      : 'The cluster was not read';
  if (site.bigips.length === 0 || publications.some(({ isRelevant }) => isRelevant)) {
    report.skip(CHECK_ID, { message, causedBy: [failureOf(['nodes-reachable'])] });
  } else {
    report.skipNotApplicable([CHECK_ID], message);
  }
}

function reportStoppedCis(
  cis: CisDeployment,
  units: readonly Traffic[],
  { takenAt, report }: CheckContext,
): void {
  const subjects = units
    .filter(({ bigip, device }) => doesCisTarget(cis, bigip, device))
    .map(({ bigip }) => bigip.name);
  const label = `CIS is not running: the Deployment ${formatDeploymentName(cis)}`;
  const contestedPartition =
    units.map((unit) => findContestedPartition([cis], unit)).find(Boolean) ?? null;
  const consequence = 'Its pools and virtual servers no longer follow the cluster.';
  const advice = guardCisStart(adviseOnStoppedCis(cis), contestedPartition);
  if (cis.replicas?.desired === 0) {
    report.warn(CHECK_ID, {
      message: `${label} is scaled to zero. ${consequence}`,
      subjects,
      advice,
    });
    return;
  }

  const since = cis.replicas?.unavailableSince;
  const isRecent =
    since !== undefined && Date.parse(takenAt) - Date.parse(since) < RESTART_TOLERANCE_MS;
  const explanation = isRecent
    ? 'That began less than five minutes ago, so CIS may only be restarting.'
    : consequence;
  report.problem(CHECK_ID, {
    message: `${label} has no available replica. ${explanation}`,
    subjects,
    advice,
    impact: isRecent || subjects.length === 0 ? BREAKS_NOTHING : BREAKS_LATER,
  });
}
