import { isIP } from 'node:net';
import path from 'node:path';
import { Parser } from 'yargs/helpers';
import type { FlanneldSettings } from '../../core/flannel/flanneld-environment.ts';
import { DEFAULT_FLANNELD_UNIT } from '../../core/flannel/flanneld-unit.ts';
import { DEFAULT_ETCD_PREFIX } from '../../core/flannel/lease-key.ts';
import { usageError } from '../../core/model/errors.ts';
import type { SystemdUnitSettings } from '../../core/plan/host/systemd-units.ts';
import { parseUnitName } from '../../core/plan/host/unit-syntax.ts';
import type { EtcdFlags } from '../../engine/connect/etcd-connection.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import {
  assignHelpGroup,
  ETCD_DESCRIPTIONS,
  ETCD_ENVIRONMENT_VARIABLES,
  ETCD_OPTIONS,
} from '../../io/command-line/options.ts';
import { findLocalFlanneld, readLocalFlanneld } from '../../io/files/flanneld-environment.ts';
import { SYSTEMD_UNIT_FOLDERS } from '../../io/files/service-units.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { currentExecutableCommand } from '../../io/process/runtime.ts';
import { readFlanneldStart } from '../../providers/host/processes.ts';
import { KUBELET_KUBECONFIG } from './annotate.ts';
import { findKubeletKubeconfig } from './files/kubelet-unit.ts';
import { type ObservedBootOrder, readBootOrder } from './jobs/boot-units.ts';
import { STATE_DIR_OPTION } from './pin-mac.ts';

/** The units do not inherit the shell's environment, so the etcd environment variables are ignored, and help does not name them. */
const UNIT_ETCD_OPTIONS = {
  endpoints: { ...ETCD_OPTIONS.endpoints, describe: 'URLS: Comma-separated client URLs' },
  cacert: { ...ETCD_OPTIONS.cacert, describe: ETCD_DESCRIPTIONS.cacert },
  cert: { ...ETCD_OPTIONS.cert, describe: ETCD_DESCRIPTIONS.cert },
  key: { ...ETCD_OPTIONS.key, describe: ETCD_DESCRIPTIONS.key },
  user: { ...ETCD_OPTIONS.user, describe: ETCD_DESCRIPTIONS.user },
  'password-file': {
    ...ETCD_OPTIONS['password-file'],
    describe: 'FILE: File that contains the password',
  },
  prefix: { ...ETCD_OPTIONS.prefix, describe: ETCD_DESCRIPTIONS.prefix },
  'etcd-api': ETCD_OPTIONS['etcd-api'],
} as const;

/** The options that configure the systemd units. */
export const SYSTEMD_UNIT_OPTIONS = {
  'no-pin': { type: 'boolean', describe: 'Omit the unit that preserves the MAC address' },
  'no-annotate': { type: 'boolean', describe: 'Omit the units that annotate the Node' },
  'flanneld-unit': {
    type: 'string',
    describe: "UNIT: Name of flanneld's systemd unit (default flanneld.service)",
    default: DEFAULT_FLANNELD_UNIT,
  },
  'kubelet-unit': {
    type: 'string',
    describe: "UNIT: Name of the kubelet's systemd unit (default kubelet.service)",
    default: 'kubelet.service',
  },
  kubeconfig: {
    type: 'string',
    describe: `FILE: Kubeconfig file of the kubelet (default: from the kubelet's unit, or ${KUBELET_KUBECONFIG})`,
  },
  executable: {
    type: 'string',
    describe:
      'FILE: Path of the flannel-bigip executable that the units run (default: the current one)',
  },
  ...STATE_DIR_OPTION,
  'flanneld-env': {
    type: 'string',
    describe:
      "FILE: Environment file, unit file or start script of flanneld, which supplies defaults for the etcd options (default: flanneld's unit, /etc/sysconfig/flanneld or /etc/default/flanneld)",
  },
  ...assignHelpGroup(UNIT_ETCD_OPTIONS, "etcd (the defaults come from flanneld's settings):"),
} as const;

/** The settings of the systemd units, plus what `node service install` needs to test those settings before installing. */
export interface ResolvedUnitSettings extends SystemdUnitSettings {
  readonly order: ObservedBootOrder;
  /** The etcd flags that the systemd units pass to `node annotate`, by name. */
  readonly etcdFlags: EtcdFlags;
  /** The variables that the systemd units for `node annotate` get from flanneld's environment files. */
  readonly environment: Readonly<Record<string, string>>;
  /** True if flanneld uses an etcd password, but the systemd units for `node annotate` would not receive it. */
  readonly isPasswordOmitted: boolean;
}

/**
 * Builds the settings of the systemd units from the flags, and from the unit files of flanneld and the kubelet.
 *
 * @throws CliError if the flags disable every unit, or the file in `--flanneld-env` is unreadable
 */
export async function resolveUnitSettings(
  flags: ParsedFlags<typeof SYSTEMD_UNIT_OPTIONS> & { readonly unitDir: string },
  { cwd }: Runtime,
): Promise<ResolvedUnitSettings> {
  if (flags.noPin && flags.noAnnotate) {
    throw usageError(
      '--no-pin and --no-annotate cannot be used together, because no unit would remain.',
    );
  }

  const unitFolders = [path.resolve(cwd, flags.unitDir), ...SYSTEMD_UNIT_FOLDERS];
  const flanneldUnit = parseUnitName(flags.flanneldUnit);
  const kubeletUnit = parseUnitName(flags.kubeletUnit);
  const flanneld =
    flags.flanneldEnv === undefined
      ? findLocalFlanneld(flanneldUnit, unitFolders)
      : readLocalFlanneld(flags.flanneldEnv, cwd, (await readFlanneldStart())?.workingDirectory);
  const kubeconfig =
    flags.kubeconfig ?? findKubeletKubeconfig(kubeletUnit, unitFolders) ?? KUBELET_KUBECONFIG;

  const environment = flanneld?.environment ?? {};
  const etcdFlags = mergeEtcdFlags(
    flags,
    overrideUnusedPrefix(flanneld?.settings ?? {}, environment),
    cwd,
  );
  const password = flanneld?.settings.password;
  const publicIP = flanneld?.publicIP ?? '';
  const getsPassword =
    flags.passwordFile !== undefined || environment['FLANNELD_ETCD_PASSWORD'] === password;

  return {
    command:
      flags.executable === undefined
        ? currentExecutableCommand()
        : [path.resolve(cwd, flags.executable)],
    stateFolder: path.resolve(cwd, flags.stateDir),
    flanneldUnit,
    kubeletUnit,
    order: await readBootOrder({ flanneldUnit, kubeletUnit }, unitFolders),
    kubeconfig: path.resolve(cwd, kubeconfig),
    environmentFiles: flanneld?.environmentFiles ?? [],
    environment,
    flanneldFile: flanneld?.file ?? null,
    publicIP: isIP(publicIP) === 0 ? null : publicIP,
    etcdFlags,
    etcd: Object.entries(etcdFlags).flatMap(([flag, value]) =>
      value ? [`--${Parser.decamelize(flag)}`, value] : [],
    ),
    isPasswordOmitted: password !== undefined && !getsPassword,
    pin: !flags.noPin,
    annotate: !flags.noAnnotate,
  };
}

/**
 * States flannel's default prefix if flanneld uses it, although its environment files have a variable for another one. The systemd units
 * load those files, and only `--prefix` keeps `node annotate` from reading that variable.
 */
function overrideUnusedPrefix(
  settings: FlanneldSettings,
  environment: Readonly<Record<string, string>>,
): FlanneldSettings {
  const hasPrefixVariable = ETCD_ENVIRONMENT_VARIABLES.prefix.some((name) => environment[name]);
  return hasPrefixVariable ? { prefix: DEFAULT_ETCD_PREFIX, ...settings } : settings;
}

/** Returns the etcd flags for the systemd units that run `node annotate`. Flags of `node service` override flanneld's settings. */
function mergeEtcdFlags(
  flags: ParsedFlags<typeof SYSTEMD_UNIT_OPTIONS>,
  { endpoints, ca, cert, key, prefix, user }: FlanneldSettings,
  cwd: string,
) {
  // Paths must be absolute, because systemd starts the units in a different working directory.
  const toAbsolute = (file: string | undefined) => file && path.resolve(cwd, file);
  return {
    endpoints: flags.endpoints ?? endpoints,
    cacert: toAbsolute(flags.cacert) ?? ca,
    cert: toAbsolute(flags.cert) ?? cert,
    key: toAbsolute(flags.key) ?? key,
    prefix: flags.prefix ?? prefix,
    user: flags.user ?? user,
    passwordFile: toAbsolute(flags.passwordFile),
    etcdApi: flags.etcdApi,
  };
}
