// Without a site file, nothing tells `add` which etcd, prefix and network the user means. These checks refuse to write
// where a lease would have no effect, or where `add` cannot write a complete one.

import { type FieldChange, maskConfigField } from '../../../core/flannel/compare-config.ts';
import {
  explainTunnelNeedsStatedBackend,
  STATE_VXLAN_ADVICE,
} from '../../../core/flannel/default-backend.ts';
import { parseLenientSubnet } from '../../../core/flannel/lenient-cidr.ts';
import { isVxlan, type NetworkConfig } from '../../../core/flannel/network-config.ts';
import { differsOnlyInRange } from '../../../core/flannel/other-settings.ts';
import { copyRangeBounds } from '../../../core/flannel/range-text.ts';
import { hasFlannelKeys } from '../../../core/flannel/snapshot.ts';
import { addRestoreAdviceForV2 } from '../../../core/leases/etcd/lost-keys.ts';
import {
  describeMissingConfig,
  suggestParentPrefix,
} from '../../../core/leases/etcd/other-prefixes.ts';
import { checkNodesUseSameEtcdStore } from '../../../core/leases/etcd/other-store.ts';
import { advise, citeCommand } from '../../../core/model/advice.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { EtcdRead, ObservedEtcd } from '../../../core/model/state.ts';
import { KNOWN_FIELDS } from '../../../core/plan/etcd/adopt-config.ts';
import { buildConfigChange } from '../../../core/plan/etcd/key-changes.ts';
import { formatSubnet, sameSubnet } from '../../../util/net/address.ts';
import { createRefusal } from './refusal.ts';
import type { ConfigFile } from './request.ts';

/** Returns the reason why `add` cannot be used on this etcd with any values, or null. */
export function checkEtcdSupportsAdd(
  etcd: ObservedEtcd,
  file: ConfigFile | undefined,
): Finding | null {
  const refusal = checkSelectedStore(etcd) ?? checkStoredConfig(etcd);
  return refusal ?? (file ? checkConfigFile(file, etcd) : null);
}

function checkSelectedStore({ keys, other }: ObservedEtcd): Finding | null {
  const [otherStoreWarning] = checkNodesUseSameEtcdStore(keys, other, { bigips: [] });
  if (otherStoreWarning === undefined) return null;
  const { rule, message } = otherStoreWarning;
  return createRefusal(rule, message, `Pass --etcd-api ${other?.snapshot.api}.`);
}

function checkStoredConfig({ keys: { snapshot, config } }: ObservedEtcd): Finding | null {
  if (snapshot.config === null) return null;
  if (config !== null) return checkConfigSupportsAdd(config);
  return createRefusal(
    'config-unreadable',
    `The network config in ${snapshot.config.key} is invalid, so flanneld cannot start.`,
    advise`Run ${citeCommand('init')} to create a site file with a valid config, and apply that file.`,
  );
}

function checkConfigFile(file: ConfigFile, { keys }: ObservedEtcd): Finding | null {
  if (keys.snapshot.config === null) return checkConfigSupportsAdd(file.config);
  if (differsOnlyInRange(keys, file.text)) return null;

  const text = copyRangeBounds(keys.snapshot.config.value, file.text);
  const differences = buildConfigChange({ ...file, text }, keys).fields.flatMap(describeDifference);
  return createRefusal(
    'network-differs',
    `add changes only the allocation range, but ${file.name} also differs from etcd in other settings. ${differences.join(' ')}`,
    advise`If etcd is right, correct the file. To make this change in etcd, create a site file with ${citeCommand('init', '--from-live')}, edit its network, and run ${citeCommand('apply')}.`,
  );
}

/** Omits a key that flannel ignores, and a default that only one config spells out. */
function describeDifference({ field, before, after, byDefault }: FieldChange): string[] {
  const [inEtcd, inFile] = [before ?? byDefault, after ?? byDefault];
  if (!KNOWN_FIELDS.includes(field) || (inEtcd || null) === (inFile || null)) return [];
  const format = (value: unknown) => maskConfigField(field, value) ?? 'not set';
  return [`${field} is ${format(inFile)} in the file, but ${format(inEtcd)} in etcd.`];
}

/** Checks that flannel's network has the backend and the address family for which `add` can write a lease. */
export function checkConfigSupportsAdd(config: NetworkConfig): Finding | null {
  if (!isVxlan(config)) return refuseBackend(config);
  if (config.ipv6 === null && config.ipv4 !== null) return null;
  return createRefusal(
    'family-mismatch',
    'The network uses IPv6, but add writes only IPv4 leases. Such a lease would crash flanneld on every node that needs a new subnet.',
    advise`Run ${citeCommand('init')}, which also asks for the BIG-IP's IPv6 values.`,
  );
}

function refuseBackend(config: NetworkConfig): Finding {
  const init = citeCommand('init', '--bigip', 'https://BIGIP-ADDRESS,mode=static-routes');
  const staticRoutesFix = advise`Static routes work with every backend. To set them up, run ${init}.`;
  if (config.usesDefaultBackend) {
    const fix = advise`${STATE_VXLAN_ADVICE} ${staticRoutesFix}`;
    return createRefusal('backend-not-vxlan', explainTunnelNeedsStatedBackend(config), fix);
  }

  const message = `flannel's backend is ${config.backendType}, but a BIG-IP can have a lease only in a vxlan network.`;
  return createRefusal('backend-not-vxlan', message, staticRoutesFix);
}

/** Checks that a cluster CIDR is given if etcd has no network config, and that it does not contradict an existing one. */
export function checkRequestedNetwork(
  requestedCidr: string | undefined,
  etcd: EtcdRead,
): Finding | null {
  const { snapshot, config } = etcd.value.keys;
  if (!config?.ipv4) {
    if (requestedCidr !== undefined) return null;
    const prefixRefusal = checkPrefixEnding(etcd);
    if (prefixRefusal) return prefixRefusal;

    const { message, fix: existingNetworkFix } = describeMissingConfig(etcd);
    const fix = `${existingNetworkFix}\nFor a new flannel network, pass its CIDR, as in --network 10.244.0.0/16.`;
    return createRefusal('config-missing', message, addRestoreAdviceForV2(fix, snapshot));
  }

  if (requestedCidr === undefined) return null;
  const requestedNetwork = parseLenientSubnet(requestedCidr);
  const { network } = config.ipv4;
  if (requestedNetwork !== null && sameSubnet(requestedNetwork, network)) return null;
  return createRefusal(
    'network-differs',
    `--network is ${requestedCidr}, but the network config in etcd has ${formatSubnet(network)}.`,
    'Omit --network to use that network. For another network, check --endpoints and --prefix.',
  );
}

/** Returns null unless the prefix has no keys, and ends in `/config` or `/subnets`. */
export function checkPrefixEnding(etcd: EtcdRead): Finding | null {
  const { keys, networks } = etcd.value;
  const { snapshot } = keys;
  const fix = hasFlannelKeys(snapshot) ? null : suggestParentPrefix(snapshot.prefix, networks);
  return fix === null
    ? null
    : createRefusal('config-missing', describeMissingConfig(etcd).message, fix);
}
