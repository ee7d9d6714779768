/**
 * Implements the `bigip-way-back` check. OVN-Kubernetes translates the source address of a pod's
 * replies to the node's IP, unless the pod's namespace has the BIG-IP as its external gateway. This
 * check runs before the ping and pool checks, so that they can name it as their cause.
 */
import { isAddressInSubnet, toPlainAddress } from '../../model/bigip/addresses.ts';
import { getKnownPods } from '../../model/pod.ts';
import { getObservedDevice } from '../../model/state.ts';
import { assessReturnPath, type ReturnPathFailure } from '../../plan/nodes/ovn-return-path.ts';
import type { CheckContext } from '../check.ts';

const CHECK_ID = 'bigip-way-back';
const LOST = { state: 'lost' } as const;

/** Checks that replies from pods return to each BIG-IP in an OVN-Kubernetes cluster. */
export function checkReturnPath(context: CheckContext): void {
  const { site, observed, results } = context;
  const { bigipNames: evaluatedBigips, failures } = assessReturnPath(site, observed);

  for (const failure of failures) reportFailure(failure, context);
  for (const name of evaluatedBigips) {
    results.pass(CHECK_ID, `${name}: replies from pods have a return path`, name);
  }

  const failedBigips = failures.flatMap(({ bigipNames }) => bigipNames);
  const reportedBigips = new Set([...evaluatedBigips, ...failedBigips]);
  for (const { name } of site.bigips.filter((bigip) => !reportedBigips.has(bigip.name))) {
    const cause = results.findFailure(['bigip-reachable', 'bigip-routes', 'bigip-self-ip'], name);
    const wasRead = getObservedDevice(observed, name) !== null;
    const unreadMessage = cause ? 'Not checked' : 'Not checked, because the BIG-IP was not read';
    const message = wasRead ? 'no self IP in the node network' : unreadMessage;
    results.skip(CHECK_ID, `${name}: ${message}`, cause, name);
  }
}

function reportFailure(failure: ReturnPathFailure, context: CheckContext): void {
  const { results } = context;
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
    advice: remainingAdvice.join(' ') || undefined,
    remediation,
  } as const;

  if (severity === 'error') {
    const otherCause =
      isUnverified && bigipNames.map((name) => results.findPacketLossCause(name)).find(Boolean);
    results.fail(CHECK_ID, { ...details, traffic: isUnverified ? undefined : LOST }, otherCause);
  } else if (isUnverified) {
    results.skip(CHECK_ID, message, undefined, ...bigipNames);
  } else if (bigipNames.some((name) => isConfirmedByPings(failure, name, context))) {
    results.fail(CHECK_ID, { ...details, traffic: LOST });
  } else {
    results.warn(CHECK_ID, details);
  }
}

/** Returns whether pings confirm a missing return path: no affected pod replies to the BIG-IP, and no other check explains the loss. */
function isConfirmedByPings(
  { missingFor }: ReturnPathFailure,
  bigipName: string,
  { site, observed, pings, results }: CheckContext,
): boolean {
  const cause = results.findPacketLossCause(bigipName);
  if (missingFor === undefined || (cause !== undefined && cause !== CHECK_ID)) return false;

  const podPings = Object.entries(pings.get(bigipName)?.answers ?? {})
    .filter(([address]) => site.network.pods.some((cidr) => isAddressInSubnet(address, cidr)))
    .map(([address, hasReplied]) => ({ ip: toPlainAddress(address), hasReplied }));
  const affectedIps = new Set(
    getKnownPods(observed.pods)
      .filter(({ service }) => missingFor.some((namespace) => service.startsWith(`${namespace}/`)))
      .map(({ ip }) => ip),
  );
  const affectedPings = podPings.filter(({ ip }) => affectedIps.has(ip));

  const evidence = affectedPings.length > 0 ? affectedPings : podPings;
  return evidence.length > 0 && evidence.every(({ hasReplied }) => !hasReplied);
}
