// Builds the fixes that tell the user what to write in the site file. Each fix covers all the keys
// that have to change, so that the file is still valid after the YAML has been pasted in.

import { Document, isCollection, Scalar, visit } from 'yaml';
import type { BigipDocument } from '../../generated/documents.ts';
import { groupBy } from '../../util/group-by.ts';
import {
  addressToString,
  findByFamily,
  formatSubnet,
  parseAddress,
  parseSubnet,
} from '../../util/net/address.ts';
import { escapeUnprintableLines } from '../../util/printable.ts';
import { capitalizeSentence } from '../../util/wording.ts';
import type { FieldChange } from '../flannel/compare-config.ts';
import { isVxlan, type NetworkConfig } from '../flannel/network-config.ts';
import { type Advice, advise, asSiteEdit, citeCommand } from '../model/advice.ts';
import { parseRouteDomain } from '../model/bigip/addresses.ts';
import { defaultTunnelSelfIP } from './allocated-subnet.ts';
import { VXLAN_ONLY_KEYS } from './read-bigip.ts';
import { stripUrlCredentials } from './read-management.ts';
import { isReservedTunnelName, RESERVED_NAME_IGNORE_YAML } from './rules/management.ts';
import {
  type BigIp,
  MAC_FROM_DEVICE,
  type RoutedBigIp,
  type Site,
  type TunnelBigIp,
  vxlanBigips,
} from './site.ts';

/** Formats an entry of a site file's list, such as a BIG-IP, as the lines of a YAML list item. */
export function formatListItemLines(item: object): readonly string[] {
  return formatYaml([item], 'block').split('\n');
}

/** Formats the `kubernetes.nodes` section of a site file as YAML lines. */
export function formatNodeAddressLines(nodes: Readonly<Record<string, string>>): readonly string[] {
  return formatYaml({ kubernetes: { nodes } }, 'block').split('\n');
}

/**
 * Double-quotes a YAML string if it has unprintable characters or is an IPv6 address. An unquoted
 * IPv6 address can be mistaken for a mapping key.
 */
export function quoteAmbiguousScalar(scalar: Scalar): void {
  const { value } = scalar;
  if (typeof value !== 'string') return;
  const isIpv6 = (parseSubnet(value) ?? parseAddress(value))?.family === 6;
  if (isIpv6 || escapeUnprintableLines(value) !== value) scalar.type = Scalar.QUOTE_DOUBLE;
}

function formatYaml(value: object, style: 'block' | 'flow'): string {
  const document = new Document(value, { compat: 'yaml-1.1' });
  visit(document, { Scalar: (_, scalar) => quoteAmbiguousScalar(scalar) });
  if (isCollection(document.contents)) document.contents.flow = style === 'flow';
  return escapeUnprintableLines(document.toString({ lineWidth: 0 })).trimEnd();
}

/** Formats an object as `key: value, key: value`, without the surrounding braces. */
function formatInlinePairs(values: object): string {
  return formatYaml(values, 'flow').slice(2, -2);
}

/** Joins edits such as "set cis: false for bigip-1" into one imperative sentence. */
function formatEditInstruction(...edits: readonly string[]): Advice {
  return asSiteEdit(capitalizeSentence(`${edits.join(', and ')} in the site file.`));
}

/**
 * Returns a complete sentence that tells the user to set keys in one section of the site file, such
 * as "Set cis: false for bigip-1 in the site file."
 *
 * @param section a mapping such as `network.Backend`, or the name of a BIG-IP
 */
export function suggestSiteEdit(values: object, section: string): Advice {
  const isMapping = /^(network|kubernetes)(\.|$)/.test(section);
  return formatEditInstruction(
    `set ${formatInlinePairs(values)} ${isMapping ? 'under' : 'for'} ${section}`,
  );
}

/** Returns a sentence that tells the user to add pools to `ignorePools` in the site file. */
export function suggestIgnorePoolsEdit(pools: readonly string[], site: Site): Advice {
  const ignorePools = [...(site.ignorePools ?? []), ...pools];
  return formatEditInstruction(`set ${formatInlinePairs({ ignorePools })}`);
}

/** Returns a sentence that tells the user to set `clusterId` in the site file. */
export function suggestClusterIdEdit(clusterId: string): Advice {
  return formatEditInstruction(`set ${formatInlinePairs({ clusterId })}`);
}

function suggestBigipSectionEdit(
  values: object,
  section: 'gateways' | 'management',
  { name }: BigipDocument,
): Advice {
  return formatEditInstruction(`set ${formatInlinePairs(values)} under ${section} for ${name}`);
}

/**
 * Returns a sentence that tells the user to switch BIG-IPs to static routes. It shows the complete new YAML of each BIG-IP,
 * because leftover tunnel keys would make the site file invalid.
 *
 * @param isDualStack true to include a placeholder for the BIG-IP's IPv6 self IP
 */
export function suggestStaticRoutesEdit(
  entries: readonly BigipDocument[],
  isDualStack = false,
): Advice {
  return formatEditInstruction(
    ...entries.map((entry) => describeSwitchToStaticRoutes(entry, isDualStack)),
  );
}

function describeSwitchToStaticRoutes(entry: BigipDocument, isDualStack = false): string {
  const { name, publicIP, management } = entry;
  const removedKeys: readonly string[] = ['mode', ...VXLAN_ONLY_KEYS];
  const remainingFields = Object.entries(entry).filter(([key]) => !removedKeys.includes(key));
  const routedEntry = {
    name,
    mode: 'static-routes',
    publicIP,
    ...(isDualStack ? { publicIPv6: 'IPV6-SELF-IP' } : {}),
    ...Object.fromEntries(remainingFields),
    // The entry may be invalid, so its URL can have any type or contain a password.
    ...(typeof management?.url === 'string'
      ? { management: { ...management, url: stripUrlCredentials(management.url) } }
      : {}),
  };
  return `change the entry for ${name} to ${formatYaml(routedEntry, 'flow')}`;
}

/** Returns a phrase for each BIG-IP in VXLAN mode that tells the user to switch it to static routes. */
function describeSwitchesFromVxlan(site: Site): readonly string[] {
  return vxlanBigips(site).map(({ entry }) => describeSwitchToStaticRoutes(entry));
}

/**
 * Returns a sentence that tells the user to give each field of `network` its `before` value. If the resulting config has a backend
 * other than vxlan, the sentence also says to switch BIG-IPs from VXLAN to static routes.
 */
export function suggestNetworkEdit(
  fields: readonly FieldChange[],
  config: NetworkConfig,
  site: Site,
): Advice {
  const editedFields = config.usesDefaultBackend ? mergeBackendFields(fields) : fields;
  const fieldsBySection = groupBy(editedFields, (change) =>
    isBackendField(change) ? 'network.Backend' : 'network',
  );
  const edits = [...fieldsBySection].flatMap(([section, sectionFields]) => {
    const values = sectionFields.map(({ field, before }): [string, unknown] => [
      field.replace('Backend.', ''),
      before ?? null,
    ]);
    const newValues = values.filter(([, value]) => value !== null);
    const removedKeys = values.filter(([, value]) => value === null).map(([key]) => key);
    const pairs = formatInlinePairs(Object.fromEntries(newValues));
    return [
      ...(newValues.length > 0 ? [`set ${pairs} under ${section}`] : []),
      ...(removedKeys.length > 0 ? [`remove ${removedKeys.join(', ')} from ${section}`] : []),
    ];
  });
  const modeEdits = isVxlan(config) ? [] : describeSwitchesFromVxlan(site);
  return formatEditInstruction(...edits, ...modeEdits);
}

function isBackendField({ field }: FieldChange): boolean {
  return field.startsWith('Backend.');
}

/** Replaces the fields under `Backend` with `Backend` itself, because flannel rejects an empty one. */
function mergeBackendFields(fields: readonly FieldChange[]): readonly FieldChange[] {
  if (!fields.some(isBackendField)) return fields;
  const otherFields = fields.filter((change) => !isBackendField(change));
  return [...otherFields, { field: 'Backend', before: undefined, after: undefined }];
}

/**
 * Returns a sentence that tells the user to set `subnetManager: kubernetes`. It also says to switch dual-stack BIG-IPs to static
 * routes, because dual-stack tunnels are unsupported with that setting.
 */
export function suggestSubnetManagerEdit(bigips: readonly BigIp[]): Advice {
  const dualStack = bigips.filter((bigip) => bigip.mode === 'vxlan' && bigip.ipv6 !== null);
  const replacements = dualStack.map(({ entry }) => describeSwitchToStaticRoutes(entry));
  return formatEditInstruction('set subnetManager: kubernetes', ...replacements);
}

/** Returns a sentence that tells the user to change the CNI plugin in the site file, along with the keys that depend on it. */
export function suggestCniEdit(cni: string, site: Site): Advice {
  if (cni !== 'flannel') {
    const verb = site.cni === 'flannel' ? 'replace subnetManager with' : 'set';
    return formatEditInstruction(`${verb} cni: ${cni}`, ...describeSwitchesFromVxlan(site));
  }

  const { pods: clusterCidrs, text } = site.network;
  const ipv4 = findByFamily(4, clusterCidrs);
  const ipv6 = findByFamily(6, clusterCidrs);
  const network = {
    ...(ipv4 ? { Network: formatSubnet(ipv4) } : { EnableIPv4: false }),
    ...(ipv6 ? { EnableIPv6: true, IPv6Network: formatSubnet(ipv6) } : {}),
  };
  const isCidrList = text.startsWith('[');
  const values = { subnetManager: 'kubernetes', ...(isCidrList ? { network } : {}) };
  return formatEditInstruction(`replace cni with ${formatInlinePairs(values)}`);
}

/** Returns a sentence that tells the user to set `vtepMAC` to `device`, or to `mac` if the BIG-IP has no management URL. */
export function suggestVtepMacEdit({ entry, management }: TunnelBigIp, mac: string): Advice {
  return suggestSiteEdit({ vtepMAC: management ? MAC_FROM_DEVICE : mac }, entry.name);
}

/** Returns a sentence that tells the user to set a BIG-IP's `selfIP`, by default to the second address of the BIG-IP's subnet. */
export function suggestSelfIpEdit(
  { entry, ipv4 }: TunnelBigIp,
  selfIP = addressToString(defaultTunnelSelfIP(ipv4.subnet)),
): Advice {
  return suggestSiteEdit({ selfIP }, entry.name);
}

/** Returns a sentence that tells the user to set a pod subnet's next hop under `gateways`. The IP is a placeholder. */
export function suggestGatewayEdit({ entry }: RoutedBigIp, subnet: string): Advice {
  return suggestBigipSectionEdit({ [subnet]: 'NODE-IP' }, 'gateways', entry);
}

/** Returns a sentence that tells the user to set `routeDomain` to the route domain of an address such as `10.1.10.245%2`. */
export function suggestRouteDomainEdit({ entry }: BigIp, address: string): Advice {
  return suggestBigipSectionEdit({ routeDomain: parseRouteDomain(address) }, 'management', entry);
}

/** Returns a sentence that tells the user to set `management.partition` for a BIG-IP. */
export function suggestPartitionEdit({ entry }: BigIp, partition: string): Advice {
  return suggestBigipSectionEdit({ partition }, 'management', entry);
}

/**
 * Completes a fix that tells the user to name an existing tunnel in the site file. If that name would make the file invalid, the fix
 * also gets the `ignore` entry that allows it.
 */
export function addReservedNameAdvice(fix: string, tunnelName: string | undefined): string {
  if (!isReservedTunnelName(tunnelName)) return fix;
  return `${fix}\nThe name ${tunnelName} starts with "k8s", so it also needs this entry at the top level of the site file:\n  ${RESERVED_NAME_IGNORE_YAML}`;
}

/** Besides `name` and `publicIP`, these keys differ between the two devices of an HA pair. */
const PER_DEVICE_KEYS = [
  'subnet',
  'selfIP',
  'publicIPv6',
  ...VXLAN_ONLY_KEYS.filter((key) => /v6/i.test(key)),
];

/**
 * Returns advice on adding a BIG-IP's HA peer to the site file. It ends with a line of YAML: a copy of `entry`, with upper-case
 * placeholders for the values that the user has to supply.
 */
export function suggestHaPeerEntry(
  entry: BigipDocument,
  peerName: string,
  peerUrl: string,
): Advice {
  // `vtepMAC` is omitted, because the peer's MAC can be read through its management URL.
  const { vtepMAC: _, management = {}, ...fields } = entry;
  const placeholders = Object.keys(fields)
    .filter((key) => PER_DEVICE_KEYS.includes(key))
    .map((key) => [key, 'PEER-VALUE']);
  const fingerprint = management.fingerprint ? { fingerprint: 'PEER-FINGERPRINT' } : {};
  const peer = {
    ...fields,
    name: peerName,
    publicIP: 'PEER-SELF-IP',
    ...Object.fromEntries(placeholders),
    management: { ...management, url: peerUrl, ...fingerprint },
  };
  return advise`Run ${citeCommand('init')} to add the HA peer and detect its settings. Alternatively, add this entry under bigips in the site file, and replace the upper-case placeholders:\n  - ${formatYaml(peer, 'flow')}`;
}
