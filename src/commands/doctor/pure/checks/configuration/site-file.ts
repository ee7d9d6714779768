import { dequal } from 'dequal';
import { evaluateNetworkConfig } from '../../../../../core/flannel/network-config.ts';
import { checkClusterId } from '../../../../../core/leases/cluster-id.ts';
import { citeCommand } from '../../../../../core/model/advice.ts';
import type { FileFinding } from '../../../../../core/model/finding.ts';
import { planApply } from '../../../../../core/plan/apply.ts';
import type { Site } from '../../../../../core/site/site.ts';
import { parseJsonObject } from '../../../../../util/json-object.ts';
import { parseJsonText } from '../../../../../util/syntax/json.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_CHECKS } from '../../findings.ts';
import { addImpact, createNonDisruptiveFix, suggestApply } from '../../fixes/remediation.ts';
import { reviseRangeFinding } from './range-finding.ts';

const UNCHECKED_RANGE_IMPACT =
  'The new range may cut off pods. Check it with access to etcd first.';

/**
 * Reports errors and warnings in the site file. If `validate --fix` can correct one, the result
 * includes the commands and their impact on traffic.
 */
export function checkSiteFile(fileFindings: readonly FileFinding[], context: CheckContext): void {
  const { site, observed, isSiteDerived, report } = context;
  for (const mismatch of checkClusterId(site, observed))
    report.planFinding('site-file', mismatch, { impact: BREAKS_CHECKS });

  const findings = fileFindings.map((finding) => reviseRangeFinding(finding, context));
  // `validate --fix` reads no leases, so it may choose a range that excludes a node. Without a site file, `init` replaces it.
  const isValidateFixSafe =
    isSiteDerived ||
    findings.every(({ correction }, index) => dequal(correction, fileFindings[index]?.correction));
  const isFixable =
    isValidateFixSafe && findings.some(({ correction }) => correction !== undefined);
  const plan = isFixable ? planApply(applyCorrections(site, findings), observed, () => true) : null;
  const applyFix = (plan && suggestApply(plan).remediation) ?? createNonDisruptiveFix();
  const isRangeUnchecked =
    observed.etcd.state !== 'read' && findings.some(({ rule }) => rule === 'range-includes-bigip');
  const { commands, interrupts } = isRangeUnchecked
    ? addImpact(applyFix, UNCHECKED_RANGE_IMPACT)
    : applyFix;

  for (const finding of findings) {
    const { rule, message, correction } = finding;
    // Validation rejects a tunnel name that CIS reserves, because CIS may delete that tunnel. An existing tunnel needs only a warning.
    if (isSiteDerived && rule === 'tunnel-name-reserved') {
      report.warn('site-file', { rule, message });
      continue;
    }

    report.planFinding('site-file', finding, {
      remediation:
        isFixable && correction
          ? { commands: [citeCommand('validate', '--fix'), ...commands], interrupts }
          : undefined,
      impact: BREAKS_CHECKS,
    });
  }
  report.pass('site-file', 'The site file is valid');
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
