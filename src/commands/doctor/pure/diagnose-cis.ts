import { CIS_CHECKS, type Observations } from './check.ts';
import { checkCisIsRunning } from './checks/cis/cis-running.ts';
import { checkPublications } from './checks/cis/publications.ts';
import { concludeDiagnosis, type Diagnosis, type DiagnosisOptions } from './diagnose.ts';
import { Report } from './findings.ts';
import { evaluateSite } from './site-model.ts';

/** Checks CIS and its resources from the cluster alone, for `doctor --only cis` without a site file or a BIG-IP. */
export function diagnoseCisOnly(
  observations: Observations,
  formatCommand: Report['formatCommand'],
  options: DiagnosisOptions = {},
): Diagnosis {
  const basis = { ...observations, localNode: null, ...evaluateSite(observations) };
  const findings = Report.collect(formatCommand, (report) => {
    const { nodes } = observations.observed;
    if (!report.ensureReadOrReport('nodes-reachable', nodes, CIS_CHECKS)) return;

    const context = { ...basis, report, leases: null };
    checkCisIsRunning(context);
    checkPublications(context);
  });

  const nextStep = `Only the BIG-IP shows whether the virtual servers and pools exist, and whether it reaches the pods. To check that too, run:\n  ${formatCommand('doctor --bigip https://BIGIP-ADDRESS')}`;
  return { ...concludeDiagnosis(basis, findings, options), nextStep };
}
