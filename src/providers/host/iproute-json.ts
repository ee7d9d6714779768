import type { FdbEntry, KernelRoute, Link, LinkAddress, Neighbour } from '../../core/model/host.ts';
import { parseMac } from '../../util/net/mac.ts';

/** One entry in the output of `ip -j -d addr show`. */
export interface LinkJson {
  readonly ifname: string;
  readonly flags?: readonly string[];
  readonly mtu?: number;
  readonly address?: string;
  readonly master?: string;
  readonly linkinfo?: {
    readonly info_kind?: string;
    readonly info_data?: {
      readonly id?: number;
      readonly link?: string;
      readonly local?: string;
      readonly local6?: string;
      readonly port?: number;
    };
  };
  readonly addr_info?: readonly {
    readonly local?: string;
    readonly prefixlen?: number;
  }[];
}

/** Parses one network interface from the output of `ip -j -d addr show`. */
export function parseLinkJson(link: LinkJson): Link {
  const { info_kind: kind, info_data: data } = link.linkinfo ?? {};
  return {
    name: link.ifname,
    isUp: link.flags?.includes('UP') ?? false,
    mtu: link.mtu ?? 0,
    mac: parseMac(link.address ?? '') ?? '',
    kind: kind ?? null,
    ...(link.master === undefined ? {} : { master: link.master }),
    addresses: (link.addr_info ?? []).flatMap(({ local, prefixlen }): LinkAddress[] =>
      local === undefined ? [] : [{ address: local, length: prefixlen ?? 0 }],
    ),
    vxlan:
      kind === 'vxlan'
        ? {
            vni: data?.id ?? 0,
            port: data?.port ?? 0,
            local: data?.local ?? data?.local6 ?? null,
            underlay: data?.link ?? null,
          }
        : null,
  };
}

/** One entry in the output of `ip -j route`. */
export interface RouteJson {
  readonly type?: string;
  readonly dst?: string;
  readonly gateway?: string;
  readonly dev?: string;
  readonly metric?: number;
}

export function parseRouteJson({ type, dst, gateway, dev, metric }: RouteJson): KernelRoute {
  return {
    type: type ?? 'unicast',
    dst: dst ?? '',
    gateway: gateway ?? null,
    dev: dev ?? null,
    metric: metric ?? 0,
  };
}

/** One entry in the output of `ip -j neigh show`. */
export interface NeighbourJson {
  readonly dst: string;
  readonly dev: string;
  readonly lladdr?: string;
  readonly state?: readonly string[];
}

export function parseNeighbourJson({ dst, dev, lladdr, state }: NeighbourJson): Neighbour {
  const isPermanent = state?.includes('PERMANENT') ?? false;
  return { dst, dev, mac: lladdr ?? null, isPermanent };
}

/** One entry in the output of `bridge -j fdb show`. */
export interface FdbJson {
  readonly mac: string;
  readonly ifname: string;
  readonly dst?: string;
  readonly state?: string;
}

export function parseFdbJson({ mac, ifname, dst, state }: FdbJson): FdbEntry {
  return { mac, dev: ifname, dst: dst ?? null, isPermanent: state === 'permanent' };
}
