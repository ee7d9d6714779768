/**
 * Container Ingress Services (CIS) computes its ARP entries only when it starts, or when a pool member changes, so a corrected annotation
 * needs a restart. This file has the wording for all advice about that restart, and about its price.
 */

import { truncatedList } from '../../util/wording.ts';
import type { CisDeployment } from '../model/cis.ts';
import { CIS_START_WARNING, FIND_CIS_COMMAND } from './advice.ts';
import { getCisBehavior } from './releases.ts';

export interface CisRestart {
  /** Null if the release is unknown. */
  readonly cisVersion: string | null;
  /** The names of the Nodes that have no annotations, and that have or may have published pods. */
  readonly unannotatedNodes: readonly string[];
}

/** For advice that knows neither the release of CIS nor the Nodes. */
export const UNKNOWN_CIS: CisRestart = { cisVersion: null, unannotatedNodes: [] };

/** Returns the release that decides the price of restarting these Deployments: one that may interrupt traffic, if there is one. */
export function selectCostliestRelease(deployments: readonly CisDeployment[]): string | null {
  const mayInterrupt = ({ version }: CisDeployment) =>
    !getCisBehavior(version)?.restartsWithoutOutage;
  return (deployments.find(mayInterrupt) ?? deployments[0])?.version ?? null;
}

/** CIS 1.14.0 and 2.1.1 delete all their entries at startup, and recreate none while one pool member's Node has no annotations. */
export function adviseAnnotatingFirst({ unannotatedNodes }: CisRestart): string {
  const advice =
    'Before the restart, annotate every Node that has a published pod, or CIS may delete all ARP entries.';
  if (unannotatedNodes.length === 0) return advice;
  return `${advice} Not annotated: ${truncatedList(unannotatedNodes)}.`;
}

/** Returns null if the release is known to restart without an interruption. */
export function describeRestartOutage({ cisVersion }: CisRestart): string | null {
  if (getCisBehavior(cisVersion)?.restartsWithoutOutage) return null;
  return 'With CIS before 2.13.1, a restart may interrupt traffic briefly.';
}

/** Returns the sentences that follow any advice to restart a CIS that manages a tunnel. */
export function describeRestartPrice(restart: CisRestart): string {
  return [adviseAnnotatingFirst(restart), describeRestartOutage(restart) ?? []].flat().join(' ');
}

/** Follows the advice to start CIS, for the case that CIS was already running when the Nodes were annotated. */
export function adviseRestartIfPublishing(restart: CisRestart): string {
  return `If CIS already publishes pods on a newly annotated Node, restart it. ${describeRestartPrice(restart)}`;
}

/** Explains how to restart CIS if the name of its Deployment is unknown. It follows a sentence such as "Restart CIS.". */
export function explainHowToRestart(restart: CisRestart): string {
  return `${describeRestartPrice(restart)} ${CIS_START_WARNING} As a cluster administrator, find its Deployment, and restart it:\n  ${FIND_CIS_COMMAND}\n  kubectl -n NAMESPACE rollout restart deployment/NAME`;
}

/** Returns whether a restart may leave an old MAC in the ARP entries, because the release may be unable to modify them. */
export function mayKeepStaleEntries({ cisVersion }: CisRestart): boolean {
  return !getCisBehavior(cisVersion)?.modifiesArpEntries;
}
