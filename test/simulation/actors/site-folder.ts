/** The temporary folder in which the actors of one history run. It holds the site files, backups and state. */

import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { siteFileHeader } from '../../support/sites.ts';
import { IPV6_CLUSTER_CIDR, toIpv6NodeAddress } from '../world/addresses.ts';
import { renderNetworkConfig } from '../world/etcd-keys.ts';
import type { Unit } from '../world/unit.ts';
import { NEIGHBOUR_NAME, SITE_NAME, type World } from '../world/world.ts';

export const COMMAND_BACKUPS = 'backups';
export const WATCH_BACKUPS = 'watch-backups';

/** A pinned certificate saves reading the system's CAs. No certificate is ever presented. */
export const FINGERPRINT = Array.from({ length: 32 }, () => 'AB').join(':');

export class SiteFolder {
  readonly path = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-simulation-'));
  readonly stateHome = path.join(this.path, 'state');

  constructor(world: World) {
    this.#writeSite(SITE_NAME, renderSite(world));
    if (world.options.hasNeighbour) this.#writeSite(NEIGHBOUR_NAME, renderNeighbour(world));
  }

  /** Lists the files in a backup folder, oldest first. */
  listBackups(folder: string): string[] {
    const absolutePath = path.join(this.path, folder);
    if (!statSync(absolutePath, { throwIfNoEntry: false })?.isDirectory()) return [];
    return readdirSync(absolutePath)
      .sort()
      .map((name) => path.join(folder, name));
  }

  changeSiteFile(): void {
    appendFileSync(path.join(this.path, `${SITE_NAME}.yaml`), '# edited\n');
  }

  rewriteSiteFile(world: World): void {
    this.#writeSite(SITE_NAME, renderSite(world));
  }

  loseState(): void {
    rmSync(this.stateHome, { recursive: true, force: true });
  }

  /** Puts a file in place of the backup folder of `watch`. Unlike permissions, that also stops root. */
  blockWatchBackups(): void {
    const folder = path.join(this.path, WATCH_BACKUPS);
    rmSync(folder, { recursive: true, force: true });
    writeFileSync(folder, '');
  }

  delete(): void {
    rmSync(this.path, { recursive: true });
  }

  #writeSite(name: string, text: string): void {
    writeFileSync(path.join(this.path, `${name}.yaml`), text);
    writeFileSync(path.join(this.path, `${name}.conf`), renderKubeconfig(name));
  }
}

function renderSite({ options, units, declaredClusterId }: World): string {
  const kubernetes = `kubernetes: { kubeconfig: ${SITE_NAME}.conf }`;
  const { isDualStack = false } = options;
  const ipv6Config = isDualStack ? `EnableIPv6: true, IPv6Network: "${IPV6_CLUSTER_CIDR}", ` : '';
  const networks = ['10.244.0.0/16', ...(isDualStack ? [IPV6_CLUSTER_CIDR] : [])];
  const leaseSettings = {
    etcd: `etcd: { endpoints: ["http://etcd.invalid:2379"], api: v3 }\nnetwork: ${renderNetworkConfig(isDualStack)}`,
    kubernetes: `subnetManager: kubernetes\n${kubernetes}\nnetwork: { Network: 10.244.0.0/16, ${ipv6Config}Backend: { Type: vxlan } }`,
    calico: `cni: calico\n${kubernetes}\nnetwork: ${JSON.stringify(networks)}`,
  };
  const bigips = units.map((unit) => renderBigip(unit, options.mode === 'vxlan', isDualStack));
  const clusterId = options.hasClusterId ? `clusterId: ${declaredClusterId}\n` : '';
  return `${siteFileHeader(SITE_NAME)}${clusterId}${leaseSettings[options.leases]}\nbigips:\n${bigips.join('')}`;
}

function renderNeighbour({ units }: World): string {
  return `${siteFileHeader(NEIGHBOUR_NAME)}subnetManager: kubernetes
kubernetes: { kubeconfig: ${NEIGHBOUR_NAME}.conf }
network: { Network: 10.245.0.0/16, Backend: { Type: vxlan } }
bigips:
${units.map((unit) => renderBigip(unit, false)).join('')}`;
}

function renderBigip(
  { name, index, selfIp, host }: Unit,
  hasTunnel: boolean,
  isDualStack = false,
): string {
  const modeSettings = hasTunnel
    ? [
        `subnet: 10.244.${100 + index}.0/24`,
        `selfIP: 10.244.${100 + index}.10`,
        'vtepMAC: device',
        'cis: false',
      ]
    : [
        'mode: static-routes',
        ...(isDualStack ? [`publicIPv6: "${toIpv6NodeAddress(selfIp)}"`] : []),
      ];
  const management = `management: { url: "https://${host}", fingerprint: "${FINGERPRINT}" }`;
  return `  - ${[`name: ${name}`, `publicIP: ${selfIp}`, ...modeSettings, management].join('\n    ')}\n`;
}

function renderKubeconfig(name: string): string {
  return JSON.stringify({
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    clusters: [{ name, cluster: { server: `https://${name}.invalid` } }],
    users: [{ name, user: { token: 'token' } }],
  });
}
