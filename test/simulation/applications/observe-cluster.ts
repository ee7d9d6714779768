/** Derives what Kubernetes reports about the applications, and about Container Ingress Services (CIS). */

import { readCisResource } from '../../../src/core/cis/registry.ts';
import type { CisDeployment } from '../../../src/core/model/cis.ts';
import type { CisResources } from '../../../src/core/model/cis-resource.ts';
import type { ObservedState } from '../../../src/core/model/state.ts';
import { toReading } from '../../support/readings.ts';
import { TUNNEL } from './observe-device.ts';
import {
  formatNodeName,
  isPodReady,
  listServices,
  SERVICE_PORT,
  TARGET_PORT,
  usesCustomResources,
  type World,
  type WorldApplication,
} from './world.ts';

/** The error for each missing permission. The texts differ, so that a test can tell which one a report quotes. */
export const DENIALS = {
  canReadSlices: 'no permission to list EndpointSlices',
  canReadServices: 'no permission to list Services',
  canReadCis: 'no permission to list Deployments',
  canReadResources: 'no permission to list custom resources',
  canPing: 'no permission to ping',
};

export function observeServices(
  world: World,
): Pick<ObservedState, 'pods' | 'serviceSlices' | 'services'> {
  const { applications, setup } = world;
  const services = applications.flatMap((application) => describeServices(world, application));
  const selections = applications.flatMap(listServices).filter(({ pods }) => pods.length > 0);
  const serviceSlices = selections.map(({ name, pods }) => ({
    service: name,
    ports: ['http'],
    targetPorts: [TARGET_PORT],
    ready: pods.filter((pod) => isPodReady(world, pod)).map(({ ip }) => ip),
    notReady: pods.filter((pod) => !isPodReady(world, pod)).map(({ ip }) => ip),
    terminating: pods.filter(({ state }) => state === 'terminating').map(({ ip }) => ip),
    nodeByIP: Object.fromEntries(pods.map(({ ip, node }) => [ip, formatNodeName(node)])),
  }));
  const runningPods = selections.flatMap(({ name, pods }) =>
    pods
      .filter(({ state }) => state !== 'terminating')
      .map(({ ip, node }) => ({ ip, node: formatNodeName(node), service: name })),
  );
  return {
    services: toReading(setup.canReadServices ? services : DENIALS.canReadServices),
    serviceSlices: toReading(setup.canReadSlices ? serviceSlices : DENIALS.canReadSlices),
    pods: toReading(setup.canReadSlices ? runningPods : DENIALS.canReadSlices),
  };
}

function describeServices({ setup }: World, application: WorldApplication) {
  const { service, exposure, nodePort, isManagedByCis, pool } = application;
  const port = {
    name: 'http',
    protocol: 'TCP' as const,
    port: SERVICE_PORT,
    targetPort: TARGET_PORT,
  };
  const mainService = {
    name: service,
    ports: [exposure === 'pods' ? port : { ...port, nodePort }],
    ...(exposure === 'local-node-ports' && { isTrafficPolicyLocal: true as const }),
    ...(isManagedByCis && setup.publishing === 'as3-labels' && { labelledPool: pool }),
  };
  return listServices(application).map(({ name }) =>
    name === service ? mainService : { name, ports: [port] },
  );
}

export function observeCis({ setup, isCisRunning }: World): CisDeployment {
  return {
    namespace: 'kube-system',
    name: 'k8s-bigip-ctlr',
    version: '2.16.1',
    agent: 'as3',
    tunnel: setup.paths === 'cis-tunnel' ? TUNNEL : null,
    makesRoutes: setup.paths === 'cis-routes',
    poolMemberType: 'auto',
    partition: 'k8s',
    bigipHost: setup.hasBigipAlias ? 'lb.example.net' : '10.1.1.245',
    replicas: { desired: 1, available: isCisRunning ? 1 : 0 },
    settings: { mode: usesCustomResources(setup) ? 'customresource' : 'legacy', namespaces: [] },
  };
}

export function observeCisResources({ setup, applications }: World): CisResources {
  if (!usesCustomResources(setup)) return { resources: [], unread: [] };
  const kind = setup.publishing === 'virtual-servers' ? 'VirtualServer' : 'TransportServer';
  if (!setup.canReadResources)
    return { resources: [], unread: [{ kind, reason: DENIALS.canReadResources }] };

  const resources = applications
    .filter(({ isManagedByCis }) => isManagedByCis)
    .flatMap(({ service, virtualAddress }) => {
      const [namespace, name] = service.split('/');
      const pool = { service: name, servicePort: SERVICE_PORT };
      const backend =
        kind === 'VirtualServer'
          ? { defaultPool: { ...pool, reference: 'service' } }
          : { pool, virtualServerPort: 80 };
      const metadata = { namespace, name, labels: { f5cr: 'true' } };
      const spec = { ...backend, virtualServerAddress: virtualAddress };
      return readCisResource(kind, { metadata, spec }) ?? [];
    });
  return { resources, unread: [] };
}
