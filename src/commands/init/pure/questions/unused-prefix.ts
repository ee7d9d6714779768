// A prefix without flannel's keys is either a mistake, or the start of a new network. `init` cannot tell which, so it names the
// prefixes that have a network config, and continues.

import { formatEtcdPrefix } from '../../../../core/flannel/snapshot.ts';
import {
  type PrefixSearch,
  suggestIntendedPrefix,
} from '../../../../core/leases/etcd/other-prefixes.ts';
import type { InitFacts } from '../answers.ts';
import type { Question } from './question.ts';

/** Builds the question for `--prefix`, which is asked only if the current prefix has no flannel keys. */
export function buildPrefixQuestion(search: PrefixSearch): Question {
  const { prefix } = search.keys.snapshot;
  const problem = `etcd has no flannel keys under ${formatEtcdPrefix(prefix)}`;
  const advice = suggestIntendedPrefix(search);
  const note =
    advice === null
      ? `${problem} yet. To start a new network, keep this prefix, or enter the one that flanneld will use.`
      : `${problem}. ${advice}\nYou can also enter the prefix below. A prefix without keys starts a new network.`;
  return { id: 'prefix', message: "flannel's key prefix in etcd:", initial: prefix, note };
}

/** Returns the warning for the question about a new network's CIDR, or null if nothing suggests that the prefix is wrong. */
export function warnAboutUnusedPrefix({ etcdState, etcdNetworks = [] }: InitFacts): string | null {
  if (etcdState === null) return null;
  const advice = suggestIntendedPrefix({ keys: etcdState, networks: etcdNetworks });
  const prefix = formatEtcdPrefix(etcdState.snapshot.prefix);
  return (
    advice &&
    `etcd has no network config under ${prefix}, so the site file will describe a new network. ${advice}`
  );
}
