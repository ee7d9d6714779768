/**
 * Turns the evidence that a cluster is unsupported into the verdict that every command follows. Conclusive evidence
 * rejects the cluster. Any other evidence only warns, because it may be a leftover on a working site.
 */
import { advise } from '../model/advice.ts';
import { CliError, UnsupportedClusterError } from '../model/errors.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import type { CniEvidence } from './cni-evidence.ts';

export type UnsupportedClusterVerdict =
  | { readonly isCertain: true; readonly error: CliError }
  /** More pod IPs could still show that a supported plugin allocates them. */
  | { readonly isCertain: false; readonly warning: Finding };

export interface UnsupportedClusterTexts {
  /** The plugin's name, as it appears in the middle of a sentence. */
  readonly plugin: string;
  /** Names the plugin, and says whether it is unsupported or needs no routes. */
  readonly summary: string;
  readonly reason: string;
  /** Tells the user what to do instead. */
  readonly alternative: string;
}

/** @param observation a sentence that states what was found */
export function rejectCluster(
  { summary, reason, alternative }: UnsupportedClusterTexts,
  observation: string,
): UnsupportedClusterVerdict {
  const message = `${summary} ${observation} ${reason}`;
  return { isCertain: true, error: new UnsupportedClusterError(message, { fix: alternative }) };
}

/** @param observation a sentence that states what was found */
export function warnAboutCluster(
  { plugin, reason, alternative }: UnsupportedClusterTexts,
  observation: string,
  evidence: CniEvidence,
): UnsupportedClusterVerdict {
  const message = `This cluster may use ${plugin}. ${observation} ${reason} Too few pod IPs are known to confirm this.`;
  const fix = [
    'The IPs of five pods behind Services, on at least two nodes, would settle this.',
    suggestPodIpSource(evidence),
    `The following advice applies only if the pod IPs confirm ${plugin}. ${alternative}`,
  ].join(' ');
  const warning = { ...liveWarning('network-differs', undefined, message, fix), place: 'nodes' };
  return { isCertain: false, warning };
}

function suggestPodIpSource({ isNodeList, pods }: CniEvidence): string {
  if (isNodeList) return 'Include the EndpointSlices of all namespaces in the node list.';
  return typeof pods === 'string'
    ? 'Make sure that flannel-bigip has permission to list EndpointSlices.'
    : 'Check again when more pods are running.';
}

/** Appends the warning about a possibly unsupported cluster to an error that such a cluster would explain. */
export function addClusterWarning(error: CliError, warning: Finding): CliError {
  const warningFix = warning.fix ?? '';
  const fix = error.advice === undefined ? warningFix : advise`${error.advice}\n${warningFix}`;
  return new CliError(`${error.message} ${warning.message}`, { exit: error.exit, fix });
}
