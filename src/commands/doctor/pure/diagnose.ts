import { hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import {
  type Advice,
  type FlagOverrides,
  mapCommands,
  mapTexts,
  withFlanneldUnit,
  withoutPrerequisite,
} from '../../../core/model/advice.ts';
import type { HostNode } from '../../../core/plan/host/host-node.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import { type Assessment, assessFindings } from './assess.ts';
import type { Observations } from './check.ts';
import type { CheckContext } from './check-context.ts';
import { StepRunner } from './check-steps.ts';
import { listCheckSteps } from './check-table.ts';
import { accountForUnusedLeases } from './checks/host/unused-leases.ts';
import { type Extent, prepareDiagnosis } from './diagnosis-basis.ts';
import { type CheckFinding, Report } from './findings.ts';
import { findFlanneldUnitName } from './fixes/flanneld-unit.ts';
import { addKubectlFlags } from './fixes/kubectl-command.ts';
import { warnAboutLeftoverUnit } from './fixes/leftover-unit.ts';
import { NO_CUT_OFFS, predictCutOffs } from './fixes/remediation.ts';
import { createFixRenderer } from './fixes/render-fix.ts';
import { adviseAgainstApply, PAUSE_ADVICE, withholdApply } from './fixes/withheld-apply.ts';
import { accountForUnreadParts } from './restricted-access.ts';

/** The schemes of virtual servers with an HTTP profile, by the BIG-IP's name and the server's full path. */
export type ServerSchemes = ReadonlyMap<string, ReadonlyMap<string, 'http' | 'https'>>;

/** The results of all checks, with the observations on which they are based. */
export interface Diagnosis<Text = string> extends Observations, Assessment<Text> {
  /** Describes the flannel node on which `doctor` runs. It is null if this host is not a node. */
  readonly localNode: HostNode | null;
  readonly trafficByBigip: CheckContext['trafficByBigip'];
  readonly publications: CheckContext['publications'];
  /** Tells the user what to do next, as text with indented commands. With a site file, it is set only if no check failed. */
  readonly nextStep?: Text | undefined;
  /** Only `doctor trace --probe` reads the profiles that show these schemes. */
  readonly serverSchemes?: ServerSchemes;
}

interface DiagnosisOptions {
  /** By default, the whole site is diagnosed. */
  readonly extent?: Extent;
  /** Selects checks and providers, as `--only` does. By default, all are selected. */
  readonly isSelected?: ProviderFilter;
}

/** Runs the checks of `doctor` on the observations, in the order of a packet's path. It does no I/O. */
export function diagnose(input: Observations, options: DiagnosisOptions = {}): Diagnosis<Advice> {
  const { extent = { kind: 'site' } } = options;
  const basis = prepareDiagnosis(input, extent);

  const reported: CheckFinding[] = [];
  const report = new Report((finding) => reported.push(finding));
  const runner = new StepRunner(report);
  for (const step of listCheckSteps({ ...basis, report })) runner.run(step);

  // `watch` retains its last diagnosis, which must not keep the plan in memory.
  const { comparison, leases: _, extent: __, ...diagnosed } = basis;
  const applyImpact = comparison ? predictCutOffs(comparison.plan, basis) : NO_CUT_OFFS;
  const findings = accountForUnusedLeases(reported, basis);
  const objection = comparison && adviseAgainstApply(comparison.plan, basis);
  return concludeDiagnosis(diagnosed, findings, options, applyImpact, objection);
}

/**
 * Completes a diagnosis with the results that follow from the findings of its checks.
 *
 * @param objection takes the place of every fix that runs `apply`
 */
export function concludeDiagnosis(
  basis: Omit<Diagnosis, 'checks' | 'verdict'>,
  findings: readonly CheckFinding[],
  { isSelected = () => true }: DiagnosisOptions,
  applyImpact = NO_CUT_OFFS,
  objection: Advice | null = null,
): Diagnosis<Advice> {
  const { localNode, isWatchPaused, observed } = basis;
  const unitName = (localNode && findFlanneldUnitName(localNode.host, basis.site)) ?? 'flanneld';
  const assessment = assessFindings(accountForUnreadParts(findings, basis), {
    ...basis,
    localNode: localNode?.lease?.name,
    isSelected,
    renderFix: createFixRenderer(localNode, basis, applyImpact, unitName),
  });
  const insteadOfApply = isWatchPaused ? PAUSE_ADVICE : objection;
  const checks = assessment.checks
    .map((check) => (insteadOfApply === null ? check : withholdApply(check, insteadOfApply)))
    .map((check) => warnAboutLeftoverUnit(check, observed));
  const diagnosis = selectEtcdApiIfAmbiguous({ ...basis, ...assessment, checks });
  const usableUnit = observed.leftoverUnit ? null : unitName;
  return mapDiagnosisAdvice(diagnosis, (advice) => {
    const applicable = basis.isSiteDerived ? withoutPrerequisite(advice, 'site file') : advice;
    return mapTexts(withFlanneldUnit(applicable, usableUnit), (text) =>
      addKubectlFlags(text, basis),
    );
  });
}

/** Converts each text that can contain a flannel-bigip command. With `Runtime.formatAdvice`, the result is ready for the reports. */
export function mapDiagnosisAdvice<Text>(
  diagnosis: Diagnosis<Advice>,
  convert: (advice: Advice) => Text,
): Diagnosis<Text> {
  const convertUnlessEmpty = (advice: Advice = '') => convert(advice) || undefined;
  const checks = diagnosis.checks.map(({ message, remediation, advice, ...otherFields }) => ({
    ...otherFields,
    message: convert(message),
    remediation: remediation && { ...remediation, commands: remediation.commands.map(convert) },
    advice: convertUnlessEmpty(advice),
  }));
  const nextStep = convertUnlessEmpty(diagnosis.nextStep);
  return { ...diagnosis, checks, nextStep };
}

/** Chooses the short alternative of each piece of advice, for the report that a terminal shows by default. */
export function abridgeDiagnosis(diagnosis: Diagnosis<Advice>): Diagnosis<Advice> {
  return mapDiagnosisAdvice(diagnosis, (advice) => withoutPrerequisite(advice, 'full report'));
}

/** If etcd holds flannel data under both its v2 and v3 APIs, commands that write to etcd require `--etcd-api`. */
function selectEtcdApiIfAmbiguous(diagnosis: Diagnosis<Advice>): Diagnosis<Advice> {
  const { etcd } = diagnosis.observed;
  if (etcd.state !== 'read') return diagnosis;
  const { keys, other: otherStore } = etcd.value;
  if (otherStore === null || !hasFlannelKeys(otherStore.snapshot)) return diagnosis;

  const overrides = { etcdApi: keys.snapshot.api };
  return mapDiagnosisAdvice(diagnosis, (advice) =>
    mapCommands(advice, (command) => ({ ...command, overrides })),
  );
}

/** Adds flags for etcd to the suggested commands, as if the user had passed them to `doctor`. */
export function addEtcdFlags(
  diagnosis: Diagnosis<Advice>,
  flags: FlagOverrides,
): Diagnosis<Advice> {
  return mapDiagnosisAdvice(diagnosis, (advice) =>
    mapCommands(advice, (command) =>
      command.omitsEtcdFlags
        ? command
        : { ...command, overrides: { ...flags, ...command.overrides } },
    ),
  );
}
