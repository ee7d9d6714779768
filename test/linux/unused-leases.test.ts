// A flanneld with `--kube-subnet-mgr` ignores the leases in etcd, so a fix that restores their values can cut off the node.

import { spawn } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  LEASE_VALUE,
  nodeLease,
  siteFileHeader,
  storeWith,
} from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';
import { createHostChecker, runAmongOwnProcesses } from './host-checks.ts';

const FLAG = '--kube-subnet-mgr';
const ETCD_FLAG = '--etcd-endpoints=http://127.0.0.1:2379';
const MAC = '5a:7d:2e:91:00:97';
const RESTORE_MAC = `ip link set dev flannel.1 address ${MAC}`;

let host: NamespaceHost;
const { checkHost, repair, ping } = createHostChecker(() => host);

beforeEach(async () => {
  host = await startHost({
    'etcd.json': storeWith(
      { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
      { 'subnets/10.244.23.0-24': nodeLease('10.1.10.151', MAC) },
    ),
  });
  host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  host.addFlannelInterface(MAC);
  host.ip('link', 'set', 'flannel.1', 'up');
  host.ip('addr', 'add', '10.244.23.0/32', 'dev', 'flannel.1');
  await repair();
});

async function startProgram(name: string, ...args: string[]): Promise<void> {
  const file = path.join(temporaryFolder(), name);
  copyFileSync('/bin/sh', file);
  const [program, ...prefix] = host.commandPrefix;
  const child = spawn(program, [...prefix, file, '-c', 'read -r end', name, ...args]);
  onTestFinished(() => void child.kill());
  await waitUntil(name, () => readFileSync(`/proc/${child.pid}/comm`, 'utf8').trim() === name);
}

/** After a reboot, flanneld has the same entries on a device with a new MAC. */
function reboot(): void {
  host.ip('link', 'set', 'flannel.1', 'address', '5a:7d:2e:91:0c:99');
  host.ip(...'neigh replace 10.244.100.0 lladdr 00:0c:29:2e:db:2e dev flannel.1'.split(' '));
}

interface Check {
  readonly id: string;
  readonly status: string;
}

function listChecks({ stdout }: { stdout: string }, status: string): Check[] {
  return JSON.parse(stdout).checks.filter((check: Check) => check.status === status);
}

describe('if every flanneld has --kube-subnet-mgr', () => {
  beforeEach(() => startProgram('flanneld', FLAG));

  it('doctor warns, and passes the checks of a node that has not rebooted', async () => {
    const result = await checkHost('-o', 'json');
    expect(result).toEndWith(0);
    expect(listChecks(result, 'warn')).toMatchObject([
      { id: 'linux-flanneld', rule: 'leases-in-kubernetes' },
    ]);
    expect(listChecks(result, 'pass').map(({ id }) => id)).toEqual(
      expect.arrayContaining(['linux-flanneld', 'linux-device', 'linux-route', 'linux-fdb']),
    );
  });

  it.each([
    ['doctor', checkHost],
    ['doctor ping', ping],
  ])('%s names the flag instead of restoring the old MAC', async (_, run) => {
    reboot();
    const result = await run();
    expect(result).toEndWith(2, { stdout: ['does not match', FLAG, 'flannel-bigip init\n'] });
    expect(result.stdout).not.toMatch(/ip link set|node repair|systemctl/);
  });

  it("doctor keeps the fix for a pod MTU that exceeds the device's", async () => {
    const subnetFile = path.join(host.folder, 'subnet.env');
    const lines = ['NETWORK=10.244.0.0/16', 'SUBNET=10.244.23.1/24', 'MTU=9000', 'IPMASQ=true'];
    writeFileSync(subnetFile, lines.map((line) => `FLANNEL_${line}\n`).join(''));
    const warnings = listChecks(await checkHost('--subnet-file', subnetFile, '-o', 'json'), 'warn');
    expect(JSON.stringify(warnings.find(({ id }) => id === 'linux-subnet-env'))).toMatch(
      /pod MTU.*restart/,
    );
  });

  it('doctor does not restore an entry that differs from its lease', async () => {
    host.ip(...'neigh replace 10.244.100.0 lladdr 00:0c:29:2e:db:99 dev flannel.1'.split(' '));
    const result = await checkHost('-o', 'json');
    expect(listChecks(result, 'fail')).toMatchObject([{ id: 'linux-arp' }]);
    expect(JSON.stringify(listChecks(result, 'fail'))).toContain(FLAG);
    expect(result.stdout).not.toMatch(/node repair|systemctl/);
  });

  it('doctor does not delete the entries of a node that has joined after the move', async () => {
    host.ip(...'route add 10.244.77.0/24 via 10.244.77.0 dev flannel.1 onlink'.split(' '));
    host.ip(...'neigh add 10.244.77.0 lladdr 5a:7d:2e:91:0c:77 dev flannel.1'.split(' '));
    host.bridge(...'fdb add 5a:7d:2e:91:0c:77 dev flannel.1 dst 10.1.10.177'.split(' '));
    const result = await checkHost();
    expect(result).toEndWith(0, { stdout: ['stale route'] });
    expect(result.stdout).not.toMatch(/route del|neigh del|fdb del/);
  });

  it.each([
    ['echo 0 > /proc/sys/net/ipv4/ip_forward', 'sysctl -w'],
    ['ip link set eth0 mtu 1400', 'ip link set dev flannel.1 mtu 1350'],
    ['ip link add cni0 type bridge; ip addr add 10.244.23.1/24 dev cni0', 'dev cni0 up'],
  ])('doctor keeps the fix after `%s`, which does not come from a lease', async (fault, fix) => {
    host.exec('sh', '-c', fault);
    const args = ['doctor', '--only', 'host', '--endpoints', 'file:etcd.json'];
    expect(await runAmongOwnProcesses(host, args)).toEndWith(2, { stdout: [fix] });
  });

  it('doctor keeps its fix on a node of a cluster that never used etcd', async () => {
    const nodes = { apiVersion: 'v1', kind: 'List', items: [leaseNode(151, 23)] };
    writeFileSync(path.join(host.folder, 'nodes.json'), JSON.stringify(nodes));
    writeFileSync(
      path.join(host.folder, 'flannel-bigip.yaml'),
      `${siteFileHeader('a')}subnetManager: kubernetes\nkubernetes: { nodeList: nodes.json }\nnetwork: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }\n`,
    );
    reboot();
    const result = await runAmongOwnProcesses(host, ['doctor', '--only', 'host']);
    expect(result).toEndWith(2, { stdout: ['kubectl delete pod'] });
    expect(result.stdout).not.toContain(FLAG);
  });
});

it.each<[string, string[][]]>([
  ['flanneld uses etcd', [['flanneld', ETCD_FLAG]]],
  ['the flag is turned off', [['flanneld', `${FLAG}=false`]]],
  ['a second flanneld uses etcd', [['flanneld', FLAG], ['flanneld']]],
  [
    'a second flanneld with another name uses etcd',
    [
      ['flanneld', FLAG],
      ['flannel', ETCD_FLAG],
    ],
  ],
])('doctor restores the MAC if %s', async (_, programs) => {
  for (const [name = '', ...args] of programs) await startProgram(name, ...args);
  reboot();
  for (const result of [await checkHost(), await ping()]) {
    expect(result).toEndWith(2, { stdout: [RESTORE_MAC] });
    expect(result.stdout).not.toContain(FLAG);
  }
});
