// Some values are valid in themselves, but cause an error in another part of the site file. A prompt rejects such a value at once. A
// non-interactive run reports the problem with the finished file instead.

import { findBackendKeys } from '../../../../core/flannel/backends.ts';
import {
  explainTunnelNeedsStatedBackend,
  STATE_VXLAN_ADVICE,
} from '../../../../core/flannel/default-backend.ts';
import { isVxlan } from '../../../../core/flannel/network-config.ts';
import { adaptRangeFindingToLeases } from '../../../../core/leases/site-range.ts';
import { type Answers, buildSiteDraft, type InitFacts } from '../answers.ts';
import { keepRangeAroundEnclosedSubnets } from '../existing/enclosed-subnets.ts';
import { describePodCidrConflict } from '../pod-cidr-conflict.ts';
import { findSelfIpProblem } from '../self-ip-problems.ts';
import { formatFindingWithFix, parseDraftNetworkConfig, validateDraft } from '../site-draft.ts';
import type { Question } from './question.ts';

/** Returns the error that a BIG-IP's mode, self IP or subnet would cause. Returns null if there is none, and for all other prompts. */
export function findAnswerConflict(
  { id, initial }: Question,
  input: string,
  answers: Answers,
  facts: InitFacts,
): string | null {
  if (id.endsWith('.mode')) return input === 'vxlan' ? findVxlanModeError(answers, facts) : null;
  if (id.endsWith('.selfIP') && input !== '' && !answers.has(id.replace('selfIP', 'subnet'))) {
    const range = facts.cluster && parseDraftNetworkConfig(buildSiteDraft(answers, facts))?.ipv4;
    return range ? findSelfIpProblem(input, range) : null;
  }
  if (!/\.(subnet|ipv6Subnet)$/.test(id) || initial === undefined) return null;

  const findError = (subnet: string) => findSubnetError(new Map(answers).set(id, subnet), facts);
  const error = findError(input);
  // If the suggested subnet fails too, perhaps no subnet works. Rejecting the input would then leave no way to continue.
  if (error === null || findError(initial) !== null) return null;
  return `${error} The subnet ${initial} is usable.`;
}

function findVxlanModeError(answers: Answers, facts: InitFacts): string | null {
  const draft = buildSiteDraft(answers, facts);
  const config = parseDraftNetworkConfig(draft);
  const reject = (requirement: string) =>
    `VXLAN mode requires ${requirement}. Choose static routes.`;

  if ((draft.cni ?? 'flannel') !== 'flannel')
    return reject(`flannel, but this cluster uses ${draft.cni}`);
  // The review of the site file reports a misspelt backend, with which no mode works.
  if (config === null || findBackendKeys(config.backendType) === undefined) return null;
  if (config.usesDefaultBackend)
    return `${explainTunnelNeedsStatedBackend(config)} ${STATE_VXLAN_ADVICE} Otherwise, choose static routes.`;
  if (!isVxlan(config))
    return reject(`flannel's vxlan backend, but the backend is ${config.backendType}`);
  if (config.ipv4 === null) return reject('an IPv4 pod network');
  const isDualStackInKubernetes = config.ipv6 !== null && facts.cluster !== null;
  return isDualStackInKubernetes
    ? reject('an IPv4-only pod network if the leases are in Kubernetes')
    : null;
}

/** Returns the error message if flannel or Kubernetes could give a BIG-IP's subnet to a node, otherwise null. */
export function findSubnetError(answers: Answers, facts: InitFacts): string | null {
  const { draft } = keepRangeAroundEnclosedSubnets(buildSiteDraft(answers, facts), facts);
  if (facts.cluster) return describePodCidrConflict(draft.bigips.at(-1) ?? {}, facts);

  const { findings, parsedSite: site } = validateDraft(draft);
  const finding = findings.find(({ rule }) => rule === 'range-includes-bigip');
  if (finding === undefined) return null;
  if (site === null) return formatFindingWithFix(finding);
  const leases = facts.etcdState?.leases ?? null;
  return formatFindingWithFix(adaptRangeFindingToLeases(finding, site, leases).finding);
}
