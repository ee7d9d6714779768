/** The situations in which a report need not name a failing application, although the observations differ from a working site's. */

import type { ClientError } from './requests.ts';
import { findNodeOfAddress, isPodAddress, type World, type WorldApplication } from './world.ts';

interface FailingApplication {
  readonly world: World;
  readonly application: WorldApplication;
  readonly errors: readonly ClientError[];
}

const EXEMPTIONS: Record<string, (failing: FailingApplication) => boolean> = {
  /** The BIG-IP has nothing of the application, and only a ConfigMap, which `doctor` does not read, asks for it. */
  'never published from a ConfigMap': ({ world, application }) =>
    !application.isDeployed && world.setup.publishing === 'config-map',

  /** The application may be published on another BIG-IP. */
  'never published by a CIS with a DNS alias': ({ world, application }) =>
    !application.isDeployed && world.setup.hasBigipAlias,

  /** Neither the pool's name nor any of its members appears in the cluster, so the pool looks like another owner's. */
  'manual pool without a trace in the cluster': ({ world, application }) =>
    !application.isManagedByCis &&
    !hasCurrentMember(world, application) &&
    application.members.every(({ port }) => port !== application.nodePort),

  /** The pool looks like that of a cluster with the same manifests. */
  'shared pool with only the other cluster left': ({ world, application }) =>
    application.sharedWith === 'other-cluster' && !hasCurrentMember(world, application),

  /** `doctor` does not read the code of an iRule, so nothing connects the virtual server with the pool. */
  'disabled virtual server with an iRule': ({ application }) =>
    application.isSelectedByIrule && !application.isEnabled,

  /** Nothing declares which Services belong in a manually created pool. */
  'manual pool with a pod of another Service': ({ application, errors }) =>
    !application.isManagedByCis && errors.every((error) => error === 'other-service'),

  /** The pod's counters stand still, like those of any idle pod. A node port also responds through the other pods. */
  'hung pod without its own monitor': ({ world, application, errors }) =>
    !hasPodMonitor(application) &&
    listPodsBehindPool(world, application).some(({ state }) => state === 'hung') &&
    errors.every((error) => error === 'pod-not-listening'),

  /** This lasts until Kubernetes notices the dead node, usually within a minute. */
  'dead node that is still Ready, without a pod monitor': ({ world, application, errors }) =>
    !hasPodMonitor(application) &&
    world.nodes.some(({ isReady, isRunning }) => isReady && !isRunning) &&
    errors.every((error) => error === 'node-dead'),
};

function hasCurrentMember(world: World, { members, pods }: WorldApplication): boolean {
  return members.some(({ address }) =>
    isPodAddress(address)
      ? pods.some(({ ip }) => ip === address)
      : findNodeOfAddress(world, address) !== undefined,
  );
}

/** A pool may also hold the pod of another application. */
function listPodsBehindPool({ applications }: World, { pods, members }: WorldApplication) {
  const memberPods = applications
    .flatMap((application) => application.pods)
    .filter(({ ip }) => members.some(({ address }) => address === ip));
  return [...pods, ...memberPods];
}

function hasPodMonitor({ hasMonitor, exposure }: WorldApplication): boolean {
  return hasMonitor && exposure === 'pods';
}

export function findExemption(failing: FailingApplication): string | undefined {
  return Object.entries(EXEMPTIONS).find(([, applies]) => applies(failing))?.[0];
}
