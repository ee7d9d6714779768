// Follows one backend of a resource as far as the cluster shows it: the resource, CIS, the Service and its pods.

import { type PublicationCause, preventsPublication } from '../../../../../core/cis/causes.ts';
import { formatDeploymentName } from '../../../../../core/cis/deployment.ts';
import { isCisAbsent, mayHaveUnreadCis } from '../../../../../core/cis/known-deployments.ts';
import {
  formatResource,
  type Publication,
  wasNamespaceRead,
} from '../../../../../core/cis/publication.ts';
import { explainFailedReading, listReadItems } from '../../../../../core/model/reading.ts';
import type { ServiceIndex } from '../../../../../core/traffic/pools/service-index.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckStatus } from '../../check.ts';
import type { Diagnosis } from '../../diagnose.ts';
import { describeCause } from '../../publications/cause-wording.ts';
import type { PublicationResult } from '../../publications/results.ts';
import {
  describeEntryPoint,
  PARTIAL_CIS_LIST,
  pointToMissingLabels,
} from '../../publications/wording.ts';

/** The JSON output has these fields, so they must not be renamed. */
export interface ClusterHop {
  readonly label: 'Resource' | 'CIS' | 'Virtual server' | 'Pool' | 'Service' | 'Pods';
  readonly status: CheckStatus;
  readonly text: string;
}

export interface ClusterReadings
  extends Pick<Diagnosis, 'observed' | 'cisDeployments' | 'cisResources'> {
  /** Null if the EndpointSlices were not read. */
  readonly endpoints: ServiceIndex | null;
}

type HopResult = Omit<ClusterHop, 'label'>;

/**
 * Where each cause shows, and whether requests then fail for certain. The BIG-IP may still serve an earlier declaration despite a warning.
 * A cause that certainly prevents publication always fails.
 */
const HOP_BY_CAUSE: Record<PublicationCause['id'], Omit<ClusterHop, 'text'>> = {
  'no-address': { label: 'Resource', status: 'fail' },
  conflict: { label: 'Resource', status: 'warn' },
  'not-watched': { label: 'CIS', status: 'warn' },
  'cis-unavailable': { label: 'CIS', status: 'warn' },
  status: { label: 'CIS', status: 'warn' },
  log: { label: 'CIS', status: 'warn' },
  unknown: { label: 'CIS', status: 'warn' },
  'service-missing': { label: 'Service', status: 'fail' },
  'service-not-watched': { label: 'Service', status: 'fail' },
  'port-missing': { label: 'Service', status: 'fail' },
  'no-node-port': { label: 'Service', status: 'fail' },
};

const WITHOUT_BIGIP: HopResult = { status: 'skip', text: 'Not checked: no BIG-IP was read' };

/** @param results the publications of one resource that lead to the same port of a Service */
export function listClusterHops(
  results: readonly [PublicationResult, ...PublicationResult[]],
  readings: ClusterReadings,
): ClusterHop[] {
  const { publication, cause } = results.find((result) => result.cause !== null) ?? results[0];
  const entryPoints = new Set(results.map((result) => describeEntryPoint(result.publication)));
  const resourceText = `${formatResource(publication.resource)}: ${truncatedList([...entryPoints])}`;
  const hops: ClusterHop[] = [
    { label: 'Resource', status: 'pass', text: resourceText },
    { label: 'CIS', ...checkWatchers(publication, readings) },
    { label: 'Virtual server', ...WITHOUT_BIGIP },
    { label: 'Pool', ...WITHOUT_BIGIP },
    { label: 'Service', ...checkService(publication, readings) },
    { label: 'Pods', ...checkPods(publication, readings) },
  ];
  if (cause === null) return hops;

  const { label, status } = HOP_BY_CAUSE[cause.id];
  const causeHop: ClusterHop = {
    label,
    status: preventsPublication(cause, publication) ? 'fail' : status,
    text: describeCause(cause, publication).message,
  };
  return hops.map((hop) => (hop.label === label ? causeHop : hop));
}

export function countReadyPods({ service }: Publication, { endpoints }: ClusterReadings): number {
  return endpoints?.listPods(service ?? '').filter(({ isReady }) => isReady).length ?? 0;
}

function checkWatchers(publication: Publication, { cisDeployments }: ClusterReadings): HopResult {
  const { watchers, resource } = publication;
  if (watchers.length > 0) {
    const names = truncatedList(watchers.map(formatDeploymentName));
    return { status: 'pass', text: `Watched by ${names}` };
  }
  if (isCisAbsent(cisDeployments))
    return { status: 'warn', text: 'This cluster has no CIS Deployment' };
  if (mayHaveUnreadCis(listReadItems(cisDeployments)))
    return { status: 'skip', text: `Not checked: ${PARTIAL_CIS_LIST}` };

  const reason =
    explainFailedReading(cisDeployments) ?? `nothing shows that the ${resource.kind} is for CIS`;
  const sentences = [`Not checked: ${reason}`, ...pointToMissingLabels([{ publication }])];
  return { status: 'skip', text: sentences.join('. ') };
}

function checkService(publication: Publication, readings: ClusterReadings): HopResult {
  const { service, servicePort, staticAddresses, watchers } = publication;
  const { services } = readings.observed;
  const reason = explainUnreadService(publication, readings);
  if (reason !== null) return { status: 'skip', text: `Not checked: ${reason}` };
  if (services.state !== 'read')
    return {
      status: 'skip',
      text: `Not checked: ${explainFailedReading(services) ?? 'the Services were not read'}`,
    };

  if (services.value.some(({ name }) => name === service))
    return { status: 'pass', text: `${service}${servicePort ? `, port ${servicePort}` : ''}` };
  if (staticAddresses)
    return { status: 'skip', text: `${service} does not exist, but the pool has static members` };
  return watchers.some(({ multiCluster }) => multiCluster)
    ? { status: 'skip', text: `${service} is not in this cluster, but may be in another one` }
    : { status: 'fail', text: `The Service ${service} does not exist` };
}

function checkPods(publication: Publication, readings: ClusterReadings): HopResult {
  const { service, staticAddresses, watchers } = publication;
  const { endpoints, observed } = readings;
  const reason = explainUnreadService(publication, readings);
  if (reason !== null || service === null) return { status: 'skip', text: 'Not checked' };
  if (endpoints === null) {
    const why = explainFailedReading(observed.serviceSlices) ?? 'the EndpointSlices were not read';
    return { status: 'skip', text: `Not checked: ${why}` };
  }
  if (!endpoints.areAllEndpointsPods(service))
    return { status: 'skip', text: 'Not checked: the Service has endpoints that are not pods' };

  const readyCount = countReadyPods(publication, readings);
  const text = `${readyCount}/${endpoints.listPods(service).length} ready`;
  if (readyCount > 0) return { status: 'pass', text };
  if (staticAddresses) return { status: 'skip', text: `${text}, but the pool has static members` };
  return watchers.some(({ multiCluster }) => multiCluster)
    ? { status: 'skip', text: `${text}, but other clusters may have pods` }
    : { status: 'fail', text: `No pod of ${service} is ready (${text})` };
}

function explainUnreadService(
  { service, weight }: Publication,
  { cisResources = { resources: [], unread: [] } }: ClusterReadings,
): string | null {
  if (service === null) return 'the resource names no single Service of this cluster';
  if (weight === 0) return `${service} has a weight of 0`;
  return wasNamespaceRead(cisResources, service) ? null : `${service} is in another namespace`;
}
