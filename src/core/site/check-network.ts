// Validates flannel's network config. flannel's own checks changed between releases, so the config
// is checked against each version that could read it, and then against the rules of flannel-bigip.

import type { Subnet } from '../../util/net/address.ts';
import { formatPointerSegment, type SourceNode, type Span } from '../../util/syntax/ast.ts';
import { withFullStop } from '../../util/wording.ts';
import type { ConfigLocation } from '../allocation/range-findings.ts';
import { type DecodedConfig, decodeConfig } from '../flannel/config-fields.ts';
import {
  describeReleasesReadingKey,
  type FlannelRelease,
  formatFlannelRelease,
  getVersionWithSameValidation,
  isReleaseAtLeast,
  releaseReadsKey,
} from '../flannel/flannel-release.ts';
import { foldKey } from '../flannel/go-decode.ts';
import {
  type ConfigEvaluation,
  evaluateNetworkConfig,
  type FlannelVersion,
  listRanges,
  type NetworkConfig,
} from '../flannel/network-config.ts';
import type { EtcdApi } from '../flannel/snapshot.ts';
import { type FileFinding, fileError, fileWarning } from '../model/finding.ts';
import {
  checkBackend,
  checkBackendIsVxlan,
  checkVxlanSettings,
  type VxlanCheckOptions,
} from './rules/backend.ts';
import { checkConfigKeys, checkIPv6Enabled, warnIfUnsupportedKeyIsSet } from './rules/keys.ts';
import { checkAllocationRange, checkAnyFamilyEnabled, checkClusterCidrs } from './rules/range.ts';
import { checkReservedSubnets } from './rules/reserved-subnets.ts';

/**
 * For each etcd API, the flannel versions that may read a config which is stored through that API.
 */
const VERSIONS_BY_ETCD_API: Record<EtcdApi, readonly FlannelVersion[]> = {
  auto: ['v0.12.0', 'v0.20.0'],
  v2: ['v0.12.0'],
  v3: ['v0.20.0'],
};

const LAST_RELEASE_WITH_ETCD_V2: FlannelRelease = { minor: 17, patch: 0 };

export interface CheckedNetwork {
  /** The values that flannel would use. Null if flannel rejects the config. */
  readonly config: NetworkConfig | null;
  readonly findings: readonly FileFinding[];
}

export interface CheckNetworkOptions extends VxlanCheckOptions {
  readonly api: EtcdApi;
  /** If set, only the checks of this flannel release apply, regardless of the etcd API. */
  readonly release?: FlannelRelease | undefined;
  /** The BIG-IP subnets from `--bigip-subnet`. flannel must not allocate them to nodes. */
  readonly reserved?: readonly Subnet[];
}

/** The outcome of flannel's own checks in one flannel version. */
interface VersionResult {
  readonly version: FlannelVersion;
  readonly result: ConfigEvaluation;
}

/** Validates a network config with flannel's own checks and with the rules of flannel-bigip. */
export function checkNetworkConfig(root: SourceNode, options: CheckNetworkOptions): CheckedNetwork {
  const { api, release, base } = options;
  const decoded = decodeConfig(root);
  const versions = release ? [getVersionWithSameValidation(release)] : VERSIONS_BY_ETCD_API[api];
  const results = versions.map((version) => ({
    version,
    result: evaluateNetworkConfig(root, version, decoded),
  }));
  const rejections = reportRejections(results, options);
  if (decoded === null) return { config: null, findings: rejections };

  // Use the logic of flannel v0.20 even for etcd v2. The logic of v0.12 would drop the IPv6 settings, which v0.15 to v0.17 do read
  // from etcd v2.
  const latestConfig = evaluateNetworkConfig(root, 'v0.20.0', decoded).config;
  const versionsMissingNetwork = results.filter(({ result }) => result.networkMissing).length;
  const isUsable =
    versionsMissingNetwork === 0 ||
    (latestConfig !== null && versionsMissingNetwork < results.length);
  const isRejected = results.some(({ result }) => result.config === null);
  const config =
    isUsable && !isRejected ? (latestConfig ?? results[0]?.result.config ?? null) : null;

  const newest = release ?? (api === 'v2' ? LAST_RELEASE_WITH_ETCD_V2 : undefined);
  const isIPv6Only = latestConfig?.ipv6 != null;
  const findings: FileFinding[] = [
    ...rejections,
    ...(versionsMissingNetwork > 0 ? [reportMissingNetwork(base, isIPv6Only, isUsable)] : []),
    ...checkConfigKeys(root, decoded, base),
    ...checkClusterCidrs(decoded, base),
    ...checkBackend(decoded, base, release, newest),
    ...checkNFTablesIsBoolean(decoded, newest, base),
    ...checkKeysNewerThanRelease(decoded, options),
    ...(config ? checkAcceptedConfig(config, decoded, root, options) : []),
  ];
  return { config, findings };
}

/** Checks the settings that flannel would run with, including its defaults. Applies only to a config that flannel accepts. */
function checkAcceptedConfig(
  config: NetworkConfig,
  decoded: DecodedConfig,
  root: SourceNode,
  options: CheckNetworkOptions,
): FileFinding[] {
  const { base, withBigip: hasVxlanBigip, reserved = [] } = options;
  const familyFindings = [
    ...checkAnyFamilyEnabled(config, base),
    ...checkIPv6Enabled(decoded, base),
  ];
  const etcdFindings = [
    ...listRanges(config).flatMap((range) => checkAllocationRange(range, decoded, base)),
    ...checkBackendIsVxlan(config, decoded, options),
    ...(hasVxlanBigip ? checkVxlanSettings(config, decoded, base) : []),
    ...checkReservedSubnets(reserved, config, createConfigLocation(root, base)),
  ];
  return [
    ...familyFindings,
    ...etcdFindings.map((finding) => ({ ...finding, appliesOnlyToEtcd: true })),
  ];
}

/** Reports each of flannel's error messages once, even if several versions produce it. */
function reportRejections(
  results: readonly VersionResult[],
  { base, release }: CheckNetworkOptions,
): FileFinding[] {
  const byMessage = new Map<string, { path: string; span: Span }>();
  for (const { message, path, span } of results.flatMap(({ result }) => result.rejections)) {
    byMessage.getOrInsert(message, { path, span });
  }

  const lead = describeRejectingVersions(results, release);
  return [...byMessage].map(([message, { path, span }]) => {
    // These errors come from a port of flannel's `ParseConfig` and `CheckNetworkConfig`. The port was compared with flannel
    // v0.12.0 and v0.20.0 on 400 configs.
    return {
      ...fileError('flannel-rejects', base + path, `${lead} this config. ${withFullStop(message)}`),
      span,
    };
  });
}

/** Names flannel versions only if the user chose one or if they disagree, because a version suggests that others accept the config. */
function describeRejectingVersions(
  results: readonly VersionResult[],
  release: FlannelRelease | undefined,
): string {
  if (release) return `flannel ${formatFlannelRelease(release)} rejects`;

  const accepting = results.find(({ result }) => result.rejections.length === 0);
  if (accepting === undefined) return 'flannel rejects';
  return accepting.version === 'v0.12.0'
    ? 'flannel v0.20 and later reject'
    : 'flannel v0.12 rejects';
}

/**
 * Reports a network config without the `Network` key.
 *
 * @param isIPv6Only true if the config is IPv6-only, which flannel v0.20 and later accept
 * @param isUsable true to report only a warning, because the nodes' flannel version may accept the config
 */
function reportMissingNetwork(base: string, isIPv6Only: boolean, isUsable: boolean): FileFinding {
  const oldBehavior = 'flannel v0.12 would treat every address (0.0.0.0/0) as the pod network.';
  const message = isIPv6Only
    ? `The network config is IPv6-only and has no Network key. flannel v0.20 and v0.28 accept that, but ${oldBehavior}`
    : `The network config has no Network key. ${oldBehavior} Later flannel versions reject the config.`;

  if (isUsable) {
    const fix =
      'If every node runs flannel v0.20 or later, set etcd.api: v3 or pass --flannel 0.20.';
    // The behavior in the message is that of flannel v0.12, v0.20 and v0.28.
    return fileWarning('network-missing', base, message, fix);
  }
  const fix = 'Set Network to the cluster CIDR, such as 10.244.0.0/16.';
  return { ...fileError('network-missing', base, message, fix), missingKey: 'Network' };
}

/** Warns about keys that the selected flannel release is too old to read. */
function checkKeysNewerThanRelease(
  { EnableIPv6, EnableNFTables }: DecodedConfig,
  { api, release, base }: CheckNetworkOptions,
): FileFinding[] {
  const findings: FileFinding[] = [];

  const ipv6Key = EnableIPv6.findLast(({ value }) => value === true)?.entry.key;
  const supportsIPv6 = release ? isReleaseAtLeast(release, 15) : api !== 'v2';
  if (ipv6Key !== undefined && !supportsIPv6) {
    const message = release
      ? `flannel ${formatFlannelRelease(release)} ignores ${ipv6Key}. Only v0.15 and later support this key.`
      : 'EnableIPv6 works with the etcd v2 API only in flannel v0.15 to v0.17. Later versions require the v3 API.';
    findings.push(fileWarning('ipv6-unread', `${base}${formatPointerSegment(ipv6Key)}`, message));
  }

  if (release && !releaseReadsKey(release, 'EnableNFTables')) {
    findings.push(...warnIfUnsupportedKeyIsSet(release, 'EnableNFTables', EnableNFTables, base));
  }
  return findings;
}

/**
 * Checks that `EnableNFTables` is a boolean. The checks ported from flannel v0.12 and v0.20 do not
 * cover this newer key.
 */
function checkNFTablesIsBoolean(
  { EnableNFTables }: DecodedConfig,
  newestRelease: FlannelRelease | undefined,
  base: string,
): FileFinding[] {
  if (!releaseReadsKey(newestRelease, 'EnableNFTables')) return [];
  return EnableNFTables.flatMap(({ entry: { key, value }, decodeError }) => {
    if (decodeError === undefined) return [];
    const message = `flannel ${describeReleasesReadingKey('EnableNFTables')} reject this config. ${key} ${decodeError}.`;
    const finding = fileError('flannel-rejects', `${base}${formatPointerSegment(key)}`, message);
    return [{ ...finding, span: value.span }];
  });
}

/**
 * Returns a lookup from the fields of a network config to their JSON pointers in the document.
 * Like flannel, the lookup ignores the case of keys.
 *
 * @param base the JSON pointer of the config itself
 */
export function createConfigLocation(root: SourceNode, base: string): ConfigLocation {
  return {
    base,
    findFieldPath(field) {
      if (root.kind !== 'object') return null;
      const entry = root.entries.findLast(({ key }) => foldKey(key) === foldKey(field));
      return entry === undefined ? null : `${base}${formatPointerSegment(entry.key)}`;
    },
  };
}
