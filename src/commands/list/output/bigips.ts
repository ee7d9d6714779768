import {
  type DeviceState,
  findUnreadPart,
  listTunnelSelfIps,
} from '../../../core/model/bigip/device-state.ts';
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import {
  describeUnreadPart,
  type OptionalPart,
} from '../../../core/model/bigip/restricted-access.ts';
import { type CliError, formatErrorWithFix } from '../../../core/model/errors.ts';
import { escapeUnprintable, type Style } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { wrapAfterLabel, wrapLine } from '../../../io/output/terminal/width.ts';
import { valueOrDash } from './leases.ts';

interface ReadBigip {
  readonly name: string;
  readonly url: string;
  readonly mode: 'vxlan' | 'static-routes';
  readonly device: DeviceState;
  /** The reason why the tunnel's MAC address could not be read, if any. */
  readonly macNote: string | null;
}

/** One BIG-IP in the output of `list bigip`: its state, or the error that prevented reading it. */
export type BigipListEntry =
  ReadBigip | (Pick<ReadBigip, 'name' | 'url'> & { readonly error: CliError });

const LISTED_PARTS: readonly OptionalPart[] = ['sync-settings', 'tunnel-sync', 'tunnel-objects'];

const ARP_LABEL = 'ARP entries';

type Property = readonly [label: string, value: string];

/** Builds the output of `list bigip -o json` and `-o yaml`. */
export function bigipListToJson(bigips: readonly BigipListEntry[]): unknown {
  return { units: bigips.map(bigipToJson) };
}

function bigipToJson(bigip: BigipListEntry): unknown {
  const { name, url } = bigip;
  if ('error' in bigip) return { name, url, error: formatErrorWithFix(bigip.error) };

  const { device, macNote } = bigip;
  const { tunnel, configsync } = device;
  const profile = findTunnelProfile(device);
  const notRead = explainUnreadValues(bigip);
  return {
    name,
    url,
    version: device.version,
    build: device.build,
    hostname: device.hostname,
    failoverState: device.failoverState,
    peers: device.peers,
    configsync: configsync === null ? null : formatEnabled(configsync),
    tunnel: tunnel && {
      name: getObjectName(tunnel.path),
      path: tunnel.path,
      key: tunnel.key,
      localAddress: tunnel.localAddress,
      mac: device.mac,
      ...(macNote === null ? {} : { macNote }),
      profile: tunnel.profile,
      port: profile?.port ?? null,
      flooding: profile?.flooding ?? null,
    },
    selfIPs: listRelevantSelfIps(bigip).map(({ path, ...selfIp }) => ({
      name: getObjectName(path),
      ...selfIp,
    })),
    fdb: device.fdb,
    arp: device.arp.map(({ path, ...entry }) => ({ name: getObjectName(path), ...entry })),
    routes: device.routes.map((route) => ({ name: getObjectName(route.path), ...route })),
    ...(notRead.length > 0 ? { notRead } : {}),
  };
}

/** Explains why some of the listed values are missing. */
function explainUnreadValues({ name, device }: ReadBigip): string[] {
  return (device.unreadParts ?? [])
    .filter(({ part }) => LISTED_PARTS.includes(part))
    .map((unread) => describeUnreadPart(name, unread));
}

/** In VXLAN mode, only the self IPs on the tunnel are relevant to flannel. */
function listRelevantSelfIps({ mode, device }: ReadBigip) {
  return mode === 'vxlan' ? listTunnelSelfIps(device) : device.selfIps;
}

/** Returns the VXLAN profile that the tunnel actually uses, which may differ from the one in the site file. */
function findTunnelProfile({ tunnel, profile, tunnelProfile }: DeviceState) {
  return tunnel?.profile === profile?.path ? profile : tunnelProfile;
}

function formatEnabled(isEnabled: boolean): string {
  return isEnabled ? 'enable' : 'disable';
}

/** Formats the text output of `list bigip`. BIG-IPs that could not be read are omitted. */
export function formatBigipList(bigips: readonly BigipListEntry[], style: Style): string {
  return bigips
    .flatMap((bigip) => ('error' in bigip ? [] : [formatBigip(bigip, style)]))
    .join('\n\n');
}

function formatBigip(bigip: ReadBigip, style: Style): string {
  const { name, url, device } = bigip;
  const tables = buildObjectTables(bigip);
  const emptyTables = tables.filter(({ rows }) => rows.length === 0);
  const filledTables = tables.filter(({ rows }) => rows.length > 0);
  const isArpUnread = findUnreadPart(device, 'tunnel-objects') !== undefined;
  const properties = [
    ...listProperties(bigip),
    ...emptyTables.map(
      ({ label }): Property => [label, label === ARP_LABEL && isArpUnread ? 'unknown' : 'none'],
    ),
    ...explainUnreadValues(bigip).map((reason): Property => ['not read', reason]),
  ];

  return [
    wrapLine(
      `${style.colour.bold(name)}, ${escapeUnprintable(`${device.hostname} at ${url}`)}`,
      style,
      2,
    ),
    ...properties.map(([label, value]) =>
      wrapAfterLabel(`  ${label.padEnd(20)} `, escapeUnprintable(value), style),
    ),
    ...filledTables.flatMap(({ header, rows }) => ['', formatTable(header, rows, style)]),
  ].join('\n');
}

function listProperties({ mode, device, macNote }: ReadBigip): Property[] {
  const { tunnel, configsync } = device;
  const peers = device.peers.map((peer) => `${peer.hostname} (${valueOrDash(peer.failoverState)})`);
  const properties: Property[] = [
    ['version', `${device.version} build ${device.build}`],
    ['failover state', valueOrDash(device.failoverState)],
    ['peer', peers.join(', ') || 'none'],
  ];
  if (mode === 'static-routes') return properties;

  properties.push(['iptunnel.configsync', configsync === null ? '-' : formatEnabled(configsync)]);
  if (tunnel === null) return [...properties, ['tunnel', 'none']];

  const profile = findTunnelProfile(device);
  return [
    ...properties,
    ['tunnel', tunnel.path],
    ['key (VNI)', valueOrDash(tunnel.key)],
    ['local address', tunnel.localAddress],
    ['MAC', device.mac ?? macNote ?? 'not assigned yet'],
    ['profile', tunnel.profile],
    ['port', valueOrDash(profile?.port)],
    ['flooding', valueOrDash(profile?.flooding)],
  ];
}

function buildObjectTables(bigip: ReadBigip) {
  const { fdb, arp, routes } = bigip.device;
  return [
    {
      label: 'self IPs',
      header: ['SELF IP', 'ADDRESS', 'VLAN', 'ALLOWS', 'TRAFFIC GROUP'],
      rows: listRelevantSelfIps(bigip).map((selfIp) => [
        getObjectName(selfIp.path),
        selfIp.address,
        getObjectName(selfIp.vlan),
        selfIp.allowService,
        getObjectName(selfIp.trafficGroup),
      ]),
    },
    {
      label: 'FDB records',
      header: ['FDB RECORD', 'ENDPOINT', 'DESCRIPTION'],
      rows: fdb.map((record) => [record.mac, record.endpoint, valueOrDash(record.description)]),
    },
    {
      label: ARP_LABEL,
      header: ['ARP ENTRY', 'ADDRESS', 'MAC'],
      rows: arp.map((entry) => [getObjectName(entry.path), entry.ipAddress, entry.macAddress]),
    },
    {
      label: 'routes',
      header: ['ROUTE', 'NETWORK', 'GATEWAY', 'DESCRIPTION'],
      rows: routes.map((route) => [
        route.path,
        route.network,
        valueOrDash(route.gateway ?? route.interface ?? route.pool),
        valueOrDash(route.description),
      ]),
    },
  ];
}
