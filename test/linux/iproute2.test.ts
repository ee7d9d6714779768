import { chmodSync, existsSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  parseFdbJson,
  parseLinkJson,
  parseNeighbourJson,
  parseRouteJson,
} from '../../src/providers/host/iproute-json.ts';
import { parseLinksText } from '../../src/providers/host/link-text.ts';
import {
  parseFdbText,
  parseNeighboursText,
  parseRoutesText,
} from '../../src/providers/host/table-text.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';
import { createHostChecker } from './host-checks.ts';

const MAC = '5a:7d:2e:91:0c:44';
const MANUAL_PING = '  kubectl exec POD -- ping 10.244.100.10\n';
const ALL_TABLES_PASS = { 'linux-route': 'pass', 'linux-arp': 'pass', 'linux-fdb': 'pass' };

let host: NamespaceHost;
beforeEach(async () => {
  const leases = {
    'subnets/10.244.20.0-24': nodeLease('10.1.10.151', MAC),
    'subnets/10.244.100.0-24': LEASE_VALUE,
  };
  host = await startHost({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'etcd.json': storeWith({ config: CONFIG_VALUE, ...leases }),
  });
});
afterEach(() => vi.unstubAllEnvs());

/** Puts a program before the one of the system, which the script can call as "$real". */
function replace(program: string, script: string): void {
  const PATH = process.env['PATH'] ?? '';
  const real = `real=$(PATH='${PATH.replace(`${host.folder}:`, '')}:/usr/sbin:/sbin' command -v ${program})`;
  const file = path.join(host.folder, program);
  writeFileSync(file, `#!/bin/sh\n${real}\n${script}\nexec "$real" "$@"\n`);
  chmodSync(file, 0o755);
  if (!PATH.startsWith(host.folder)) vi.stubEnv('PATH', `${host.folder}:${PATH}`);
}

/** Configures flannel's device, but writes no entry for the BIG-IP's lease. */
function startFlannel(): void {
  host.addFlannelInterface(MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
  host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
}

const { checkHost, readStatuses, repair, ping } = createHostChecker(() => host);

/** RHEL 7 has no JSON at all; releases after that forget commas. */
const RELEASES = [
  ['without JSON', 'echo "Option \\"$1\\" is unknown, try \\"ip -help\\"." >&2; exit 255'],
  ['with broken JSON', 'echo "[{},{\\"ifindex\\":1\\"ifname\\":\\"lo\\"}]"; exit 0'],
  ['with empty JSON', 'exit 0'],
  ['with JSON of another shape', 'echo \'{"eth0":[]}\'; exit 0'],
] as const;

describe.each(RELEASES)('with an iproute2 %s', (_, jsonFlagHandler) => {
  beforeEach(() => {
    for (const program of ['ip', 'bridge']) {
      replace(program, `case "$1" in -j*) ${jsonFlagHandler};; esac`);
    }
  });

  it('node pin-mac saves the device and recreates it', async () => {
    const pin = (...args: string[]) =>
      host.run('node', 'pin-mac', '--state-dir', 'kept', '--endpoints', 'file:etcd.json', ...args);
    const description = `MAC ${MAC}, VNI 1, 10.1.10.151 on eth0, port 8472`;
    host.addFlannelInterface(MAC);
    const unchangedResult = await pin();
    host.ip('link', 'del', 'flannel.1');
    const dry = await pin('--dry-run');
    const recreatedResult = await pin();

    expect(
      [unchangedResult, dry, recreatedResult].map(({ stdout, stderr }) => [stdout, stderr]),
    ).toEqual([
      [`flannel.1: Pinned the current settings (${description}).\n`, ''],
      [`flannel.1: Would create the device (${description}).\n`, ''],
      [`flannel.1: Created the device (${description}).\n`, ''],
    ]);
  });

  it('node annotate finds the device', async () => {
    host.addFlannelInterface(MAC);
    const args = ['--wait', '1s', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];
    const { stderr } = await host.run('node', 'annotate', '--yes', ...args);
    expect(stderr).toMatch(/^error: The kubeconfig \S+ does not exist/);
  });

  it('doctor finds missing entries, and passes after node repair', async () => {
    startFlannel();
    expect(await checkHost()).toEndWith(2, { stdout: ['flannel-bigip node repair'] });
    expect(await repair()).toEndWith(0, { stdout: ['Repaired and verified: 3 changes'] });
    expect(await readStatuses()).toMatchObject(ALL_TABLES_PASS);
  });
});

describe('with iproute2 4.11', () => {
  beforeEach(async () => {
    startFlannel();
    await repair();
    replace('ip', 'case "$1" in -V) echo "ip utility, iproute2-ss170501"; exit;; esac');
  });

  it('does not take the JSON of bridge, which has other fields, for an empty FDB', async () => {
    replace('bridge', `[ "$1" != -j ] || { "$real" "$@" | sed 's/"ifname"/"dev"/g'; exit; }`);
    expect(await readStatuses()).toMatchObject(ALL_TABLES_PASS);
    expect(await repair()).toEndWith(0, { stdout: ['No changes.'] });
  });

  it.each([
    ['fails', 'exit 1'],
    ['prints an unknown format', 'echo "port mac addr flags"; exit'],
  ])('does not check the FDB, and repairs nothing, if bridge %s', async (_, script) => {
    replace('bridge', script);
    expect(await checkHost()).toEndWith(0, { stdout: ['bridge fdb show'] });
    expect(await readStatuses()).toMatchObject({ ...ALL_TABLES_PASS, 'linux-fdb': 'skip' });

    host.ip('route', 'del', '10.244.100.0/24');
    expect(await repair()).toEndWith(1, { stderr: ['bridge fdb show', 'Nothing was changed'] });
    expect(host.ip('route')).not.toContain('10.244.100.0/24');
    expect(await readStatuses()).toMatchObject({ 'linux-route': 'fail' });
  });

  it.each([
    [
      'another route',
      ['route add 10.244.100.0/25 via 10.1.10.2'],
      'ip route del 10.244.100.0/25 via 10.1.10.2 dev eth0',
    ],
    [
      'a rule',
      ['route add default via 10.1.10.2 table 7', 'rule add to 10.244.0.0/16 lookup 7'],
      'ip rule add to 10.244.0.0/16 lookup main',
    ],
  ])('doctor ping names %s that diverts the packets', async (_, commands, fix) => {
    for (const command of commands) host.ip(...command.split(' '));
    expect(await ping()).toEndWith(2, { stdout: [fix] });
  });
});

describe('with iproute2 3.10', () => {
  const pin = () => host.run('node', 'pin-mac', '--state-dir', 'kept', '-f', 'none');
  beforeEach(() => {
    startFlannel();
    // This release shows no details in `ip addr`, and no UDP port in `ip link`.
    replace(
      'ip',
      `case "$*" in
        -V) echo "ip utility, iproute2-ss130716"; exit;;
        '-d addr show') shift;;
        '-d link show dev flannel.1') "$real" "$@" | sed 's/srcport 0 0 dstport 8472/port 0 0/'; exit;;
      esac`,
    );
  });

  it('doctor does not check the host, and node repair writes nothing', async () => {
    expect(await readStatuses()).toMatchObject({ 'linux-device': 'skip', 'linux-fdb': 'skip' });
    rmSync(path.join(host.folder, 'flannel-bigip.yaml'));
    const withoutSiteFile = await host.run(
      'doctor',
      '--only',
      'host',
      '--endpoints',
      'file:etcd.json',
    );
    expect(withoutSiteFile).toEndWith(0, { stdout: ['iproute2 4.11'] });
    expect(withoutSiteFile.stdout).not.toContain('as root');
    expect(await repair()).toEndWith(1, { stderr: ['iproute2 4.11'] });
    expect(host.ip('route')).not.toContain('10.244.100.0/24');
  });

  it('a support bundle says why the host was not checked', async () => {
    await host.run('doctor', 'bundle', 'bundle.tar.gz', '--endpoints', 'file:etcd.json');
    const { stdout } = await host.run('doctor', '--from', 'bundle.tar.gz', '-o', 'json');
    expect(JSON.parse(stdout).checks).toContainEqual(
      expect.objectContaining({ id: 'linux-node', status: 'warn' }),
    );
  });

  it('doctor ping prints the manual test', async () => {
    expect(await ping()).toEndWith(1, { stderr: ['iproute2 4.11', MANUAL_PING] });
  });

  it('node pin-mac saves nothing', async () => {
    expect(await pin()).toEndWith(1, { stderr: ['does not print its UDP port'] });
    expect(existsSync(path.join(host.folder, 'kept'))).toBe(false);
  });

  it('node annotate, which needs no port, finds the device', async () => {
    const args = ['--wait', '1s', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];
    const { stderr } = await host.run('node', 'annotate', '--yes', ...args);
    expect(stderr).toMatch(/^error: The kubeconfig \S+ does not exist/);
  });
});

it('node pin-mac reads a state file in which 0.12 has saved no port', async () => {
  const settings = { vni: 1, port: null, learning: false, gbp: false, mtu: null };
  const ipv4 = { mac: MAC, interface: 'eth0', local: '10.1.10.151', ...settings };
  const state = JSON.stringify({ kind: 'PinnedDevices', ipv4 });
  writeFileSync(path.join(host.folder, 'pinned-devices.json'), state);

  expect(await host.run('node', 'pin-mac', '--state-dir', '.', '-f', 'none')).toEndWith(0, {
    stdout: [`MAC ${MAC}`, 'port 8472'],
  });
});

it('doctor ping prints the manual test if ping cannot run', async () => {
  startFlannel();
  await repair();
  replace('ping', 'exit 127');
  expect(await ping()).toEndWith(2, { stdout: [MANUAL_PING] });
});

describe('output in an unknown format', () => {
  beforeEach(async () => {
    startFlannel();
    await repair();
  });

  it('is not taken for an empty FDB', async () => {
    replace('bridge', `[ "$1" != -j ] || { "$real" "$@" | sed 's/"ifname"/"dev"/g'; exit; }`);
    expect(await readStatuses()).toMatchObject(ALL_TABLES_PASS);
  });

  it('is not taken for a wrong route', async () => {
    replace('ip', 'case "$*" in *"route get"*) echo "Usage: ip route" >&2; exit 255;; esac');
    expect(await readStatuses()).toMatchObject(ALL_TABLES_PASS);
  });

  it.each([
    ['iptables-save', 'echo "Chain INPUT (policy DROP)"', 'skip'],
    ['nft', 'echo "table inet firewalld {"', 'skip'],
    ['iptables-save', ':', 'pass'],
  ])('is told from a firewall without rules: %s runs %s', async (program, script, status) => {
    replace('iptables-legacy-save', 'exit');
    replace(program, `${script}; exit`);
    const args = ['--only', 'linux-packet-filter', '--endpoints', 'file:etcd.json', '-o', 'json'];
    const { checks } = JSON.parse((await host.run('doctor', ...args)).stdout);
    expect(checks).toMatchObject([{ status, message: expect.stringContaining('firewall') }]);
  });
});

it("the installed release's text shows the same state as its JSON", async () => {
  startFlannel();
  await repair();
  const commands = [
    'addr add 10.1.10.200/24 dev eth0 label eth0:vip',
    'addr add 10.9.9.1 peer 10.9.9.2/32 dev peer0',
    'addr add fd00:1::151/64 dev eth0 nodad',
    'link set eth0 alias uplink',
    'link add docker0 type bridge',
    'link add pod master docker0 type veth peer name pod-peer',
    'link add flannel-v6.1 type vxlan id 1 local fd00:1::151 dev eth0 dstport 8472',
    'link add ovs type vxlan external dstport 6081',
    'route add default via 10.1.10.2 metric 100',
    'route add 10.98.0.0/16 nexthop via 10.1.10.2 nexthop via 10.1.10.3',
    'route add blackhole 10.99.0.0/16',
    'route add 10.5.0.0/16 via inet6 fd00:1::2 dev eth0',
    'route add 10.6.0.1 dev eth0 mtu lock 1200',
    '-6 route add default via fd00:1::2',
    'neigh add 10.244.77.0 dev flannel.1 nud failed',
    'neigh add 10.244.78.0 dev flannel.1 lladdr 0a:00:00:00:00:78 nud stale',
  ];
  // Without IPv6 link-local addresses, which appear after a delay, the state is the same in both reads.
  for (const name of ['eth0', 'peer0', 'flannel.1']) host.ip('-6', 'addr', 'flush', 'dev', name);
  for (const command of commands) host.ip(...command.split(' '));
  host.bridge(...'fdb add 0a:00:00:00:00:03 dev flannel.1 dst 10.1.10.3 self dynamic'.split(' '));
  const readState = (...flags: string[]) => ({
    links: host.ip(...flags, '-d', 'addr', 'show'),
    routes: host.ip(...flags, '-d', 'route', 'show', 'table', 'main'),
    ipv6Routes: host.ip(...flags, '-6', '-d', 'route', 'show', 'table', 'main'),
    neighbours: host.ip(...flags, 'neigh', 'show'),
    fdb: host.bridge(...flags, 'fdb', 'show'),
  });
  const asJson = readState('-j');
  const asText = readState();

  expect(parseLinksText(asText.links)).toEqual(JSON.parse(asJson.links).map(parseLinkJson));
  for (const table of ['routes', 'ipv6Routes'] as const)
    expect(parseRoutesText(asText[table])).toEqual(JSON.parse(asJson[table]).map(parseRouteJson));
  expect(parseNeighboursText(asText.neighbours)).toEqual(
    JSON.parse(asJson.neighbours).map(parseNeighbourJson),
  );
  expect(parseFdbText(asText.fdb)).toEqual(JSON.parse(asJson.fdb).map(parseFdbJson));
});

it('doctor reports a flannel device that disappears during the test', async () => {
  host.addFlannelInterface(MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
  replace('ping', 'ip link del flannel.1 2> /dev/null');
  const result = await host.run('doctor', '--endpoints', 'file:etcd.json');
  expect(`${result.stdout}${result.stderr}`).toContain(
    'flannel.1 disappeared during the ping test',
  );
  expect(result).toEndWith(2, { stderr: '' });
});
