// Generates the systemd units that `node service` installs. They pin a node's VTEP MAC and annotate its Node at boot.

import { findLastFlagValue, readUnitInvocation } from '../../flannel/flanneld-start.ts';
import { type BootOrder, MULTI_USER_TARGET } from './boot-order.ts';
import {
  formatCommandLine,
  formatEnvironmentFile,
  formatListItem,
  formatSinglePath,
  unescapeArgument,
} from './unit-syntax.ts';

export interface SystemdUnitSettings {
  /** The command line that starts flannel-bigip, split into words. */
  readonly command: readonly string[];
  readonly stateFolder: string;
  readonly flanneldUnit: string;
  readonly kubeletUnit: string;
  readonly order: BootOrder;
  readonly kubeconfig: string;
  /** flanneld's environment files, which may supply the etcd password. */
  readonly environmentFiles: readonly string[];
  /** The file that supplied defaults for the etcd flags, if any. */
  readonly flanneldFile: string | null;
  /** flanneld's `--public-ip`, by which a node behind NAT recognizes its lease. */
  readonly publicIP: string | null;
  /** The flags for connecting to etcd. */
  readonly etcd: readonly string[];
  readonly pin: boolean;
  readonly annotate: boolean;
}

export interface SystemdUnit {
  readonly name: string;
  /** Says when the systemd unit runs and what it does. */
  readonly purpose: string;
  readonly text: string;
}

/** The first line of every generated systemd unit. flannel-bigip never deletes a unit without this header. */
const GENERATED_HEADER =
  '# Written by flannel-bigip node service; do not edit. The next install overwrites this file.';

/** Returns whether any release of flannel-bigip generated a systemd unit file. In release 0.1, the command was `service`. */
export function isGeneratedSystemdUnit(text: string): boolean {
  return /^# Written by flannel-bigip (node )?service; /.test(text);
}

/** The default of `--state-dir`, which the units share with `node pin-mac`. */
export const DEFAULT_STATE_FOLDER = '/var/lib/flannel-bigip';

export const PIN_UNIT = 'flannel-bigip-pin-mac.service';
export const ANNOTATE_UNIT = 'flannel-bigip-annotate.service';
const RETRY_UNIT = 'flannel-bigip-annotate-again.service';

export const SYSTEMD_UNIT_NAMES = [PIN_UNIT, ANNOTATE_UNIT, RETRY_UNIT] as const;

/** The `--timeout` for each request to etcd or Kubernetes in the systemd units that run `node annotate`. */
export const ANNOTATE_TIMEOUT = '5s';

/**
 * The capability that lets a unit read all files. etcd's certificates may belong to a dedicated user, as with Kubespray, and the program
 * may be in a user's private home folder.
 */
const READ_ALL_FILES = 'CAP_DAC_READ_SEARCH';

/** The systemd units that are enabled at boot. The retry unit is not among them, because the annotate unit starts it. */
export const BOOT_UNIT_NAMES = [PIN_UNIT, ANNOTATE_UNIT] as const;

/**
 * Builds the units that restore a node's VTEP MAC and annotate its Node at boot (systemd.unit(5), systemd.exec(5)).
 *
 * @throws CliError (exit 64) if a value cannot be written into a unit
 */
export function buildSystemdUnits(settings: SystemdUnitSettings): SystemdUnit[] {
  const { flanneldUnit, kubeletUnit, order } = settings;
  const describeTime = (unit: string, exists: boolean) =>
    exists ? `before ${unit} starts` : 'at boot';

  const units: SystemdUnit[] = [];
  if (settings.pin) {
    const purpose = `Restores the MAC address ${describeTime(flanneldUnit, order.hasFlanneldUnit)}`;
    units.push({ name: PIN_UNIT, purpose, text: renderPinUnit(settings) });
  }
  if (settings.annotate) {
    const purpose = `Annotates the Node ${describeTime(kubeletUnit, order.hasKubeletUnit)}`;
    units.push(
      { name: ANNOTATE_UNIT, purpose, text: renderAnnotateUnit(settings) },
      { name: RETRY_UNIT, purpose: 'Retries if annotating fails', text: renderRetryUnit(settings) },
    );
  }
  return units;
}

/** Returns the `--state-dir` in the text of a pin unit, which every release writes. Returns null if the flag is missing. */
export function parseUnitStateFolder(text: string): string | null {
  const folder = findLastFlagValue([readUnitInvocation(text, '').words], 'state-dir');
  return folder === undefined ? null : unescapeArgument(folder);
}

function renderPinUnit(settings: SystemdUnitSettings): string {
  const { command, flanneldUnit, stateFolder, order } = settings;
  const args = ['node', 'pin-mac', '--state-dir', stateFolder, '--wait', '30s'];
  // flanneld is ordered after this unit but does not require it, so that a failure here cannot stop flanneld.
  return `${GENERATED_HEADER}
[Unit]
Description=Restore the pinned MAC of flannel's VXLAN device
${renderEarlierUnits(order, [])}Before=${flanneldUnit}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=${formatCommandLine([...command, ...args])}
TimeoutStartSec=60
${renderSandboxing(settings)}
CapabilityBoundingSet=CAP_NET_ADMIN ${READ_ALL_FILES}

[Install]
WantedBy=multi-user.target
`;
}

/**
 * Renders the unit that annotates the Node before the kubelet starts. It waits for flanneld's unit only if the kubelet does so anyway.
 * Otherwise, it may finish before flanneld starts, and flanneld may then replace the pinned device. So on such a host, the retry unit
 * also runs after a success.
 */
function renderAnnotateUnit(settings: SystemdUnitSettings): string {
  const { flanneldUnit, kubeletUnit, order } = settings;
  const pinUnits = settings.pin ? [PIN_UNIT] : [];
  // A target does not wait for a unit that names it in `After`.
  const lateTargets = order.isFlanneldAfterMultiUser ? [MULTI_USER_TARGET] : [];
  const dependencies = order.isKubeletAfterFlanneld
    ? renderEarlierUnits(order, [flanneldUnit, ...lateTargets])
    : `${renderEarlierUnits(order, pinUnits)}Wants=${RETRY_UNIT}\n`;
  // The wait is short because it delays the kubelet, which may have to start etcd or the API server as a pod.
  return `${GENERATED_HEADER}
[Unit]
Description=Annotate this Kubernetes Node before its pods start
${dependencies}Before=${kubeletUnit}
OnFailure=${RETRY_UNIT}

[Service]
Type=oneshot
ExecStart=${renderAnnotateCommand(settings, '20s')}
TimeoutStartSec=45
${renderEnvironment(settings)}${renderSandboxing(settings)}
CapabilityBoundingSet=${READ_ALL_FILES}

[Install]
WantedBy=multi-user.target
`;
}

/** Renders the retry unit. No unit waits for it, so it can wait for flanneld on any host. */
function renderRetryUnit(settings: SystemdUnitSettings): string {
  // systemd checks the conditions before each restart, so the retries end once the program is removed.
  const conditions = settings.command.map(
    (file) => `ConditionPathExists=${formatSinglePath(file)}`,
  );
  // A failed unit leaves the system "degraded". `EXIT_STATUS` is set since systemd 232.
  const clearFailure = `[ "$EXIT_STATUS" != 0 ] || systemctl reset-failed ${ANNOTATE_UNIT}`;
  return `${GENERATED_HEADER}
[Unit]
Description=Retry annotating this Kubernetes Node until it succeeds
After=${ANNOTATE_UNIT} ${settings.flanneldUnit}
${conditions.join('\n')}
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${renderAnnotateCommand(settings, '60s')}
ExecStopPost=-${formatCommandLine(['/bin/sh', '-c', clearFailure])}
Restart=on-failure
RestartSec=10
${renderEnvironment(settings)}${renderSandboxing(settings)}
CapabilityBoundingSet=${READ_ALL_FILES}
`;
}

/** Renders the lines that start a unit after the network and some other units. */
function renderEarlierUnits({ networkTarget }: BootOrder, otherUnits: readonly string[]): string {
  const units = networkTarget === null ? otherUnits : [networkTarget, ...otherUnits];
  const after = units.length > 0 ? `After=${units.join(' ')}\n` : '';
  // Unlike network.target, this target is reached only if a unit asks for it.
  return networkTarget === 'network-online.target' ? `${after}Wants=${networkTarget}\n` : after;
}

function renderAnnotateCommand(settings: SystemdUnitSettings, wait: string): string {
  const { command, kubeconfig, stateFolder, etcd: etcdFlags } = settings;
  const args = ['node', 'annotate', '--yes', '--wait', wait, '--timeout', ANNOTATE_TIMEOUT];
  const pathFlags = ['--kubeconfig', kubeconfig, '--backup-dir', `${stateFolder}/backups`];
  return formatCommandLine([...command, ...args, ...pathFlags, ...etcdFlags]);
}

function renderEnvironment({ environmentFiles, publicIP }: SystemdUnitSettings): string {
  const lines = environmentFiles.map((file) => `EnvironmentFile=-${formatEnvironmentFile(file)}`);
  if (publicIP !== null)
    lines.push(`Environment=${formatListItem(`FLANNELD_PUBLIC_IP=${publicIP}`)}`);
  return lines.map((line) => `${line}\n`).join('');
}

/** Returns the sandboxing directives. MemoryDenyWriteExecute is omitted, because V8 generates code at run time. */
function renderSandboxing({ stateFolder }: SystemdUnitSettings): string {
  const stateDirectory = /^\/var\/lib\/([\w.-]+)$/.exec(stateFolder)?.[1];
  // `ReadWritePaths` is needed in any case, because systemd 232 to 234 applies `ProtectSystem=strict` but ignores `StateDirectory`.
  return `${stateDirectory ? `StateDirectory=${stateDirectory}\n` : ''}ReadWritePaths=${formatListItem(`-${stateFolder}`)}
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=read-only
PrivateTmp=yes
PrivateDevices=yes
ProtectKernelTunables=yes
ProtectKernelModules=yes
ProtectKernelLogs=yes
ProtectControlGroups=yes
ProtectClock=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
LockPersonality=yes
SystemCallArchitectures=native
UMask=0077`;
}
