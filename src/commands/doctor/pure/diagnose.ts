import { hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { HostNode } from '../../../core/plan/host/host-node.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import { type Assessment, assessFindings } from './assess.ts';
import type { Observations } from './check.ts';
import type { CheckContext } from './check-context.ts';
import { StepRunner } from './check-steps.ts';
import { listCheckSteps } from './check-table.ts';
import { type Extent, prepareDiagnosis } from './diagnosis-basis.ts';
import { type CheckFinding, Report } from './findings.ts';
import { ApplyFixes } from './fixes/paused-fixes.ts';
import { createFixRenderer } from './fixes/render-fix.ts';
import { accountForUnreadParts } from './restricted-access.ts';

/** The results of all checks, with the observations on which they are based. */
export interface Diagnosis extends Observations, Assessment {
  /** Describes the flannel node on which `doctor` runs. It is null if this host is not a node. */
  readonly localNode: HostNode | null;
  readonly trafficByBigip: CheckContext['trafficByBigip'];
  readonly publications: CheckContext['publications'];
  /** Tells the user what to do next, as text with indented commands. With a site file, it is set only if no check failed. */
  readonly nextStep?: string | undefined;
}

interface DiagnosisOptions {
  /** By default, the whole site is diagnosed. */
  readonly extent?: Extent;
  /** Selects checks and providers, as `--only` does. By default, all are selected. */
  readonly isSelected?: ProviderFilter;
  /** Adapts the commands of each fix, after they have been rendered for this host. */
  readonly adaptCommands?: (commands: readonly string[]) => readonly string[];
}

/**
 * Runs the checks of `doctor` on the observations, in the order of a packet's path. It does no I/O.
 *
 * @param formatCommand expands arguments to a flannel-bigip command line for suggested fixes
 */
export function diagnose(
  input: Observations,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions = {},
): Diagnosis {
  const { extent = { kind: 'site' } } = options;
  const applyFixes = new ApplyFixes(appendEtcdApiIfAmbiguous(input.observed, formatCommand));
  const basis = prepareDiagnosis(input, extent, applyFixes.formatCommand);

  const reported: CheckFinding[] = [];
  const report = new Report(applyFixes.formatCommand, (finding) => reported.push(finding));
  const runner = new StepRunner(report);
  for (const step of listCheckSteps({ ...basis, report })) runner.run(step);

  // `watch` retains its last diagnosis, which must not keep the plan in memory.
  const { comparison: _, leases: __, extent: ___, ...diagnosed } = basis;
  const findings = input.isWatchPaused ? applyFixes.replaceWithPauseAdvice(reported) : reported;
  return concludeDiagnosis(diagnosed, findings, options);
}

/** Completes a diagnosis with the results that follow from the findings of its checks. */
export function concludeDiagnosis(
  basis: Omit<Diagnosis, 'checks' | 'verdict'>,
  findings: readonly CheckFinding[],
  { isSelected = () => true, adaptCommands }: DiagnosisOptions,
): Diagnosis {
  const { localNode } = basis;
  const renderFix = createFixRenderer(localNode, basis, adaptCommands);
  return {
    ...basis,
    ...assessFindings(accountForUnreadParts(findings, basis), {
      ...basis,
      localNode: localNode?.lease?.name,
      isSelected,
      renderFix,
    }),
  };
}

/**
 * Adds `--etcd-api` to suggested commands if etcd holds flannel data under both its v2 and v3 APIs.
 * Commands that write to etcd require the flag in that case.
 */
function appendEtcdApiIfAmbiguous(
  { etcd }: ObservedState,
  formatCommand: Report['formatCommand'],
): Report['formatCommand'] {
  if (etcd.state !== 'read') return formatCommand;
  const { keys, other: otherStore } = etcd.value;
  if (otherStore === null || !hasFlannelKeys(otherStore.snapshot)) return formatCommand;

  const { api } = keys.snapshot;
  return (args) => {
    const command = formatCommand(args);
    const namesStore = /--etcd-api|--retire/.test(command);
    return namesStore ? command : formatCommand(`${args} --etcd-api ${api}`);
  };
}
