/** Says what the log of CIS showed, and what to do next. */

import { FIND_CIS_COMMAND } from '../../../../core/cis/advice.ts';
import { formatDeploymentName } from '../../../../core/cis/deployment.ts';
import {
  describeRestartPrice,
  selectCostliestRelease,
  UNKNOWN_CIS,
} from '../../../../core/cis/restart.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import { escapeUnprintable } from '../../../../util/printable.ts';
import { formatNamespaceCommand, formatObjectCommand } from './kubectl-command.ts';
import { warnOfRejectedDeclaration } from './rejected-declaration.ts';

export const LOG_WITHOUT_ERRORS = 'The last lines of the log of CIS have no error.';

const OUTSIDE_ENDPOINT_WARNING =
  'If a published Service has an endpoint outside the cluster, CIS may delete all ARP entries too.';

export function quoteLog(lines: readonly string[]): string {
  return lines.length === 0
    ? ''
    : `CIS logged these errors, which may be outdated or unrelated: ${lines.map(quoteCisText).join(', ')}.`;
}

export function quoteCisText(text: string): string {
  return `"${escapeUnprintable(text.trim())}"`;
}

export function recommendReadingLog(instances: readonly CisDeployment[]): string {
  const commands = instances.map((cis) =>
    formatObjectCommand('logs', 'deployment', formatDeploymentName(cis)),
  );
  return commands.length > 0
    ? `Read the log of CIS:${commands.join('')}`
    : `Find the Deployment of CIS, and read its log:\n  ${FIND_CIS_COMMAND}\n  kubectl -n NAMESPACE logs deployment/NAME`;
}

/** @param namedVersion the release of CIS that the user has named, if any */
export function recommendRestart(
  instances: readonly CisDeployment[],
  namedVersion: string | null,
  instruction = 'To make CIS read all resources and pods again, restart it',
): string {
  const commands = instances.map((cis) =>
    formatNamespaceCommand(
      formatDeploymentName(cis),
      'rollout',
      'restart',
      `deployment/${cis.name}`,
    ),
  );
  const advice = `${instruction}:${commands.join('')}`;
  const instancesWithTunnel = instances.filter(({ tunnel }) => tunnel !== null);
  if (instancesWithTunnel.length === 0) return advice;

  const cisVersion = namedVersion ?? selectCostliestRelease(instancesWithTunnel);
  const declarationWarning = warnOfRejectedDeclaration(instancesWithTunnel, namedVersion);
  return `${advice}\n${describeRestartPrice({ ...UNKNOWN_CIS, cisVersion })} ${OUTSIDE_ENDPOINT_WARNING}${declarationWarning}`;
}
