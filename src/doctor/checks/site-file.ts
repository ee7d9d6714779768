import { evaluateNetworkConfig } from '../../flannel/network-config.ts';
import type { FileFinding } from '../../model/finding.ts';
import type { ObservedState } from '../../model/state.ts';
import { planApply } from '../../plan/apply.ts';
import type { Site } from '../../site/site.ts';
import { parseJsonText } from '../../syntax/json.ts';
import { parseJsonObject } from '../../util/json-object.ts';
import type { CheckResults } from '../check.ts';
import { createNonDisruptiveFix, suggestApply } from '../remediation.ts';

/**
 * Reports errors and warnings in the site file. If `validate --fix` can correct one, the result
 * includes the commands and their impact on traffic.
 */
export function checkSiteFile(
  findings: readonly FileFinding[],
  site: Site,
  observed: ObservedState,
  results: CheckResults,
): void {
  const isFixable = findings.some(({ correction }) => correction !== undefined);
  const plan = isFixable ? planApply(applyCorrections(site, findings), observed, () => true) : null;
  const hasRisks = plan !== null && plan.risks.length > 0;

  for (const finding of findings) {
    const { rule, correction, fix } = finding;
    const { commands, interrupts } =
      (plan && suggestApply(plan, results).remediation) ?? createNonDisruptiveFix();
    const hasSaferAlternative = rule === 'range-includes-bigip' && hasRisks;
    results.reportFinding('site-file', finding, {
      remediation: correction && {
        commands: [results.formatCommand('validate --fix'), ...commands],
        interrupts,
      },
      ...(hasSaferAlternative
        ? {
            advice: `${fix}\nAlternatively, give the BIG-IP a subnet outside the allocation range.`,
          }
        : {}),
    });
  }
  results.pass('site-file', 'The site file is valid');
}

/** Returns the site as it would be after `validate --fix`. Only corrections of network config fields matter, because the others change formatting. */
function applyCorrections(site: Site, findings: readonly FileFinding[]): Site {
  const correctedFields = findings.flatMap(({ correction }) =>
    correction && 'fields' in correction ? [correction.fields] : [],
  );
  const text = JSON.stringify(
    Object.assign({}, parseJsonObject(site.network.text), ...correctedFields),
  );
  const parsed = parseJsonText(text);
  const config = parsed.ok ? evaluateNetworkConfig(parsed.root, 'v0.20.0').config : null;
  if (correctedFields.length === 0 || config === null) return site;
  return { ...site, network: { ...site.network, text, config } };
}
