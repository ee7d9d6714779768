import { groupBy } from '../../util/group-by.ts';
import { oncePerObject } from '../../util/once-per-object.ts';
import type { CisResource } from '../model/cis-resource.ts';
import { extractNamespace, formatResource, type Publication } from './publication.ts';

/** Two resources ask for the same address and port, for the same host and path, for different addresses for one host, or for the same AS3 pool. */
export interface Conflict {
  readonly over: 'address' | 'path' | 'host' | 'pool';
  readonly other: Publication;
  /** False if CIS may be able to serve both resources. */
  readonly isCertain: boolean;
}

interface ConflictRule {
  readonly over: Conflict['over'];
  /** Identifies what a publication asks for. Returns null if the rule does not apply. */
  readonly getSubject: (publication: Publication) => string | null;
  /** Publications with the same subject can coexist if they are in the same group. */
  readonly getGroup: (publication: Publication) => string;
}

const CONFLICT_RULES: readonly ConflictRule[] = [
  {
    over: 'address',
    getSubject: (publication) => publication.address && formatListener(publication),
    getGroup: getAddressSharingGroup,
  },
  {
    over: 'path',
    getSubject: getRequestSubject,
    getGroup: ({ resource }) => formatResource(resource),
  },
  { over: 'host', getSubject: getHostSubject, getGroup: ({ resource }) => resource.address ?? '' },
  {
    over: 'pool',
    getSubject: ({ poolPath, resource }) =>
      poolPath ? `${poolPath} ${resource.poolPriority}` : null,
    getGroup: ({ resource }) => resource.name,
  },
];

/** Finds the resources that compete with a publication. */
export class ConflictIndex {
  readonly #indexes: readonly {
    rule: ConflictRule;
    groupsBySubject: ReadonlyMap<string | null, ReadonlyMap<string, Publication[]>>;
  }[];
  readonly #publicationsByResource: ReadonlyMap<CisResource, Publication[]>;

  constructor(publications: readonly Publication[]) {
    this.#publicationsByResource = groupBy(publications, ({ resource }) => resource);
    this.#indexes = CONFLICT_RULES.map((rule) => {
      const sharedSubjects = [...groupBy(publications, rule.getSubject)].filter(
        ([subject, rivals]) => subject !== null && rivals.length > 1,
      );
      const groupsBySubject = new Map(
        sharedSubjects.map(([subject, rivals]) => [subject, groupBy(rivals, rule.getGroup)]),
      );
      return { rule, groupsBySubject };
    });
  }

  find(publication: Publication): Conflict | null {
    const conflict = this.#findDirectConflict(publication);
    return conflict ?? this.#listDuplicatePaths(publication.resource)[0] ?? null;
  }

  /** CIS discards a whole VirtualServer if one of its paths is taken. */
  readonly #listDuplicatePaths = oncePerObject((resource: CisResource): Conflict[] => {
    if (resource.kind !== 'VirtualServer') return [];
    return (this.#publicationsByResource.get(resource) ?? [])
      .flatMap((publication) => this.#findDirectConflict(publication) ?? [])
      .filter(({ over }) => over === 'path');
  });

  #findDirectConflict(publication: Publication): Conflict | null {
    for (const { rule, groupsBySubject } of this.#indexes) {
      const { over } = rule;
      for (const [group, rivals] of groupsBySubject.get(rule.getSubject(publication)) ?? []) {
        if (group === rule.getGroup(publication)) continue;
        const other = rivals.find((rival) => canCompete(publication, rival, over));
        if (other) return { over, other, isCertain: !mayCoexist(publication, other, over) };
      }
    }
    return null;
  }
}

function formatListener({ address, routeDomain, port, protocol }: Publication): string {
  return `${address}%${routeDomain} ${port}/${protocol}`;
}

/** CIS merges Ingresses, Routes, and the VirtualServers of a host group, or of one host in one namespace, into one virtual server. */
function getAddressSharingGroup({ resource, partition }: Publication): string {
  const { kind, name, hostGroup, rules } = resource;
  if (kind === 'Ingress' || kind === 'Route') return `${partition} ${kind}`;
  if (kind !== 'VirtualServer') return formatResource(resource);
  return hostGroup
    ? `${partition} group ${hostGroup}`
    : `${partition} host ${rules[0]?.host} in ${extractNamespace(name)}`;
}

function getRequestSubject(publication: Publication): string | null {
  const { resource, scheme, address, host, path, isDefaultBackend } = publication;
  if (scheme === null || isDefaultBackend) return null;

  // The host and path of a Route must be unique across all addresses and ports.
  const request = `${host} ${path ?? '/'}`;
  if (resource.kind === 'Route') return request;
  return address && `${formatListener(publication)} ${request}`;
}

function getHostSubject({ resource }: Publication): string | null {
  const { kind, name, address, hostGroup, rules } = resource;
  const host = rules[0]?.host;
  if (kind !== 'VirtualServer' || !host || !address || hostGroup) return null;
  return `${extractNamespace(name)} ${host}`;
}

/** Resources compete within one CIS instance. For an address, they also compete across the instances of one BIG-IP. */
function canCompete(first: Publication, second: Publication, over: Conflict['over']): boolean {
  if (first.resource === second.resource) return false;
  if (first.watchers.length === 0 && second.watchers.length === 0) return over !== 'host';
  if (first.watchers.some((cis) => second.watchers.includes(cis))) return true;

  const bigipHosts = first.watchers.flatMap(({ bigipHost }) => bigipHost ?? []);
  return (
    over === 'address' &&
    second.watchers.some(({ bigipHost = '' }) => bigipHosts.includes(bigipHost))
  );
}

function mayCoexist(first: Publication, second: Publication, over: Conflict['over']): boolean {
  if (over === 'path') return first.resource.kind === 'Ingress' && first.service === second.service;

  // CIS merges VirtualServers of different hosts if their TLSProfiles differ in termination. TLSProfiles are not read.
  const isTlsVirtualServer = ({ resource }: Publication) =>
    resource.kind === 'VirtualServer' && resource.rules.some(({ scheme }) => scheme === 'https');
  const isAccepted = ({ resource }: Publication) =>
    resource.statusAddress !== undefined && resource.statusError === undefined;
  const rivals = [first, second];
  return over === 'address' && rivals.every(isTlsVirtualServer) && rivals.every(isAccepted);
}
