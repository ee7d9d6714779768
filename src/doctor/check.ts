import type { Lease } from '../flannel/lease.ts';
import type { FileFinding, Finding, RuleId } from '../model/finding.ts';
import type { PingResult } from '../model/host.ts';
import type { BigipPingResults, ObservedState, ReadResult } from '../model/state.ts';
import type { KnownCis } from '../plan/nodes/cis.ts';
import type { Site } from '../site/site.ts';
import { hasHealthyPodMember, type SiteTraffic } from './site-traffic.ts';

/** The groups of checks, in report order. JUnit output uses them as suite names, so do not rename them. `sections.ts` has the report headings. */
export const CHECK_SECTIONS = ['site', 'etcd', 'host', 'bigip', 'back', 'packets'] as const;

export type CheckSection = (typeof CHECK_SECTIONS)[number];

/** Lists every check, in the order in which a packet travels from a pod to the BIG-IP and back. */
export const CHECKS = [
  { id: 'site-file', part: 'site' },
  { id: 'etcd-reachable', part: 'etcd' },
  { id: 'etcd-store', part: 'etcd' },
  { id: 'etcd-config', part: 'etcd' },
  { id: 'etcd-range', part: 'etcd' },
  { id: 'etcd-leases', part: 'etcd' },
  { id: 'etcd-bigip-lease', part: 'etcd' },
  { id: 'linux-flanneld', part: 'host' },
  { id: 'linux-node', part: 'host' },
  { id: 'linux-subnet-env', part: 'host' },
  { id: 'linux-bridge', part: 'host' },
  { id: 'linux-ip-forward', part: 'host' },
  { id: 'linux-device', part: 'host' },
  { id: 'linux-route', part: 'host' },
  { id: 'linux-arp', part: 'host' },
  { id: 'linux-fdb', part: 'host' },
  { id: 'linux-packet-filter', part: 'host' },
  { id: 'linux-rp-filter', part: 'host' },
  { id: 'linux-underlay', part: 'host' },
  { id: 'bigip-reachable', part: 'bigip' },
  { id: 'bigip-tunnel', part: 'bigip' },
  { id: 'bigip-self-ip', part: 'bigip' },
  { id: 'nodes-reachable', part: 'back' },
  { id: 'nodes-lease', part: 'back' },
  { id: 'nodes-annotations', part: 'back' },
  { id: 'nodes-cis', part: 'back' },
  { id: 'bigip-fdb', part: 'back' },
  { id: 'bigip-arp', part: 'back' },
  { id: 'bigip-routes', part: 'back' },
  { id: 'bigip-way-back', part: 'back' },
  { id: 'bigip-pools', part: 'back' },
  { id: 'bigip-pool-members', part: 'back' },
  { id: 'packets', part: 'packets' },
  { id: 'bigip-to-pods', part: 'packets' },
] as const satisfies readonly { id: string; part: CheckSection }[];

export type CheckId = (typeof CHECKS)[number]['id'];

/** The message of a check that is skipped on a node because the user is not root. */
export const REQUIRES_ROOT_MESSAGE = 'Requires root to send test packets from a pod';

/** A failure of these checks is a symptom or a failed read, so it is never reported as the root cause of packet loss. */
const NEVER_CAUSE_PACKET_LOSS: readonly CheckId[] = [
  'site-file',
  'etcd-reachable',
  'etcd-range',
  'bigip-reachable',
  'nodes-reachable',
  'bigip-pools',
  'bigip-pool-members',
];

/** A failure of these checks explains packet loss between pods and a BIG-IP. */
const PACKET_LOSS_CAUSES: readonly CheckId[] = CHECKS.map(({ id }) => id).filter(
  (id) => !NEVER_CAUSE_PACKET_LOSS.includes(id),
);

/** These checks report on nodes. A broken node causes packet loss for every BIG-IP, so their failures count regardless of the BIG-IP's name. */
const NODE_PACKET_LOSS_CAUSES = PACKET_LOSS_CAUSES.filter(
  (id) => id === 'etcd-leases' || id.startsWith('nodes-'),
);

export type CheckStatus = 'pass' | 'warn' | 'fail' | 'skip';

/** The real result of a check that ran but has the status `skip`, because another failure explains it or because it was inconclusive. */
export type SkippedOutcome = 'fail' | 'warn' | 'inconclusive';

/** The sort order of a check's results, with the most severe status first. */
const STATUS_ORDER: Record<CheckStatus, number> = { fail: 0, warn: 1, skip: 2, pass: 3 };

/** What the result of a check shows about the traffic between a BIG-IP and pods. */
export interface TrafficEvidence {
  /**
   * `verified`: monitors, pings or clients prove a path. `unverified`: nothing could be tested. `lost`: packets are lost now.
   * `at-risk`: no packet is lost until something happens, such as a failover or a reboot.
   */
  readonly state: 'verified' | 'unverified' | 'lost' | 'at-risk';
  /** Names the nodes to which `state` applies, by the names of their leases. Absent if `state` applies to every node. */
  readonly nodes?: readonly string[];
}

/** Says how a problem with these nodes affects traffic: `lost` on nodes without a healthy pool member, or only `at-risk` if every node has one. */
export function assessImpactOnNodes(
  trafficByBigip: SiteTraffic,
  nodes: readonly string[],
): TrafficEvidence {
  const lostNodes = nodes.filter((node) => !hasHealthyPodMember(trafficByBigip, node));
  return lostNodes.length > 0 ? { state: 'lost', nodes: lostNodes } : { state: 'at-risk', nodes };
}

/** One result of a `doctor` check. A check can have several results, such as one for each BIG-IP. */
export interface Check<Command = string> {
  readonly id: CheckId;
  readonly status: CheckStatus;
  readonly message: string;
  /** Names the affected BIG-IPs, Nodes or leases. It is empty if the result applies to the whole site. */
  readonly subjects: readonly string[];
  readonly expected?: string | undefined;
  readonly found?: string | undefined;
  readonly remediation?: Remediation<Command> | undefined;
  /** Gives background or further steps, in addition to the remediation. */
  readonly advice?: string | undefined;
  /** Identifies the violated rule in `docs/rules.md`, if there is one. */
  readonly rule?: RuleId | undefined;
  /** Identifies the failed check that caused this check to be skipped. */
  readonly because?: CheckId | undefined;
  /** Set if the status is `skip` although the check ran. The text and HTML reports show the outcome instead of the status. */
  readonly outcome?: SkippedOutcome | undefined;
  /** True if the check does not apply to this site, such as a tunnel check when every BIG-IP uses static routes. */
  readonly isNotApplicable?: true;
  /** Says whether traffic works, and on which nodes. The final verdict and the search for root causes are based on this field. */
  readonly traffic?: TrafficEvidence | undefined;
}

/**
 * A step in a fix that starts, stops or restarts flanneld. It is converted later to a systemctl or
 * kubectl command, depending on how flanneld runs.
 */
export interface FlanneldAction {
  readonly verb: 'start' | 'stop' | 'restart';
  /** Names or describes the nodes whose flanneld is affected. The default is the local node. */
  readonly on?: string;
  /** Describes the nodes in words when their names are unknown. The step is then always printed as a systemctl command. */
  readonly where?: string;
}

export type FixCommand = string | FlanneldAction;

/** Commands that the user can paste unchanged to fix the cause of a failed check. */
export interface Remediation<Command = FixCommand> {
  /** A sentence that says what the commands do, if the check's message does not make that obvious. */
  readonly purpose?: string;
  readonly commands: readonly Command[];
  /** Describes in complete sentences what the commands disrupt. It is the word `nothing` for a safe fix. */
  readonly interrupts: string;
  /** True if restarting flanneld has the same effect as the commands. */
  readonly isFixedByFlanneldRestart?: true;
}

/** The fields of a check result that the code of the check provides. */
export type CheckDetails = Omit<Check<FixCommand>, 'id' | 'status' | 'subjects' | 'because'> &
  Partial<Pick<Check, 'subjects'>>;

/** Adjusts a check result before it is recorded, for example by turning a failure into a warning. Later checks see the adjusted result. */
export type CheckReviser = (check: Check<FixCommand>) => Check<FixCommand>;

/**
 * Collects the results of all checks in one `doctor` run.
 *
 * A check can look up earlier failures. If one explains its own failure, the check is recorded as
 * skipped, so that the report shows the root cause and not its symptoms.
 */
export class CheckResults {
  readonly #results: Check<FixCommand>[] = [];
  /** Caches each result's `traffic.nodes` as a set, because a failure can name thousands of nodes and is searched once for each node. */
  readonly #nodesByResult = new Map<Check<FixCommand>, ReadonlySet<string>>();

  /**
   * @param formatCommand expands arguments such as `apply --rewrite` to a flannel-bigip command
   *   line for the same site and etcd
   */
  constructor(
    readonly formatCommand: (args: string) => string,
    private readonly revise: CheckReviser = (check) => check,
  ) {}

  add(
    id: CheckId,
    status: CheckStatus,
    details: CheckDetails & Pick<Partial<Check>, 'because'>,
  ): void {
    this.#results.push(this.revise({ subjects: [], ...details, id, status }));
  }

  /**
   * Records a failure.
   *
   * @param cause an earlier failed check that explains the failure; if set, the check is recorded as skipped
   */
  fail(id: CheckId, details: CheckDetails, cause?: CheckId): void {
    const { message, subjects = [], traffic } = details;
    if (cause)
      this.add(id, 'skip', { message, subjects, traffic, because: cause, outcome: 'fail' });
    else this.add(id, 'fail', details);
  }

  warn(id: CheckId, details: CheckDetails): void {
    this.add(id, 'warn', details);
  }

  /** Records a problem that the failed check `cause` explains. The result gets the status `skip`, so that only the cause appears as a failure. */
  reportSymptom(
    id: CheckId,
    outcome: 'fail' | 'warn',
    message: string,
    cause: CheckId,
    ...subjects: readonly string[]
  ): void {
    this.add(id, 'skip', { message, because: cause, subjects, outcome });
  }

  /** Records that a check ran, but could neither confirm nor rule out a problem. It counts as skipped. */
  reportInconclusive(id: CheckId, message: string, ...subjects: readonly string[]): void {
    this.add(id, 'skip', { message, subjects, outcome: 'inconclusive' });
  }

  /** Records a finding as a failure or warning. If another check already failed with the same message, this check is skipped. */
  reportFinding(
    id: CheckId,
    { rule, severity, message, fix }: Finding,
    overrides: Partial<CheckDetails> = {},
  ): void {
    const details = { rule, message, advice: fix?.toString(), ...overrides };
    if (severity !== 'error') {
      this.warn(id, details);
      return;
    }

    const duplicate = this.#results.find(
      (result) => result.id !== id && result.status === 'fail' && result.message === message,
    );
    this.fail(id, details, duplicate?.id);
  }

  /** Records a pass. Does nothing if the check has already recorded a result for the same BIG-IP or node, so callers can use it as a default. */
  pass(id: CheckId, message: string, ...subjects: readonly string[]): void {
    if (!this.hasResult(id, subjects)) this.add(id, 'pass', { message, subjects });
  }

  /**
   * Records the check as skipped because it found no objects to examine. Does nothing if the check
   * has already recorded a result for the same BIG-IP or node.
   */
  skipIfNoResult(id: CheckId, message: string, ...subjects: readonly string[]): void {
    if (!this.hasResult(id, subjects)) this.add(id, 'skip', { message, subjects });
  }

  /** Returns whether the check has a result for the first of the subjects, or any result if there are no subjects. */
  hasResult(id: CheckId, [subject]: readonly string[]): boolean {
    return this.#results.some(
      (result) => result.id === id && (subject === undefined || result.subjects.includes(subject)),
    );
  }

  /**
   * Records that one or more checks did not run.
   *
   * @param cause the failed check that prevented them from running
   */
  skip(
    ids: CheckId | readonly CheckId[],
    message: string,
    cause?: CheckId,
    ...subjects: readonly string[]
  ): void {
    for (const id of [ids].flat()) this.add(id, 'skip', { message, because: cause, subjects });
  }

  /** Skips checks that do not apply to the site. The text and HTML reports hide them. */
  skipNotApplicable(ids: readonly CheckId[], message: string): void {
    for (const id of ids) this.add(id, 'skip', { message, isNotApplicable: true });
  }

  /** Skips checks that cannot run because the leases could not be read. */
  skipWithoutLeases(ids: CheckId | readonly CheckId[], ...subjects: readonly string[]): void {
    const cause = this.findFailure(['etcd-reachable', 'etcd-leases']);
    this.skip(ids, 'Pod subnets are unknown', cause, ...subjects);
  }

  /**
   * Returns whether a system (etcd, Kubernetes, a BIG-IP or this host) was read successfully. If
   * not, records the reason and skips the checks that need its data.
   */
  ensureReadOrReport<T>(
    id: CheckId,
    result: ReadResult<T>,
    dependentIds: readonly CheckId[],
    ...subjects: readonly string[]
  ): result is Extract<ReadResult<T>, { state: 'read' }> {
    if (result.state === 'read') return true;

    const prefix = subjects.map((subject) => `${subject}: `).join('');
    const otherIds = dependentIds.filter((dependentId) => dependentId !== id);
    if (result.state === 'failed') {
      const { message, fix } = result.why;
      this.fail(id, { message: `${prefix}${message}`, subjects, advice: fix });
      this.skip(otherIds, `${prefix}Not checked`, id, ...subjects);
    } else {
      this.skip([id, ...otherIds], `${prefix}${result.why}`, undefined, ...subjects);
    }
    return false;
  }

  /**
   * Returns the first check in `ids` that has failed. If `subject` names a BIG-IP or node, failures
   * that concern only other BIG-IPs or nodes are ignored.
   */
  findFailure(ids: readonly CheckId[], subject?: string): CheckId | undefined {
    const affectsSubject = ({ subjects }: Check<FixCommand>) =>
      subject === undefined || subjects.length === 0 || subjects.includes(subject);
    return ids.find((id) =>
      this.#results.some(
        (result) => result.id === id && result.status === 'fail' && affectsSubject(result),
      ),
    );
  }

  /**
   * Returns the first failed check that explains packet loss between pods and the named BIG-IP.
   *
   * @param nodes the nodes whose pods are unreachable; there is a cause only if the failures explain all of them
   * @param ids the checks to consider
   */
  findPacketLossCause(
    bigipName: string,
    nodes: readonly string[] = [],
    ids = PACKET_LOSS_CAUSES,
  ): CheckId | undefined {
    const failures = ids.flatMap((id) =>
      this.#results.filter((result) => result.id === id && mayBeLosingPackets(result, bigipName)),
    );
    if (nodes.length === 0) return failures[0]?.id;

    const causes = new Set(
      nodes.map((node) => failures.find((failure) => this.affectsNode(failure, node))),
    );
    if (causes.has(undefined)) return undefined;
    return failures.find((failure) => causes.has(failure))?.id;
  }

  private affectsNode(result: Check<FixCommand>, node: string): boolean {
    const nodes = result.traffic?.nodes;
    if (nodes === undefined) return true;
    const nodeSet = this.#nodesByResult.get(result) ?? new Set(nodes);
    this.#nodesByResult.set(result, nodeSet);
    return nodeSet.has(node);
  }

  /** Lists all results in report order. A check without a result is listed as skipped. */
  get checks(): readonly Check<FixCommand>[] {
    return CHECKS.flatMap(({ id }): Check<FixCommand>[] => {
      const results = this.#results.filter((result) => result.id === id);
      if (results.length === 0) {
        const message = 'Not applicable to this site';
        return [{ id, status: 'skip', message, subjects: [], isNotApplicable: true }];
      }
      return results.toSorted((a, b) => STATUS_ORDER[a.status] - STATUS_ORDER[b.status]);
    });
  }
}

/** Returns whether a result is a failure that may be causing packet loss for the named BIG-IP now, and not only after a failover or reboot. */
function mayBeLosingPackets(
  { id, status, subjects, traffic }: Check<FixCommand>,
  bigipName: string,
): boolean {
  const affectsBigip =
    subjects.length === 0 || subjects.includes(bigipName) || NODE_PACKET_LOSS_CAUSES.includes(id);
  const affectsNodes = traffic?.state !== 'at-risk' && traffic?.nodes?.length !== 0;
  return status === 'fail' && affectsBigip && affectsNodes;
}

/**
 * Marks checks as skipped if some of their input was not read, so that they cannot pass by default.
 * Failures, warnings, and checks that were skipped because of another failure are unchanged.
 */
export function skipUnverifiedChecks(
  checks: readonly Check[],
  idsWithUnreadInput: readonly string[] = [],
): readonly Check[] {
  const message = 'The data that this check needs was not read';
  return checks.map((check): Check => {
    const { id, status, subjects } = check;
    const isUnverified =
      idsWithUnreadInput.includes(id) && (status === 'pass' || isSkippedWithoutCause(check));
    return isUnverified ? { id, status: 'skip', message, subjects } : check;
  });
}

/** Returns whether a check applies to the site. For example, tunnel checks do not apply to a site with only static routes. */
export function isCheckApplicable({ isNotApplicable }: Check): boolean {
  return !isNotApplicable;
}

export function listSectionCheckIds(section: CheckSection): CheckId[] {
  return CHECKS.filter(({ part }) => part === section).map(({ id }) => id);
}

/** Returns whether a check was skipped for a reason other than the failure of another check. */
export function isSkippedWithoutCause({ status, because }: Check): boolean {
  return status === 'skip' && !because;
}

/** Returns whether a check failed because etcd, Kubernetes or a BIG-IP could not be read. */
export function isReadFailure({ id, status }: Check): boolean {
  return status === 'fail' && id.endsWith('-reachable');
}

/** Warnings and skipped checks do not make the result unhealthy. */
export function isHealthy(checks: readonly Check[]): boolean {
  return checks.every(({ status }) => status !== 'fail');
}

/**
 * Returns the failure to fix first, which is the first one along a packet's path. If traffic is being lost, failures that only put traffic
 * at risk are passed over.
 */
export function findFirstFailure<C extends Pick<Check, 'status' | 'traffic'>>(
  checks: readonly C[],
): C | undefined {
  const failures = checks.filter(({ status }) => status === 'fail');
  const hasLoss = failures.some(({ traffic }) => traffic?.state === 'lost');
  return failures.find(({ traffic }) => !hasLoss || traffic?.state !== 'at-risk');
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
  /** Lists the errors and warnings from validating the site file. */
  readonly findings: readonly FileFinding[];
  readonly observed: ObservedState;
  /** Holds the results of the pings that each BIG-IP sent, by BIG-IP name. */
  readonly pings: ReadonlyMap<string, BigipPingResults>;
  /** The time of the observations, in ISO 8601 format. */
  readonly takenAt: string;
}

/** The input of every check: the observations, and the `results` object in which the check records what it finds. */
export interface CheckContext extends Observations {
  readonly results: CheckResults;
  /** Null if the leases could not be read. */
  readonly leases: readonly Lease[] | null;
  readonly trafficByBigip: SiteTraffic;
}

export interface CheckContextWithLeases extends CheckContext {
  readonly leases: readonly Lease[];
}
