// A first setup is an `apply` that creates a tunnel's lease in etcd. The lease alone carries no packet, so the run ends with the steps
// that the new BIG-IPs still need. A run that replaces a lost lease looks the same, and gets the same steps.

import { adviseRestartIfPublishing } from '../../../core/cis/restart.ts';
import {
  type Advice,
  advise,
  citeCommand,
  joinAdvice,
  nameCommand,
  onOwnLine,
} from '../../../core/model/advice.ts';
import { getKnownNodes, getObservedDevice } from '../../../core/model/state.ts';
import { buildPartitionPath } from '../../../core/plan/bigip/desired.ts';
import { citePipedTmshDiffs } from '../../../core/plan/bigip/tmsh-list-command.ts';
import { adviseOnStartingFlanneld } from '../../../core/plan/etcd/restart.ts';
import {
  adviseOnNewAnnotations,
  assessCisRestart,
  type FinishedRun,
  listWrittenChanges,
  warnsAboutStaleArpEntries,
} from '../../../core/plan/nodes/cis-restart.ts';
import { listKnownNodeLeases } from '../../../core/plan/nodes/node-reservations.ts';
import {
  BOOT_SCRIPT_WARNING,
  hasNewLease,
  movesRangeOffBigip,
  needsPinnedMacs,
  PIN_MACS,
  PIN_MACS_WITHOUT_CIS,
} from '../../../core/plan/precautions.ts';
import { resolveDeviceNames } from '../../../core/site/route-domain.ts';
import {
  hasPodRoutes,
  routedBigips,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from '../../../core/site/site.ts';
import { DOCTOR_PING_LINE, TMSH_PING_COMMAND } from '../../../core/traffic/tunnel-test.ts';
import { docsPageUrl } from '../../../util/project.ts';
import { quoteShellWord } from '../../../util/shell-quote.ts';

const AFTER_FLANNELD_STARTS = advise`Once the nodes have leases, run ${citeCommand('apply')} again.`;

/** `--kubeconfig` would annotate today's Nodes too, but a later run without that flag would miss a new node. */
const SET_KUBECONFIG = advise`To annotate the Nodes for CIS, set kubernetes.kubeconfig in the site file, and run:${onOwnLine(citeCommand('apply'))}`;

/** F5's sample role does not permit listing pods. With that role, CIS 1.14 and 2.1.1 fill the pools, but write no ARP entry. */
const CIS_REQUIREMENTS =
  'It needs permission to list pods, AS3 for CIS 2, and a partition that no other cluster uses, because it replaces that whole partition.';

const usesCis = ({ cis }: TunnelBigIp) => cis;
const hasAccount = ({ management }: TunnelBigIp) => management !== null;
const joinNames = (bigips: readonly TunnelBigIp[]) => bigips.map(({ name }) => name).join(' and ');

/** Lists, in order, what the user must do after a successful first setup. The list is empty for any other run. */
export function listFirstSetupSteps(run: FinishedRun, site: Site): Advice[] {
  const { observed } = run;
  const changes = listWrittenChanges(run);
  const newBigips = vxlanBigips(site).filter((bigip) => hasNewLease(bigip, changes));
  if (newBigips.length === 0 || !doStepsCoverRun(newBigips, run, site)) return [];

  const managedBigips = newBigips.filter(hasAccount);
  const manualBigips = newBigips.filter((bigip) => !hasAccount(bigip));
  const cisBigips = newBigips.filter(usesCis);
  const hasCis = cisBigips.length > 0;
  // Even if no new BIG-IP uses CIS, an older one may. The list then includes the advice about the annotations that this run has written,
  // because no later run repeats that advice.
  const needsPinning = hasCis || manualBigips.length > 0 || needsPinnedMacs(run, site);
  const pinStep = vxlanBigips(site).some(usesCis) ? PIN_MACS : PIN_MACS_WITHOUT_CIS;

  const steps = [
    listKnownNodeLeases(observed, site).length === 0
      ? advise`${adviseOnStartingFlanneld(changes)} ${AFTER_FLANNELD_STARTS}`
      : null,
    describeTmshSetup(manualBigips, site),
    hasCis && observed.nodes.state === 'skipped' ? SET_KUBECONFIG : null,
    hasCis ? describeCisStart(cisBigips, run, site) : adviseOnNewAnnotations(run, site),
    describePing(managedBigips, manualBigips),
    needsPinning ? pinStep : null,
    describeWatchService(managedBigips.filter(hasPodRoutes)),
    describeManualUpdates(manualBigips.filter(hasPodRoutes)),
    movesRangeOffBigip(changes, observed, site) ? BOOT_SCRIPT_WARNING : null,
  ];
  return steps.filter((step) => step !== null);
}

/** The steps do not cover a BIG-IP that the run has skipped, static routes, or the repair of a Node's MAC. */
function doStepsCoverRun(
  newBigips: readonly TunnelBigIp[],
  { observed, plan }: FinishedRun,
  site: Site,
): boolean {
  const isSkipped = (bigip: TunnelBigIp) =>
    hasAccount(bigip) && getObservedDevice(observed, bigip.name) === null;
  if (newBigips.some(isSkipped)) return false;
  return routedBigips(site).length === 0 && !warnsAboutStaleArpEntries(plan);
}

/** The tunnel already exists, because the user has read its MAC. Without input, `diff --tmsh` would create a second one. */
function describeTmshSetup(bigips: readonly TunnelBigIp[], site: Site): Advice | null {
  if (bigips.length === 0) return null;

  const commands = citePipedTmshDiffs(bigips, site);
  return advise`Print the commands for ${joinNames(bigips)}, and paste them into tmsh (ssh is optional):${commands}`;
}

function describeCisStart(bigips: readonly TunnelBigIp[], run: FinishedRun, site: Site): string {
  const paths = bigips
    .map(resolveDeviceNames)
    .map((names) => buildPartitionPath(names, names.tunnel));
  const flag = `--flannel-name=${quoteShellWord(paths[0] ?? '')}`;
  // Without an account, the tunnel was not read, and may have any name.
  const isPathKnown = bigips.every(hasAccount) && new Set(paths).size === 1;
  const tunnelArgument = isPathKnown ? flag : `the tunnel's path, as in ${flag}`;
  const target = bigips.length > 1 ? `each of ${joinNames(bigips)}` : joinNames(bigips);
  const start = `Start F5 Container Ingress Services (CIS) for ${target}, with --pool-member-type=cluster and ${tunnelArgument}. Publish a Service. ${CIS_REQUIREMENTS}`;
  // If a later run annotates the Nodes, that run has the advice about a restart.
  if (adviseOnNewAnnotations(run, site) === null) return start;

  const nodes = getKnownNodes(run.observed.nodes);
  const restart = assessCisRestart(nodes, listWrittenChanges(run), site);
  return `${start} ${adviseRestartIfPublishing(restart)}`;
}

function describePing(
  managedBigips: readonly TunnelBigIp[],
  manualBigips: readonly TunnelBigIp[],
): Advice {
  // CIS writes ARP entries only for the pods that are pool members.
  const pingFrom = (bigips: readonly TunnelBigIp[]) =>
    `Ping ${bigips.some(usesCis) ? 'a pool member' : 'a pod'} from ${joinNames(bigips)}`;
  const sentences = [
    ...(manualBigips.length > 0
      ? [`${pingFrom(manualBigips)}, with \`${TMSH_PING_COMMAND}\`.`]
      : []),
    ...(managedBigips.length > 0 ? [advise`${pingFrom(managedBigips)}:${DOCTOR_PING_LINE}`] : []),
  ];
  return joinAdvice(sentences, ' ');
}

/** The step names the guide instead of a command, because `watch` never prompts for the BIG-IP's credentials. */
function describeWatchService(bigips: readonly TunnelBigIp[]): string | null {
  if (bigips.length === 0) return null;

  const guide = docsPageUrl('guides/watch.md#run-watch-with-systemd');
  return `To update ${joinNames(bigips)} when a node joins or reboots, run ${nameCommand('watch')} as a service. Follow this guide:\n  ${guide}`;
}

function describeManualUpdates(bigips: readonly TunnelBigIp[]): string | null {
  if (bigips.length === 0) return null;

  return `When a node joins, pin its MAC. Then print the commands for ${joinNames(bigips)} again, as above, and paste them into tmsh.`;
}
