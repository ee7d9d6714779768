import { type Advice, advise, ifSiteFile } from '../../../../../core/model/advice.ts';
import { explainFailedReading } from '../../../../../core/model/reading.ts';
import { suggestIgnorePoolsEdit } from '../../../../../core/site/snippets.ts';
import { isMarkedUp, rulesOutClosedPort } from '../../../../../core/traffic/member-state.ts';
import type { Pool } from '../../../../../core/traffic/pools/pools.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import type { CheckContext } from '../../check-context.ts';
import { formatPools } from './pool-members.ts';

/** If there are more pools than this, the advice mentions `ignorePools` without listing them. */
const MAX_SUGGESTED_POOLS = 3;

/** Names the pools in which no member responds, and which only a weak sign ties to this cluster. */
export function reportPossiblePools({ bigip, pools }: Traffic, context: CheckContext): void {
  const paths = pools.filter(({ mayBeOurs }) => mayBeOurs).map(({ path }) => path);
  if (paths.length === 0) return;

  context.report.warn('bigip-pools', {
    message: `${bigip.name}: no member is up in ${formatPools(paths)}, which may belong to this cluster. A name, label, node port or pod matches a Service, but few or no members are pods or nodes of this cluster.`,
    subjects: [bigip.name],
    pools: paths,
    advice: advise`If a pool is this cluster's, find out why its members are not updated. A pool of another cluster, such as one that is switched off, can be ignored. ${suggestIgnoringPools(paths, context)}`,
  });
}

/**
 * Only the Services can tie a pool without working members, or a node port that no monitor has confirmed, to this cluster's pods. A missing
 * permission is reported even while all members are up, so that it can be granted before an outage.
 */
export function reportUnreadServices(
  { bigip, pools }: Traffic,
  { observed, report }: CheckContext,
): void {
  const reason = explainFailedReading(observed.services);
  if (reason === null) return;
  if (observed.services.state !== 'denied' && !pools.some(needsServices)) return;

  report.skip('bigip-pools', {
    message: `${bigip.name}: cannot compare the pools with their Services. The Services were not read: ${reason}`,
    subjects: [bigip.name],
    isAside: true,
  });
}

function needsServices({ reason, members, isIgnored }: Pool): boolean {
  if (isIgnored) return false;
  if (reason === 'not-in-cluster') return !members.some(isMarkedUp);
  return reason === 'node-address' && members.some((member) => !rulesOutClosedPort(member));
}

export function suggestIgnoringPools(paths: readonly string[], { site }: CheckContext): Advice {
  const siteEdit =
    paths.length > MAX_SUGGESTED_POOLS
      ? 'List it under ignorePools in the site file.'
      : suggestIgnorePoolsEdit(paths, site);
  return ifSiteFile(siteEdit, 'Pass its name in --ignore.');
}
