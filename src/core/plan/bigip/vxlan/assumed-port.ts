// Nodes do not publish flannel's VXLAN port. With leases in Kubernetes, only flannel's own network
// config has it, and some distributions change it: Talos uses 4789. A tunnel with the wrong port
// looks correct on the BIG-IP, but carries no traffic.

import { parseJsonText } from '../../../../util/syntax/json.ts';
import { BACKEND_KEYS, DEFAULT_VXLAN_PORT } from '../../../flannel/backends.ts';
import { decodeConfig } from '../../../flannel/config-fields.ts';
import { decodeStruct } from '../../../flannel/go-decode.ts';
import { storesSubnetsInKubernetes } from '../../../leases/leases.ts';
import { asSiteEdit } from '../../../model/advice.ts';
import { type Finding, liveWarning } from '../../../model/finding.ts';
import { getReadValue } from '../../../model/reading.ts';
import { isObservedByWatch, type ObservedState } from '../../../model/state.ts';
import { type Site, vxlanBigips } from '../../../site/site.ts';
import { parseFlannelConfig } from '../../nodes/cluster-checks.ts';
import type { ProviderFilter } from '../../options.ts';

const PROBLEM = `The tunnel's UDP port is assumed to be ${DEFAULT_VXLAN_PORT}, because the site file sets no Port and flannel's network config could not be read. If flannel uses another port (Talos uses 4789), the tunnel carries no traffic.`;
const FIX =
  "Check Backend.Port in flannel's net-conf.json, or dstport in `ip -d link show type vxlan` on a node. Then set network.Backend.Port in the site file.";

/** Explains that the tunnel's port is assumed, and how to check and set it. Null if the port is known. */
export function describeAssumedPort(site: Site, observed: ObservedState): string | null {
  return isPortAssumed(site, observed) ? `${PROBLEM} ${FIX}` : null;
}

/**
 * Warns that the tunnel uses the default VXLAN port, because flannel's actual port is unknown. The
 * warning is omitted if `--only` selects neither the Nodes nor a BIG-IP in VXLAN mode.
 */
export function checkAssumedPort(
  site: Site,
  observed: ObservedState,
  only: ProviderFilter,
): Finding[] {
  // `watch` gets no warning, because it never reads the ConfigMap or changes the port.
  const isWatching = isObservedByWatch(observed);
  const place = ['nodes', ...vxlanBigips(site).map(({ name }) => name)].find(only);
  if (isWatching || place === undefined || !isPortAssumed(site, observed)) return [];
  // flannel's Node annotations do not include the port, and Talos uses 4789 instead of the default.
  return [{ ...liveWarning('vxlan-port-assumed', undefined, PROBLEM, asSiteEdit(FIX)), place }];
}

/** Returns whether a tunnel gets the default UDP port only because the site file sets none and flannel's ConfigMap was not read. */
export function isPortAssumed(site: Site, observed: ObservedState): boolean {
  // With leases in etcd, the port is known, because flannel's network config is in etcd too.
  if (!storesSubnetsInKubernetes(site) || vxlanBigips(site).length === 0) return false;
  return (
    !isPortSetInSiteFile(site) && parseFlannelConfig(getReadValue(observed.flannelConfig)) === null
  );
}

function isPortSetInSiteFile({ network }: Site): boolean {
  if (network.config.vxlan.port !== 0) return true;
  const parsed = parseJsonText(network.text);
  const backend = parsed.ok ? decodeConfig(parsed.root)?.Backend.at(-1)?.entry.value : undefined;
  if (backend?.kind !== 'object') return false;
  return decodeStruct(backend.entries, BACKEND_KEYS.vxlan).Port.length > 0;
}
