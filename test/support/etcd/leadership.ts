import { waitUntil } from '../wait.ts';
import type { Etcd, EtcdMember } from './server.ts';

interface MemberStatus {
  readonly Endpoint: string;
  /** `leader` is missing while the member knows of no leader. */
  readonly Status: { readonly leader?: string; readonly header: { readonly member_id: string } };
}

function readStatuses(etcd: Etcd): readonly MemberStatus[] {
  const json = etcd.etcdctl(3, 'endpoint', 'status', '-w', 'json');
  // The IDs have 64 bits, so they would be rounded if they were parsed as numbers.
  return JSON.parse(json.replace(/"(leader|member_id)":(\d+)/g, '"$1":"$2"'));
}

/** Returns the role of each member, once all members agree on a leader. Which member wins an election is a matter of chance. */
export function waitForLeader(etcd: Etcd) {
  return waitUntil('all members to agree on a leader', () => {
    const statuses = readStatuses(etcd);
    const leaderIds = new Set(statuses.map(({ Status }) => Status.leader));
    if (statuses.length < etcd.members.length || leaderIds.size > 1) return null;

    const leaderStatus = statuses.find(({ Status }) => Status.leader === Status.header.member_id);
    const leader = etcd.members.find(({ endpoint }) => endpoint === leaderStatus?.Endpoint);
    const followers = etcd.members.filter((member) => member !== leader);
    return leader && { leader, followers: followers as [EtcdMember, EtcdMember] };
  });
}

export function moveLeader(etcd: Etcd, { endpoint }: EtcdMember): void {
  const status = readStatuses(etcd).find(({ Endpoint }) => Endpoint === endpoint);
  etcd.etcdctl(3, 'move-leader', BigInt(status?.Status.header.member_id ?? 0).toString(16));
}
