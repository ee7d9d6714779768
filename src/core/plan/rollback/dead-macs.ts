import { truncatedList } from '../../../util/wording.ts';
import { isAnnotatedForCis } from '../../cis/node-annotations.ts';
import { BACKEND_DATA, PUBLIC_IP, readMacLikeCis } from '../../flannel/annotations.ts';
import { isMachineNode } from '../../leases/from-nodes.ts';
import type { NodeChange, Plan } from '../../model/change.ts';
import { type Finding, liveWarning } from '../../model/finding.ts';
import type { KubeNode } from '../../model/kube-node.ts';
import { getKnownEtcdLeases, getKnownNodes, type ObservedState } from '../../model/state.ts';
import type { Site } from '../../site/site.ts';
import { matchManagedNodesToLeases } from '../nodes/annotations.ts';

interface Endpoint {
  readonly mac: string | undefined;
  readonly publicIP: string | undefined;
}

/**
 * Warns if a rollback gives a machine's Node another MAC or public IP than its lease has, as when it undoes the repair after a reboot.
 * If the lease is unknown, the Node's current annotations take its place, if it has any.
 */
export function warnIfMacsDifferFromLeases(
  plan: Plan,
  site: Site | null,
  { etcd, nodes }: ObservedState,
): Plan {
  const knownNodes = getKnownNodes(nodes);
  const leases = getKnownEtcdLeases(etcd);
  const { matched } = matchManagedNodesToLeases(knownNodes, leases, site);
  const matchedNames = new Set(matched.map(({ node }) => node.name));
  const changesByObject = new Map(plan.changes.map((change) => [change.object, change]));

  const getsOtherEndpoint = ({ name }: KubeNode, endpoint: Endpoint) => {
    const change = changesByObject.get(name);
    return change?.kind === 'node' && writesOtherEndpoint(change, endpoint);
  };
  const differingFromLease = matched
    .filter(({ node, lease }) => !changesByObject.has(lease.key) && getsOtherEndpoint(node, lease))
    .map(({ node }) => node.name);
  const unverified = knownNodes
    .filter(
      (node) => !matchedNames.has(node.name) && isMachineNode(node) && isAnnotatedForCis(node),
    )
    .filter((node) => getsOtherEndpoint(node, readEndpoint(node.annotations)))
    .map(({ name }) => name);

  const warnings = [
    ...reportNodes(
      differingFromLease,
      "differs from the node's lease. If flanneld uses that lease",
    ),
    ...reportNodes(
      unverified,
      "differs from the current annotation, and the node's lease is unknown. If that annotation is correct",
    ),
  ];
  return { ...plan, findings: [...plan.findings, ...warnings] };
}

function readEndpoint(annotations: NodeChange['after']): Endpoint {
  return {
    mac: readMacLikeCis(annotations) ?? undefined,
    publicIP: annotations[PUBLIC_IP] ?? undefined,
  };
}

/** A removed annotation does not count, because it has a warning of its own. */
function writesOtherEndpoint({ after }: NodeChange, { mac, publicIP }: Endpoint): boolean {
  const restored = readEndpoint(after);
  const replacesMac = typeof after[BACKEND_DATA] === 'string' && restored.mac !== mac;
  const replacesIP = restored.publicIP !== undefined && restored.publicIP !== publicIP;
  return replacesMac || replacesIP;
}

function reportNodes(names: readonly string[], difference: string): Finding[] {
  if (names.length === 0) return [];
  const message = `The restored IP or MAC of ${truncatedList(names)} ${difference}, the pods there become unreachable from the BIG-IP.`;
  const fix = 'After a reboot, a node no longer has its old MAC. In that case, do not roll back.';
  return [{ ...liveWarning('rollback-mac-differs', names[0], message, fix), place: 'nodes' }];
}
