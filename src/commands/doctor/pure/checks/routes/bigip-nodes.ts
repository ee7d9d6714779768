import { getCisBehavior } from '../../../../../core/cis/releases.ts';
import { FLANNEL_ANNOTATION_PREFIX, PUBLIC_IP } from '../../../../../core/flannel/annotations.ts';
import type { FieldChange } from '../../../../../core/flannel/compare-config.ts';
import { advise, ifSiteFile } from '../../../../../core/model/advice.ts';
import type { Change, Plan } from '../../../../../core/model/change.ts';
import { findPossibleTranslation } from '../../../../../core/plan/cut-off/translated-ip.ts';
import { MAC_FROM_DEVICE, vxlanBigips } from '../../../../../core/site/site.ts';
import type { CheckContext } from '../../check-context.ts';
import { BREAKS_ALL_PATHS, MAY_BREAK_ALL_PATHS, type ProblemDetails } from '../../findings.ts';
import { formatExpectedAndFound, suggestApply } from '../../fixes/remediation.ts';
import {
  compareWithExistingTunnel,
  KEEP_TUNNEL_FIX,
  mayTunnelCarryTraffic,
  skipUncomparedLease,
} from '../bigip/pending-tunnel.ts';
import { reportMatchingBigipLease } from '../etcd/unread-mac.ts';

/** Checks the Node object that represents each VXLAN-mode BIG-IP when flannel stores its leases in Kubernetes. */
export function checkBigipNodes(plan: Plan, context: CheckContext): void {
  const { site, report } = context;
  const bigips = vxlanBigips(site);
  if (bigips.length === 0) return;

  const bigipFindings = plan.findings.filter(
    ({ severity, rule, about }) =>
      about !== undefined && (severity === 'error' || rule === 'lease-no-vni'),
  );
  for (const finding of bigipFindings) {
    report.planFinding('nodes-annotations', finding, {
      subjects: [finding.object ?? ''],
      impact: MAY_BREAK_ALL_PATHS,
    });
  }

  for (const { name } of bigips) reportNodeDrift(name, plan, context);
  reportMatchingBigipLease(
    'nodes-annotations',
    bigips,
    { message: "Each BIG-IP's Node object matches its tunnel" },
    context,
  );

  if (bigips.some(({ cis }) => cis)) checkCisReadsMacs(context);
}

function reportNodeDrift(name: string, plan: Plan, context: CheckContext): void {
  const planned = plan.changes.filter(({ about }) => about === name);
  const updatesForNewTunnel = planned.some(
    (change) => 'awaits' in change && change.action !== 'create',
  );
  const changes = updatesForNewTunnel ? compareWithExistingTunnel(name, context) : planned;
  if (changes === null) skipUncomparedLease('nodes-annotations', name, context);
  if (!changes?.length) return;

  const isMissing = changes.every(({ action }) => action === 'create');
  const message = isMissing
    ? `${name} has no Node object in Kubernetes, so the nodes have no route to its tunnel.`
    : `The Node object for ${name} has wrong values, so the nodes send its traffic to the wrong destination.`;
  context.report.problem('nodes-annotations', {
    message,
    subjects: [name],
    ...(isMissing ? {} : formatExpectedAndFound(listMismatches(changes))),
    impact: BREAKS_ALL_PATHS,
    ...describeMisaddressedNode(name, plan),
    ...describeWorkingIP(name, changes, context),
    ...(updatesForNewTunnel && mayTunnelCarryTraffic(name, context)
      ? KEEP_TUNNEL_FIX
      : suggestApply(plan)),
  });
}

/** Returns the details that replace the general ones if only the tunnel's MAC and subnet identify a BIG-IP's Node. */
function describeMisaddressedNode(
  name: string,
  { findings, risks }: Plan,
): Partial<ProblemDetails> {
  const cause = findings.find(({ rule, about }) => rule === 'bigip-node-address' && about === name);
  if (cause === undefined) return {};
  const { rule, message, object = '' } = cause;
  const mayNodeBeCorrect = risks.some(({ objects }) => objects.includes(object));
  const impact = mayNodeBeCorrect ? MAY_BREAK_ALL_PATHS : BREAKS_ALL_PATHS;
  return { rule, message, impact };
}

/** Returns the details that replace the general ones if pool members are up, although the BIG-IP lacks the Node's IP. */
function describeWorkingIP(
  name: string,
  changes: readonly Change[],
  { observed }: CheckContext,
): Partial<ProblemDetails> {
  const nodeIP = changes
    .filter((change) => change.kind === 'node')
    .map(({ before }) => before?.[PUBLIC_IP])
    .find(Boolean);
  if (!nodeIP) return {};

  const translation = findPossibleTranslation(name, nodeIP, observed);
  if (!translation?.isWorking) return {};

  const message = `The Node object for ${name} does not match the BIG-IP's tunnel settings.`;
  return { message, impact: MAY_BREAK_ALL_PATHS };
}

function checkCisReadsMacs({ cisVersion, report }: CheckContext): void {
  if (getCisBehavior(cisVersion)?.parsesMacByQuotes) {
    report.problem('nodes-cis', {
      message: `CIS ${cisVersion} mistakes the VNI in flannel's Node annotations for the VTEP MAC, so the BIG-IP cannot reach any node.`,
      advice: advise`Upgrade CIS.${ifSiteFile(' Alternatively, set cis: false for the BIG-IP in the site file, so that flannel-bigip manages the FDB records.')}`,
      impact: MAY_BREAK_ALL_PATHS,
    });
  }
}

/** Lists the fields in which a BIG-IP's Node differs from the desired one. A Node with the wrong podCIDR is deleted and recreated. */
function listMismatches(changes: readonly Change[]): readonly FieldChange[] {
  const deletion = changes.find(({ action }) => action === 'delete');
  const desiredFields = changes
    .filter((change) => change !== deletion)
    .flatMap(({ fields }) => fields);
  if (deletion?.kind !== 'node') return desiredFields;

  const findCurrentValue = (name: string) =>
    deletion.fields.find(({ field }) => field === name)?.before ??
    deletion.before?.[`${FLANNEL_ANNOTATION_PREFIX}${name}`];
  return desiredFields
    .filter(({ after }) => !String(after).includes(`"${MAC_FROM_DEVICE}"`))
    .map((change) => ({ ...change, before: findCurrentValue(change.field) }))
    .filter(({ before, after }) => before !== after);
}
