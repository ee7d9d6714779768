// `init` asks for a BIG-IP's subnet before its self IP. If the tunnel already has a self IP, the proposed subnet rarely contains it, so
// `init` offers the subnet of that self IP instead.

import { listLeasedSubnets } from '../../../../core/allocation/verdict.ts';
import { parseIpv4PodSubnet } from '../../../../core/model/kube-node.ts';
import { BIGIP_KEYS_BY_FAMILY } from '../../../../core/site/read-bigip.ts';
import {
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseAddress,
  parseSubnet,
  type Subnet,
  subnetsOverlap,
} from '../../../../util/net/address.ts';
import type { Answers, InitFacts } from '../answers.ts';
import { findSubnetError } from './answer-conflicts.ts';
import type { Offer, Question } from './question.ts';
import { validateAnswer } from './validate-answer.ts';

/** Offers the subnet of a typed self IP that is outside the BIG-IP's subnet. Returns null for all other input and prompts. */
export function findSubnetOffer(
  question: Question,
  input: string,
  answers: Answers,
  facts: InitFacts,
): Offer | null {
  const selfIP = parseAddress(input);
  if (selfIP === null) return null;
  const keys = BIGIP_KEYS_BY_FAMILY[selfIP.family];
  if (!question.id.endsWith(`.${keys.selfIP}`)) return null;

  const id = question.id.replace(keys.selfIP, keys.subnet);
  const current = parseSubnet(answers.get(id) ?? '');
  if (current === null || containsAddress(current, selfIP.value)) return null;

  const candidate = clearHostBits({ ...current, base: selfIP.value });
  const subnet = formatSubnet(candidate);
  const changedAnswers = new Map(answers).set(id, subnet);
  const isTaken = isSubnetTaken(candidate, facts);
  const obstacle =
    validateAnswer({ ...question, id }, subnet, answers, facts) ??
    (isTaken ? 'That subnet is already taken.' : findRangeObstacle(changedAnswers, facts));
  const error = obstacle
    ? `The self IP is in ${subnet}, which cannot be reserved. ${obstacle}`
    : validateAnswer(question, input, changedAnswers, facts);
  const message = `${input} is outside ${answers.get(id)}. Reserve ${subnet} instead?`;
  return { id, value: subnet, message, declineLabel: 'No, enter another self IP', error };
}

/** `init` keeps a range that includes the subnet only if the BIG-IP has its lease, which `add` can write in an IPv4 network. */
function findRangeObstacle(answers: Answers, facts: InitFacts): string | null {
  const error = findSubnetError(answers, facts);
  const canAddLease = !facts.existing && facts.etcdState?.config?.ipv6 === null;
  if (error === null || !canAddLease) return error;
  return `${error} To keep this self IP, quit, write the lease with the command add --keep-range, and start init again.`;
}

/** A typed subnet may take over the lease of another BIG-IP, but an offer that Enter accepts must not. */
function isSubnetTaken(subnet: Subnet, { etcdState, cluster, flagAnswers }: InitFacts): boolean {
  const subnetFlags = [...flagAnswers].filter(([id]) => /\.(subnet|ipv6Subnet)$/.test(id));
  return [
    ...listLeasedSubnets(etcdState?.leases ?? [], subnet.family),
    ...(cluster?.nodes ?? []).map(parseIpv4PodSubnet),
    ...subnetFlags.map(([, value]) => parseSubnet(value)),
  ].some((taken) => taken && subnetsOverlap(taken, subnet));
}
