/**
 * The kinds of BIG-IP objects that flannel-bigip changes.
 *
 * To add a kind, add it to `AttributesByKind` and fix the compiler's errors. Code that needs its own behaviour for each
 * kind uses a `Record<ResourceKind, ...>` or a switch without a default branch, so that the compiler finds it.
 */
import { ownValue } from '../../../util/json-object.ts';
import type {
  ArpEntry,
  FdbRecord,
  Folder,
  RouteDomain,
  SelfIp,
  StaticRoute,
  Tunnel,
  VxlanProfile,
} from './objects.ts';

/** The names of the kinds and of their attributes are stored in backups and saved plans, and must not change. */
interface AttributesByKind {
  db: { readonly value: string };
  profile: VxlanProfile;
  tunnel: Tunnel;
  /** A tunnel's membership in the VLAN list of a route domain. Its path is the full paths of both, separated by a space. */
  'route-domain-vlan': Pick<RouteDomain, 'id'>;
  'self-ip': SelfIp;
  /** The whole forwarding database (FDB) of a tunnel. */
  fdb: { readonly records: readonly FdbRecord[] };
  /** One record of a forwarding database. Its path is the tunnel's full path and the record's MAC, separated by a space. */
  'fdb-record': Omit<FdbRecord, 'mac'>;
  'arp-entry': ArpEntry;
  route: StaticRoute;
  folder: Folder;
  /** Not an object, but the step that saves the running configuration (`save sys config`), so that it survives a reboot. */
  'saved-config': Record<never, never>;
}

export type ResourceKind = keyof AttributesByKind;

interface AttributeDefinition {
  /** The field name in iControl REST, if it differs from the attribute's name. */
  readonly restName?: string;
  /** The option name in tmsh, if it differs from the attribute's name. */
  readonly tmshName?: string;
  /** The value that unsets the field in a PATCH request. Omitting a field leaves it unchanged. */
  readonly restUnsetValue?: string | number;
  /** True if the attribute is an IP address. Without a `%N` suffix, the BIG-IP puts it in the default route domain of the partition. */
  readonly usesPartitionRouteDomain?: true;
  /**
   * True if only this kind of object has the attribute. Old backups do not record an object's kind, so it is inferred
   * from such attributes.
   */
  readonly identifiesKind?: true;
}

interface KindDefinition<AttributeName extends PropertyKey> {
  /** The text that plans show next to the object's path. */
  readonly label: string;
  /** The tmsh module and component. The path in iControl REST consists of the same words. */
  readonly tmshComponent: string;
  /** True if objects of this kind change when nodes join or leave. `watch` writes only such objects to a BIG-IP. */
  readonly followsNodes: boolean;
  /**
   * True if other objects can depend on an object of this kind, as self IPs do on a tunnel. A rollback must check for
   * such dependents first.
   */
  readonly holdsOtherObjects: boolean;
  readonly attributes: Readonly<Record<AttributeName, AttributeDefinition>>;
}

export const RESOURCE_KINDS: {
  readonly [Kind in ResourceKind]: KindDefinition<keyof AttributesByKind[Kind]>;
} = {
  db: {
    label: 'database variable',
    tmshComponent: 'sys db',
    followsNodes: false,
    holdsOtherObjects: false,
    attributes: { value: { identifiesKind: true } },
  },
  profile: {
    label: 'VXLAN profile',
    tmshComponent: 'net tunnels vxlan',
    followsNodes: false,
    holdsOtherObjects: false,
    attributes: {
      port: { identifiesKind: true },
      flooding: { restName: 'floodingType', tmshName: 'flooding-type', identifiesKind: true },
    },
  },
  tunnel: {
    label: 'tunnel',
    tmshComponent: 'net tunnels tunnel',
    followsNodes: false,
    holdsOtherObjects: true,
    attributes: {
      key: {},
      localAddress: {
        tmshName: 'local-address',
        usesPartitionRouteDomain: true,
        identifiesKind: true,
      },
      profile: {},
    },
  },
  'route-domain-vlan': {
    label: 'VLAN list entry',
    tmshComponent: 'net route-domain',
    followsNodes: false,
    holdsOtherObjects: false,
    attributes: { id: {} },
  },
  'self-ip': {
    label: 'self IP',
    tmshComponent: 'net self',
    followsNodes: false,
    holdsOtherObjects: false,
    attributes: {
      address: { usesPartitionRouteDomain: true, identifiesKind: true },
      vlan: { identifiesKind: true },
      allowService: { tmshName: 'allow-service', identifiesKind: true },
      trafficGroup: { tmshName: 'traffic-group' },
    },
  },
  fdb: {
    label: 'tunnel FDB',
    tmshComponent: 'net fdb tunnel',
    followsNodes: false,
    holdsOtherObjects: true,
    attributes: { records: { identifiesKind: true } },
  },
  'fdb-record': {
    label: 'FDB record',
    tmshComponent: 'net fdb tunnel',
    followsNodes: true,
    holdsOtherObjects: false,
    attributes: { endpoint: { identifiesKind: true }, description: { restUnsetValue: '' } },
  },
  'arp-entry': {
    label: 'static ARP entry',
    tmshComponent: 'net arp',
    followsNodes: true,
    holdsOtherObjects: false,
    attributes: {
      ipAddress: { tmshName: 'ip-address', usesPartitionRouteDomain: true, identifiesKind: true },
      macAddress: { tmshName: 'mac-address', identifiesKind: true },
      description: { restUnsetValue: '' },
    },
  },
  route: {
    label: 'static route',
    tmshComponent: 'net route',
    followsNodes: true,
    holdsOtherObjects: false,
    attributes: {
      network: { usesPartitionRouteDomain: true, identifiesKind: true },
      gateway: {
        restName: 'gw',
        tmshName: 'gw',
        usesPartitionRouteDomain: true,
        identifiesKind: true,
      },
      interface: { restName: 'tmInterface' },
      pool: {},
      blackhole: {},
      description: { restUnsetValue: '' },
      mtu: { restUnsetValue: 0 },
    },
  },
  folder: {
    label: 'folder',
    tmshComponent: 'sys folder',
    // `watch` may have to create the folder that holds the routes to the nodes.
    followsNodes: true,
    holdsOtherObjects: true,
    attributes: {
      deviceGroup: { tmshName: 'device-group', identifiesKind: true },
      trafficGroup: { tmshName: 'traffic-group' },
    },
  },
  'saved-config': {
    label: 'save the running configuration',
    tmshComponent: 'sys config',
    followsNodes: false,
    holdsOtherObjects: false,
    attributes: {},
  },
};

export const ALL_RESOURCE_KINDS = Object.keys(RESOURCE_KINDS) as readonly ResourceKind[];

export function getAttributeDefinitions(
  kind: ResourceKind,
): Readonly<Record<string, AttributeDefinition>> {
  return RESOURCE_KINDS[kind].attributes;
}

/** Returns the name that iControl REST or tmsh uses for an attribute. */
export function getExternalAttributeName(
  kind: ResourceKind,
  attribute: string,
  naming: 'restName' | 'tmshName',
): string {
  return ownValue(getAttributeDefinitions(kind), attribute)?.[naming] ?? attribute;
}

/** Returns the kind of object that an attribute belongs to, or undefined if the attribute does not identify one. */
export function findKindByAttribute(attribute: string): ResourceKind | undefined {
  return ALL_RESOURCE_KINDS.find(
    (kind) => ownValue(getAttributeDefinitions(kind), attribute)?.identifiesKind,
  );
}
