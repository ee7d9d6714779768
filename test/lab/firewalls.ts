/** Runs `doctor ping` behind stock firewalls, follows its advice or the manual's, and judges by a TCP connection from the BIG-IP. */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { readPage } from '../docs/markdown.ts';
import { type DockerRules, renderDockerRules } from '../support/network/docker-rules.ts';
import {
  DOCKER_28,
  DOCKER_28_2,
  FIREWALLD_06,
  FIREWALLD_06_TRUSTED,
  NO_FORWARDED_PINGS,
  RHEL,
  RHEL_UNCHANGED,
  RHEL_WITHOUT_REJECT,
  renderFirewalldTable,
  UNTRACKED_PODS,
} from '../support/network/stock-firewalls.ts';
import type { EtcdLab } from './lab.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { canBigipConnect, listenInPod } from './tcp.ts';
import { REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

interface Firewall {
  readonly iptables?: DockerRules;
  readonly nftables?: string;
  /** The input of `iptables-legacy-restore`. */
  readonly legacy?: string;
  /** The pods' bridge. The default is Docker's. */
  readonly bridge?: 'cni0';
  /** The program whose commands in the manual are run, instead of those in the report. */
  readonly manual?: 'iptables' | 'firewall-cmd';
}

const FIREWALLS = {
  rhel: { iptables: RHEL },
  rhelWithoutReject: { iptables: RHEL_WITHOUT_REJECT },
  rhelUnchanged: { iptables: RHEL_UNCHANGED, manual: 'iptables' },
  firewalld06: { iptables: FIREWALLD_06 },
  firewalld06Trusted: { iptables: FIREWALLD_06_TRUSTED },
  docker28: { iptables: DOCKER_28 },
  firewalldWithCni: { nftables: renderFirewalldTable(), bridge: 'cni0' },
  firewalldWithCniTrusted: { nftables: renderFirewalldTable({ isTrusted: true }), bridge: 'cni0' },
  firewalldWithDocker: { nftables: renderFirewalldTable(), manual: 'firewall-cmd' },
  firewalldWithDockerTrusted: { nftables: renderFirewalldTable({ isTrusted: true }) },
  firewalldUnchanged: {
    nftables: renderFirewalldTable({ isPortOpen: false }),
    bridge: 'cni0',
    manual: 'firewall-cmd',
  },
  noForwardedPings: { nftables: NO_FORWARDED_PINGS },
  untrackedPods: { legacy: UNTRACKED_PODS },
  dockerWithRawDrop: { legacy: DOCKER_28_2 },
} satisfies Record<string, Firewall>;

export async function testStockFirewalls(lab: EtcdLab) {
  rmSync(path.join(lab.folder, 'flannel-bigip.yaml'));
  await lab.vtep.setAutoLastHop(false);
  await listenInPod(lab.node);

  const results: Record<string, Awaited<ReturnType<typeof testFirewall>>> = {};
  for (const [name, firewall] of Object.entries(FIREWALLS))
    results[name] = await testFirewall(lab, firewall);
  return results;
}

async function testFirewall(lab: EtcdLab, firewall: Firewall) {
  const ping = () =>
    lab.runOnNode(
      lab.node,
      `flannel-bigip doctor ping ${lab.selfIP} --endpoints ${lab.etcd.url} ${REQUEST_TIMEOUT_FLAG}`,
    );
  await loadFirewall(lab, firewall);
  const canConnect = await canBigipConnect(lab.node);
  const report = await ping();
  if (canConnect) return { canConnect, report };

  const commands = firewall.manual
    ? listCommandsInManual(firewall.manual)
    : (report.stdout.match(/(?<=^ +)(iptables(-legacy)? -|firewall-cmd ).*/gm) ?? []);
  for (const command of commands) await lab.runRemediation(command);
  const afterFix = { canConnect: await canBigipConnect(lab.node), report: await ping() };
  if (!report.stdout.includes('"allow-direct-routing"')) return { canConnect, report, afterFix };

  // With this setting, Docker omits its rules in the raw table.
  await runInNamespaceOrThrow(lab.node.spec.name, 'iptables-legacy -t raw -F');
  const withDirectRouting = { canConnect: await canBigipConnect(lab.node), report: await ping() };
  return { canConnect, report, afterFix, withDirectRouting };
}

async function loadFirewall({ node }: EtcdLab, firewall: Firewall): Promise<void> {
  const { iptables, nftables = '', legacy = '', bridge = 'docker0' } = firewall;
  const otherBridge = bridge === 'docker0' ? 'cni0' : 'docker0';
  await runInNamespaceOrThrow(
    node.spec.name,
    `nft flush ruleset
     for table in $(cat /proc/net/ip_tables_names); do iptables-legacy -t $table -F; done
     if [ -e /sys/class/net/${otherBridge} ]; then
       ip link set ${otherBridge} down; ip link set ${otherBridge} name ${bridge} up
     fi
     ${legacy && `iptables-legacy-restore <<'END'\n${legacy}END`}
     nft -f - <<'END'\n${nftables}\nEND
     iptables-restore -c <<'END'\n${iptables ? renderDockerRules(iptables) : ''}END`,
  );
}

function listCommandsInManual(program: string): string[] {
  return readPage('docs/reference/requirements.md')
    .filter(({ title }) => title === "A node's firewall")
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' ? block.text.split('\n') : []))
    .filter((line) => line.startsWith(`${program} `));
}
