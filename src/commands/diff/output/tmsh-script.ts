import { advise, citeCommand } from '../../../core/model/advice.ts';
import {
  type Change,
  EMPTY_PLAN,
  filterDeviceChanges,
  isDeviceChange,
  isInSync,
  type Plan,
} from '../../../core/model/change.ts';
import { EXIT, type ExitCode, formatErrorWithFix } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import { listRiskMessages } from '../../../core/model/risk.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { formatNameOverrides } from '../../../core/plan/bigip/desired.ts';
import { renderTmshCommands } from '../../../core/plan/bigip/tmsh.ts';
import { citePipedTmshDiffs } from '../../../core/plan/bigip/tmsh-list-command.ts';
import { isAboutForeignTunnel } from '../../../core/plan/bigip/vxlan/foreign-tunnel-risks.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import type { BigIp, DeviceNames, Site } from '../../../core/site/site.ts';
import { addReservedNameAdvice } from '../../../core/site/snippets.ts';
import { computeNetChanges } from '../../../io/output/plan/net-changes.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { formatShellOption } from '../../../util/shell-quote.ts';

/** `apply` cannot create a Node in a node list. */
const APPLY_TO_CLUSTER = { ...citeCommand('apply'), overrides: { nodeList: undefined } };

const APPLY_FIRST = advise`Some commands are omitted, because they need the podCIDR that Kubernetes has yet to allocate to this BIG-IP's Node. Run ${APPLY_TO_CLUSTER} first, which creates the Node in the cluster. Then print the commands again, with the current Nodes.`;

const FOREIGN_TUNNEL_NOTE =
  "The commands are omitted, because they would delete objects of another cluster's tunnel.";

/**
 * Prints a plan as tmsh commands that the user can paste into each BIG-IP. Findings, risks and
 * rollback commands are included as comments.
 *
 * @param notesByBigip additional comments, keyed by the BIG-IP's name
 * @returns the exit code, which indicates whether there is drift
 * @throws CliError if a BIG-IP could not be read; the script for the others is printed first
 */
export function writeTmshScript(
  observed: ObservedState,
  plan: Plan,
  siteName: string,
  notesByBigip: ReadonlyMap<string, readonly string[]>,
  { stdout, formatAdvice }: Runtime,
): ExitCode {
  const riskMessages = listRiskMessages(plan.risks);
  const requirement = `With \`apply\`, this change requires ${formatShellOption('confirm', siteName)}.`;
  const markRisk = (message: string) =>
    riskMessages.includes(message) ? `Disruptive change: ${message} ${requirement}` : message;
  const formatFindingWithFix = ({ message, fix }: Finding) =>
    formatAdvice(formatErrorWithFix({ message: markRisk(message), fix }));
  const bigipResults = [...observed.bigips].filter(([, { state }]) => state !== 'skipped');
  const nodeFindings = plan.findings.filter(({ place }) => place === 'nodes');
  const hasNodeErrors = nodeFindings.some(({ severity }) => severity === 'error');
  const noChangesNote = hasNodeErrors
    ? '. No routes can be added because of the errors above.'
    : '. No changes.';

  const bigipLines = bigipResults.flatMap(([name, result]) => {
    if (result.state !== 'read') return [`# Failed to read ${name}.`];
    const bigipPlan = extractProviderPlan(plan, name);
    if (deletesForeignTunnelObjects(bigipPlan)) {
      const notes = bigipPlan.findings.map(formatFindingWithFix);
      return toComments([`${name}, ${result.at}`, ...notes, FOREIGN_TUNNEL_NOTE]);
    }

    const readyChanges = bigipPlan.changes.filter(({ awaitsSubnet }) => !awaitsSubnet);
    const { make: commands, undo: rollbackCommands } = renderTmshCommands(
      readyChanges,
      result.value.device.routeDomains,
    );
    const title = `${name}, ${result.at}${isInSync(bigipPlan) ? noChangesNote : ''}`;
    const notes = [
      ...(notesByBigip.get(name) ?? []),
      ...bigipPlan.findings.map(formatFindingWithFix),
      ...explainTemporaryRoutes(readyChanges),
      ...(readyChanges.length < bigipPlan.changes.length ? [formatAdvice(APPLY_FIRST)] : []),
    ];
    const rollback = commands.length === 0 ? [] : ['To roll back, run:', ...rollbackCommands];
    return [...toComments([title, ...notes]), ...commands, ...toComments(rollback)];
  });
  const otherRisks = riskMessages.filter(
    (risk) => !plan.findings.some(({ message }) => message === risk),
  );
  const etcdLosses = plan.findings.filter(
    ({ place, message }) => place === 'etcd' && riskMessages.includes(message),
  );
  const warnings = toComments([
    ...otherRisks.map((risk) => `Disruptive change: ${risk}`),
    ...[...etcdLosses, ...nodeFindings].map(formatFindingWithFix),
  ]);
  for (const line of [...warnings, ...bigipLines]) writeLine(stdout, escapeUnprintable(line));

  for (const [, result] of bigipResults) {
    if (result.state === 'failed') throw result.why;
  }
  const providerNames = [...bigipResults.map(([name]) => name), 'nodes'];
  const hasDrift = providerNames.some((name) => !isInSync(extractProviderPlan(plan, name)));
  return hasDrift ? EXIT.found : EXIT.done;
}

function extractProviderPlan({ changes, findings }: Plan, providerName: string) {
  return {
    ...EMPTY_PLAN,
    changes: filterDeviceChanges(changes, providerName),
    findings: findings.filter(({ place }) => place === providerName),
  };
}

function deletesForeignTunnelObjects({ changes, findings }: Plan): boolean {
  const deletesTunnelObject = (change: Change) =>
    change.action === 'delete' && !isDeviceChange(change, 'route');
  return findings.some(isAboutForeignTunnel) && changes.some(deletesTunnelObject);
}

function explainTemporaryRoutes(changes: readonly Change[]): string[] {
  const netChanges = computeNetChanges(changes);
  if (!netChanges.some(({ replacement }) => replacement?.usesTemporaryRoutes)) return [];
  return [
    'A BIG-IP allows one route per prefix and cannot rename a route, so these commands recreate routes.',
    'Meanwhile, two temporary more-specific routes (two /25s for a /24) carry the traffic of each route.',
    'Run all commands in this order. They delete the temporary routes once the new routes exist.',
  ];
}

function toComments(texts: readonly string[]): string[] {
  return texts.flatMap((text) => text.split('\n')).map((line) => `# ${line}`);
}

/**
 * Returns a note on how to update the site file if the output of `tmsh list` has other names for the tunnel and its objects. Returns an empty
 * list if the names match.
 */
export function suggestDetectedObjectNames(
  bigip: BigIp,
  detectedNames: DeviceNames | undefined,
): string[] {
  const declaredNames = resolveDeviceNames(bigip);
  const { routeDomain: _, ...objectNames } = detectedNames ?? declaredNames;
  const overrides = formatNameOverrides(objectNames, declaredNames);
  if (overrides === '') return [];
  const { tunnel } = objectNames;
  const note = `Detected the tunnel ${tunnel} by its key and local address. Add its names to this BIG-IP in the site file:\n  management: { ${overrides} }`;
  // A site file that already names the tunnel has any `ignore` entry that it needs.
  return [tunnel === declaredNames.tunnel ? note : addReservedNameAdvice(note, tunnel)];
}

/**
 * Warns that `--tmsh` does not adopt or rename routes on an HA pair. Both units must change
 * together, but the user pastes commands into one unit at a time.
 */
export function warnThatTmshCannotAdoptOnHaPairs(
  { bigips }: ObservedState,
  { stderr, formatAdvice }: Runtime,
): void {
  const pairedBigips = [...bigips]
    .filter(([, result]) => result.state === 'read' && result.value.device.peers.length > 0)
    .map(([name]) => name);
  if (pairedBigips.length === 0) return;

  const warning = advise`warning: --tmsh does not adopt or rename routes on ${pairedBigips.join(', ')}. Both units of an HA pair must change together. Run ${citeCommand('apply')} with the same --adopt option instead. That command needs management access.`;
  writeLine(stderr, escapeUnprintable(formatAdvice(warning)));
}

/** Says how to replace the assumption that these BIG-IPs have no objects with their real configuration. */
export function suggestPipingConfiguration(
  bigips: readonly BigIp[],
  site: Site,
  runtime: Runtime,
): void {
  const names = bigips.map(({ name }) => name).join(' and ');
  const commands = citePipedTmshDiffs(bigips, site);
  const note = advise`\nThis output assumes that nothing is set up on ${names}. Its commands fail for objects that already exist, and correct no outdated route or MAC. To get only the changes that are needed, pipe in the current configuration:${commands}`;
  writeAdvice(runtime.stderr, note, runtime);
}
