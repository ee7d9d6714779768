// Describes the hops of a traced pool. The JSON output of `doctor trace` has these fields, so they must not be renamed.

import { isMarkedUp, type MemberState } from '../../../../core/traffic/member-state.ts';
import type { AddressPath } from '../../../../core/traffic/paths/address-paths.ts';
import type { PathState } from '../../../../core/traffic/paths/path-state.ts';
import type { SubnetPath } from '../../../../core/traffic/paths/paths.ts';
import type {
  MemberProblem,
  MemberService,
} from '../../../../core/traffic/pools/member-service.ts';
import type { MemberKind } from '../../../../core/traffic/pools/pool-ownership.ts';
import type { PoolFrontend } from '../../../../core/traffic/pools/pool-usage.ts';
import type { Member } from '../../../../core/traffic/pools/pools.ts';
import { toCanonicalIP } from '../../../../core/traffic/pools/service-index.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { findPingAnswer } from '../causes/silent-targets.ts';
import { describePoolProblem, nameNodeOfMember } from '../report/application-wording.ts';
import type { TracedPool } from './traced-pools.ts';

export interface PoolHops {
  readonly bigip: string;
  readonly pool: string;
  readonly virtualServers: readonly VirtualServerHop[];
  /** The virtual servers that may select the pool, if none is known to. */
  readonly possibleVirtualServers: readonly string[];
  /** The iRules of all these virtual servers. Their code is not checked. */
  readonly iRules: readonly string[];
  readonly service: string | null;
  readonly services: readonly string[];
  /** The pods of the Service. Null if they are unknown. */
  readonly pods: { readonly ready: number; readonly total: number } | null;
  readonly serving: number;
  readonly loss: TracedPool['application']['loss'];
  readonly problem: TracedPool['application']['problem'];
  readonly message: string | null;
  readonly members: readonly MemberHop[];
}

export interface VirtualServerHop {
  readonly name: string;
  readonly destination: string | null;
  readonly enabled: boolean;
  readonly snat: PoolFrontend['snat'];
}

export interface MemberHop {
  readonly address: string;
  readonly port: number | null;
  readonly kind: MemberKind;
  readonly state: MemberState;
  readonly serving: boolean;
  readonly losesTraffic: boolean;
  readonly problem: MemberProblem | null;
  /** Null if the member is on no known node of this cluster. `via` lists the full paths of the BIG-IP objects that packets use. */
  readonly path: { readonly state: PathState; readonly via: readonly string[] } | null;
  readonly node: { readonly name: string; readonly ready: boolean | null } | null;
  /** Null if no EndpointSlice lists the member. The name is null if the pod is not among those that were read. */
  readonly pod: { readonly name: string | null; readonly ready: boolean } | null;
}

export function describeHops({
  application,
  traffic,
  virtualServers,
  possibleServers,
}: TracedPool): PoolHops {
  const { pool, pods, servingCount, loss, problem, members } = application;
  return {
    bigip: traffic.bigip.name,
    pool: pool.path,
    virtualServers: virtualServers.map(({ path, destination, isEnabled, snat }) => ({
      name: path,
      destination: destination ?? null,
      enabled: isEnabled,
      snat,
    })),
    possibleVirtualServers: possibleServers.map(({ path }) => path),
    iRules: [
      ...new Set([...virtualServers, ...possibleServers].flatMap(({ rules }) => rules ?? [])),
    ],
    service: pool.service?.name ?? null,
    services: pool.services,
    pods: pods && { ready: pods.filter(({ isReady }) => isReady).length, total: pods.length },
    serving: servingCount,
    loss,
    problem,
    message: describePoolProblem(application, traffic),
    members: members.map((member) => describeMember(member, traffic)),
  };
}

function describeMember(
  { member, isServing, losesTraffic, problem }: MemberService,
  traffic: Traffic,
): MemberHop {
  const { address, port, kind, state, node, endpoint } = member;
  const { cluster } = traffic;
  const ip = toCanonicalIP(address);
  const podName = cluster.findPod(ip)?.name ?? null;
  const hasPod = endpoint !== 'unknown' && endpoint !== 'stale';
  return {
    address,
    port: port ?? null,
    kind,
    state,
    serving: isServing,
    losesTraffic,
    problem,
    path: describePath(member, traffic),
    node:
      node === null
        ? null
        : {
            name: nameNodeOfMember(member, traffic),
            ready: cluster.isNodeReady(cluster.findBorrowingNode(ip) ?? node),
          },
    pod: hasPod ? { name: podName, ready: endpoint !== 'not-ready' } : null,
  };
}

function describePath(member: Member, traffic: Traffic): MemberHop['path'] {
  const path = findMemberPath(member, traffic);
  if (path === undefined) return null;
  if (!('viaObjects' in path))
    return { state: path.state, via: path.egress ? [path.egress.entry.object.path] : [] };

  // Only the pod's own reply verifies the path to a borrowed address.
  const isUntested =
    path.state === 'verified' &&
    traffic.cluster.hasBorrowedAddress(member) &&
    !isMarkedUp(member) &&
    findReply([member], traffic) === null;
  return { state: isUntested ? 'routed' : path.state, via: path.viaObjects };
}

/** A path counts as `down` if all its members fail their monitors. Returns what has come back over such a path nevertheless. */
export function findReplyOnDownPath(member: MemberHop, traffic: Traffic): 'http' | 'ping' | null {
  const path = findMemberPath(member, traffic);
  if (path?.state !== 'down' || path.cause === 'no-path') return null;
  if ('routeDoubt' in path && path.routeDoubt !== null) return null;
  if (traffic.cluster.hasBorrowedAddress(member))
    return findReply(
      path.members.filter(({ address }) => address === member.address),
      traffic,
    );
  return findReply(path.members, traffic) ?? (path.evidence.proof === 'pings' ? 'ping' : null);
}

function findReply(members: readonly Member[], traffic: Traffic): 'http' | 'ping' | null {
  if (members.some((member) => traffic.findHttpStatus(member) !== null)) return 'http';
  const answersPings = ({ address }: Member) => findPingAnswer(toCanonicalIP(address), traffic);
  return members.some(answersPings) ? 'ping' : null;
}

function findMemberPath(
  { kind, address }: Pick<Member, 'kind' | 'address'>,
  traffic: Traffic,
): AddressPath | SubnetPath | undefined {
  const ip = toCanonicalIP(address);
  if (kind === 'node') return traffic.addressPaths.find((path) => path.address === ip);
  return kind === 'pod' ? traffic.findPath(ip) : undefined;
}
