import { listNodeIps } from '../../core/leases/node-addresses.ts';
import type { KubeNode } from '../../core/model/kube-node.ts';
import { isInDockerDefaultNetwork, type Pod, type ServiceSlice } from '../../core/model/pod.ts';
import { groupBy } from '../../util/group-by.ts';

export const ENDPOINT_SLICES_PATH = '/apis/discovery.k8s.io/v1/endpointslices';

/** The fields of an EndpointSlice that flannel-bigip uses. */
export interface EndpointSlice {
  readonly kind?: string;
  readonly metadata?: {
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
  };
  readonly ports?: readonly { readonly name?: string; readonly port?: number | null }[] | null;
  readonly endpoints?:
    | readonly {
        readonly addresses: readonly string[];
        readonly nodeName?: string;
        readonly targetRef?: {
          readonly kind?: string;
          readonly uid?: string;
          readonly name?: string;
        };
        readonly conditions?: { readonly ready?: boolean; readonly terminating?: boolean };
      }[]
    | null;
  /** This field is not part of the API. It is true if the slice was converted from Endpoints. */
  readonly omitsTerminating?: boolean;
}

export const SERVICE_NAME_LABEL = 'kubernetes.io/service-name';
export const CONTROLLER_LABEL = 'endpointslice.kubernetes.io/managed-by';

/** The `managed-by` label of the controller that derives EndpointSlices from the selectors of Services. */
export const BUILT_IN_CONTROLLER = 'endpointslice-controller.k8s.io';

/** OVN-Kubernetes copies slices with the addresses that pods have in its secondary networks. */
const OVN_CONTROLLER_SUFFIX = '.ovn.org';

/** A pod with a key for deduplication. A pod appears once for each Service that selects it. */
type KeyedPod = readonly [key: string, pod: Pod];

/** Extracts the pods from an EndpointSlice of the built-in controller, except those that are terminating. */
export function extractSlicePods({ metadata, endpoints }: EndpointSlice): readonly KeyedPod[] {
  const service = findServiceName(metadata);
  if (service === null || getController(metadata) !== BUILT_IN_CONTROLLER) return [];

  return (endpoints ?? []).flatMap(({ addresses: [ip], nodeName: node, targetRef, conditions }) => {
    if (!ip || !node || targetRef?.kind !== 'Pod' || conditions?.terminating) return [];
    const name = targetRef.name ? { name: `${metadata?.namespace}/${targetRef.name}` } : {};
    return [[`${targetRef.uid} ${ip}`, { node, ip, service, ...name }] as const];
  });
}

/** Extracts the IPs of all endpoints from an EndpointSlice. Returns null if the slice has none. */
export function extractServiceSlice(slice: EndpointSlice): ServiceSlice | null {
  const service = findServiceName(slice.metadata);
  if (service === null) return null;

  const endpoints = (slice.endpoints ?? []).flatMap(
    ({ addresses: [ip], nodeName, targetRef, conditions }) => {
      const isTerminating = conditions?.terminating === true;
      // An absent `ready` means ready. With publishNotReadyAddresses, it is true even for a terminating pod.
      const isReady = conditions?.ready !== false && !isTerminating;
      return ip ? { ip, nodeName, isReady, isTerminating, isPod: targetRef?.kind === 'Pod' } : [];
    },
  );
  if (endpoints.length === 0) return null;

  const pods = endpoints.filter(({ isPod }) => isPod);
  const withoutPod = endpoints.filter(({ isPod }) => !isPod).map(({ ip }) => ip);
  const terminating = pods.filter(({ isTerminating }) => isTerminating).map(({ ip }) => ip);
  const readyPods = pods.filter(({ isReady }) => isReady);
  const unreadyPods = pods.filter(({ isReady }) => !isReady);
  const ready = readyPods.map(({ ip }) => ip);
  const notReady = unreadyPods.map(({ ip }) => ip);
  // If a terminating pod and a ready pod share an address, the ready pod counts.
  const nodeByIP = indexNodesByIP([...unreadyPods, ...readyPods]);
  const ports = (slice.ports ?? []).map(({ name }) => name ?? '');
  const targetPorts = (slice.ports ?? []).flatMap(({ port }) => port ?? []);
  return {
    service,
    ports,
    targetPorts,
    ready,
    notReady,
    nodeByIP,
    terminating,
    ...(withoutPod.length > 0 && { withoutPod }),
    ...(getController(slice.metadata) !== BUILT_IN_CONTROLLER && { isCustom: true }),
    ...(slice.omitsTerminating && { omitsTerminating: true }),
  };
}

/**
 * V8 stores an object that starts without a prototype as a hash table. Starting from `{}` would create a hidden class for each address,
 * and after thousands of those, unrelated objects no longer share their hidden classes either.
 */
function indexNodesByIP(
  pods: readonly { ip: string; nodeName: string | undefined }[],
): Record<string, string> {
  const nodeByIP: Record<string, string> = Object.create(null);
  for (const { ip, nodeName } of pods) {
    if (nodeName) nodeByIP[ip] = nodeName;
  }
  return Object.setPrototypeOf(nodeByIP, Object.prototype);
}

/** Returns a slice's Service as `NAMESPACE/NAME`. Returns null if it has none, or if the slice describes a secondary network. */
function findServiceName(metadata: EndpointSlice['metadata']): string | null {
  const name = metadata?.labels?.[SERVICE_NAME_LABEL];
  const controller = getController(metadata);
  if (controller.endsWith(OVN_CONTROLLER_SUFFIX)) return null;
  return name || controller === BUILT_IN_CONTROLLER ? `${metadata?.namespace}/${name}` : null;
}

function getController(metadata: EndpointSlice['metadata']): string {
  return String(metadata?.labels?.[CONTROLLER_LABEL] ?? '');
}

/** Selects the pods whose Node object does not exist, without duplicates. `selectPodNetworkPods` omits them. */
export function selectOrphanedPods(
  keyedPods: readonly KeyedPod[],
  nodes: readonly KubeNode[],
): Pod[] {
  const nodeNames = new Set(nodes.map(({ name }) => name));
  return [...new Map(keyedPods.filter(([, { node }]) => !nodeNames.has(node))).values()];
}

/**
 * Selects the pods on different nodes that have the same IP in Docker's default network, as they do if Docker ignores flannel's subnet.
 * `selectPodNetworkPods` takes them for host-network pods.
 */
export function selectDuplicateIpPods(
  keyedPods: readonly KeyedPod[],
  nodes: readonly KubeNode[],
): Pod[] {
  const nodeIps = new Set(nodes.flatMap((node) => listNodeIps(node)));
  const dockerPods = keyedPods.filter(
    ([, { ip }]) => isInDockerDefaultNetwork(ip) && !nodeIps.has(ip),
  );
  const podsByIp = groupBy([...new Map(dockerPods).values()], ({ ip }) => ip);
  return [...podsByIp.values()]
    .filter((pods) => new Set(pods.map(({ node }) => node)).size > 1)
    .flat();
}

/** Deduplicates pods, and omits those that use the host network or run on an unknown Node. */
export function selectPodNetworkPods(
  keyedPods: readonly KeyedPod[],
  nodes: readonly KubeNode[],
): Pod[] {
  const pods = [...new Map(keyedPods).values()];
  const nodeNames = new Set(nodes.map(({ name }) => name));
  const nodeIps = new Set(nodes.flatMap((node) => listNodeIps(node)));

  // Host-network pods sometimes use an IP that is missing from their Node's status. They are then recognized by sharing
  // that IP.
  const seenIps = new Set<string>();
  const sharedIps = new Set<string>();
  for (const { ip } of pods) {
    if (seenIps.has(ip)) sharedIps.add(ip);
    seenIps.add(ip);
  }
  return pods.filter(
    ({ node, ip }) => nodeNames.has(node) && !nodeIps.has(ip) && !sharedIps.has(ip),
  );
}
