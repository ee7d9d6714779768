import {
  formatEtcdPrefix,
  hasFlannelKeys,
  type Snapshot,
} from '../../../../core/flannel/snapshot.ts';
import type { DeviceState } from '../../../../core/model/bigip/device-state.ts';
import {
  DEFAULT_FLOATING_TRAFFIC_GROUP,
  type Monitor,
  type Named,
  type VirtualServer,
} from '../../../../core/model/bigip/objects.ts';
import type { HostState } from '../../../../core/model/host.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import { hasIdleTunnel } from '../../../../core/traffic/routing/idle-tunnel.ts';
import type { CheckId } from '../check.ts';
import {
  BUNDLE_KIND,
  BUNDLE_VERSION,
  type RecordedResult,
  type SupportBundleRecord,
} from './bundle.ts';

/**
 * Checks the record in a support bundle, and upgrades the formats of earlier releases.
 *
 * @param document the parsed JSON of the record
 * @returns the record, or a lower-case phrase that explains why the document is not a valid record
 */
export function parseBundleRecord(document: unknown): SupportBundleRecord | string {
  const { apiVersion, kind, site, readings } = (document ?? {}) as Partial<
    SupportBundleRecord & { readonly readings: LegacyReadings }
  >;
  if (kind !== BUNDLE_KIND) return `the kind field is not ${BUNDLE_KIND}`;
  if (apiVersion !== BUNDLE_VERSION) return `the apiVersion field is not ${BUNDLE_VERSION}`;
  if (typeof site !== 'string') return 'the site file is missing';

  try {
    if (readings === undefined) return upgradeDevices(document as SupportBundleRecord);
    return upgradeDevices(upgradeLegacyReadings(readings, { apiVersion, kind, site }));
  } catch {
    return 'the content is corrupt';
  }
}

/**
 * flannel-bigip 0.2 stored each virtual server as a path string instead of an object. 0.10 stored the part of a monitor's path after `&`,
 * which may be a secret. Releases up to 0.18 stored the MAC of an idle tunnel.
 */
function upgradeDevices(record: SupportBundleRecord): SupportBundleRecord {
  const upgrade = (virtual: string | Named<VirtualServer>): Named<VirtualServer> =>
    typeof virtual === 'string'
      ? { path: virtual, trafficGroup: DEFAULT_FLOATING_TRAFFIC_GROUP, rules: [], pool: null }
      : virtual;
  const redact = ({ request, ...monitor }: Monitor): Monitor =>
    request
      ? { ...monitor, request: { ...request, path: request.path.replace(/&.*/, '') } }
      : monitor;

  const bigips = record.bigips.map(([name, result]): SupportBundleRecord['bigips'][number] => {
    if (result.state !== 'read') return [name, result];
    const { device } = result.value;
    const automap = device.automap.map(upgrade);
    const monitors = device.monitors?.map(redact);
    const mac = hasIdleTunnel(device) ? null : device.mac;
    const upgraded = { ...device, automap, mac, ...(monitors && { monitors }) };
    return [name, { ...result, value: { ...result.value, device: upgraded } }];
  });
  return { ...record, bigips };
}

/** The observations in a support bundle from flannel-bigip 0.1. */
interface LegacyReadings {
  readonly takenAt: string;
  readonly cisVersion: string | null;
  readonly etcd: LegacyResult<LegacyEtcd>;
  readonly nodes: LegacyResult<readonly Omit<KubeNode, 'podCIDR' | 'podCIDRs'>[]>;
  readonly host: LegacyResult<Omit<HostState, keyof typeof HOST_DEFAULTS>>;
  readonly bigips: readonly {
    readonly name: string;
    readonly device: LegacyResult<Omit<DeviceState, keyof typeof DEVICE_DEFAULTS>>;
  }[];
}

type LegacyResult<T> =
  | { readonly state: 'read'; readonly value: T }
  | { readonly state: 'skipped'; readonly why: string }
  | { readonly state: 'failed'; readonly why: string; readonly fix: string | null };

interface LegacyEtcd {
  /** Names the etcd API version that the user requested, or is `auto`. */
  readonly asked: string;
  readonly stores: readonly LegacyStore[];
}

interface LegacyStore {
  readonly description: string;
  readonly snapshot: Snapshot;
}

// These defaults replace the fields that flannel-bigip 0.1 did not read.
const HOST_DEFAULTS = { isRoot: false, flanneld: 'unseen', pod: null, traces: null } as const;
const NODE_DEFAULTS = { podCIDR: null, podCIDRs: [] } as const;
const DEVICE_DEFAULTS = {
  routes: [],
  folders: [],
  members: [],
  automap: [],
  snatPools: [],
} as const;

/** These checks need data that flannel-bigip 0.1 did not read. On such a bundle they can fail, but not pass. */
const CHECKS_WITH_UNREAD_INPUT: readonly CheckId[] = [
  'linux-flanneld',
  'linux-packet-filter',
  'linux-rp-filter',
  'linux-underlay',
  'bigip-self-ip',
  'bigip-pools',
  'packets',
  'bigip-to-pods',
];

/** Converts a record from flannel-bigip 0.1 to the current format. A corrupt record can throw any error. */
function upgradeLegacyReadings(
  { takenAt, cisVersion, etcd, nodes, host, bigips }: LegacyReadings,
  { apiVersion, kind, site }: Pick<SupportBundleRecord, 'apiVersion' | 'kind' | 'site'>,
): SupportBundleRecord {
  return {
    apiVersion,
    kind,
    site,
    takenAt,
    cisVersion,
    etcd:
      etcd.state === 'read'
        ? upgradeLegacyEtcd(etcd.value)
        : upgradeFailedOrSkippedRead(etcd, 'etcd'),
    nodes: upgradeLegacyResult(nodes, 'Kubernetes', (storedNodes) =>
      storedNodes.map((node) => ({ ...node, ...NODE_DEFAULTS })),
    ),
    host: upgradeLegacyResult(host, 'this host', (value) => ({ ...value, ...HOST_DEFAULTS })),
    bigips: bigips.map(({ name, device }) => [
      name,
      upgradeLegacyResult(device, name, (value) => ({
        device: { ...value, ...DEVICE_DEFAULTS },
        unsaved: null,
      })),
    ]),
    pings: [],
    cisCalls: 'support bundles of flannel-bigip 0.1 do not include CIS Deployments',
    unread: CHECKS_WITH_UNREAD_INPUT,
  };
}

function upgradeLegacyResult<Legacy, T>(
  result: LegacyResult<Legacy>,
  source: string,
  upgrade: (value: Legacy) => T,
): RecordedResult<T> {
  if (result.state === 'read') return { state: 'read', at: source, value: upgrade(result.value) };
  return upgradeFailedOrSkippedRead(result, source);
}

function upgradeFailedOrSkippedRead(
  result: Exclude<LegacyResult<unknown>, { state: 'read' }>,
  source: string,
): RecordedResult<never> {
  if (result.state === 'skipped') return result;
  const { why, fix } = result;
  return { state: 'failed', at: source, why, ...(fix === null ? {} : { fix }) };
}

/** Selects the etcd store that flanneld uses. flannel-bigip 0.1 recorded both the v2 and the v3 store, but not its choice. */
function upgradeLegacyEtcd({
  asked: requestedApi,
  stores,
}: LegacyEtcd): SupportBundleRecord['etcd'] {
  const selected = stores.length === 1 ? stores[0] : selectEtcdStore(stores, requestedApi);
  if (selected === undefined) {
    return {
      state: 'failed',
      at: 'etcd',
      why: 'The support bundle contains both etcd v2 and v3 data, and does not show which one flanneld uses.',
      fix: 'Create the bundle again with --etcd-api v2 (flannel v0.17 and earlier) or --etcd-api v3 (flannel v0.18 and later).',
    };
  }

  const otherSnapshot = stores.find((store) => store !== selected)?.snapshot ?? null;
  const source = `${selected.description}, prefix ${formatEtcdPrefix(selected.snapshot.prefix)}`;
  return { state: 'read', at: source, value: { keys: selected.snapshot, other: otherSnapshot } };
}

/**
 * Chooses between etcd's v2 and v3 data. Prefers the API version that the user requested, and
 * otherwise the only one that flanneld appears to use.
 */
function selectEtcdStore(
  stores: readonly LegacyStore[],
  requestedApi: string,
): LegacyStore | undefined {
  const requested = stores.find(({ snapshot }) => snapshot.api === requestedApi);
  if (requested !== undefined) return requested;

  const signsOfUse = [
    ({ config }: Snapshot) => config !== null,
    ({ leases }: Snapshot) => leases.some(({ expires }) => expires),
    hasFlannelKeys,
  ];
  return signsOfUse
    .map((isUsed) => stores.filter(({ snapshot }) => isUsed(snapshot)))
    .find((candidates) => candidates.length === 1)?.[0];
}
