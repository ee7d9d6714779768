import type { BigipDocument } from '../../../generated/documents.ts';
import { didYouMean } from '../../../util/suggest.ts';
import { formatPointerSegment } from '../../../util/syntax/ast.ts';
import {
  BACKEND_KEYS,
  BACKEND_RELEASES,
  DEFAULT_VXLAN_PORT,
  findBackendKeys,
  MAX_VNI,
  WIREGUARD_MODES,
} from '../../flannel/backends.ts';
import { effectiveVxlanPort, isSecretConfigKey } from '../../flannel/compare-config.ts';
import { type DecodedConfig, decodeBackendType } from '../../flannel/config-fields.ts';
import {
  explainTunnelNeedsStatedBackend,
  STATE_VXLAN_ADVICE,
} from '../../flannel/default-backend.ts';
import {
  describeReleasesReadingKey,
  type FlannelRelease,
  formatFlannelRelease,
  releaseReadsKey,
} from '../../flannel/flannel-release.ts';
import { decodeStruct, type FieldEntry, getEffectiveValue } from '../../flannel/go-decode.ts';
import { isVxlan, type NetworkConfig } from '../../flannel/network-config.ts';
import { advise, asSiteEdit } from '../../model/advice.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';
import { suggestStaticRoutesEdit } from '../snippets.ts';
import { warnIfUnsupportedKeyIsSet } from './keys.ts';

const BACKEND_TYPES = Object.keys(BACKEND_KEYS);
const MAX_PORT = 65_535;

interface BackendContext {
  readonly type: string;
  /** The JSON pointer of the `Backend` object. */
  readonly path: string;
  readonly isIPv6Enabled: boolean;
}

export interface VxlanCheckOptions {
  /** True if a BIG-IP will join the network in VXLAN mode. */
  readonly withBigip: boolean;
  /** The JSON pointer of the network config: `/network` in a site file, and empty in a standalone config. */
  readonly base: string;
  /** The site file's entries for BIG-IPs in VXLAN mode, if there is a site file. Advice shows their equivalent for static routes. */
  readonly tunnelled?: readonly BigipDocument[] | undefined;
}

/**
 * Checks that flanneld can start the backend: its type must exist, and its settings must be valid.
 * flannel validates the backend only after it has accepted the network config, and then retries forever.
 *
 * @param configPath the JSON pointer of the network config
 * @param release the flannel release that the user specified, if any
 * @param newest the newest release that can read this config, or undefined if there is no upper limit
 */
export function checkBackend(
  decoded: DecodedConfig,
  configPath: string,
  release: FlannelRelease | undefined,
  newest: FlannelRelease | undefined,
): FileFinding[] {
  const backend = decoded.Backend.at(-1)?.entry;
  if (backend === undefined || !['object', 'null'].includes(backend.value.kind)) return [];

  const path = `${configPath}${formatPointerSegment(backend.key)}`;
  const typeField = decodeBackendType(backend.value).Type.findLast(
    ({ value }) => value !== undefined,
  );
  const type = (typeField?.value ?? '').toLowerCase();
  const typePath = typeField ? `${path}${formatPointerSegment(typeField.entry.key)}` : path;
  const backendKeys = findBackendKeys(type);
  if (backendKeys === undefined) return [createUnknownBackendError(type, typePath)];

  const entries = backend.value.kind === 'object' ? backend.value.entries : [];
  const context = { type, path, isIPv6Enabled: getEffectiveValue(decoded.EnableIPv6) === true };
  return [
    ...(release ? checkReleaseHasBackend(release, type, typePath) : []),
    ...Object.entries(decodeStruct(entries, backendKeys)).flatMap(([name, occurrences]) => {
      if (release && !releaseReadsKey(release, name)) {
        return warnIfUnsupportedKeyIsSet(release, name, occurrences, path);
      }
      if (!releaseReadsKey(newest, name)) return [];
      return occurrences.flatMap((field) => checkBackendSetting(field, name, context));
    }),
  ];
}

function createUnknownBackendError(type: string, path: string): FileFinding {
  const cause =
    type === '' ? 'Backend has no Type' : `flannel has no backend type ${JSON.stringify(type)}`;
  const message = `${cause}. All versions of flanneld exit with "unknown backend type".`;
  const fix = didYouMean(type, BACKEND_TYPES) ?? `Set Type to one of ${BACKEND_TYPES.join(', ')}.`;
  return fileError('flannel-rejects', path, message, fix);
}

function checkReleaseHasBackend(
  release: FlannelRelease,
  type: string,
  path: string,
): FileFinding[] {
  const { since = 0, until = Number.POSITIVE_INFINITY } = BACKEND_RELEASES[type] ?? {};
  if (release.minor >= since && release.minor <= until) return [];

  const availability =
    since > 0
      ? `The backend was added in v0.${since}.`
      : `The backend was removed after v0.${until}.`;
  const message = `flannel ${formatFlannelRelease(release)} has no backend type ${JSON.stringify(type)}, so flanneld exits with "unknown backend type". ${availability}`;
  return [fileError('flannel-rejects', path, message)];
}

function checkBackendSetting(
  field: FieldEntry,
  name: string,
  backend: BackendContext,
): FileFinding[] {
  const reason = explainInvalidValue(field, name, backend);
  if (reason === undefined) return [];

  // With an out-of-range port, the udp backend fails to start. The other backends start, but not on the configured port.
  const isPortReplaced =
    /port/i.test(name) && field.decodeError === undefined && backend.type !== 'udp';
  const consequence = isPortReplaced
    ? `flannel's ${backend.type} backend would use a different port`
    : `flannel's ${backend.type} backend would fail to start`;
  const { key, value } = field.entry;
  const releases = describeReleasesReadingKey(name) ?? 'all versions';
  const message = `${key} ${reason}. ${consequence} (${releases}).`;
  const path = `${backend.path}${formatPointerSegment(key)}`;
  const finding = fileError('flannel-rejects', path, message);
  // Duplicate keys share a path, so the span identifies the occurrence that is wrong.
  return [{ ...finding, span: value.span }];
}

/** Returns why a backend setting is invalid, as a phrase that follows the key's name. Returns undefined if it is valid. */
function explainInvalidValue(
  { entry, value, decodeError }: FieldEntry,
  name: string,
  backend: BackendContext,
): string | undefined {
  if (decodeError !== undefined) {
    // `decodeError` quotes the value, so it must not be shown for a secret.
    return isSecretConfigKey(entry.key) ? 'must be a string' : decodeError;
  }
  if (name === 'Mode' && typeof value === 'string' && !WIREGUARD_MODES.includes(value)) {
    return `must be one of ${WIREGUARD_MODES.join(', ')}`;
  }

  // Check the range of numbers here, because flannel decodes them as Go's `int`, which also accepts an invalid VNI or port.
  if (typeof value !== 'bigint') return undefined;
  if (name === 'VNI') return explainInvalidVni(value, backend);
  return /port/i.test(name) ? explainNumberOutOfRange(value, MAX_PORT) : undefined;
}

function explainInvalidVni(vni: bigint, backend: BackendContext): string | undefined {
  const maxVni = MAX_VNI[backend.isIPv6Enabled ? 6 : 4];
  const violation = explainNumberOutOfRange(vni, maxVni);
  if (violation === undefined) return undefined;

  const longestName = `${backend.isIPv6Enabled ? 'flannel-v6' : 'flannel'}.${maxVni}`;
  return `${violation}, because a Linux interface name cannot be longer than ${longestName}`;
}

function explainNumberOutOfRange(value: bigint, max: number): string | undefined {
  return value >= 0n && value <= BigInt(max)
    ? undefined
    : `must be between 0 and ${max}, not ${value}`;
}

/** Reports a backend other than vxlan. This is an error if a BIG-IP uses VXLAN mode, and otherwise a warning. */
export function checkBackendIsVxlan(
  config: NetworkConfig,
  decoded: DecodedConfig,
  { withBigip, base: configPath, tunnelled: vxlanEntries = [] }: VxlanCheckOptions,
): FileFinding[] {
  // `checkBackend` reports a missing or misspelt type, with which flanneld cannot start in any mode.
  if (isVxlan(config) || findBackendKeys(config.backendType) === undefined) return [];

  const backend = decoded.Backend.at(-1)?.entry;
  const path = `${configPath}${backend ? formatPointerSegment(backend.key) : ''}`;
  const problem = config.usesDefaultBackend
    ? explainTunnelNeedsStatedBackend(config)
    : `flannel's backend is ${config.backendType}, but a BIG-IP tunnel requires vxlan.`;
  const message = `${problem} Static routes work with every backend.`;
  const staticRoutesFix =
    vxlanEntries.length > 0
      ? suggestStaticRoutesEdit(vxlanEntries)
      : asSiteEdit('Set mode: static-routes for the BIG-IP in the site file.');
  const fix = config.usesDefaultBackend
    ? advise`${STATE_VXLAN_ADVICE} A new cluster needs the same line. If the nodes run udp, use static routes. ${staticRoutesFix}`
    : advise`${staticRoutesFix} For a new cluster, you can use Backend: { Type: vxlan } instead.`;

  const createFinding = withBigip ? fileError : fileWarning;
  // F5's tunnel setup for flannel works only with `vxlan`.
  const finding = createFinding('backend-not-vxlan', path, message, fix);
  return [backend ? finding : { ...finding, missingKey: 'Backend' }];
}

/** Warns about vxlan settings that a BIG-IP does not support, or that must also be configured on the BIG-IP. */
export function checkVxlanSettings(
  config: NetworkConfig,
  decoded: DecodedConfig,
  configPath: string,
): FileFinding[] {
  const backend = decoded.Backend.at(-1)?.entry;
  if (!isVxlan(config) || backend?.value.kind !== 'object') return [];

  const backendPath = `${configPath}${formatPointerSegment(backend.key)}`;
  const fields = decodeStruct(backend.value.entries, BACKEND_KEYS.vxlan);
  const fieldPath = (occurrences: readonly FieldEntry[]) => {
    const entry = occurrences.at(-1)?.entry;
    return entry ? `${backendPath}${formatPointerSegment(entry.key)}` : backendPath;
  };

  const findings: FileFinding[] = [];
  if (config.vxlan.directRouting) {
    const message =
      'DirectRouting is enabled. Nodes in the same underlay subnet as a BIG-IP send their packets to the BIG-IP without VXLAN encapsulation.';
    const fix = 'Remove DirectRouting, or move the BIG-IP to another underlay subnet.';
    // With `DirectRouting`, flannel's VXLAN backend bypasses the tunnel for hosts in the node's subnet.
    findings.push(
      fileWarning('vxlan-direct-routing', fieldPath(fields.DirectRouting), message, fix),
    );
  }
  if (config.vxlan.gbp) {
    const message =
      'GBP adds the Group Based Policy extension to VXLAN headers. BIG-IP does not support this extension.';
    const fix =
      'Remove GBP. In a running cluster, that can interrupt traffic, because the nodes get new MACs.';
    // GBP (draft-smith-vxlan-group-policy) uses header bits that RFC 7348, section 5, reserves.
    findings.push(fileWarning('vxlan-gbp', fieldPath(fields.GBP), message, fix));
  }
  const port = effectiveVxlanPort(config);
  if (port !== DEFAULT_VXLAN_PORT) {
    const message = `flannel uses VXLAN port ${port} instead of its default 8472. The BIG-IP's VXLAN profile must use the same port.`;
    const fix = `Set port ${port} in the BIG-IP's VXLAN profile.`;
    // A BIG-IP defaults to port 4789 (RFC 7348, section 5; F5's reference for `net tunnels vxlan`).
    findings.push(fileWarning('vxlan-port', fieldPath(fields.Port), message, fix));
  }
  return findings;
}
