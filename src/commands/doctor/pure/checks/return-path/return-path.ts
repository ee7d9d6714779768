/**
 * Implements the `bigip-way-back` check. OVN-Kubernetes translates the source address of a pod's
 * replies to the node's IP, unless the pod's namespace has the BIG-IP as its external gateway. This
 * check runs before the ping and pool checks, so that they can name it as their cause.
 */

import { joinAdvice } from '../../../../../core/model/advice.ts';
import {
  isAddressInSubnet,
  stripRouteDomainAndMask,
} from '../../../../../core/model/bigip/addresses.ts';
import { listReadItems } from '../../../../../core/model/reading.ts';
import { getObservedDevice } from '../../../../../core/model/state.ts';
import {
  assessReturnPath,
  type ReturnPathFailure,
} from '../../../../../core/plan/nodes/ovn/return-path.ts';
import { isMarkedUp } from '../../../../../core/traffic/member-state.ts';
import type { Pool } from '../../../../../core/traffic/pools/pools.ts';
import { CHECKS } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import { failureOf, type Impact, MAY_BREAK_ALL_PATHS, packetLossOn } from '../../findings.ts';
import { omitForeignMembers } from '../../site-traffic.ts';

const CHECK_ID = 'bigip-way-back';

/** Checks that replies from pods return to each BIG-IP in an OVN-Kubernetes cluster. */
export function checkReturnPath(context: CheckContext): void {
  const { site, observed, report } = context;
  const { bigipNames: evaluatedBigips, failures } = assessReturnPath(
    site,
    omitForeignMembers(observed, context.trafficByBigip),
  );

  for (const failure of failures) reportFailure(failure, context);
  for (const name of evaluatedBigips) {
    report.pass(CHECK_ID, `${name}: replies from pods have a return path`, name);
  }

  const failedBigips = failures.flatMap(({ bigipNames }) => bigipNames);
  const reportedBigips = new Set([...evaluatedBigips, ...failedBigips]);
  for (const { name } of site.bigips.filter((bigip) => !reportedBigips.has(bigip.name))) {
    const cause = failureOf(['bigip-reachable', 'bigip-routes', 'bigip-self-ip'], name);
    const wasRead = getObservedDevice(observed, name) !== null;
    const message = wasRead
      ? 'no self IP in the node network'
      : 'Not checked, because the BIG-IP was not read';
    report.skip(CHECK_ID, { message: `${name}: ${message}`, subjects: [name], causedBy: [cause] });
  }
}

function reportFailure(failure: ReturnPathFailure, context: CheckContext): void {
  const { report } = context;
  const {
    severity,
    message,
    advice,
    notes = [],
    commands,
    interrupts,
    bigipNames,
    isUnverified,
  } = failure;
  const remediation = commands.length > 0 ? { purpose: advice, commands, interrupts } : undefined;
  const remainingAdvice = remediation ? notes : [advice, ...notes];
  const details = {
    rule: failure.rule ?? 'no-way-back',
    message,
    subjects: bigipNames,
    advice: joinAdvice(remainingAdvice, ' ') || undefined,
    remediation,
  } as const;

  const impact = describeImpactOnMembers(failure, context);
  const otherChecks = CHECKS.map(({ id }) => id).filter(
    (id) => id !== CHECK_ID && id !== 'site-file',
  );
  const otherCauses = bigipNames.map((name) => packetLossOn(name, [], otherChecks));
  if (severity === 'error') {
    report.problem(
      CHECK_ID,
      isUnverified
        ? { ...details, impact: MAY_BREAK_ALL_PATHS, causedBy: otherCauses }
        : { ...details, impact },
    );
  } else if (isUnverified) {
    report.skip(CHECK_ID, { message, subjects: bigipNames });
  } else if (bigipNames.some((name) => isConfirmedByPings(failure, name, context))) {
    // If another failure explains the lost pings, the missing return path remains only a suspicion.
    report.problem(CHECK_ID, { ...details, impact, supersededBy: otherCauses });
    report.warn(CHECK_ID, {
      ...details,
      supersededBy: bigipNames.map((name) => failureOf([CHECK_ID], name)),
    });
  } else {
    report.warn(CHECK_ID, details);
  }
}

/** A missing return path cuts off the pod members in the affected namespaces or pools, unless their monitors show otherwise. */
function describeImpactOnMembers(
  { missingFor = [] }: ReturnPathFailure,
  { trafficByBigip }: CheckContext,
): Impact {
  const isAffected = ({ path, service }: Pool) =>
    missingFor.length === 0 ||
    missingFor.some((name) => name === path || service?.name.startsWith(`${name}/`));
  const members = [...trafficByBigip.values()]
    .flatMap(({ clusterPools }) => clusterPools.filter(isAffected))
    .flatMap(({ clusterMembers }) => clusterMembers)
    .filter((member) => member.kind === 'pod' && !isMarkedUp(member));
  return [{ what: 'members', members }, ...MAY_BREAK_ALL_PATHS];
}

/** Returns whether pings confirm a missing return path: no affected pod replies to the BIG-IP. */
function isConfirmedByPings(
  { missingFor }: ReturnPathFailure,
  bigipName: string,
  { site, observed, pings }: CheckContext,
): boolean {
  if (missingFor === undefined) return false;

  const podPings = Object.entries(pings.get(bigipName)?.answers ?? {})
    .filter(([address]) => site.network.pods.some((cidr) => isAddressInSubnet(address, cidr)))
    .map(([address, hasReplied]) => ({ ip: stripRouteDomainAndMask(address), hasReplied }));
  const affectedIps = new Set(
    listReadItems(observed.pods)
      .filter(({ service }) => missingFor.some((namespace) => service.startsWith(`${namespace}/`)))
      .map(({ ip }) => ip),
  );
  const affectedPings = podPings.filter(({ ip }) => affectedIps.has(ip));

  const evidence = affectedPings.length > 0 ? affectedPings : podPings;
  return evidence.length > 0 && evidence.every(({ hasReplied }) => !hasReplied);
}
