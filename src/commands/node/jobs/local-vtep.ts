import { findLastFlagValue } from '../../../core/flannel/flanneld-start.ts';
import type { DecodedSnapshot } from '../../../core/flannel/snapshot.ts';
import { listNodeIps } from '../../../core/leases/node-addresses.ts';
import { CliError } from '../../../core/model/errors.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { formatFlannelDeviceName } from '../../../core/plan/host/pinned-device.ts';
import {
  type LocalDevice,
  type LocalVtep,
  listLeasesWithMac,
} from '../../../core/plan/nodes/local-node.ts';
import { findLocalFlanneld } from '../../../io/files/flanneld-environment.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { readFlanneldStart } from '../../../providers/host/processes.ts';
import { readHostAddresses, readVxlanDevice } from '../../../providers/host/vxlan.ts';

/** This host's VTEP, or a sentence about the first step that flanneld has not completed. */
export type VtepReading =
  | { readonly vtep: LocalVtep }
  | { readonly vtep: null; readonly pendingStep: string; readonly hasDevice: boolean };

/**
 * Finds the lease in which flanneld has published the MAC of this host's VXLAN device.
 *
 * @param readNodes reads this host's Node. It is called only if no lease has the device's address.
 */
export async function readLocalVtep(
  { config, leases }: DecodedSnapshot,
  readNodes: () => Promise<readonly KubeNode[]>,
  env: Runtime['env'],
): Promise<VtepReading> {
  if (config === null) {
    return { vtep: null, pendingStep: 'etcd has no network config.', hasDevice: false };
  }
  const name = formatFlannelDeviceName('ipv4', config.vxlan.vni);
  const device = await readVxlanDevice(name);
  if (device === null) {
    return {
      vtep: null,
      pendingStep: `The VXLAN device ${name} does not exist.`,
      hasDevice: false,
    };
  }

  const { local, mac } = device;
  const candidates = listLeasesWithMac(leases, mac);
  let lease = candidates.find(({ publicIP }) => publicIP === local);
  // Behind NAT, no interface has the lease's address. The MAC alone is no proof, because the original of a clone can have it too.
  const onlyCandidate = candidates.length === 1 ? candidates[0] : undefined;
  if (!lease && onlyCandidate && (await isOwnPublicIP(onlyCandidate.publicIP, readNodes, env))) {
    lease = onlyCandidate;
  }
  if (lease) return { vtep: { lease, local, hostAddresses: await readHostAddresses() } };

  const pendingStep = `No lease has the IP ${local} and the MAC ${mac} of ${name}.`;
  return { vtep: null, pendingStep, hasDevice: true };
}

/** Returns this host's VXLAN device, or null if the device or the network config is missing or unreadable. */
export async function readLocalDevice({ etcd }: ObservedState): Promise<LocalDevice | null> {
  const config = etcd.state === 'read' ? etcd.value.keys.config : null;
  if (config === null) return null;
  try {
    return await readVxlanDevice(formatFlannelDeviceName('ipv4', config.vxlan.vni));
  } catch (error) {
    if (error instanceof CliError) return null;
    throw error;
  }
}

/** Returns whether an address is flanneld's `--public-ip`, or one of the Node's addresses. */
async function isOwnPublicIP(
  address: string,
  readNodes: () => Promise<readonly KubeNode[]>,
  env: Runtime['env'],
): Promise<boolean> {
  const running = await readFlanneldStart();
  const flanneldPublicIPs = [
    findLastFlagValue([running?.commandLine ?? []], 'public-ip'),
    env['FLANNELD_PUBLIC_IP'],
    findLocalFlanneld()?.publicIP,
  ];
  if (flanneldPublicIPs.includes(address)) return true;

  const nodes = await readNodes();
  return nodes.some((node) => listNodeIps(node, { includesAnnotations: true }).includes(address));
}
