// The options that several commands share.

import type { OptionTable } from './define-command.ts';

const etcdOption = {
  type: 'string',
  group: 'etcd (can also be set in the environment or the site file):',
} as const;
const kubernetesOption = { type: 'string', group: 'Kubernetes:' } as const;

/** The option groups that `--help` lists last, in this order. */
const CONNECTION_GROUPS: readonly unknown[] = [kubernetesOption.group, 'BIG-IP:', etcdOption.group];

/** Sorts options for display: a command's own options, then Kubernetes, BIG-IP and etcd. */
export function sortOptionsByGroup(options: OptionTable): OptionTable {
  const sorted = Object.entries(options).toSorted(
    ([, a], [, b]) => CONNECTION_GROUPS.indexOf(a.group) - CONNECTION_GROUPS.indexOf(b.group),
  );
  return Object.fromEntries(sorted);
}

/** Makes `--help` list the options under a heading of their own. */
export function assignHelpGroup<O extends OptionTable>(options: O, group: string): O {
  const entries = Object.entries(options).map(([name, option]) => [name, { ...option, group }]);
  return Object.fromEntries(entries);
}

/** Marks an option as advanced, so that `--help` lists it only with `--show-hidden`. */
export const ADVANCED = { hidden: true } as const;

/**
 * Normalizes a list option, which may be repeated or comma-separated, to one comma-separated
 * string.
 */
export const joinCommaList = (value: string | readonly string[]) =>
  [value]
    .flat()
    .join(',')
    .trim()
    .replace(/\s*,\s*/g, ',');

export const SITE_FILE_OPTION = {
  file: {
    type: 'string',
    alias: 'f',
    describe: 'FILE: Site file, or - for standard input (default ./flannel-bigip.yaml)',
  },
} as const satisfies OptionTable;

/** The environment variables that can replace each etcd flag, in order of precedence. */
export const ETCD_ENVIRONMENT_VARIABLES = {
  endpoints: ['ETCDCTL_ENDPOINTS', 'FLANNELD_ETCD_ENDPOINTS', 'FLANNEL_ETCD_ENDPOINTS'],
  cacert: ['ETCDCTL_CACERT', 'FLANNELD_ETCD_CAFILE', 'ETCDCTL_CA_FILE'],
  cert: ['ETCDCTL_CERT', 'FLANNELD_ETCD_CERTFILE', 'ETCDCTL_CERT_FILE'],
  key: ['ETCDCTL_KEY', 'FLANNELD_ETCD_KEYFILE', 'ETCDCTL_KEY_FILE'],
  user: ['ETCDCTL_USER', 'FLANNELD_ETCD_USERNAME'],
  prefix: ['FLANNELD_ETCD_PREFIX', 'FLANNEL_ETCD_PREFIX'],
  'etcd-api': [],
} as const;

/** The descriptions of the etcd options that have environment variables, without those variables. */
export const ETCD_DESCRIPTIONS = {
  endpoints: 'URLS: Comma-separated client URLs, or file:PATH',
  cacert: 'FILE: CA certificate in PEM format',
  cert: 'FILE: Client certificate in PEM format',
  key: 'FILE: Private key of the client certificate in PEM format',
  user: 'NAME: User name, without the password',
  prefix: "PREFIX: Key prefix, as in flanneld's --etcd-prefix (default /coreos.com/network)",
} as const;

/** Returns the description of an etcd option, followed by the names of its environment variables. */
export function describeWithEtcdVariables(
  flag: keyof typeof ETCD_DESCRIPTIONS,
  description: string = ETCD_DESCRIPTIONS[flag],
): string {
  return `${description} [env: ${ETCD_ENVIRONMENT_VARIABLES[flag].join(', ')}]`;
}

/** The etcd connection options. The aliases are the flag names of etcdctl v2. */
export const ETCD_OPTIONS = {
  endpoints: {
    ...etcdOption,
    coerce: joinCommaList,
    describe: describeWithEtcdVariables('endpoints'),
  },
  cacert: { ...etcdOption, alias: 'ca-file', describe: describeWithEtcdVariables('cacert') },
  cert: { ...etcdOption, alias: 'cert-file', describe: describeWithEtcdVariables('cert') },
  key: { ...etcdOption, alias: 'key-file', describe: describeWithEtcdVariables('key') },
  user: { ...etcdOption, ...ADVANCED, describe: describeWithEtcdVariables('user') },
  'password-file': {
    ...etcdOption,
    ...ADVANCED,
    describe:
      'FILE: File that contains the password (default: ETCDCTL_PASSWORD, FLANNELD_ETCD_PASSWORD or a prompt)',
  },
  prefix: { ...etcdOption, describe: describeWithEtcdVariables('prefix') },
  'etcd-api': {
    ...etcdOption,
    choices: ['auto', 'v2', 'v3'],
    describe: 'auto|v2|v3: etcd API that flannel uses (default auto, which detects it)',
  },
  'use-env-proxy': {
    ...etcdOption,
    ...ADVANCED,
    type: 'boolean',
    describe: 'Use the proxy settings in https_proxy, http_proxy and no_proxy',
  },
  settle: {
    ...etcdOption,
    ...ADVANCED,
    describe: 'DURATION: Delay between lease writes to etcd v3 (default 500ms)',
  },
  timeout: {
    ...ADVANCED,
    type: 'string',
    describe: 'DURATION: How long to wait for a server, e.g. 500ms, 3s or 2m (default 10s)',
  },
} as const satisfies OptionTable;

export const KUBERNETES_OPTIONS = {
  kubeconfig: {
    ...kubernetesOption,
    describe:
      'FILE: Kubeconfig file (default: kubernetes.kubeconfig in the site file). If only kubernetes.context is set there, the default of kubectl is used',
  },
  context: { ...kubernetesOption, describe: 'NAME: Kubeconfig context to use' },
} as const satisfies OptionTable;

export const NODE_LIST_OPTION = {
  'node-list': {
    ...kubernetesOption,
    describe:
      'FILE: Output of `kubectl get nodes,endpointslices -A -o json`, to use without cluster access',
  },
} as const satisfies OptionTable;

/** The BIG-IP login options. The user name and password are never passed as arguments. */
export const BIGIP_OPTIONS = {
  'bigip-password-file': {
    type: 'string',
    group: 'BIG-IP:',
    describe:
      'FILE: File that contains the password for BIGIP_USERNAME (default: BIGIP_PASSWORD, BIGIP_PASSWORD_FILE or a prompt)',
  },
  insecure: {
    ...ADVANCED,
    type: 'boolean',
    group: 'BIG-IP:',
    describe: 'Skip TLS certificate verification, which can expose the password to an impostor',
  },
} as const satisfies OptionTable;

/** The connection options for all systems that a site file can refer to. */
export const CONNECTION_OPTIONS = {
  ...ETCD_OPTIONS,
  ...KUBERNETES_OPTIONS,
  ...NODE_LIST_OPTION,
  ...BIGIP_OPTIONS,
} as const;

/**
 * Defines the `--only` option of a command.
 *
 * @param action the start of the description, such as `Compare`
 */
export function defineOnlyOption(action: string) {
  return {
    only: {
      type: 'string',
      coerce: joinCommaList,
      describe: `TARGETS: ${action} only these targets (comma-separated): nodes, bigip, etcd, or BIG-IP names`,
    },
  } as const satisfies OptionTable;
}

/**
 * The option type for `--adopt` and `--adopt=NAME`. Without a name, the value is an empty string.
 */
export const ADOPT_OPTION_TYPE = { type: 'string', requiresArg: false } as const;

export const DRY_RUN_OPTION = {
  'dry-run': {
    type: 'boolean',
    describe: 'Run all checks and show the changes, but do not make them',
  },
} as const satisfies OptionTable;

export const YES_OPTION = {
  yes: { type: 'boolean', alias: 'y', describe: 'Skip the confirmation prompt' },
} as const satisfies OptionTable;

/** The confirmation, dry-run and backup options of commands that write. */
export const WRITE_OPTIONS = {
  ...YES_OPTION,
  confirm: {
    type: 'string',
    describe:
      'SITE: Confirm a disruptive change with the site name, or with the etcd prefix if there is no site file',
  },
  ...DRY_RUN_OPTION,
  'backup-dir': {
    ...ADVANCED,
    type: 'string',
    describe: 'DIR: Directory for backups (default $XDG_STATE_HOME/flannel-bigip/backups)',
  },
} as const satisfies OptionTable;

export const GLOBAL_OPTIONS = {
  verbose: {
    type: 'boolean',
    describe: 'Show stack traces for errors, and the source of each etcd setting',
  },
} as const satisfies OptionTable;

/** Defines the `--output` option of a command. The first format is the default. */
export function defineOutputOption<const F extends readonly string[]>(...formats: F) {
  return {
    output: {
      type: 'string',
      alias: 'o',
      choices: formats,
      default: formats[0] as F[number],
      describe: `${formats.join('|')}: Output format (default ${formats[0]})`,
    },
  } as const;
}
