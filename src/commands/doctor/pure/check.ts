import type { KnownCis } from '../../../core/cis/known-deployments.ts';
import type { AdvisedCommand } from '../../../core/model/advice.ts';
import type { CisLogs, CisResources } from '../../../core/model/cis-resource.ts';
import type { CliError } from '../../../core/model/errors.ts';
import type { FileFinding, RuleId } from '../../../core/model/finding.ts';
import type { PingResult } from '../../../core/model/host.ts';
import type { KubectlTarget } from '../../../core/model/kubectl-target.ts';
import type { BigipPingResults, ObservedState } from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import type { PoolMemory } from '../../../core/traffic/pools/pool-memory.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';

/** The groups of checks, in report order. JUnit output uses them as suite names, so do not rename them. `sections.ts` has the report headings. */
export const CHECK_SECTIONS = ['site', 'etcd', 'host', 'bigip', 'back', 'packets'] as const;

export type CheckSection = (typeof CHECK_SECTIONS)[number];

interface CheckTraits {
  readonly part: CheckSection;
  /** The provider whose name selects the check in `--only`. The results of a BIG-IP's check name their BIG-IP in `subjects`. */
  readonly provider: 'etcd' | 'host' | 'nodes' | 'bigip';
  /** A check that serves only pod addresses, or only the tunnel, matters only while the pools use that path. */
  readonly serves?: 'tunnel' | 'pods';
  /** True if the check only tests whether its provider can be read. */
  readonly testsAccess?: true;
  /** True if the subjects of the results are nodes or their leases, which concern every BIG-IP. */
  readonly isAboutNodes?: true;
  /** True for a BIG-IP's check whose failures the Nodes can explain. */
  readonly needsNodes?: true;
}

/** Lists every check, in the order in which a packet travels from a pod to the BIG-IP and back. */
export const CHECKS = [
  { id: 'site-file', part: 'site', provider: 'etcd' },
  { id: 'etcd-reachable', part: 'etcd', provider: 'etcd', testsAccess: true },
  { id: 'etcd-store', part: 'etcd', provider: 'etcd' },
  { id: 'etcd-config', part: 'etcd', provider: 'etcd' },
  { id: 'etcd-range', part: 'etcd', provider: 'etcd' },
  { id: 'etcd-leases', part: 'etcd', provider: 'etcd', isAboutNodes: true },
  { id: 'etcd-bigip-lease', part: 'etcd', provider: 'etcd', serves: 'tunnel' },
  { id: 'linux-flanneld', part: 'host', provider: 'host' },
  { id: 'linux-node', part: 'host', provider: 'host' },
  { id: 'linux-subnet-env', part: 'host', provider: 'host' },
  { id: 'linux-bridge', part: 'host', provider: 'host' },
  { id: 'linux-ip-forward', part: 'host', provider: 'host' },
  { id: 'linux-device', part: 'host', provider: 'host' },
  { id: 'linux-route', part: 'host', provider: 'host' },
  { id: 'linux-arp', part: 'host', provider: 'host' },
  { id: 'linux-fdb', part: 'host', provider: 'host' },
  { id: 'linux-packet-filter', part: 'host', provider: 'host' },
  { id: 'linux-rp-filter', part: 'host', provider: 'host' },
  { id: 'linux-underlay', part: 'host', provider: 'host' },
  { id: 'bigip-reachable', part: 'bigip', provider: 'bigip', testsAccess: true },
  { id: 'bigip-tunnel', part: 'bigip', provider: 'bigip', serves: 'tunnel' },
  { id: 'bigip-self-ip', part: 'bigip', provider: 'bigip', serves: 'pods' },
  { id: 'nodes-reachable', part: 'back', provider: 'nodes', testsAccess: true, isAboutNodes: true },
  { id: 'nodes-lease', part: 'back', provider: 'nodes', serves: 'pods', isAboutNodes: true },
  {
    id: 'nodes-annotations',
    part: 'back',
    provider: 'nodes',
    serves: 'tunnel',
    isAboutNodes: true,
  },
  { id: 'nodes-cis', part: 'back', provider: 'nodes', isAboutNodes: true },
  { id: 'bigip-fdb', part: 'back', provider: 'bigip', serves: 'tunnel', needsNodes: true },
  { id: 'bigip-arp', part: 'back', provider: 'bigip', serves: 'tunnel', needsNodes: true },
  { id: 'bigip-routes', part: 'back', provider: 'bigip', serves: 'pods' },
  { id: 'bigip-way-back', part: 'back', provider: 'bigip', serves: 'pods' },
  { id: 'cis-running', part: 'back', provider: 'nodes' },
  { id: 'cis-publications', part: 'back', provider: 'nodes' },
  { id: 'bigip-pools', part: 'back', provider: 'bigip' },
  { id: 'bigip-pool-members', part: 'back', provider: 'bigip', needsNodes: true },
  { id: 'packets', part: 'packets', provider: 'host', serves: 'tunnel' },
  { id: 'bigip-to-pods', part: 'packets', provider: 'bigip', serves: 'pods' },
] as const satisfies readonly (CheckTraits & { readonly id: string })[];

export type CheckId = (typeof CHECKS)[number]['id'];

const TRAITS_BY_ID = Object.fromEntries<CheckTraits>(
  CHECKS.map((check) => [check.id, check]),
) as Record<CheckId, CheckTraits>;

export function getCheckTraits(id: CheckId): CheckTraits {
  return TRAITS_BY_ID[id];
}

export type CheckStatus = 'pass' | 'warn' | 'fail' | 'skip';

/** The real result of a check that ran but has the status `skip`, because another failure explains it or because it was inconclusive. */
export type SkippedOutcome = 'fail' | 'warn' | 'inconclusive';

/**
 * What a failure means for clients. `lost`: they lose traffic now. `broken`: a path is or may be broken, but no client of the active unit
 * is shown to use it. `later`: no path breaks until something happens, such as a failover or a reboot.
 */
export type Effect = 'lost' | 'broken' | 'later';

/** One result of a `doctor` check, which can have several, such as one for each BIG-IP. `Text` is `Advice` until the result is printed. */
export interface Check<Text = string> {
  readonly id: CheckId;
  readonly status: CheckStatus;
  readonly message: Text;
  /** Names the affected BIG-IPs, Nodes or leases. It is empty if the result applies to the whole site. */
  readonly subjects: readonly string[];
  readonly expected?: string | undefined;
  readonly found?: string | undefined;
  readonly remediation?: Remediation<Text> | undefined;
  /** Gives background or further steps, in addition to the remediation. */
  readonly advice?: Text | undefined;
  /** Identifies the violated rule in `docs/reference/rules.md`, if there is one. */
  readonly rule?: RuleId | undefined;
  /** Identifies the failed check that caused this check to be skipped. */
  readonly because?: CheckId | undefined;
  /** Set if the status is `skip` although the check ran. The text and HTML reports show the outcome instead of the status. */
  readonly outcome?: SkippedOutcome | undefined;
  /** True if the check does not apply to this site, such as a tunnel check when every BIG-IP uses static routes. */
  readonly isNotApplicable?: true;
  /** True if the check was skipped on a node because the user is not root. */
  readonly requiresRoot?: true | undefined;
  /** True if the check failed only because the run has no credentials or kubeconfig for its target. */
  readonly isAccessMissing?: true | undefined;
  /** Set for a failure or its symptom, unless the failure only keeps other checks from running. */
  readonly effect?: Effect | undefined;
  /** The nodes whose paths a failure affects, by the names of their leases. Absent if it names none. */
  readonly nodes?: readonly string[] | undefined;
  /** The full paths of the pools that the result is about. Its message may name only the first few. */
  readonly pools?: readonly string[] | undefined;
  /** True if the result says why a resource is not published. */
  readonly isUnpublished?: boolean | undefined;
}

/**
 * A step in a fix that starts, stops or restarts flanneld. It is converted later to a systemctl or
 * kubectl command, depending on how flanneld runs.
 */
export interface FlanneldAction {
  readonly verb: 'start' | 'stop' | 'restart';
  /** The names or IPs of the nodes whose flanneld is affected. The default is the local node. */
  readonly on?: readonly string[] | 'every node';
  /** Describes the nodes in words when their names are unknown. The step is then always printed as a systemctl command. */
  readonly where?: string;
}

export type FixCommand = string | AdvisedCommand | FlanneldAction;

/** Commands that the user can paste unchanged to fix the cause of a failed check. */
export interface Remediation<Command = FixCommand> {
  /** A sentence that says what the commands do, if the check's message does not make that obvious. */
  readonly purpose?: string;
  readonly commands: readonly Command[];
  /** Describes in complete sentences what the commands disrupt. It is the word `nothing` for a safe fix. */
  readonly interrupts: string;
  /** Present if `interrupts` omits the impact of restarting flanneld. `boundUnits` lists the units that the fix stops too, if they are known. */
  readonly flanneldRestart?: { readonly boundUnits: readonly string[] | undefined };
  /** True if restarting flanneld has the same effect as the commands. */
  readonly isFixedByFlanneldRestart?: true;
}

/** Returns whether a check applies to the site. For example, tunnel checks do not apply to a site with only static routes. */
export function isCheckApplicable({ isNotApplicable }: Check<unknown>): boolean {
  return !isNotApplicable;
}

export function listSectionCheckIds(section: CheckSection): CheckId[] {
  return CHECKS.filter(({ part }) => part === section).map(({ id }) => id);
}

/** Returns whether a check was skipped for a reason other than the failure of another check. */
export function isSkippedWithoutCause({ status, because }: Check<unknown>): boolean {
  return status === 'skip' && !because;
}

/** Returns whether a check failed because etcd, Kubernetes or a BIG-IP could not be read. */
export function isReadFailure({ id, status }: Check<unknown>): boolean {
  return status === 'fail' && getCheckTraits(id).testsAccess === true;
}

/** Warnings and skipped checks do not make the result unhealthy. */
export function isHealthy(checks: readonly Check<unknown>[]): boolean {
  return checks.every(({ status }) => status !== 'fail');
}

/** Returns whether failed checks may pass if they are repeated. A run does not get credentials or a kubeconfig by waiting. */
export function canPassLater(checks: readonly Check<unknown>[]): boolean {
  return !isHealthy(checks) && !checks.some(({ isAccessMissing }) => isAccessMissing);
}

/**
 * Returns the failure to fix first, which is the first one along a packet's path among those with the worst effect. A failure that keeps
 * other checks from running is not passed over, except for an unreachable BIG-IP while another one loses traffic. Missing access
 * is no fault of the site, so it comes last.
 */
export function findFirstFailure<
  C extends Pick<Check, 'id' | 'status' | 'effect' | 'isAccessMissing'>,
>(checks: readonly C[]): C | undefined {
  const failedChecks = checks.filter(({ status }) => status === 'fail');
  const failures = failedChecks.filter(({ isAccessMissing }) => !isAccessMissing);
  if (failures.length === 0) return failedChecks[0];

  const effects: readonly Effect[] = ['lost', 'broken', 'later'];
  const worstEffect = effects.find((candidate) =>
    failures.some(({ effect }) => effect === candidate),
  );
  const wasAnyBigipRead = checks.some(
    ({ id, status }) => id === 'bigip-reachable' && status !== 'fail' && status !== 'skip',
  );
  const canWait = (id: CheckId) =>
    id === 'bigip-reachable' && wasAnyBigipRead && worstEffect === 'lost';
  return failures.find(({ id, effect }) =>
    effect === undefined ? !canWait(id) : effect === worstEffect,
  );
}

export function hasNoPacketLoss({
  sent,
  received,
}: Pick<PingResult, 'sent' | 'received'>): boolean {
  return sent > 0 && received === sent;
}

/** The input of `doctor`: a site, and everything that was read from its systems at one time. */
export interface Observations extends KnownCis {
  readonly site: Site;
  /** True if `doctor` built the site from the live systems because there is no site file. There is then no desired state to compare with. */
  readonly isSiteDerived?: boolean | undefined;
  /** True if `watch` is known to be paused. Only `watch` itself and commands in its pod can tell. */
  readonly isWatchPaused?: boolean | undefined;
  /** The VXLAN settings of a derived site that flannel did not confirm, such as `UDP port 4789`. */
  readonly assumptions?: readonly string[];
  /** Lists the errors and warnings from validating the site file. */
  readonly findings: readonly FileFinding[];
  readonly observed: ObservedState;
  /** The resources that CIS may publish. They are not part of `observed`, because no plan may depend on them. Absent if they were not read. */
  readonly cisResources?: CisResources | undefined;
  /** The last errors in the logs of CIS. Support bundles never store them. */
  readonly cisLogs?: CisLogs | undefined;
  /** The cluster that kubectl commands must use. It is absent in observations from a support bundle. */
  readonly kubectlTarget?: KubectlTarget | undefined;
  /** Says for each requested target that was skipped which credentials or kubeconfig it needs. Support bundles never store these errors. */
  readonly accessErrors?: ReadonlyMap<string, CliError> | undefined;
  /** The pools and resources in `doctor --ignore`. */
  readonly ignoredNames?: readonly string[] | undefined;
  /** The pod IPs that the user has passed to `doctor ping`. */
  readonly requestedPodIPs?: readonly string[] | undefined;
  /** For how long `doctor --wait` has repeated the checks before it gave up. */
  readonly waitedMs?: number | undefined;
  /** Holds the results of the pings that each BIG-IP sent, by BIG-IP name. */
  readonly pings: ReadonlyMap<string, BigipPingResults>;
  /** What earlier reads of `watch` have shown about the pools, by BIG-IP name. */
  readonly poolMemories?: ReadonlyMap<string, PoolMemory>;
  /** The time of the observations, in ISO 8601 format. */
  readonly takenAt: string;
  /** The models from which the ping targets were selected. They only save work, so a support bundle does not store them. */
  readonly trafficBeforePings?: ReadonlyMap<string, Traffic>;
}

/** The checks of the pools themselves, as opposed to the paths to their members. */
export const POOL_CHECKS: readonly CheckId[] = ['bigip-pools', 'bigip-pool-members'];

export const CIS_CHECKS: readonly CheckId[] = ['cis-running', 'cis-publications'];
