import type { Diagnosis } from '../../doctor/diagnose.ts';
import {
  describeHops,
  type MemberHop,
  type PoolHops,
  type VirtualServerHop,
} from '../../doctor/trace/hops.ts';
import type { Trace } from '../../doctor/trace/trace.ts';
import type { MemberProblem } from '../../traffic/member-service.ts';
import { groupBy } from '../../util/group-by.ts';
import { pluralize, truncatedList } from '../../util/wording.ts';
import { escapeUnprintable, type Style } from '../terminal/style.ts';
import { displayWidth, wrapAfterLabel, wrapLine } from '../terminal/width.ts';
import type { DisplayedStatus } from './displayed-status.ts';
import { formatCheckDetails, formatScope, formatStatusMarker } from './text.ts';

interface Hop {
  readonly status: DisplayedStatus;
  readonly label: string;
  readonly text: string;
  /** A second line, which follows a member to its pod. */
  readonly detail?: string;
}

const LABEL_WIDTH = 'Virtual server'.length;

/** How many members with the same problem, or without one, get a line of their own. */
const MAX_LISTED_MEMBERS = 3;

const STATUSES_WORST_FIRST: readonly DisplayedStatus[] = ['fail', 'warn', 'skip', 'pass'];

const SNAT_LABELS = { automap: 'Automap', pool: 'SNAT pool', none: 'None' };

const MEMBER_STATE_LABELS: Record<MemberHop['state'], string> = {
  up: 'up',
  down: 'down',
  checking: 'being checked',
  disabled: 'disabled',
  'forced-offline': 'forced offline',
  unmonitored: 'no monitor',
};

const PATH_LABELS = {
  verified: 'path verified',
  routed: 'path untested',
  down: 'path down',
  unknown: 'path unknown',
};

const MEMBER_PROBLEM_LABELS: Record<MemberProblem, string> = {
  'no-path': 'No path to the node',
  'node-silent': 'Nothing responds on the node',
  obstructed: 'Cut off by a failed check',
  'one-way': 'Replies do not return',
  misplaced: 'In another route domain',
  'monitor-down': 'The health monitor fails',
  stale: 'No pod of a Service has the address',
  'other-service': 'The pod belongs to another Service',
  'wrong-port': 'The Service uses another port',
  'not-ready': 'The pod is not ready',
  'node-not-ready': 'The node is NotReady',
  'closed-node-port': 'The node port is closed (no ready pod, or externalTrafficPolicy: Local)',
  disabled: 'Gets no new clients',
};

/** Formats the output of `doctor trace`: the hops of each pool, the checks that explain a problem, and the verdict on the last line. */
export function formatTrace(trace: Trace, diagnosis: Diagnosis, style: Style): string {
  const { colour } = style;
  const formatSentence = (text: string) => wrapLine(escapeUnprintable(text), style, 2);
  const verdict = (trace.ok ? colour.green : colour.red)(formatSentence(trace.message));

  const parts = [
    formatScope(diagnosis, style),
    ...trace.pools.map((pool) => formatPool(describeHops(pool), trace.ok, style)),
    ...trace.causes.map((check) => formatCheckDetails(check, style, 'Failed check')),
    [...trace.notes.map(formatSentence), verdict].join('\n'),
  ];
  return parts.filter((part) => part !== '').join('\n\n');
}

function formatPool(pool: PoolHops, isTraceOk: boolean, style: Style): string {
  const hops = [
    ...listVirtualServerHops(pool, isTraceOk),
    ...listSnatHops(pool),
    describePool(pool, isTraceOk),
    ...listMemberHops(pool.members, style),
    describeService(pool),
  ];
  const title = escapeUnprintable(`${pool.service ?? pool.pool} on ${pool.bigip}`);
  return [style.colour.bold(title), ...hops.flatMap((hop) => formatHop(hop, style))].join('\n');
}

function formatHop({ status, label, text, detail }: Hop, style: Style): string[] {
  const prefix = `  ${formatStatusMarker(status, style)} ${label.padEnd(LABEL_WIDTH)}  `;
  const line = wrapAfterLabel(prefix, escapeUnprintable(text), style);
  if (detail === undefined) return [line];
  return [line, wrapAfterLabel(' '.repeat(displayWidth(prefix)), escapeUnprintable(detail), style)];
}

/** A missing or disabled virtual server is only a warning if clients reach the application through another one. */
function listVirtualServerHops({ virtualServers }: PoolHops, isTraceOk: boolean): Hop[] {
  const label = 'Virtual server';
  const isHarmless = isTraceOk || virtualServers.some(({ enabled }) => enabled);
  const closedStatus = isHarmless ? 'warn' : 'fail';
  if (virtualServers.length === 0)
    return [{ status: closedStatus, label, text: 'None is known to use this pool' }];

  return virtualServers.map((server) => ({
    status: server.enabled ? 'pass' : closedStatus,
    label,
    text: `${nameVirtualServer(server)}${server.enabled ? '' : ' is disabled'}`,
  }));
}

function nameVirtualServer({ name, destination }: VirtualServerHop): string {
  return destination === null ? name : `${name} (${destination})`;
}

function listSnatHops({ virtualServers, members }: PoolHops): Hop[] {
  const isOneWay = members.some(({ problem }) => problem === 'one-way');
  const serversBySnat = groupBy(virtualServers, ({ snat }) => snat);
  return [...serversBySnat].map(([snat, servers]) => {
    const names = truncatedList(servers.map(({ name }) => name));
    const text = `${SNAT_LABELS[snat]}${serversBySnat.size > 1 ? ` on ${names}` : ''}`;
    if (snat !== 'none') return { status: 'pass', label: 'SNAT', text };
    return {
      status: isOneWay ? 'fail' : 'skip',
      label: 'SNAT',
      text: `${text}. The nodes must route replies to clients through the BIG-IP`,
    };
  });
}

function describePool(
  { pool, serving, members, loss, message }: PoolHops,
  isTraceOk: boolean,
): Hop {
  const isBroken = loss !== null || (serving === 0 && !isTraceOk);
  const harmlessStatus = message === null ? 'pass' : 'warn';
  return {
    status: isBroken ? 'fail' : harmlessStatus,
    label: 'Pool',
    text: `${pool}, ${serving}/${members.length} serving${message === null ? '' : `. ${message}`}`,
  };
}

/** Lists the worst members first. A large group of healthy members is one line, and other large groups are cut short. */
function listMemberHops(members: readonly MemberHop[], style: Style): Hop[] {
  const getRank = (member: MemberHop) => STATUSES_WORST_FIRST.indexOf(getMemberStatus(member));
  const groups = groupBy(
    members.toSorted((a, b) => getRank(a) - getRank(b)),
    (member) => `${getMemberStatus(member)} ${describeMemberProblem(member)}`,
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || group.length <= MAX_LISTED_MEMBERS)
      return group.map((member) => describeMember(member, style));

    const status = getMemberStatus(first);
    if (first.problem === null) return [{ status, label: 'Members', text: summarize(group) }];
    const text = `${group.length - 1} more with the same problem${describeNodes(group.slice(1))}`;
    return [describeMember(first, style), { status, label: 'Members', text }];
  });
}

/** A member that gets no clients on purpose, or because its pod is starting or stopping, is neither healthy nor a problem. */
function getMemberStatus({ losesTraffic, problem, serving }: MemberHop): DisplayedStatus {
  if (losesTraffic) return 'fail';
  if (problem === null) return serving ? 'pass' : 'skip';
  return problem === 'disabled' || problem === 'not-ready' ? 'skip' : 'warn';
}

function describeMemberProblem({ kind, problem }: MemberHop): string | null {
  if (kind === 'foreign') return 'Outside this cluster';
  return problem && MEMBER_PROBLEM_LABELS[problem];
}

function describeMember(member: MemberHop, { unicode }: Style): Hop {
  const { address, port, state, path, node, pod } = member;
  const endpoint =
    port === null ? address : `${address}${address.includes(':') ? '.' : ':'}${port}`;
  const problem = describeMemberProblem(member);
  const steps = [
    path && `${PATH_LABELS[path.state]}${path.via[0] ? ` via ${path.via[0]}` : ''}`,
    node && `node ${node.name}${node.ready === false ? ' (NotReady)' : ''}`,
    pod && `pod ${pod.name ? `${pod.name} ` : ''}${pod.ready ? 'ready' : 'not ready'}`,
  ].filter((step) => step !== null);
  return {
    status: getMemberStatus(member),
    label: 'Member',
    text: `${endpoint} (${MEMBER_STATE_LABELS[state]})${problem === null ? '' : `. ${problem}`}`,
    ...(steps.length > 0 && { detail: steps.join(unicode ? ' → ' : ' -> ') }),
  };
}

function summarize(members: readonly MemberHop[]): string {
  const states = [...groupBy(members, ({ state }) => state)].map(
    ([state, group]) => `${MEMBER_STATE_LABELS[state]}: ${group.length}`,
  );
  const place = members[0]?.kind === 'foreign' ? ' outside this cluster' : describeNodes(members);
  return `${pluralize(members.length, 'member')}${place} (${states.join(', ')})`;
}

function describeNodes(members: readonly MemberHop[]): string {
  const nodes = new Set(members.flatMap(({ node }) => node?.name ?? []));
  return nodes.size > 0 ? ` on ${truncatedList([...nodes])}` : '';
}

function describeService({ service, pods }: PoolHops): Hop {
  const label = 'Service';
  if (service === null) return { status: 'skip', label, text: 'Unknown' };
  if (pods === null) return { status: 'skip', label, text: `${service}. Its pods were not read` };
  const text = `${service}, ${pods.ready}/${pods.total} pods ready`;
  return { status: pods.ready > 0 ? 'pass' : 'warn', label, text };
}
