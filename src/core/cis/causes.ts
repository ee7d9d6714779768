/** Explains why a publication does not work. Resources are not validated, because only the BIG-IP shows whether a publication works. */

import { groupBy } from '../../util/group-by.ts';
import { once } from '../../util/once.ts';
import type { CisDeployment } from '../model/cis.ts';
import type { ResourceKind, ResourceRule } from '../model/cis-resource.ts';
import type { KubeService, KubeServicePort } from '../model/service.ts';
import { type Conflict, ConflictIndex } from './conflicts.ts';
import { isUnavailable } from './deployment.ts';
import { mayHaveUnreadCis } from './known-deployments.ts';
import {
  collectLoggedErrors,
  MAX_QUOTED_LINES,
  mayNameResource,
  mentionsResource,
  mentionsService,
  reportsInvalidConfigMap,
  reportsRejectedDeclaration,
} from './log.ts';
import {
  extractNamespace,
  findServicePort,
  type Publication,
  wasNamespaceRead,
} from './publication.ts';
import type { CisCluster } from './publications.ts';
import { listSelectedServices } from './readers/ingress-link.ts';
import {
  checkNamespace,
  checkWatch,
  type Exclusion,
  isExclusion,
  type WatchResult,
} from './watchers.ts';

export interface CisExclusion {
  readonly cis: CisDeployment;
  readonly exclusion: Exclusion;
}

/** The resources show no cause, so CIS itself has not done its work. */
export interface CisStateCause {
  readonly id: 'cis-unavailable' | 'unknown';
  readonly watchers: readonly CisDeployment[];
  readonly isLogRead?: boolean;
  /** True if the log has errors, but they concern other resources. */
  readonly hasOtherErrors?: boolean;
  /** A partition of the watchers that another cluster may serve. Only the BIG-IP can show that. */
  readonly contestedPartition?: string | null;
}

export type PublicationCause =
  | {
      readonly id: 'not-watched';
      readonly exclusions: readonly CisExclusion[];
      /** False if a CIS that was not read may watch the resource. */
      readonly isCertain: boolean;
    }
  | { readonly id: 'service-not-watched'; readonly exclusions: readonly CisExclusion[] }
  | {
      readonly id: 'no-node-port' | 'no-address';
      readonly watchers: readonly CisDeployment[];
    }
  | CisStateCause
  | { readonly id: 'service-missing' }
  | {
      readonly id: 'port-missing';
      readonly ports: readonly KubeServicePort[];
      readonly isCertain: boolean;
    }
  | ({ readonly id: 'conflict' } & Conflict)
  | {
      readonly id: 'status' | 'log';
      readonly watchers: readonly CisDeployment[];
      readonly lines: readonly string[];
    };

const IPAM_PENDING_ERROR = 'IP address requested';

/** The status of these kinds reports success even after AS3 has rejected them. */
const KINDS_WITHOUT_AS3_STATUS: readonly ResourceKind[] = ['Ingress', 'Route', 'Service'];

/**
 * Returns whether a cause certainly keeps CIS from creating the virtual server. With any other cause, the BIG-IP may still have the
 * virtual server: from an earlier declaration, or with an empty pool.
 */
export function preventsPublication(cause: PublicationCause, { resource }: Publication): boolean {
  if (cause.id === 'conflict') return cause.over === 'host';
  if (cause.id === 'service-missing') return resource.kind === 'IngressLink';
  if (cause.id === 'not-watched') return cause.isCertain;
  return cause.id === 'no-address';
}

export class CauseFinder {
  readonly #cluster: CisCluster;
  readonly #servicesByName: ReadonlyMap<string, KubeService>;
  readonly #servicesByNamespace: ReadonlyMap<string, readonly KubeService[]>;
  readonly #getConflicts: () => ConflictIndex;
  readonly #publications: readonly Publication[];
  readonly #namesSomeResourceByLine = new Map<string, boolean>();

  constructor(cluster: CisCluster, publications: readonly Publication[]) {
    const services = cluster.services ?? [];
    this.#cluster = cluster;
    this.#publications = publications;
    this.#servicesByName = new Map(services.map((service) => [service.name, service]));
    this.#servicesByNamespace = groupBy(services, ({ name }) => extractNamespace(name));

    const mayBeWatched = ({ watchers, resource }: Publication) =>
      cluster.deployments.length > 0 ? watchers.length > 0 : resource.hasF5Sign;
    this.#getConflicts = once(() => new ConflictIndex(publications.filter(mayBeWatched)));
  }

  /** Returns the first cause for a publication that does not work on the BIG-IP that `watchers` manage. */
  explainFailure(
    publication: Publication,
    watchers: readonly CisDeployment[] = publication.watchers,
  ): PublicationCause {
    const { errors, areAllRead } = collectLoggedErrors(watchers, this.#cluster.logs);
    const lines = errors.filter((line) => !this.#concernsOnlyOthers(line, publication));
    const lastLines = lines.filter(
      (line, index) =>
        index >= lines.length - MAX_QUOTED_LINES || mentionsResource(line, publication.resource),
    );
    const [cause] = this.#listCauses(publication, watchers, lastLines);
    return (
      cause ?? { id: 'unknown', watchers, isLogRead: areAllRead, hasOtherErrors: errors.length > 0 }
    );
  }

  /** Returns whether a log line names some resource, and cannot be about this publication. */
  #concernsOnlyOthers(line: string, publication: Publication): boolean {
    // An error about one Ingress can stop CIS from publishing the others, so it concerns every Ingress.
    if (publication.resource.kind === 'Ingress') return false;

    const isNamed = ({ resource, service }: Publication) =>
      mayNameResource(line, resource, service);
    if (isNamed(publication) || mayConcern(line, publication)) return false;

    return this.#namesSomeResourceByLine.getOrInsertComputed(line, () =>
      this.#publications.some(isNamed),
    );
  }

  /** Returns the first cause that the cluster alone shows, or null if the publication may work. */
  findWithoutBigip(publication: Publication): PublicationCause | null {
    const { watchers } = publication;
    const { errors } = collectLoggedErrors(watchers, this.#cluster.logs);
    const lines = errors.filter((line) => mayConcern(line, publication));
    const causes = this.#listCauses(publication, watchers, lines.slice(-MAX_QUOTED_LINES));
    return causes.find((cause) => isEvidentWithoutBigip(cause, publication)) ?? null;
  }

  /** Lists the causes that apply, in the order in which they should be fixed. */
  #listCauses(
    publication: Publication,
    watchers: readonly CisDeployment[],
    lines: readonly string[],
  ): PublicationCause[] {
    const { resource, address, isAddressHidden } = publication;
    const { deployments, resources } = this.#cluster;
    const exclusions = collectExclusions(deployments, (cis) =>
      checkWatch(cis, resource, resources),
    );
    const isCertain = !mayHaveUnreadCis(deployments);
    if (exclusions && isCertain) return [{ id: 'not-watched', exclusions, isCertain }];
    if (holdsForAll(watchers, isUnavailable)) return [{ id: 'cis-unavailable', watchers }];

    const causes: PublicationCause[] = exclusions
      ? [{ id: 'not-watched', exclusions, isCertain }]
      : [];
    const serviceCause = this.#findServiceCause(publication, watchers);
    if (serviceCause) causes.push(serviceCause);

    // Any error clears the address in the status, so another error does not show that IPAM has failed to respond.
    const hasOtherError = resource.statusError?.startsWith(IPAM_PENDING_ERROR) === false;
    const awaitsIpam = resource.ipamLabel !== undefined && !hasOtherError;
    if (address === null && (!isAddressHidden || awaitsIpam))
      causes.push({ id: 'no-address', watchers });

    const conflict = this.#getConflicts().find({ ...publication, watchers });
    if (conflict) causes.push({ id: 'conflict', ...conflict });
    if (resource.statusError !== undefined) causes.push({ id: 'status', watchers, lines });
    if (lines.length > 0) causes.push({ id: 'log', watchers, lines });
    return causes;
  }

  #findServiceCause(
    publication: Publication,
    watchers: readonly CisDeployment[],
  ): PublicationCause | null {
    const { resource, service: serviceName, weight, host, path } = publication;
    // A backend without weight needs no Service, as long as another backend gets the requests.
    const getsRequests = (rule: ResourceRule) =>
      rule.host === host && rule.path === path && rule.weight !== 0;
    if (weight === 0 && resource.rules.some(getsRequests)) return null;

    const areServicesKnown = this.#canProveAbsence(publication, watchers);

    if (serviceName === null) {
      if (!areServicesKnown || resource.serviceSelector === undefined) return null;
      const candidates = this.#servicesByNamespace.get(extractNamespace(resource.name)) ?? [];
      return listSelectedServices(resource, candidates).length === 0
        ? { id: 'service-missing' }
        : null;
    }

    const service = this.#servicesByName.get(serviceName);
    if (service === undefined && areServicesKnown) return { id: 'service-missing' };

    const namespace = extractNamespace(serviceName);
    if (namespace !== extractNamespace(resource.name)) {
      const exclusions = collectExclusions(watchers, (cis) =>
        checkNamespace(cis, namespace, this.#cluster.resources),
      );
      if (exclusions) return { id: 'service-not-watched', exclusions };
    }
    return service ? findPortCause(publication, service, watchers) : null;
  }

  /** Returns whether the Service of a publication would be among those that were read, if it existed. */
  #canProveAbsence(
    { resource, service, cluster }: Publication,
    watchers: readonly CisDeployment[],
  ): boolean {
    const { services, resources } = this.#cluster;
    const mayBeInOtherCluster =
      cluster === undefined && watchers.some(({ multiCluster }) => multiCluster);
    return (
      services !== null &&
      wasNamespaceRead(resources, service ?? resource.name) &&
      !mayBeInOtherCluster
    );
  }
}

function mayConcern(
  line: string,
  { resource, service, partition, poolPath }: Publication,
): boolean {
  if (mentionsResource(line, resource) || mentionsService(line, service)) return true;
  if (poolPath !== undefined && reportsInvalidConfigMap(line, extractNamespace(resource.name)))
    return true;
  return (
    KINDS_WITHOUT_AS3_STATUS.includes(resource.kind) && reportsRejectedDeclaration(line, partition)
  );
}

function findPortCause(
  { resource, servicePort }: Publication,
  service: KubeService,
  watchers: readonly CisDeployment[],
): PublicationCause | null {
  const { ports } = service;
  const isIngress = resource.kind === 'Ingress';
  const port = findServicePort(service, servicePort);
  if (port === undefined) {
    // A number may be the container port behind a named target port.
    const mayBeTargetPort =
      !isIngress &&
      typeof servicePort === 'number' &&
      ports.some(({ targetPort }) => typeof targetPort === 'string');
    return { id: 'port-missing', ports, isCertain: !mayBeTargetPort };
  }

  const needsNodePort = ({ poolMemberType }: CisDeployment) =>
    poolMemberType === null || poolMemberType === 'nodeport';
  if (port.nodePort === undefined && holdsForAll(watchers, needsNodePort))
    return { id: 'no-node-port', watchers };

  // The Ingress API expects the port of the Service, and not its target port.
  const isTargetPortOnly = servicePort !== port.port && servicePort !== port.name;
  return isIngress && isTargetPortOnly ? { id: 'port-missing', ports, isCertain: false } : null;
}

function isEvidentWithoutBigip(
  cause: PublicationCause,
  { resource, staticAddresses }: Publication,
): boolean {
  if (cause.id === 'service-missing') return staticAddresses === undefined;
  if (cause.id === 'not-watched') {
    // A CIS that was not read is likely to require the default label too.
    const hasDefaultLabel = resource.labels?.['f5cr'] === 'true';
    const isExcludedByLabel = cause.exclusions.some(({ exclusion }) => exclusion.by === 'label');
    return cause.isCertain || (isExcludedByLabel && !hasDefaultLabel);
  }
  if (cause.id === 'port-missing') return cause.isCertain;
  if (cause.id !== 'conflict') return true;

  const isOnlyOtherRejected =
    resource.statusError === undefined && cause.other.resource.statusError !== undefined;
  return cause.isCertain && !isOnlyOtherRejected;
}

/** Returns the exclusion that `check` finds for each CIS instance. Returns null if some instance has none, or if no instance is known. */
function collectExclusions(
  deployments: readonly CisDeployment[],
  check: (cis: CisDeployment) => WatchResult,
): CisExclusion[] | null {
  const exclusions = deployments.flatMap((cis) => {
    const result = check(cis);
    return isExclusion(result) ? [{ cis, exclusion: result }] : [];
  });
  return exclusions.length > 0 && exclusions.length === deployments.length ? exclusions : null;
}

/** Unlike `every`, this returns false if no CIS instance is known. */
function holdsForAll(
  watchers: readonly CisDeployment[],
  predicate: (cis: CisDeployment) => boolean,
): boolean {
  return watchers.length > 0 && watchers.every(predicate);
}
