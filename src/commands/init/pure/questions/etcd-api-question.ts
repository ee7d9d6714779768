// etcd's v2 and v3 APIs have separate stores. `init` has to ask which one flanneld uses if both have flannel's keys, or if neither does.

import { isNodeLease } from '../../../../core/flannel/lease.ts';
import {
  decodeSnapshot,
  formatEtcdPrefix,
  hasFlannelKeys,
  type Snapshot,
} from '../../../../core/flannel/snapshot.ts';
import { pluralize } from '../../../../util/wording.ts';
import type { Question } from './question.ts';

export const ETCD_API_PROMPT = 'Which etcd API version does flanneld use?';

export const FLANNEL_RELEASES = { v3: 'flannel 0.18 and later', v2: 'flannel up to 0.17' };

/** Builds the question for `--etcd-api`. The default is v3, unless only v2 has leases that nodes renew. */
export function buildEtcdApiQuestion(snapshotsByApi: ReadonlyMap<string, Snapshot>): Question {
  const stores = Object.entries(FLANNEL_RELEASES).flatMap(([api, releases]) => {
    const snapshot = snapshotsByApi.get(api);
    if (snapshot === undefined) return [];
    const description = `${api} (${releases}): has ${summarizeKeys(snapshot)}`;
    return [{ api, snapshot, description }];
  });
  const renewedStores = stores.filter(({ snapshot }) => countNodeLeases(snapshot) > 0);
  const likelyApi = renewedStores.length === 1 ? renewedStores[0]?.api : undefined;

  const cause = stores.some(({ snapshot }) => hasFlannelKeys(snapshot))
    ? "Both of etcd's stores, v2 and v3, have flannel keys"
    : "Neither of etcd's stores, v2 and v3, has flannel keys";
  const advice =
    likelyApi === undefined
      ? `Choose v2 for ${FLANNEL_RELEASES.v2}, or v3 for later releases.`
      : `Only ${likelyApi} has node leases with a TTL, so --etcd-api ${likelyApi} is probably right. A lease without TTL shows no running node, because it may be a copy that etcdctl migrate left.`;
  return {
    id: 'etcd-api',
    message: ETCD_API_PROMPT,
    initial: likelyApi ?? 'v3',
    isGuess: true,
    guidance: [`${cause}, so init cannot tell which one flanneld uses. ${advice}`],
    choices: stores.map(({ api, description }) => ({ value: api, name: description })),
  };
}

function countNodeLeases(snapshot: Snapshot): number {
  return decodeSnapshot(snapshot).leases.filter(isNodeLease).length;
}

function summarizeKeys(snapshot: Snapshot): string {
  if (!hasFlannelKeys(snapshot))
    return `no flannel keys under ${formatEtcdPrefix(snapshot.prefix)}`;
  const config = snapshot.config === null ? 'no network config' : 'a network config';
  const nodeCount = countNodeLeases(snapshot);
  const otherCount = decodeSnapshot(snapshot).leases.length - nodeCount;
  return `${config}, ${pluralize(nodeCount, 'node lease')}, ${pluralize(otherCount, 'lease')} without TTL`;
}
