// Generates the systemd units that `node service` installs. They pin a node's VTEP MAC and annotate its Node at boot.

export interface SystemdUnitSettings {
  /** The command line that starts flannel-bigip, split into words. */
  readonly command: readonly string[];
  readonly stateFolder: string;
  readonly flanneldUnit: string;
  readonly kubeletUnit: string;
  readonly kubeconfig: string;
  /** flanneld's environment files, which may supply the etcd password. */
  readonly environmentFiles: readonly string[];
  /** The file that supplied defaults for the etcd flags, if any. */
  readonly flanneldFile: string | null;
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

export const SYSTEMD_UNIT_NAMES = [
  'flannel-bigip-pin-mac.service',
  'flannel-bigip-annotate.service',
  'flannel-bigip-annotate-again.service',
] as const;

/** The `--timeout` for each request to etcd or Kubernetes in the systemd units that run `node annotate`. */
export const ANNOTATE_TIMEOUT = '5s';

/**
 * The systemd directive that lets a unit read all files. It is needed because etcd's certificates may belong to a dedicated user,
 * as with Kubespray.
 */
const READ_ALL_FILES_CAPABILITY = 'CapabilityBoundingSet=CAP_DAC_READ_SEARCH';

/** The systemd units that are enabled at boot. The retry unit is not among them: it starts when the annotate unit fails. */
export const BOOT_UNIT_NAMES = SYSTEMD_UNIT_NAMES.slice(0, 2);

/** Builds the units that restore a node's VTEP MAC and annotate its Node at boot (systemd.unit(5), systemd.exec(5)). */
export function buildSystemdUnits(settings: SystemdUnitSettings): SystemdUnit[] {
  const [pinName, annotateName, retryName] = SYSTEMD_UNIT_NAMES;
  const units: SystemdUnit[] = [];
  if (settings.pin) {
    const purpose = `Restores the MAC address before ${settings.flanneldUnit} starts`;
    units.push({ name: pinName, purpose, text: renderPinUnit(settings) });
  }
  if (settings.annotate) {
    units.push(
      {
        name: annotateName,
        purpose: `Annotates the Node before ${settings.kubeletUnit} starts`,
        text: renderAnnotateUnit(settings, retryName),
      },
      { name: retryName, purpose: 'Retries if annotating fails', text: renderRetryUnit(settings) },
    );
  }
  return units;
}

function renderPinUnit(settings: SystemdUnitSettings): string {
  const { flanneldUnit, stateFolder } = settings;
  const args = ['node', 'pin-mac', '--state-dir', stateFolder, '--wait', '30s'];
  // flanneld is ordered after this unit but does not require it, so that a failure here cannot stop flanneld.
  return `${GENERATED_HEADER}
[Unit]
Description=Restore the pinned MAC of flannel's VXLAN device
After=network.target
Before=${flanneldUnit}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=${renderCommandLine(settings, args)}
TimeoutStartSec=60
${renderSandboxing(settings)}
CapabilityBoundingSet=CAP_NET_ADMIN

[Install]
WantedBy=multi-user.target
`;
}

function renderAnnotateUnit(settings: SystemdUnitSettings, retryUnit: string): string {
  const { flanneldUnit, kubeletUnit } = settings;
  // The wait is short because it delays the kubelet, which may have to start etcd or the API server as a pod.
  return `${GENERATED_HEADER}
[Unit]
Description=Annotate this Kubernetes Node before its pods start
After=network-online.target ${flanneldUnit}
Wants=network-online.target
Before=${kubeletUnit}
OnFailure=${retryUnit}

[Service]
Type=oneshot
ExecStart=${renderAnnotateCommand(settings, '20s')}
TimeoutStartSec=45
${renderEnvironmentFiles(settings)}${renderSandboxing(settings)}
${READ_ALL_FILES_CAPABILITY}

[Install]
WantedBy=multi-user.target
`;
}

function renderRetryUnit(settings: SystemdUnitSettings): string {
  return `${GENERATED_HEADER}
[Unit]
Description=Retry annotating this Kubernetes Node until it succeeds
StartLimitIntervalSec=0

[Service]
Type=exec
ExecStart=${renderAnnotateCommand(settings, '60s')}
Restart=on-failure
RestartSec=10
${renderEnvironmentFiles(settings)}${renderSandboxing(settings)}
${READ_ALL_FILES_CAPABILITY}
`;
}

function renderAnnotateCommand(settings: SystemdUnitSettings, wait: string): string {
  const { kubeconfig, stateFolder, etcd: etcdFlags } = settings;
  const command = ['node', 'annotate', '--yes', '--wait', wait, '--timeout', ANNOTATE_TIMEOUT];
  const pathFlags = ['--kubeconfig', kubeconfig, '--backup-dir', `${stateFolder}/backups`];
  return renderCommandLine(settings, [...command, ...pathFlags, ...etcdFlags]);
}

function renderEnvironmentFiles({ environmentFiles }: SystemdUnitSettings): string {
  return environmentFiles.map((file) => `EnvironmentFile=-${escapeSpecifiers(file)}\n`).join('');
}

/** Returns the sandboxing directives. MemoryDenyWriteExecute is omitted, because V8 generates code at run time. */
function renderSandboxing({ stateFolder }: SystemdUnitSettings): string {
  const stateDirectory = /^\/var\/lib\/([^/]+)$/.exec(stateFolder)?.[1];
  return `${stateDirectory ? `StateDirectory=${escapeSpecifiers(stateDirectory)}` : `ReadWritePaths=-${escapeSpecifiers(stateFolder)}`}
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

function renderCommandLine({ command }: SystemdUnitSettings, args: readonly string[]): string {
  return [...command, ...args].map(quoteExecWord).join(' ');
}

/** Quotes one word of an ExecStart line (systemd.service(5), "Command lines"). */
function quoteExecWord(word: string): string {
  const escaped = escapeSpecifiers(word).replaceAll('$', '$$$$');
  return /^[\w@%+=:,./$-]+$/.test(escaped) ? escaped : `"${escaped.replace(/["\\]/g, '\\$&')}"`;
}

/** Escapes `%`, which starts a specifier in every systemd setting. */
function escapeSpecifiers(text: string): string {
  return text.replaceAll('%', '%%');
}
