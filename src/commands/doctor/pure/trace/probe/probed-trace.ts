// An answer proves only itself, so a probe can fail a trace, but never clears a broken hop.

import { formatUrlHost } from '../../../../../util/net/address.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import { nameSubject } from '../subject.ts';
import type { Trace } from '../trace.ts';
import {
  hasFailed,
  hasNoConnection,
  maySpeakOtherProtocol,
  type ProbeResult,
} from './probe-result.ts';

/** Adds the results of `--probe` to a trace. If the trace has already failed, its verdict keeps the cause. */
export function addProbeResults(plainTrace: Trace, probes: readonly ProbeResult[]): Trace {
  const notes = [...plainTrace.notes, ...describeLimitsOfAnswers(probes)];
  const trace = { ...plainTrace, notes, probes };
  if (!trace.ok) return trace;

  const failedProbes = probes.filter(({ status }) => status === 'fail');
  if (failedProbes.length === 0)
    return { ...trace, message: [trace.message, ...describeProbeCaveats(probes)].join(' ') };

  const message = `${nameSubject(trace.subject)} has no broken hop in its configuration, but ${describeFailedProbes(failedProbes)}.`;
  return { ...trace, ok: false, message };
}

/** Says what the answers do not prove. Requests that all failed need no such note. */
export function describeLimitsOfAnswers(probes: readonly ProbeResult[]): string[] {
  if (probes.every(({ attempts }) => attempts.every(hasFailed))) return [];
  return [
    "An answer may come from the BIG-IP itself, such as a web application firewall's blocking page with status 200.",
    "The requests need not have reached every member, because each of a BIG-IP's cores balances on its own.",
  ];
}

export function describeProbeCaveats(probes: readonly ProbeResult[]): string[] {
  const describe = (wantedStatus: ProbeResult['status'], predicate: string) => {
    const results = probes.filter(({ status }) => status === wantedStatus);
    const targets = truncatedList(results.map(({ probe }) => probe.target));
    return results.length > 0 ? [`The probe of ${targets} ${predicate}.`] : [];
  };
  return [...describe('warn', 'has a warning'), ...describe('skip', 'was skipped')];
}

export function describeFailedProbes(failedProbes: readonly ProbeResult[]): string {
  const reachedProbes = failedProbes.filter(({ attempts }) => !hasNoConnection(attempts));
  if (reachedProbes.length === 0) {
    const addresses = new Set(
      failedProbes.map(({ probe }) => `${formatUrlHost(probe.address)}:${probe.port}`),
    );
    return `no connection to ${truncatedList([...addresses])} opened. This host may be unable to reach the address`;
  }

  const attempts = reachedProbes.flatMap((result) => result.attempts);
  const targets = truncatedList(reachedProbes.map(({ probe }) => probe.target));
  const failures = `${attempts.filter(hasFailed).length} of ${attempts.length} requests to ${targets} failed`;
  return maySpeakOtherProtocol(attempts)
    ? `${failures}. Either the application is broken, or it speaks a protocol other than HTTP`
    : failures;
}
