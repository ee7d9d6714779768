// Warns about each flag of `init` whose value did not end up in the new site file. These are warnings instead of errors, because
// the site file works without the value. For example, a script may pass the same flags for clusters with different CNI plugins.

import { DEFAULT_DEVICE_NAMES } from '../../../core/site/site.ts';
import type { BigipDocument } from '../../../generated/documents.ts';
import type { InitFacts } from './answers.ts';
import {
  convertFlagsToAnswers,
  formatFlagForQuestion,
  getInitFlagValue,
  type InitOptions,
  parseBigipOption,
} from './options.ts';
import type { FlannelDocument, SiteDraft } from './site-draft.ts';

interface UnusedFlag {
  /** The flag as the user typed it. */
  readonly flag: string;
  readonly cause: string;
}

const NETWORK_KEY_BY_FLAG = {
  'subnet-len': 'SubnetLen',
  'subnet-min': 'SubnetMin',
  'subnet-max': 'SubnetMax',
  'ipv6-subnet-len': 'IPv6SubnetLen',
  'ipv6-subnet-min': 'IPv6SubnetMin',
  'ipv6-subnet-max': 'IPv6SubnetMax',
  vni: 'VNI',
  port: 'Port',
} as const;

const ETCD_KEY_BY_FLAG = {
  endpoints: 'endpoints',
  cacert: 'ca',
  cert: 'cert',
  key: 'key',
  user: 'user',
  'password-file': 'passwordFile',
  prefix: 'prefix',
  'etcd-api': 'api',
} as const;

const KUBERNETES_KEY_BY_FLAG = {
  kubeconfig: 'kubeconfig',
  context: 'context',
  'node-list': 'nodeList',
} as const;

/** Returns a warning for each flag of `init` whose value does not end up in the site file. */
export function listUnusedOptionWarnings(
  draft: SiteDraft,
  { existing }: InitFacts,
  flags: InitOptions,
): readonly string[] {
  const addedBigips = draft.bigips.slice(existing?.bigips.length ?? 0);
  const unused = [
    ...findUnusedNetworkFlags(draft, flags),
    ...findUnusedConnectionFlags(draft, existing !== undefined, flags),
    ...findUnusedBigipFlags(addedBigips, flags),
    ...findOverriddenBigipKeys(flags),
  ];
  return unused.map(({ flag, cause }) => `${flag} is not written to the site file. ${cause}`);
}

/** Lists the flags that were passed, but whose key is missing from a section of the site file. */
function listFlagsMissingFrom(
  section: object,
  keyByFlag: Readonly<Record<string, string>>,
  flags: InitOptions,
): string[] {
  return Object.entries(keyByFlag)
    .filter(([name, key]) => getInitFlagValue(flags, name) !== undefined && !(key in section))
    .map(([name]) => name);
}

function findUnusedNetworkFlags({ network, cni }: SiteDraft, flags: InitOptions): UnusedFlag[] {
  const backend = (network as FlannelDocument)['Backend'] as object | undefined;
  const cause = Array.isArray(network)
    ? `It applies only to flannel, and this cluster uses ${cni}.`
    : 'The flag is for an IP version (IPv4 or IPv6) that the pod network does not use.';
  const names = listFlagsMissingFrom({ ...network, ...backend }, NETWORK_KEY_BY_FLAG, flags);
  return names.map((name) => ({ flag: `--${name}`, cause }));
}

function findUnusedConnectionFlags(
  { etcd, kubernetes, annotatedCluster }: SiteDraft,
  isExistingFile: boolean,
  flags: InitOptions,
): UnusedFlag[] {
  const names = [
    ...listFlagsMissingFrom(etcd, ETCD_KEY_BY_FLAG, flags),
    ...listFlagsMissingFrom(kubernetes ?? annotatedCluster ?? {}, KUBERNETES_KEY_BY_FLAG, flags),
  ];
  const explain = (name: string) => {
    if (isExistingFile) return 'Adding a BIG-IP does not change the existing connection settings.';
    if (kubernetes?.nodeList !== undefined) return 'The Nodes are read from --node-list instead.';
    if (name === 'password-file')
      return 'A password from standard input or a pipe is not available to later commands. Use a regular file.';
    if (name === 'node-list') return 'A node list is not used when the leases are in etcd.';
    if (name === 'kubeconfig')
      return "That kubeconfig is kubectl's default, so the context is sufficient.";
    if (name === 'context') return 'No kubeconfig has that context. Pass --kubeconfig.';
    return 'The connection to etcd does not use this flag.';
  };
  return names.map((name) => ({ flag: `--${name}`, cause: explain(name) }));
}

function findUnusedBigipFlags(bigips: readonly BigipDocument[], flags: InitOptions): UnusedFlag[] {
  const unusedFields = [...convertFlagsToAnswers(flags)].flatMap(([id, value]) => {
    const [, index, field] = /^bigips\.(\d+)\.(\w+)$/.exec(id) ?? [];
    if (field === undefined || value === '') return [];

    const bigip = bigips[Number(index)];
    const defaults = { mode: 'vxlan', ...DEFAULT_DEVICE_NAMES };
    const isWritten = bigip && field in { ...defaults, ...bigip, ...bigip.management };
    if (isWritten) return [];
    const flag = formatFlagForQuestion({ id }, flags, value);
    return [{ flag, cause: explainUnusedField(field, bigip) }];
  });

  const isCisFlagUnused = flags.withoutCis && !bigips.some(({ cis }) => cis === false);
  const cisFlag = { flag: '--without-cis', cause: 'It applies only to a BIG-IP with a tunnel.' };
  return isCisFlagUnused ? [...unusedFields, cisFlag] : unusedFields;
}

function explainUnusedField(field: string, bigip: BigipDocument | undefined): string {
  if (bigip === undefined) return 'The site has no matching BIG-IP.';
  if (field === 'ca' || field === 'fingerprint') return 'It requires a management URL.';
  if (bigip.mode === 'static-routes' && field !== 'publicIPv6') {
    return 'It applies only to mode=vxlan.';
  }
  return 'This BIG-IP does not use IPv6 in this pod network.';
}

/** Finds values that are overridden because the same key occurs again later in one `--bigip` flag. */
function findOverriddenBigipKeys({ bigip: specs = [] }: InitOptions): UnusedFlag[] {
  return specs.flatMap((spec) => {
    const pairs = parseBigipOption(spec);
    const finalValues = new Map(pairs);
    return pairs
      .filter(([key, value]) => finalValues.get(key) !== value)
      .map(([key, value]) => ({
        flag: `${key}=${value} in --bigip ${spec}`,
        cause:
          'The same key is set again later in that flag. Use a separate --bigip for each BIG-IP.',
      }));
  });
}
