// The format of saved plans that change BIG-IPs or Nodes, or depend on a BIG-IP.

import { advise, citeCommand } from '../../core/model/advice.ts';
import type { Change, Plan } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import { isBlocking, renderFindingFix } from '../../core/model/finding.ts';
import { listRiskMessages } from '../../core/model/risk.ts';
import type { ObservedState } from '../../core/model/state.ts';
import type { Site } from '../../core/site/site.ts';
import type { SitePlanDocument } from '../../generated/documents.ts';
import { fingerprintInputs, fingerprintSite, recordTargetIdentities } from './dependencies.ts';
import { fingerprintValue } from './fingerprint.ts';
import { summarizePlan } from './summary.ts';

export interface SitePlanOrigin {
  readonly site: Site;
  readonly observed: ObservedState;
  readonly flags: SitePlanDocument['flags'];
}

/**
 * Converts a plan to the format of a saved plan file.
 *
 * @throws CliError (exit 1) if the plan has a blocking error, or needs a value that is not known yet
 */
export function buildSitePlanDocument(
  plan: Plan,
  { site, observed, flags }: SitePlanOrigin,
  now: Date,
): SitePlanDocument {
  const blockingFinding = plan.findings.find(isBlocking);
  if (blockingFinding) {
    const { message, fix } = blockingFinding;
    throw new CliError(`Cannot save the plan because it has an error. ${message}`, { fix });
  }
  requireNoPendingMacOrSubnet(plan.changes, flags);

  const content = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'SitePlan',
    createdAt: now.toISOString(),
    site: site.name,
    siteFingerprint: fingerprintSite(site),
    flags,
    summary: summarizePlan(plan),
    // The cast is necessary because the type generated from the schema is narrower than `Change`.
    changes: plan.changes as SitePlanDocument['changes'],
    problems: plan.findings.map(renderFindingFix),
    dangers: listRiskMessages(plan.risks),
    targets: recordTargetIdentities(observed, plan.changes),
    inputs: fingerprintInputs(site, observed, plan.changes),
  } as const;
  return { ...content, checksum: fingerprintValue(content) };
}

/** Returns whether a saved plan still has its original content. Reformatting the file does not change its content. */
export function hasValidChecksum({ checksum, ...content }: SitePlanDocument): boolean {
  return checksum === fingerprintValue(content);
}

/** Returns the changes of a saved plan, which the schema has validated. */
export function getSavedChanges({ changes }: SitePlanDocument): readonly Change[] {
  return changes as unknown as readonly Change[];
}

/** @throws CliError (exit 1) if a change needs a tunnel MAC or a podCIDR that will be known only during `apply` */
function requireNoPendingMacOrSubnet(
  changes: readonly Change[],
  { disableConfigsync }: SitePlanOrigin['flags'],
): void {
  const awaitingMac = changes.flatMap((change) => ('awaits' in change && change.awaits) || []);
  if (awaitingMac.length > 0) {
    const names = [...new Set(awaitingMac)];
    const tunnelFlags = [
      '--only',
      names.join(','),
      ...(disableConfigsync ? ['--disable-configsync'] : []),
    ];
    const saveTunnelPlan = citeCommand('diff', ...tunnelFlags, '--save', 'FILE');
    throw new CliError(
      `Cannot save the plan because it needs the MAC address of a tunnel that does not exist yet on ${names.join(', ')}.`,
      {
        fix: advise`First save a plan for the tunnel with ${saveTunnelPlan}, and apply that plan. Then repeat this command.`,
      },
    );
  }

  const awaitingSubnet = changes.find((change) => change.kind === 'device' && change.awaitsSubnet);
  if (awaitingSubnet) {
    throw new CliError(
      `Cannot save the plan because it needs the podCIDR of ${awaitingSubnet.place}, which Kubernetes has not allocated yet.`,
      {
        fix: advise`Set \`subnet\` for the BIG-IP in the site file. Alternatively, run ${citeCommand('apply')} without a saved plan, so that Kubernetes allocates the subnet.`,
      },
    );
  }
}
