/** Reports what the account could not read on a BIG-IP, and keeps the checks that depend on it from passing. */

import {
  AUDITOR_ADVICE,
  describeUnreadPart,
  type OptionalPart,
  type UnreadPart,
} from '../../../core/model/bigip/restricted-access.ts';
import { createDeniedReading } from '../../../core/model/reading.ts';
import type { ObservedBigip } from '../../../core/model/state.ts';
import { explainHiddenPools } from '../../../core/traffic/pools/hidden-partitions.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import type { CheckId, Observations } from './check.ts';
import { BREAKS_CHECKS, BREAKS_NOTHING, type CheckFinding, failureOf } from './findings.ts';

/** The checks that cannot pass without each part. */
const DEPENDENT_CHECKS: Readonly<Record<OptionalPart, readonly CheckId[]>> = {
  'sync-settings': ['bigip-tunnel', 'bigip-routes'],
  'tunnel-sync': ['bigip-tunnel'],
  'tunnel-objects': ['bigip-routes'],
  'route-domains': [],
  addresses: ['bigip-self-ip'],
  'virtual-servers': ['bigip-self-ip'],
  'snat-pools': ['bigip-self-ip'],
  pools: ['bigip-pools', 'bigip-pool-members', 'bigip-self-ip', 'bigip-way-back'],
  policies: [],
  'data-groups': [],
};

/** Marks the pools of each BIG-IP as unread if its account cannot see the partition of CIS. */
export function markHiddenPools<
  Input extends Pick<Observations, 'site' | 'observed' | 'cisDeployments'>,
>(observations: Input): Input {
  const { site, observed, cisDeployments } = observations;
  const cluster = {
    ...(cisDeployments.state === 'read' && { cisDeployments: cisDeployments.value }),
    ...observed,
  };
  const bigips = new Map(observed.bigips);
  for (const bigip of site.bigips) {
    const result = bigips.get(bigip.name);
    if (result?.state !== 'read' || result.value.unreadPools !== undefined) continue;
    const reason = explainHiddenPools(bigip, result.value.device, site, cluster);
    if (reason === null) continue;

    const { device } = result.value;
    const pools: UnreadPart = { part: 'pools', reason, fix: AUDITOR_ADVICE };
    const value: ObservedBigip = {
      ...result.value,
      unreadPools: createDeniedReading(reason),
      device: { ...device, unreadParts: [...(device.unreadParts ?? []), pools] },
    };
    bigips.set(bigip.name, { ...result, value });
  }
  return { ...observations, observed: { ...observed, bigips } };
}

/** Adds a finding for each part that was not read, and replaces the results that rest on its absence. */
export function accountForUnreadParts(
  findings: readonly CheckFinding[],
  { observed, pings }: Pick<Observations, 'observed' | 'pings'>,
): readonly CheckFinding[] {
  let adjusted = findings;
  for (const [name, result] of observed.bigips) {
    const unreadParts = result.state === 'read' ? (result.value.device.unreadParts ?? []) : [];
    for (const unread of unreadParts)
      adjusted = [...skipDependentChecks(adjusted, name, unread), reportUnreadPart(name, unread)];
  }
  return [...adjusted, ...reportLimitedPartitions(observed), ...reportUnreadStatistics(pings)];
}

/** Even if the account sees some pools of this cluster, other partitions may hold more. */
function reportLimitedPartitions({ bigips }: Observations['observed']): CheckFinding[] {
  return [...bigips].flatMap(([name, result]): CheckFinding[] => {
    if (result.state !== 'read' || result.value.unreadPools !== undefined) return [];
    const access = result.value.device.partitionAccess;
    if (!access?.isLimited) return [];
    const message = `The account on ${name} has access only to ${truncatedList(access.partitions)}. Pools in other partitions were not checked.`;
    return [{ id: 'bigip-pools', kind: 'skip', subjects: [name], message, isAside: true }];
  });
}

function reportUnreadStatistics(pings: Observations['pings']): CheckFinding[] {
  return [...pings].flatMap(([name, { statisticsDenial, unsampledPoolCount }]): CheckFinding[] => {
    if (statisticsDenial === undefined && unsampledPoolCount === undefined) return [];
    const message = statisticsDenial
      ? `The client traffic of pool members on ${name} was not checked. ${statisticsDenial}`
      : `The client traffic of ${pluralize(unsampledPoolCount ?? 0, 'pool')} on ${name} was not checked, to limit the number of requests. doctor trace always checks the pools of its target.`;
    return [{ id: 'bigip-pools', kind: 'skip', subjects: [name], message, isAside: true }];
  });
}

/** Unread pools are a failure, because they may hide an outage. Without the LTM policies or data groups, only some virtual servers are missing. */
function reportUnreadPart(name: string, unread: UnreadPart): CheckFinding {
  const details = { message: describeUnreadPart(name, unread), subjects: [name] };
  if (unread.part === 'policies' || unread.part === 'data-groups')
    return { ...details, id: 'bigip-pools', kind: 'skip', isAside: true };
  return {
    ...details,
    id: 'bigip-reachable',
    kind: 'problem',
    rule: 'read-denied',
    advice: unread.fix,
    impact: unread.part === 'pools' ? BREAKS_CHECKS : BREAKS_NOTHING,
  };
}

function skipDependentChecks(
  findings: readonly CheckFinding[],
  name: string,
  unread: UnreadPart,
): CheckFinding[] {
  const isDependent = ({ id, subjects }: CheckFinding) =>
    DEPENDENT_CHECKS[unread.part].includes(id) && subjects.includes(name);
  const skippedIds = new Set(findings.filter(isDependent).map(({ id }) => id));
  const skips = [...skippedIds].map(
    (id): CheckFinding => ({
      id,
      kind: 'skip',
      subjects: [name],
      message: `Not checked. ${describeUnreadPart(name, unread)}`,
      ...(unread.part === 'pools' && { causedBy: [failureOf(['bigip-reachable'], name)] }),
    }),
  );
  return [
    ...findings.filter((finding) => !isDependent(finding) || remainsValid(finding, unread.part)),
    ...skips,
  ];
}

/** A problem with an object that was read is real, unless it follows from the absence of the unread part. */
function remainsValid(finding: CheckFinding, part: OptionalPart): boolean {
  if (finding.kind !== 'problem') return finding.kind === 'skip' && finding.isAside === true;
  // Without the device groups, every trusted device counts as an HA peer.
  if (part === 'sync-settings') return finding.rule !== 'peer-missing';
  const reportsNoPools = finding.id === 'bigip-pool-members' && finding.pools === undefined;
  return !(part === 'pools' && reportsNoPools);
}
