import { dequal } from 'dequal';
import {
  describeEnclosedSubnets,
  MOVE_SUBNET_ADVICE,
  MOVE_SUBNET_IMPACT,
} from '../../../../../core/allocation/range-findings.ts';
import { checkClusterId } from '../../../../../core/cluster/cluster-id.ts';
import { evaluateNetworkConfig } from '../../../../../core/flannel/network-config.ts';
import { adaptRangeFindingToLeases } from '../../../../../core/leases/site-range.ts';
import { advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { FileFinding } from '../../../../../core/model/finding.ts';
import { getKnownNodes } from '../../../../../core/model/state.ts';
import { planApply } from '../../../../../core/plan/apply.ts';
import type { Site } from '../../../../../core/site/site.ts';
import { parseJsonObject } from '../../../../../util/json-object.ts';
import { parseJsonText } from '../../../../../util/syntax/json.ts';
import { assignReservationsToNodes } from '../../../../init/pure/existing/reservation-owners.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_CHECKS } from '../../findings.ts';
import { addImpact, createNonDisruptiveFix, suggestApply } from '../../fixes/remediation.ts';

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

/** Gives a `range-includes-bigip` finding a fix with which every node keeps its subnet. Returns any other finding unchanged. */
function reviseRangeFinding(
  fileFinding: FileFinding,
  { site, observed: { etcd, nodes }, isSiteDerived }: CheckContext,
): FileFinding {
  if (fileFinding.rule !== 'range-includes-bigip' || etcd.state !== 'read') return fileFinding;

  const { etcdState } = assignReservationsToNodes(etcd.value.keys, getKnownNodes(nodes));
  const leases = etcdState?.leases ?? [];
  const { finding, verdict } = adaptRangeFindingToLeases(fileFinding, site, leases);
  if (verdict?.kind !== 'between-nodes') return finding;

  const obstacle = describeEnclosedSubnets(verdict.includedSubnets);
  if (!isSiteDerived) {
    const fix = advise`${obstacle} Either ${MOVE_SUBNET_ADVICE}, or keep the range and never delete the BIG-IP's lease. ${MOVE_SUBNET_IMPACT} To keep the range, add this entry under ignore in the site file, and run ${citeCommand('apply')}:
  - { rule: range-includes-bigip, reason: Nodes are on both sides. }`;
    return { ...finding, fix };
  }
  if (verdict.unleasedSubnets.length > 0) {
    const fix = `${obstacle} Restore the missing BIG-IP lease with init and apply, or ${MOVE_SUBNET_ADVICE}. ${MOVE_SUBNET_IMPACT}`;
    return { ...finding, fix };
  }
  const fix = `${obstacle} Keep the range, and do not delete a BIG-IP's lease.`;
  const message = `${finding.message} Only the BIG-IP's lease prevents that allocation.`;
  return { ...finding, severity: 'warning', message, fix };
}
