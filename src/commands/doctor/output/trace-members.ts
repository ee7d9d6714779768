import { appendPort } from '../../../core/model/bigip/addresses.ts';
import type { MemberProblem } from '../../../core/traffic/pools/member-service.ts';
import type { Traffic } from '../../../core/traffic/traffic.ts';
import type { Style } from '../../../io/output/terminal/style.ts';
import { groupBy } from '../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import { findReplyOnDownPath, type MemberHop } from '../pure/trace/hops.ts';
import type { TracedPool } from '../pure/trace/traced-pools.ts';
import type { DisplayedStatus } from './displayed-status.ts';
import type { Hop } from './trace-hop.ts';

type LabelledMember = MemberHop & { readonly stateLabel: string };

/** How many members with the same problem, or without one, get a line of their own. */
const MAX_LISTED_MEMBERS = 3;

const STATUSES_WORST_FIRST: readonly DisplayedStatus[] = ['fail', 'warn', 'skip', 'pass'];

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
  ping: 'path verified by ping',
  http: 'path verified by an HTTP response',
};

const MEMBER_PROBLEM_LABELS: Record<MemberProblem, string> = {
  'no-path': 'No path to the node',
  'node-silent': 'The pods on the node fail their monitors or pings',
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
  'unused-node-port': 'No Service has the node port',
  disabled: 'Gets no new clients',
};

/** Lists the worst members first. A large group of healthy members is one line, and other large groups are cut short. */
export function listMemberHops(
  hops: readonly MemberHop[],
  { application, traffic }: TracedPool,
  style: Style,
): Hop[] {
  const members = hops.map((hop, index) => ({
    ...hop,
    stateLabel: application.members[index]?.member.unknownState ?? MEMBER_STATE_LABELS[hop.state],
  }));
  const getRank = (member: MemberHop) => STATUSES_WORST_FIRST.indexOf(getMemberStatus(member));
  const groups = groupBy(
    members.toSorted((a, b) => getRank(a) - getRank(b)),
    (member) => `${getMemberStatus(member)} ${describeMemberProblem(member)}`,
  );
  return [...groups.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined || group.length <= MAX_LISTED_MEMBERS)
      return group.map((member) => describeMember(member, traffic, style));

    const status = getMemberStatus(first);
    if (first.problem === null)
      return [{ status, label: 'Members', text: summarizeMembers(group) }];
    const text = `${group.length - 1} more with the same problem${describeNodes(group.slice(1))}`;
    return [describeMember(first, traffic, style), { status, label: 'Members', text }];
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

function describeMember(member: LabelledMember, traffic: Traffic, { unicode }: Style): Hop {
  const { address, port, stateLabel, path, node, pod } = member;
  const endpoint = appendPort(address, port);
  const problem = describeMemberProblem(member);
  const reply = findReplyOnDownPath(member, traffic);
  const { cluster } = traffic;
  const subnetOwner = cluster.hasBorrowedAddress(member) ? cluster.findLease(address)?.name : null;
  const steps = [
    path && `${PATH_LABELS[reply ?? path.state]}${path.via[0] ? ` via ${path.via[0]}` : ''}`,
    subnetOwner ? `node ${subnetOwner} (has the subnet)` : null,
    node && `node ${node.name}${node.ready === false ? ' (NotReady)' : ''}`,
    pod && `pod ${pod.name ? `${pod.name} ` : ''}${pod.ready ? 'ready' : 'not ready'}`,
  ].filter((step) => step !== null);
  return {
    status: getMemberStatus(member),
    label: 'Member',
    text: `${endpoint} (${stateLabel})${problem === null ? '' : `. ${problem}`}`,
    ...(steps.length > 0 && { detail: steps.join(unicode ? ' → ' : ' -> ') }),
  };
}

function summarizeMembers(members: readonly LabelledMember[]): string {
  const states = [...groupBy(members, ({ stateLabel }) => stateLabel)].map(
    ([label, group]) => `${label}: ${group.length}`,
  );
  const place = members[0]?.kind === 'foreign' ? ' outside this cluster' : describeNodes(members);
  return `${pluralize(members.length, 'member')}${place} (${states.join(', ')})`;
}

function describeNodes(members: readonly MemberHop[]): string {
  const nodes = new Set(members.flatMap(({ node }) => node?.name ?? []));
  return nodes.size > 0 ? ` on ${truncatedList([...nodes])}` : '';
}
