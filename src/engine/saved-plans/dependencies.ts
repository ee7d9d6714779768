// The values that a saved plan depends on, apart from the objects that it changes.

import type { Lease } from '../../core/flannel/lease.ts';
import { filterPodLeases } from '../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../core/leases/leases.ts';
import type { Change } from '../../core/model/change.ts';
import { getObservedDevice, type ObservedState } from '../../core/model/state.ts';
import { managesNetworkConfig, type Site } from '../../core/site/site.ts';
import { fingerprintValue } from './fingerprint.ts';
import { formatValueId, type ValuesById } from './value-ids.ts';

/**
 * Hashes the site file's desired state and BIG-IP URLs, so that a saved plan can detect edits. The settings for credentials and
 * certificates are omitted, because their paths may differ on the machine that applies the plan.
 */
export function fingerprintSite(site: Site): string {
  const { name, cni, subnetManager, network } = site;
  const { ignoreNodes, nodes } = site.kubernetes;
  const bigips = site.bigips.map(({ entry, management, names }) => ({
    ...entry,
    management: { url: management?.url, ...names },
  }));
  return fingerprintValue({
    name,
    cni,
    subnetManager,
    network: [network.text, network.pods],
    kubernetes: { ignoreNodes, nodes },
    bigips,
    // `manageConfig` is hashed only if it is false, so that plans from before that key existed keep their fingerprint.
    ...(managesNetworkConfig(site) ? {} : { manageConfig: false }),
  });
}

/**
 * Records which systems a saved plan was made for: each BIG-IP with its failover state, and the etcd cluster or API server if the
 * plan writes to it.
 */
export function recordTargetIdentities(
  { bigips, etcd, nodes }: ObservedState,
  changes: readonly Change[],
): ValuesById {
  const targets: ValuesById = {};
  for (const [name, result] of bigips) {
    if (result.state !== 'read') continue;
    const { hostname, chassisId, baseMac, failoverState, peers } = result.value.device;
    const peerNames = peers.map((peer) => peer.hostname).toSorted();
    targets[formatValueId('bigip-hostname', name)] = hostname;
    if (chassisId) targets[formatValueId('bigip-chassis-id', name)] = chassisId;
    if (baseMac) targets[formatValueId('bigip-base-mac', name)] = baseMac;
    targets[formatValueId('bigip-failover-state', name)] = failoverState ?? 'unknown';
    targets[formatValueId('bigip-peers', name)] = peerNames.join(', ') || 'none';
  }

  const writtenProviders = new Set(changes.map(({ place }) => place));
  if (etcd.state === 'read' && writtenProviders.has('etcd')) {
    const { clusterId, api, prefix } = etcd.value.keys.snapshot;
    targets[formatValueId('etcd-cluster-id')] = clusterId ?? 'unknown';
    targets[formatValueId('etcd-api')] = api;
    targets[formatValueId('etcd-prefix')] = prefix;
  }
  if (nodes.state === 'read' && writtenProviders.has('nodes')) {
    targets[formatValueId('kubernetes-api-server')] = nodes.address ?? nodes.at;
  }
  return targets;
}

/**
 * Hashes the values from which the changes are derived: the nodes' subnets and addresses, the network config, and each BIG-IP's
 * self IPs and tunnel. Objects that the plan itself changes are omitted, so the hashes stay the same while the plan is applied.
 */
export function fingerprintInputs(
  site: Site,
  observed: ObservedState,
  changes: readonly Change[],
): ValuesById {
  const isChanged = createChangedObjectPredicate(changes);
  const podLeases = filterPodLeases(getObservedLeases(observed, site) ?? [], site);
  const inputs = fingerprintLeasesAndConfig(podLeases, observed, changes);

  for (const { name } of site.bigips) {
    const device = getObservedDevice(observed, name);
    if (device === null) continue;
    const { selfIps, tunnel, mac } = device;
    const addresses = selfIps
      .filter(({ path }) => !isChanged(name, path))
      .map(({ address }) => address);
    inputs[formatValueId('bigip-self-ips', name)] = fingerprintValue(addresses.toSorted());
    if (tunnel !== null && !isChanged(name, tunnel.path)) {
      inputs[formatValueId('bigip-tunnel', name)] = fingerprintValue({ tunnel, mac });
    }
  }
  return inputs;
}

/** Hashes the inputs of a plan that do not come from a BIG-IP. */
export function fingerprintLeasesAndConfig(
  podLeases: readonly Lease[],
  observed: ObservedState,
  changes: readonly Change[],
): ValuesById {
  const isChanged = createChangedObjectPredicate(changes);
  const inputs: ValuesById = {};
  for (const lease of podLeases) {
    if (isChanged('etcd', lease.object) || isChanged('nodes', lease.object)) continue;
    const { subnets, addresses, secondaryAddresses, value } = lease;
    const fingerprint = fingerprintValue({ subnets, addresses, secondaryAddresses, value });
    inputs[formatValueId('node-addresses', lease.name)] = fingerprint;
  }

  const config = observed.etcd.state === 'read' ? observed.etcd.value.keys.snapshot.config : null;
  if (config !== null && !isChanged('etcd', config.key)) {
    inputs[formatValueId('network-config')] = fingerprintValue(config.value);
  }
  return inputs;
}

function createChangedObjectPredicate(changes: readonly Change[]) {
  const changedObjects = new Set(changes.map(({ place, object }) => `${place} ${object}`));
  return (providerName: string, object: string) => changedObjects.has(`${providerName} ${object}`);
}
