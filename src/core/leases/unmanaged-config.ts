// With `etcd.manageConfig: false`, flannel-bigip only reads flannel's network config in etcd. If that config differs from the site
// file only in fields that do not affect the BIG-IPs, it is used instead of the site file's. Other differences are reported.

import { formatSubnet } from '../../util/net/address.ts';
import { suggestRangeFix } from '../allocation/range-findings.ts';
import { isBigipSubnetInRange } from '../flannel/allocation.ts';
import {
  addFlannelDefaults,
  diffConfigDocuments,
  type FieldChange,
  isEquivalentConfig,
  parseConfigDocument,
} from '../flannel/compare-config.ts';
import { describeConfigLimit } from '../flannel/exceeded-limits.ts';
import { listRanges, type NetworkConfig } from '../flannel/network-config.ts';
import { configKey, type DecodedSnapshot, formatEtcdPrefix } from '../flannel/snapshot.ts';
import { type Advice, advise, asSiteEdit, joinAdvice } from '../model/advice.ts';
import { type Finding, liveError, liveWarning } from '../model/finding.ts';
import type { ObservedState } from '../model/state.ts';
import { managesNetworkConfig, type Site, type TunnelBigIp, vxlanBigips } from '../site/site.ts';
import { RESTORE_UNMANAGED_CONFIG } from './etcd/lost-keys.ts';
import { assessSiteRange } from './site-range.ts';

/** The fields of the network config that do not affect BIG-IPs. A separate check keeps BIG-IP subnets out of the allocation range. */
const NODE_ONLY_FIELDS = [
  'SubnetMin',
  'SubnetMax',
  'IPv6SubnetMin',
  'IPv6SubnetMax',
  'EnableNFTables',
];

const MANAGE_CONFIG_ADVICE = asSiteEdit(
  'Alternatively, set etcd.manageConfig: true in the site file, so that flannel-bigip writes the config.',
);

/** Returns whether a changed field of the network config affects the site's BIG-IPs. `Backend` matters only in VXLAN mode. */
export function affectsBigips({ field }: FieldChange, site: Site): boolean {
  if (NODE_ONLY_FIELDS.includes(field)) return false;
  return vxlanBigips(site).length > 0 || !field.startsWith('Backend');
}

/** Finds a BIG-IP whose subnet flannel could allocate to a node under this network config. */
export function findBigipInAllocationRange(
  site: Site,
  config: NetworkConfig,
): TunnelBigIp | undefined {
  return vxlanBigips(site).find((bigip) => listSubnetsInAllocationRange(bigip, config).length > 0);
}

/** Lists those of a BIG-IP's IPv4 and IPv6 subnets that flannel could allocate to a node, in CIDR notation. */
export function listSubnetsInAllocationRange(
  { ipv4, ipv6 }: TunnelBigIp,
  config: NetworkConfig,
): string[] {
  const subnets = [
    config.ipv4 && isBigipSubnetInRange(ipv4.subnet, config.ipv4) ? [ipv4.subnet] : [],
    config.ipv6 && ipv6 && isBigipSubnetInRange(ipv6.subnet, config.ipv6) ? [ipv6.subnet] : [],
  ];
  return subnets.flat().map(formatSubnet);
}

/** With `etcd.manageConfig: false`, replaces the site file's network config with the one in etcd, unless the two conflict. */
export function adoptUnmanagedConfigFromEtcd(site: Site, etcd: ObservedState['etcd']): Site {
  if (managesNetworkConfig(site) || etcd.state !== 'read') return site;
  const { keys: store } = etcd.value;
  const text = store.snapshot.config?.value;
  if (text === undefined || store.config === null) return site;
  if (checkUnmanagedConfig(site, store).length > 0) return site;
  return { ...site, network: { ...site.network, text, config: store.config } };
}

/**
 * With `etcd.manageConfig: false`, reports a network config in etcd that is missing, is invalid or conflicts with the site file.
 * If all BIG-IPs use static routes, a conflict is only a warning.
 */
export function checkUnmanagedConfig(site: Site, store: DecodedSnapshot): Finding[] {
  if (managesNetworkConfig(site)) return [];
  const { prefix, config: stored } = store.snapshot;
  const key = configKey(prefix);

  if (stored === null || store.config === null) {
    const exceededLimit = describeConfigLimit(store.snapshot);
    if (exceededLimit !== null) return [liveError('network-differs', key, exceededLimit)];

    const message = `etcd has no valid network config under ${formatEtcdPrefix(prefix)}, and flannel-bigip does not create one because etcd.manageConfig is false.`;
    const siteEdit = asSiteEdit(
      'Check --prefix and --endpoints. To create a new network, set etcd.manageConfig: true in the site file.',
    );
    const fix =
      store.snapshot.api === 'v2' ? advise`${siteEdit} ${RESTORE_UNMANAGED_CONFIG}` : siteEdit;
    return [liveError('network-differs', key, message, fix)];
  }

  const exposedBigip = findBigipInAllocationRange(site, store.config);
  if (exposedBigip) {
    const message = `flannel could allocate the subnet of ${exposedBigip.name} to a node, because the allocation range in etcd includes that subnet.`;
    return [liveError('network-differs', key, message, suggestRangeInEtcd(site, store))];
  }

  const fields = listConflictingFields(site, stored.value, store.config);
  if (fields.length === 0) return [];
  const message = `The network config in etcd differs from the site file in ${fields.join(', ')}.`;
  const fix = advise`Copy the values from etcd to the site file. ${MANAGE_CONFIG_ADVICE}`;
  const createFinding = vxlanBigips(site).length > 0 ? liveError : liveWarning;
  return [createFinding('network-differs', key, message, fix)];
}

function suggestRangeInEtcd(site: Site, { config, leases }: DecodedSnapshot): Advice {
  const verdicts = listRanges(config).flatMap((range) => assessSiteRange(range, site, leases));
  const fixes = verdicts.flatMap((verdict): Advice[] => {
    if (verdict.kind === 'excluded') return [];
    const { fix, correction } = suggestRangeFix(verdict);
    return [
      correction ? advise`Correct the network config in etcd. ${fix} ${MANAGE_CONFIG_ADVICE}` : fix,
    ];
  });
  return joinAdvice(fixes, ' ');
}

function listConflictingFields(site: Site, text: string, config: NetworkConfig): string[] {
  if (isEquivalentConfig({ text, config }, site.network)) return [];
  const changes = diffConfigDocuments(
    parseConfigDocument(text),
    parseConfigDocument(site.network.text),
  );
  return addFlannelDefaults(changes, config, site.network.config)
    .filter((change) => affectsBigips(change, site) && !differsOnlyByExplicitDefault(change))
    .map(({ field }) => field);
}

/** Returns whether one config omits a field, and the other sets it to the value that flannel uses anyway. */
function differsOnlyByExplicitDefault({ before, after, byDefault }: FieldChange): boolean {
  if (before !== undefined && after !== undefined) return false;
  const value = before ?? after;
  return byDefault === undefined ? !value : value === byDefault;
}
