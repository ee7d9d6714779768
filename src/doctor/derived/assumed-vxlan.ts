// Without a site file and flannel's ConfigMap, the VXLAN port is unknown, and sometimes the VNI. Assuming flannel's defaults could make a
// correct tunnel fail the checks. The unknown values are therefore taken from the BIG-IP's tunnel, and reported as assumed.

import { DEFAULT_VXLAN_PORT } from '../../flannel/backends.ts';
import { findLink } from '../../model/host.ts';
import { getKnownNodes, getObservedDevice } from '../../model/state.ts';
import { isPortAssumed } from '../../plan/bigip/vxlan/assumed-port.ts';
import { formatFlannelDeviceName } from '../../plan/host/pinned-device.ts';
import { collectNodeVnis } from '../../plan/nodes/cluster-checks.ts';
import { type Site, vxlanBigips } from '../../site/site.ts';
import type { Check, Observations } from '../check.ts';
import type { Diagnosis } from '../diagnose.ts';

interface SiteWithVxlanSettings {
  readonly site: Site;
  /** Names the values that were copied from the BIG-IP's tunnel and not confirmed by flannel, such as `UDP port 4789`. */
  readonly assumptions: readonly string[];
  /** The `--port` and `--vni` flags that `init` needs. Without them, it would write flannel's defaults, and `apply` would change the tunnel. */
  readonly initFlags: readonly string[];
}

/** Fills in the VXLAN port and the VNI if flannel's ConfigMap was not read. */
export function inferMissingVxlanSettings({ site, observed }: Observations): SiteWithVxlanSettings {
  const device = vxlanBigips(site)
    .map(({ name }) => getObservedDevice(observed, name))
    .find((candidate) => candidate?.tunnel);
  if (!isPortAssumed(site, observed) || !device?.tunnel || !device.profile) {
    return { site, assumptions: [], initFlags: [] };
  }

  const { config } = site.network;
  const isVniKnown = collectNodeVnis(getKnownNodes(observed.nodes)).size > 0;
  const vni = isVniKnown ? config.vxlan.vni : device.tunnel.key;
  // On a node, flannel's own device shows the port.
  const { host } = observed;
  const localDevice =
    host.state === 'read' ? findLink(host.value, formatFlannelDeviceName('ipv4', vni)) : undefined;
  const port = localDevice?.vxlan?.port ?? device.profile.port;

  const network = { ...site.network, config: { ...config, vxlan: { ...config.vxlan, vni, port } } };
  return {
    site: { ...site, network },
    assumptions: localDevice?.vxlan
      ? []
      : [`UDP port ${port}`, ...(isVniKnown ? [] : [`VNI ${vni}`])],
    initFlags: [
      ...(port === DEFAULT_VXLAN_PORT ? [] : [`--port ${port}`]),
      ...(vni === config.vxlan.vni ? [] : [`--vni ${vni}`]),
    ],
  };
}

/**
 * Rewrites a passed `bigip-tunnel` check to say that the port or VNI was assumed. It becomes a warning unless traffic through the tunnel is
 * verified.
 */
export function reportAssumedVxlanSettings(
  check: Check,
  assumptions: SiteWithVxlanSettings['assumptions'],
  { trafficByBigip }: Diagnosis,
): Check {
  const { id, status, subjects } = check;
  if (id !== 'bigip-tunnel' || status !== 'pass' || assumptions.length === 0) return check;

  const [name = ''] = subjects;
  const paths = trafficByBigip.get(name)?.paths ?? [];
  const assumption = `flannel's ConfigMap was not read, so flannel is assumed to use the tunnel's ${assumptions.join(' and ')}`;
  if (paths.some(({ carriesPackets, usesTunnel }) => carriesPackets && usesTunnel)) {
    return { ...check, message: `${name}: the tunnel carries traffic. ${assumption}` };
  }
  return {
    ...check,
    status: 'warn',
    rule: 'vxlan-port-assumed',
    message: `${name}: ${assumption}. If that assumption is wrong, the tunnel carries no traffic.`,
    advice: `flannel's default port is ${DEFAULT_VXLAN_PORT}. To see its port (dstport) and VNI (id), run this command on a node:\n  ip -d link show type vxlan`,
  };
}
