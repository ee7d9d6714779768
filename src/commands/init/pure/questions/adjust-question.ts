// Adapts the questions of `init` to runs that are driven by flags instead of prompts.

import { describeConfigLimit } from '../../../../core/flannel/exceeded-limits.ts';
import { findNestedNetwork } from '../../../../core/leases/etcd/nested-network.ts';
import {
  type PrefixSearch,
  suggestIntendedPrefix,
} from '../../../../core/leases/etcd/other-prefixes.ts';
import { CliError } from '../../../../core/model/errors.ts';
import type { Answers, InitFacts } from '../answers.ts';
import type { Question } from './question.ts';

/**
 * Skips the prompt "Add another BIG-IP?" if flags already list the BIG-IPs. If the flags omit the HA peer of one of them, an
 * interactive run still offers to add that peer, and a non-interactive run warns about it.
 *
 * @param firstNewIndex the index of the first BIG-IP that this run adds
 */
export function skipAddBigipPromptIfFlagsListBigips(
  question: Question,
  flagAnswers: Answers,
  isInteractive: boolean,
  firstNewIndex: number,
): Question {
  if (!/^bigips\.\d+$/.test(question.id)) return question;
  const { note: haPeerNote, ...questionWithoutNote } = question;
  // A flag describes the next BIG-IP, which may be the HA peer, so do not report the peer as missing.
  if (flagAnswers.has(question.id)) return questionWithoutNote;

  const hasUndeclaredPeer = haPeerNote !== undefined;
  if (hasUndeclaredPeer && isInteractive) return question;

  const hasBigipFlags = flagAnswers.has(`bigips.${firstNewIndex}`);
  return {
    ...questionWithoutNote,
    ...(hasUndeclaredPeer
      ? { warning: `${haPeerNote} Add the peer with another --bigip flag.` }
      : {}),
    initial: hasUndeclaredPeer || hasBigipFlags ? 'none' : question.initial,
    ...(hasBigipFlags && { isSettled: true }),
  };
}

/** Adds a warning if a non-interactive run would use a cluster CIDR that was inferred from node subnets. */
export function addInferredNetworkWarning(
  question: Question,
  { cluster, flagAnswers }: InitFacts,
): Question {
  const { id, initial, isGuess, note } = question;
  const isInferred = id === 'network' && cluster && initial && !isGuess && !note;
  if (!isInferred || flagAnswers.has(id)) return question;

  const warning = `Inferred the cluster CIDR ${initial} from the node subnets. Use --network to override it.`;
  return { ...question, warning };
}

/**
 * Makes an `init` prompt accept its default without asking, for `init --from-live`. Only BIG-IPs
 * that already have a lease in etcd are imported.
 *
 * @throws CliError if etcd has no valid network config
 */
export function acceptDefaultForLiveImport(
  question: Question,
  { etcd, etcdState, etcdNetworks = [] }: InitFacts,
): Question {
  if (etcdState !== null && etcdState.config === null)
    throw createNoConfigError({ keys: etcdState, networks: etcdNetworks }, etcd);
  const initial = question.initial === 'new' ? 'none' : question.initial;
  return { ...question, initial, isSettled: true, note: undefined };
}

function createNoConfigError(search: PrefixSearch, { endpoints }: InitFacts['etcd']): CliError {
  const { keys } = search;
  const { config, prefix } = keys.snapshot;
  const exceededLimit = describeConfigLimit({ config });
  if (exceededLimit !== null) return new CliError(`Nothing to import. ${exceededLimit}`);

  const etcd = endpoints === undefined ? 'etcd' : `etcd at ${endpoints.join(', ')}`;
  const message =
    config === null
      ? `Nothing to import. ${etcd} has no flannel network config under ${prefix}.`
      : `Nothing to import. flannel rejects the network config at ${config.key} in etcd.`;
  const fix =
    findNestedNetwork(keys)?.fix ??
    suggestIntendedPrefix(search) ??
    'Check --prefix and --etcd-api, or omit --from-live.';
  return new CliError(message, { fix });
}
