// Collects what is known about a pool member: whether the path to its address works, and whether its port responds. The table lists
// what each observation proves. docs/development/evidence.md has all rules, including those of other files.
//
//   A monitor that connects is up     The path works, and the port answers.
//   A ping or an ICMP monitor passes  The path works. A monitor of another port proves the same.
//   Counters grow in both directions  The path works. A reset is a reply too, so the port may be closed.
//   Counters grow towards the member  If clients try to connect, they get no answer, whatever monitors and pings show.

import { stripRouteDomainAndMask } from '../../model/bigip/addresses.ts';
import type { ClusterView } from '../cluster-view.ts';
import { formatMemberKey, hasAnsweredMonitor, provesPort } from '../member-state.ts';
import type { TrafficOptions } from '../paths/paths.ts';
import { allowsDirectReturn, usesSnat } from './pool-usage.ts';
import type { Member, Pool } from './pools.ts';
import { toCanonicalIP } from './service-index.ts';

export interface MemberEvidence {
  readonly answersOnPort: boolean;
  /** Whether some host replies at the member's address, to a ping or to a monitor. Undefined if that was not tested. */
  readonly answersAtAddress: boolean | undefined;
  /**
   * `suspected`: packets get no answer, but they may not need one. `contradicted`: client packets get no answer, but the member's
   * monitor and the clients of another member do.
   */
  readonly clientLoss: 'certain' | 'suspected' | 'contradicted' | null;
}

export function createEvidenceLookup(traffic: {
  readonly cluster: ClusterView;
  readonly options: TrafficOptions;
}): (member: Member, pool: Pool) => MemberEvidence {
  const { pings } = traffic.options;
  const oneWayByKey = new Map(
    pings?.oneWayMembers?.map((member) => [formatMemberKey(member), member]),
  );
  const findOneWay = (member: Member) =>
    oneWayByKey.size > 0 ? oneWayByKey.get(formatMemberKey(member)) : undefined;

  // Older support bundles may have only `activeMembers`, which lacks the ports.
  const hasReplyingMember = ({ path, members }: Pool) =>
    pings?.replyingPools?.includes(path) ??
    members.some(
      (member) =>
        !findOneWay(member) && pings?.activeMembers?.includes(toCanonicalIP(member.address)),
    );

  const findClientLoss = (member: Member, pool: Pool): MemberEvidence['clientLoss'] => {
    const oneWay = findOneWay(member);
    if (oneWay === undefined || !expectsReplies(member, pool, traffic.cluster)) return null;
    // The counters do not tell requests from resets of idle connections, nor which virtual server a packet came through.
    if (oneWay.hasOnlyOldConnections || pool.virtualServers.some(allowsDirectReturn))
      return 'suspected';
    // Without SNAT, the return path differs from node to node, so another member proves nothing.
    const isContradicted = !usesSnat(pool, 'none') && provesPort(member) && hasReplyingMember(pool);
    return isContradicted ? 'contradicted' : 'certain';
  };

  return (member, pool) => ({
    answersOnPort: provesPort(member),
    answersAtAddress:
      hasAnsweredMonitor(member) || pings?.answers[stripRouteDomainAndMask(member.address)],
    clientLoss: findClientLoss(member, pool),
  });
}

/** A UDP application, such as syslog, may never reply. The Service decides only if no virtual server names the protocol. */
function expectsReplies({ port }: Member, pool: Pool, cluster: ClusterView): boolean {
  const { path, service, virtualServers } = pool;
  const enabledServers = virtualServers.filter(({ isEnabled }) => isEnabled);
  if (enabledServers.length > 0 && enabledServers.every(allowsDirectReturn)) return false;

  const protocols = enabledServers.map(({ protocol }) => protocol);
  if (protocols.includes('udp')) return false;
  if (protocols.length > 0 && protocols.every((protocol) => protocol === 'tcp')) return true;

  const ports = service ? cluster.getServiceDirectory().listPortsNamedByPool(path, service) : [];
  const memberPorts = ports.filter(({ targetPort, nodePort }) =>
    [targetPort, nodePort].includes(port),
  );
  const candidates = memberPorts.length > 0 ? memberPorts : ports;
  if (candidates.length === 0) return usesSnat(pool, 'none');
  return candidates.every(({ protocol }) => protocol !== 'UDP');
}
