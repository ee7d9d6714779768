/**
 * Defines the iControl REST URLs. Objects are always addressed by their full path, because a BIG-IP
 * omits the partition from a reply if the request omits it.
 */

import { RESOURCE_KINDS, type ResourceKind } from '../../core/model/bigip/kinds.ts';

type CollectionKind = Exclude<ResourceKind, 'fdb-record' | 'saved-config'>;

export const TM_URL = '/mgmt/tm';

export const DEVICES_URL = `${TM_URL}/cm/device`;
export const DEVICE_GROUPS_URL = `${TM_URL}/cm/device-group?expandSubcollections=true`;
export const PARTITIONS_URL = `${TM_URL}/auth/partition?$select=name,fullPath,defaultRouteDomain`;
export const ROUTE_DOMAINS_URL = `${TM_URL}/net/route-domain?$select=name,fullPath,id,vlans,routingProtocol`;
export const BGP_INSTANCES_URL = `${TM_URL}/net/routing/bgp`;
export const TRAFFIC_CONTROL_URL = `${TM_URL}/ltm/global-settings/traffic-control`;
export const POOLS_URL = `${TM_URL}/ltm/pool?expandSubcollections=true`;
export const POLICIES_URL = `${TM_URL}/ltm/policy?expandSubcollections=true`;
export const VIRTUAL_SERVERS_URL = `${TM_URL}/ltm/virtual?$select=fullPath,destination,ipProtocol,disabled,pool,rules,ipForward,l2Forward,sourceAddressTranslation,translateAddress`;
/** Lists the LTM policies of each virtual server. `$select` keeps the other subcollection, the profiles, out of the reply. */
export const ATTACHED_POLICIES_URL = `${TM_URL}/ltm/virtual?expandSubcollections=true&$select=fullPath,policiesReference/items/fullPath`;
const DATA_GROUPS_URL = `${TM_URL}/ltm/data-group/internal`;
export const DATA_GROUP_NAMES_URL = `${DATA_GROUPS_URL}?$select=fullPath`;
export const SNAT_POOLS_URL = `${TM_URL}/ltm/snatpool`;
/** Virtual addresses and SNAT translation addresses are read because, like self IPs, they are in use by the BIG-IP. */
export const VIRTUAL_ADDRESSES_URL = `${TM_URL}/ltm/virtual-address?$select=fullPath,address,partition,trafficGroup,enabled`;
export const SNAT_ADDRESSES_URL = `${TM_URL}/ltm/snat-translation?$select=fullPath,address,partition`;
export const BASH_URL = `${TM_URL}/util/bash`;
export const PING_URL = `${TM_URL}/util/ping`;
export const PING6_URL = `${TM_URL}/util/ping6`;
/** This URL exists only if the F5 Declarative Onboarding extension is installed. */
export const ONBOARDING_INFO_URL = '/mgmt/shared/declarative-onboarding/info';
export const SAVE_CONFIG_URL = `${TM_URL}/sys/config`;

/** Returns the URL that lists all objects of a kind. For FDB records, use `fdbRecordsUrl`. */
export function collectionUrl(kind: CollectionKind): string {
  return `${TM_URL}/${RESOURCE_KINDS[kind].tmshComponent.replaceAll(' ', '/')}`;
}

/** Returns the URL of the BIG-IP object with this full path, such as `/Common/fl-tunnel`. */
export function objectUrl(kind: CollectionKind, path: string): string {
  return `${collectionUrl(kind)}/${encodeFullPath(path)}`;
}

/** Returns the URL of a partition. Unlike a full path, its name has no leading `~`. */
export function partitionUrl(partition: string): string {
  return `${TM_URL}/auth/partition/${encodeURIComponent(partition)}`;
}

/** Returns the URL of a local account. */
export function userUrl(user: string): string {
  return `${TM_URL}/auth/user/${encodeURIComponent(user)}`;
}

/** Returns the URL of a tunnel's statistics, the closest REST equivalent of `tmsh show`. */
export function tunnelStatsUrl(tunnel: string): string {
  return `${objectUrl('tunnel', tunnel)}/stats?options=all-properties`;
}

export function dataGroupUrl(path: string): string {
  return `${DATA_GROUPS_URL}/${encodeFullPath(path)}`;
}

/** Returns the URL that lists the data groups of a partition and its folders, with their records. */
export function partitionDataGroupsUrl(partition: string): string {
  return `${DATA_GROUPS_URL}?$filter=partition+eq+${encodeURIComponent(partition)}`;
}

/** Returns the URL that lists the monitors of one type, such as `http`, with only their full paths and some fields. */
export function monitorsUrl(type: string, fields: readonly string[]): string {
  return `${TM_URL}/ltm/monitor/${type}?$select=${['fullPath', ...fields].join(',')}`;
}

/** Returns the URL that lists the full paths of all LTM profiles of one type. */
export function profilesUrl(type: 'http' | 'client-ssl'): string {
  return `${TM_URL}/ltm/profile/${type}?$select=fullPath`;
}

export function attachedProfilesUrl(virtualServer: string): string {
  return `${TM_URL}/ltm/virtual/${encodeFullPath(virtualServer)}/profiles`;
}

export function poolMembersUrl(pool: string): string {
  return `${TM_URL}/ltm/pool/${encodeFullPath(pool)}/members`;
}

/** Returns the URL of the status and the cumulative traffic counters of a pool's members. */
export function memberStatsUrl(pool: string): string {
  return `${poolMembersUrl(pool)}/stats`;
}

/** Returns a URL without its query, as messages name it. */
export function stripQuery(url: string): string {
  return url.replace(/\?.*$/, '');
}

/** Encodes a full path as one URL segment: `/Common/fl-tunnel` becomes `~Common~fl-tunnel`. */
function encodeFullPath(path: string): string {
  return path
    .split('/')
    .map((part) => encodeURIComponent(part).replaceAll('%3A', ':'))
    .join('~');
}

/** Returns the URL of a tunnel's FDB records, given the tunnel's full path. */
export function fdbRecordsUrl(tunnel: string): string {
  return `${objectUrl('fdb', tunnel)}/records`;
}
