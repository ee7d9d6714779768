import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { SHORT_PROCESS_OPTIONS } from '../support/node-options.ts';
import { pingOnce } from './ping.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { BIGIP_NAMESPACE, LabVtep } from './vtep.ts';

/** The infrastructure that every lab is built on. */
export interface LabInfrastructure {
  /** The root of the repository. The project must have been built. */
  readonly root: string;
  /** The lab's temporary directory. */
  readonly folder: string;
  readonly device: BigIpSimulator;
  readonly vtep: LabVtep;
  /**
   * The path of the real flanneld, or null to use the simulated one, which supports fault
   * injection.
   */
  readonly flanneld: string | null;
}

/** Creates the underlay network that connects all machines, and starts the BIG-IP simulator. */
export async function startLabInfrastructure(
  root: string,
  flanneld: string | null,
): Promise<LabInfrastructure> {
  // A host is considered to run systemd if /run/systemd/system exists (sd_booted(3)).
  await runInNamespaceOrThrow(
    null,
    `mount -t tmpfs tmpfs /run; mkdir -p /run/netns /run/systemd/system
     ip link set lo up; ip link add lab0 address 02:00:0a:01:0a:50 type bridge; ip link set lab0 up; ip addr add 10.1.10.150/24 dev lab0`,
  );

  const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-lab-'));
  writeShims(root, folder, flanneld);

  const isAnswering = async (address: string) =>
    (await pingOnce([{ from: BIGIP_NAMESPACE, to: address }])).every(Boolean);
  const device = await startBigIp({ isAnswering });
  const vtep = new LabVtep(device);
  await vtep.boot();
  return { root, folder, device, vtep, flanneld };
}

/**
 * Writes shell scripts that replace the programs that remediations call but the lab does not have.
 */
function writeShims(root: string, folder: string, flanneld: string | null): void {
  const bin = path.join(folder, 'bin');
  mkdirSync(bin);
  const shims = {
    'flannel-bigip': `exec ${process.execPath} ${SHORT_PROCESS_OPTIONS.join(' ')} ${root}/bin/flannel-bigip.js "$@"`,
    systemctl: `[ "$2" = flanneld ] && echo "$1" > "$LAB/systemctl-$LAB_NODE"; exit 0`,
    journalctl: `tail -n 3 "$LAB/$LAB_NODE.log" 2>/dev/null; exit 0`,
    // A node is recognised by a process named flanneld. This one runs until the lab closes its
    // stdin.
    flanneld: `[ "$1" = --version ] && { cat "$LAB/$LAB_NODE.release"; exit; }; read -r end`,
    // Edits the nftables chains that a fault created, as firewalld would edit its own.
    'firewall-cmd': `for word; do value=\${word#*=}; case $word in
      --add-port=*) nft insert rule inet firewalld filter_INPUT udp dport \${value%/udp} accept ;;
      --add-source=*) nft insert rule inet firewalld filter_FORWARD ip saddr $value accept ;;
    esac; done`,
    kubectl: `case "$*" in *"rollout restart"*) touch "$LAB/restart-cis" ;; esac; exit 0`,
  };
  for (const [name, script] of Object.entries(shims)) {
    writeFileSync(path.join(bin, name), `#!/bin/sh\n${script}\n`);
    chmodSync(path.join(bin, name), 0o755);
  }

  if (flanneld === null) return;
  rmSync(path.join(bin, 'flanneld'));
  symlinkSync(flanneld, path.join(bin, 'flanneld'));
}
