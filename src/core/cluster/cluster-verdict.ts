/**
 * Decides between an error and a warning for a cluster that seems unsupported. Conclusive evidence is an error. Weaker evidence is
 * a warning, because a working cluster can still have the annotations or resources of a former CNI plugin.
 */

import { advise } from '../model/advice.ts';
import { CliError, UnsupportedClusterError } from '../model/errors.ts';
import { type Finding, liveWarning } from '../model/finding.ts';
import { explainFailedReading } from '../model/reading.ts';
import type { CniEvidence } from './cni-evidence.ts';

export type UnsupportedClusterVerdict =
  | { readonly isCertain: true; readonly error: CliError }
  /** The cluster may be supported after all, because too few pod IPs are known to identify its CNI plugin. */
  | { readonly isCertain: false; readonly warning: Finding };

export interface UnsupportedClusterTexts {
  /** The plugin's name, as it appears in the middle of a sentence. */
  readonly plugin: string;
  /** The first sentence of the error. It names the CNI plugin, and says whether that plugin is unsupported or needs no routes. */
  readonly summary: string;
  readonly reason: string;
  /** Tells the user what to do instead. */
  readonly alternative: string;
}

/** Builds the error for a cluster that is certainly unsupported. `observation` is a sentence that states the evidence. */
export function rejectCluster(
  { summary, reason, alternative }: UnsupportedClusterTexts,
  observation: string,
): UnsupportedClusterVerdict {
  const message = `${summary} ${observation} ${reason}`;
  return { isCertain: true, error: new UnsupportedClusterError(message, { fix: alternative }) };
}

/** Builds the warning for a cluster that may be unsupported. `observation` is a sentence that states the evidence. */
export function warnAboutCluster(
  { plugin, reason, alternative }: UnsupportedClusterTexts,
  observation: string,
  evidence: CniEvidence,
): UnsupportedClusterVerdict {
  const message = `This cluster may use ${plugin}. ${observation} ${reason} flannel-bigip found too few pod IPs to be sure.`;
  const fix = [
    'To identify the CNI plugin, flannel-bigip needs the IPs of five pods that back Services, on at least two nodes.',
    adviseHowToGetPodIps(evidence),
    `The following advice applies only if the cluster does use ${plugin}. ${alternative}`,
  ].join(' ');
  const warning = { ...liveWarning('network-differs', undefined, message, fix), place: 'nodes' };
  return { isCertain: false, warning };
}

function adviseHowToGetPodIps({ isNodeList, pods }: CniEvidence): string {
  if (isNodeList) return 'Add the EndpointSlices of all namespaces to the node list file.';
  const whyUnread = explainFailedReading(pods);
  return whyUnread !== null
    ? `Those IPs come from EndpointSlices, which were not read: ${whyUnread}.`
    : 'Run the command again when more pods are running.';
}

/** Appends the warning "This cluster may use ..." and its fix to an error, because an unsupported CNI plugin may be the cause. */
export function addClusterWarning(error: CliError, warning: Finding): CliError {
  const warningFix = warning.fix ?? '';
  const fix = error.fix === undefined ? warningFix : advise`${error.fix}\n${warningFix}`;
  return new CliError(`${error.message} ${warning.message}`, { exit: error.exit, fix });
}
