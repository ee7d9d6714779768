import { getObservedDevice } from '../../../../core/model/state.ts';
import { sharesTunnelWithPeer } from '../checks/bigip/shared-tunnel.ts';
import type { Diagnosis } from '../diagnose.ts';

/** What a report is about. The JSON output has these fields, so they must not be renamed. */
export interface ReportScope {
  readonly cluster: {
    /** The kubeconfig's context. Null if the Nodes were not read through a kubeconfig, and in support bundles up to 0.6. */
    readonly context: string | null;
    /** The URL of the API server, or the name of a node list. Null if the Nodes were not read. */
    readonly server: string | null;
    /** Describes the etcd cluster. Null if it was not read. */
    readonly etcd: string | null;
  };
  readonly bigips: readonly {
    readonly name: string;
    readonly url: string | null;
    /** The failover state, such as `active` or `standby`. Null if the BIG-IP was not read. */
    readonly failoverState: string | null;
    /** The hostname of the unit that was read. Present only if `name` stands for an HA pair that shares one tunnel. */
    readonly checkedUnit?: string;
  }[];
}

export function describeScope({
  site,
  observed,
  isSiteDerived,
}: Pick<Diagnosis, 'site' | 'observed' | 'isSiteDerived'>): ReportScope {
  const { nodes, etcd, kubeContext } = observed;
  return {
    cluster: {
      context: kubeContext ?? null,
      server: 'at' in nodes ? nodes.at.replace(/^Kubernetes at /, '') : null,
      etcd: 'at' in etcd ? etcd.at : null,
    },
    bigips: site.bigips.map(({ name, mode, management }) => {
      const device = getObservedDevice(observed, name);
      const isPair = mode === 'vxlan' && device && sharesTunnelWithPeer(device, { isSiteDerived });
      return {
        name,
        url: management?.url ?? null,
        failoverState: device && (device.failoverState ?? 'active'),
        ...(isPair && { checkedUnit: device.hostname }),
      };
    }),
  };
}

/** Formats the scope as labelled lines. A line is omitted if there is nothing to name. */
export function formatScopeLines({
  cluster,
  bigips,
}: ReportScope): (readonly [label: string, text: string])[] {
  const { context, server, etcd } = cluster;
  const kubernetes = context && server ? `${context} (${server})` : server;
  const clusterText = [kubernetes, etcd].filter(Boolean).join(', ');
  const bigipText = bigips
    .map(({ name, failoverState, checkedUnit }) =>
      checkedUnit
        ? `${name} (HA pair, read from its ${failoverState} unit ${checkedUnit})`
        : `${name} (${failoverState ?? 'not read'})`,
    )
    .join(', ');
  const lines = [
    ['Cluster', clusterText],
    [bigips.length === 1 ? 'BIG-IP' : 'BIG-IPs', bigipText],
  ] as const;
  return lines.filter(([, text]) => text !== '');
}
