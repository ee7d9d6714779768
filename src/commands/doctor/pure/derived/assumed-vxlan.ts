// Without a site file and flannel's ConfigMap, the VXLAN port is unknown, and sometimes the VNI. Assuming flannel's defaults could make a
// correct tunnel fail the checks. The unknown values are therefore taken from the BIG-IP's tunnel, and reported as assumed.

import { DEFAULT_VXLAN_PORT } from '../../../../core/flannel/backends.ts';
import { findLink } from '../../../../core/model/host.ts';
import { getKnownNodes, getObservedDevice } from '../../../../core/model/state.ts';
import { isPortAssumed } from '../../../../core/plan/bigip/vxlan/assumed-port.ts';
import { formatFlannelDeviceName } from '../../../../core/plan/host/pinned-device.ts';
import { collectNodeVnis } from '../../../../core/plan/nodes/cluster-checks.ts';
import { type Site, vxlanBigips } from '../../../../core/site/site.ts';
import type { Observations } from '../check.ts';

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
  const { key: tunnelVni } = device.tunnel;
  const nodeVnis = collectNodeVnis(getKnownNodes(observed.nodes), tunnelVni);
  const vni = nodeVnis.size === 0 || nodeVnis.has(tunnelVni) ? tunnelVni : config.vxlan.vni;
  // The Nodes may publish only the low 16 bits of the VNI, which do not confirm the other bits.
  const isVniKnown = nodeVnis.size > 0 && vni === config.vxlan.vni;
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
