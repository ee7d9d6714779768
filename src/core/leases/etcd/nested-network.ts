// flanneld's own prefix may end in /subnets, as /kube/subnets does. From the prefix /kube, that network's keys look like misplaced keys,
// but they must not be deleted.

import { formatShellOption } from '../../../util/shell-quote.ts';
import { isNodeLease, type Lease } from '../../flannel/lease.ts';
import { isSubnetKey } from '../../flannel/lease-key.ts';
import { configKey, type DecodedSnapshot } from '../../flannel/snapshot.ts';

export interface NestedNetwork {
  readonly prefix: string;
  readonly configKey: string;
  /** Says why the selected prefix seems wrong. */
  readonly message: string;
  readonly fix: string;
}

/** Returns whether a key among the leases may be the config of a running network. */
export function mayBeNestedConfig({ name }: Lease, { leases }: DecodedSnapshot): boolean {
  return name === 'config' && leases.some(isNestedNodeLease);
}

function isNestedNodeLease(lease: Lease): boolean {
  return isNodeLease(lease) && lease.name.startsWith('subnets/') && lease.subnets.length > 0;
}

/** Finds the network whose prefix is the selected prefix's `subnets` folder. Returns null if the selected prefix has a network too. */
export function findNestedNetwork(keys: DecodedSnapshot): NestedNetwork | null {
  const { snapshot, config, leases } = keys;
  const hasOwnNetwork = config !== null || leases.some(({ name }) => isSubnetKey(name));
  if (hasOwnNetwork || !leases.some(isNestedNodeLease)) return null;

  const prefix = `${snapshot.prefix}/subnets`;
  return {
    prefix,
    configKey: configKey(prefix),
    message: `The prefix is probably wrong, because the nodes' leases belong to a flannel network under ${prefix}.`,
    fix: `To use that network, pass:\n  ${formatShellOption('prefix', prefix)}`,
  };
}
