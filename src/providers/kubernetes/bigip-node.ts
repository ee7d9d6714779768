/**
 * When flannel stores its leases in Kubernetes, a BIG-IP joins the overlay through a placeholder
 * Node. Its annotations give every flanneld the BIG-IP's VTEP address and MAC.
 */
import type { V1Node } from '@kubernetes/client-node';
import type { NodeChange } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import { parseIpv4PodSubnet } from '../../core/model/kube-node.ts';
import type { WriteResult } from '../../core/model/state.ts';
import { formatSubnet } from '../../util/net/address.ts';
import type { KubernetesClient } from './client.ts';
import { KubeApiError } from './errors.ts';

const PLACEHOLDER_TAINT = 'flannel-bigip/not-a-node';

/** A new Node is polled until Kubernetes allocates its pod CIDR, which usually takes 200 ms. */
const MAX_POD_CIDR_POLLS = 50;
const POLL_INTERVAL_MS = 100;

/** The maximum number of attempts to delete a Node that other clients keep changing. */
const MAX_DELETE_ATTEMPTS = 5;

/** Creates or deletes the placeholder Node that represents a BIG-IP. */
export async function writeBigipNode(
  client: KubernetesClient,
  change: NodeChange,
): Promise<WriteResult> {
  const isCreate = change.action === 'create';
  try {
    return await (isCreate ? createBigipNode(client, change) : deleteBigipNode(client, change));
  } catch (error) {
    if (!(error instanceof KubeApiError)) throw error;
    // A repeated request can conflict with the Node that its own first attempt has created.
    if (error.mayBeApplied) return { change, status: 'unknown', error };
    return { change, status: isCreate && error.status === 409 ? 'moved' : 'failed', error };
  }
}

/**
 * Creates a BIG-IP's Node. flanneld reads a Node's pod CIDR as soon as the Node has flannel's annotations.
 * If Kubernetes allocates the pod CIDR, the annotations are therefore added afterwards, in a single
 * patch.
 */
async function createBigipNode(client: KubernetesClient, change: NodeChange): Promise<WriteResult> {
  const { object: name, after: annotations, podCIDR = null } = change;
  await client.createNode(buildPlaceholderNode(name, podCIDR, podCIDR === null ? {} : annotations));
  if (podCIDR !== null) return { change, status: 'done' };

  try {
    return await annotateOnceAllocated(client, change);
  } catch (cause) {
    if (!(cause instanceof CliError)) throw cause;
    const mayBeAnnotated = cause instanceof KubeApiError && cause.mayBeApplied;
    const message = `Node ${name} was created, but ${mayBeAnnotated ? 'may be' : 'is'} missing flannel's annotations. ${cause.message}`;
    const error = new CliError(message, { fix: cause.fix, cause });
    return { change, status: mayBeAnnotated ? 'unknown' : 'failed', error, isPartial: true };
  }
}

/** @throws CliError if Kubernetes allocates no IPv4 pod CIDR to the new Node, or if a request fails */
async function annotateOnceAllocated(
  client: KubernetesClient,
  change: NodeChange,
): Promise<WriteResult> {
  const { object: name, after: annotations } = change;
  for (let poll = 0; poll < MAX_POD_CIDR_POLLS; poll++) {
    const node = await client.getNode(name);
    if (node === null)
      return buildConflictResult(change, 'was deleted immediately after it was created');
    // In a dual-stack cluster, the first pod CIDR may be IPv6, but the tunnel needs the IPv4 one.
    const subnet = parseIpv4PodSubnet(node);
    if (subnet !== null) {
      await client.patchNodeAnnotations(name, null, annotations);
      return { change, status: 'done', podCIDR: formatSubnet(subnet) };
    }
    await client.clock.sleep(POLL_INTERVAL_MS);
  }

  throw new CliError(`Kubernetes did not allocate a podCIDR to Node ${name}.`, {
    fix: 'Check that kube-controller-manager runs with --allocate-node-cidrs. If the cluster does not allocate podCIDRs, set `subnet` for this BIG-IP in the site file.',
  });
}

/** Builds a Node on which no pods are scheduled, and which controllers do not treat as a failed machine. */
function buildPlaceholderNode(
  name: string,
  podCIDR: string | null,
  annotations: NodeChange['after'],
): V1Node {
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name,
      annotations: annotations as Record<string, string>,
      labels: {
        'node.kubernetes.io/exclude-from-external-load-balancers': '',
        // Kubernetes stops evicting pods if most Nodes are not ready. This label excludes the Node from that count.
        'node.kubernetes.io/exclude-disruption': '',
      },
    },
    spec: {
      ...(podCIDR === null ? {} : { podCIDR, podCIDRs: [podCIDR] }),
      taints: ['NoSchedule', 'NoExecute'].map((effect) => ({ key: PLACEHOLDER_TAINT, effect })),
    },
    // Mark the Node as not ready. CIS would otherwise treat it as a cluster node, and have the BIG-IP send traffic to
    // itself.
    status: {
      conditions: [
        {
          type: 'Ready',
          status: 'False',
          reason: 'BigIp',
          message: 'an F5 BIG-IP, not a machine that runs pods',
        },
      ],
    },
  };
}

/**
 * Deletes a BIG-IP's Node. Its annotations are not removed first, because flanneld needs them to
 * remove its route to the BIG-IP.
 */
async function deleteBigipNode(client: KubernetesClient, change: NodeChange): Promise<WriteResult> {
  const { object: name, before } = change;
  for (let attempt = 0; attempt < MAX_DELETE_ATTEMPTS; attempt++) {
    const node = await client.getNode(name);
    if (node === null) return { change, status: 'done' };

    const isUnchanged = Object.entries(before ?? {}).every(
      ([key, value]) => node.annotations[key] === value,
    );
    if (!isUnchanged) break;
    try {
      await client.deleteNode(name, node.resourceVersion);
      return { change, status: 'done' };
    } catch (error) {
      // Read the Node again if it has changed or is already gone. Kubernetes occasionally updates its status.
      if (!(error instanceof KubeApiError) || ![404, 409].includes(error.status ?? 0)) throw error;
    }
  }
  return buildConflictResult(
    change,
    'was not deleted, because another client changed it after it was read',
  );
}

function buildConflictResult(change: NodeChange, reason: string): WriteResult {
  const error = new CliError(`Node ${change.object} ${reason}.`);
  return { change, status: 'moved', error };
}
