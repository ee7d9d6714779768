import { spawn } from 'node:child_process';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { findOwnCgroups } from '../release/boot/cgroups.ts';
import { ETCD_BINARY } from '../support/etcd/server.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML, nodeLease, storeWith } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';
import { createHostChecker, runAmongOwnProcesses } from './host-checks.ts';

const MAC = '5a:7d:2e:91:0c:44';
const CONFIG = '{"Network":"10.70.0.0/16","Backend":{"Type":"vxlan"}}';
const OWN_LEASE = { 'subnets/10.70.23.0-24': nodeLease('10.1.10.152', MAC) };
const OTHER_LEASE = { 'subnets/10.70.24.0-24': nodeLease('10.1.10.153', '5a:7d:2e:91:0c:45') };

let host: NamespaceHost;
const { checkHost, ping } = createHostChecker(() => host);
const run = (...args: string[]) => runAmongOwnProcesses(host, args);

beforeEach(async () => {
  host = await startHost({ 'etcd.json': storeWith({ config: CONFIG }, OWN_LEASE) });
  for (const folder of ['units', 'opt/bin', 'opt/cni/bin'])
    mkdirSync(path.join(host.folder, folder), { recursive: true });
  host.exec('mount', '--bind', 'units', '/etc/systemd/system');
  host.exec('sh', '-c', 'mount -t tmpfs tmpfs /run; mkdir -p /run/systemd/system');
});
afterEach(() => vi.unstubAllEnvs());

/** The programs are in the host's folder, because /opt may hold Node.js or the checkout. */
function installUnit(name: string, extraArguments = ''): void {
  const text = readFileSync(new URL(`../data/cases/units/${name}`, import.meta.url), 'utf8');
  const command = `=${host.folder}/opt/bin/$1 ${extraArguments}`;
  writeFileSync(path.join(host.folder, 'units', name), text.replace(/=\/opt\/bin\/(\w+)/, command));
}

function spawnOnHost(...command: string[]) {
  const [program, ...prefix] = host.commandPrefix;
  const child = spawn(program, [...prefix, ...command], { stdio: ['pipe', 'ignore', 'ignore'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

/** Starts a copy of the shell, which waits for input until the test ends. Returns its process ID. */
async function startProgram(file: string, ...args: string[]): Promise<string> {
  const program = path.join(host.folder, file);
  copyFileSync('/bin/sh', program);
  const { pid } = spawnOnHost(program, ...(args.length > 0 ? ['-s', '--', ...args] : []));
  const readName = () => readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
  await waitUntil(file, () => readName() === path.basename(file));
  return String(pid);
}

const [ownCgroup = ''] = findOwnCgroups();
const NEEDS_CGROUP =
  ownCgroup || process.env['CI'] === 'true'
    ? {}
    : { skip: true, meta: { skipReason: 'no cgroup is writable' } };

function moveToUnitCgroup(pid: string, unitName: string): void {
  if (!ownCgroup) throw new Error('This test needs a writable cgroup.');
  const cgroup = path.join(mkdtempSync(path.join(ownCgroup, 'test-')), unitName);
  mkdirSync(cgroup);
  onTestFinished(() => {
    writeFileSync(path.join(ownCgroup, 'cgroup.procs'), pid);
    for (const folder of [cgroup, path.dirname(cgroup)]) rmdirSync(folder);
  });
  writeFileSync(path.join(cgroup, 'cgroup.procs'), pid);
}

/** Starts etcd on its default port, which is free in the host's own network namespace. */
async function startDefaultEtcd(): Promise<void> {
  spawnOnHost(ETCD_BINARY, '--data-dir=etcd-data', '--unsafe-no-fsync');
  const put = (...args: string[]) => host.exec('env', 'ETCDCTL_API=3', 'etcdctl', ...args);
  await vi.waitFor(() => put('put', '/coreos.com/network/config', CONFIG), { timeout: 30_000 });
  const [, leaseId = ''] = put('lease', 'grant', '86400').split(' ');
  for (const [key, value] of Object.entries(OWN_LEASE))
    put('put', `--lease=${leaseId}`, `/coreos.com/network/${key}`, value);
}

describe('a host whose flanneld exits before it gets a lease', () => {
  it.each(['flanneld', 'flannel'])('is sent to the log of %s.service', async (name) => {
    installUnit(`${name}.service`);
    const result = await checkHost();

    expect(result).toEndWith(2, { stdout: ['flanneld has no lease', `journalctl -u ${name}\``] });
    expect(result.stdout).not.toContain('not a node');
  });

  it('is sent to that log by doctor ping too', async () => {
    const store = storeWith({
      config: CONFIG.replace('10.70', '10.244'),
      'subnets/10.244.100.0-24': nodeLease('10.1.10.245', MAC),
    });
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
    installUnit('flannel.service');

    expect(await ping()).toEndWith(1, { stderr: ['journalctl -u flannel`'] });
  });

  it('is not a node if it has no unit, or a masked one', async () => {
    expect(await checkHost()).toEndWith(2, { stdout: ['This host is not a node'] });
    host.exec('ln', '-s', '/dev/null', '/etc/systemd/system/flanneld.service');
    expect(await checkHost()).toEndWith(2, { stdout: ['This host is not a node'] });
  });
});

describe('a node whose unit and program are called flannel', () => {
  beforeEach(() => {
    host.ip('addr', 'add', '10.1.10.152/24', 'dev', 'eth0');
    host.addFlannelInterface(MAC, 'flannel.1', '10.1.10.152');
    host.ip('addr', 'add', '10.70.23.0/32', 'dev', 'flannel.1');
    host.ip('link', 'set', 'flannel.1', 'up');
    host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    installUnit('flannel.service');
  });

  it("passes with etcd's default endpoint, without any flag for etcd", async () => {
    await startDefaultEtcd();
    await startProgram('opt/bin/flannel', '-iface=10.1.10.152');

    expect(await run('doctor')).toEndWith(3, { stderr: ['doctor --only etcd,nodes'] });
    expect(await run('doctor', '--only', 'host')).toEndWith(0, {
      stdout: ['This host is node 10.1.10.152'],
      stderr: "Using flanneld's etcd settings from /etc/systemd/system/flannel.service.\n",
    });
  });

  describe('with an old prefix in that unit', () => {
    const RUNNING_FLAG = '--etcd-prefix=/coreos.com/network';
    const BOTH_PREFIXES =
      'flanneld runs outside flannel.service with the prefix /coreos.com/network, but that unit has the prefix /old.';
    const expectRestartOfUnit = async (...args: string[]) =>
      expect(await run('doctor', '--only', 'host', ...args)).toEndWith(2, {
        stdout: ['systemctl restart flannel\n'],
      });

    beforeEach(async () => {
      installUnit('flannel.service', '-etcd-prefix=/old');
      await startDefaultEtcd();
      host.exec('env', 'ETCDCTL_API=3', 'etcdctl', 'put', '/old/config', CONFIG);
    });

    it.each(['host', 'etcd'])(
      'names both prefixes with --only %s if flanneld was started manually',
      async (only) => {
        await startProgram('opt/bin/flanneld', RUNNING_FLAG, '--etcd-password=hunter2');
        const result = await run('doctor', '--only', only);

        expect(result).toEndWith(2, { stdout: [BOTH_PREFIXES, '--prefix /coreos.com/network'] });
        expect(result.stdout).not.toMatch(/systemctl|hunter2|cannot reach its pods/);
      },
    );

    it('passes with the prefix of the running flanneld, and still names both', async () => {
      await startProgram('opt/bin/flanneld', RUNNING_FLAG);
      expect(await run('doctor', '--only', 'host', '--prefix', '/coreos.com/network')).toEndWith(
        0,
        { stdout: [BOTH_PREFIXES] },
      );
    });

    it('names both prefixes if the old one has no keys', async () => {
      host.exec('env', 'ETCDCTL_API=3', 'etcdctl', 'del', '/old/config');
      await startProgram('opt/bin/flanneld', RUNNING_FLAG);
      expect(await run('doctor', '--only', 'host')).toEndWith(2, { stdout: [BOTH_PREFIXES] });
    });

    it("takes flannel's default for the prefix of a unit that names none", async () => {
      installUnit('flannel.service');
      await startProgram('opt/bin/flanneld', '-etcd-prefix', '/new');
      expect(await run('doctor', '--only', 'host')).toEndWith(0, {
        stdout: ['/new, but that unit has the prefix /coreos.com/network.'],
      });
    });

    it("takes that default for a program that has a release's file name too", async () => {
      writeFileSync(
        path.join(host.folder, 'units/flannel.service'),
        '[Service]\nExecStart=/opt/bin/flanneld-amd64\n',
      );
      await startProgram('opt/bin/flanneld', '--etcd-prefix=/new');
      const { stdout } = await run('doctor', '--only', 'host');
      expect(stdout).toContain('but that unit has the prefix /coreos.com/network.');
    });

    it.each(['--etcd-prefix=/old', '--etcd-prefix=/old/', '--ip-masq'])(
      'restarts the unit if flanneld runs with %s',
      async (flag) => {
        await startProgram('opt/bin/flanneld', flag);
        await expectRestartOfUnit();
      },
    );

    it('restarts a unit whose script may start flanneld in a container', async () => {
      writeFileSync(
        path.join(host.folder, 'units/flannel.service'),
        '[Service]\nExecStart=/opt/bin/flannel-wrapper\n',
      );
      await startProgram('opt/bin/flanneld', '--etcd-prefix=/old');
      await expectRestartOfUnit('--prefix', '/old');
    });

    it("restarts the unit if flanneld runs in the unit's cgroup", NEEDS_CGROUP, async () => {
      moveToUnitCgroup(await startProgram('opt/bin/flanneld', RUNNING_FLAG), 'flannel.service');
      await expectRestartOfUnit();
    });

    it('restarts the unit if a second flanneld serves another network', NEEDS_CGROUP, async () => {
      await startProgram('opt/bin/flanneld', RUNNING_FLAG);
      moveToUnitCgroup(
        await startProgram('opt/bin/flannel', '--etcd-prefix=/old'),
        'flannel.service',
      );
      await expectRestartOfUnit();
    });
  });

  it("takes the unit's program for the daemon, but not the CNI plugin", async () => {
    await startProgram('opt/cni/bin/flannel');
    expect(await checkHost()).toEndWith(2, {
      stdout: ['flanneld is not running', 'systemctl start flannel\n', 'journalctl -u flannel`'],
    });

    await startProgram('opt/bin/flannel');
    expect(await checkHost()).toEndWith(0);
  });

  it("reads that unit's log, and asks systemd for the units that stop with it", async () => {
    const scripts = {
      journalctl: `[ "$2" = flannel.service ] && printf 'watch subnets: lost\\nwatch subnets: lost\\n'`,
      systemctl: `echo ActiveState=active; [ "$4" != flannel.service ] || echo BoundBy=docker.service`,
    };
    for (const [name, script] of Object.entries(scripts))
      writeFileSync(path.join(host.folder, 'opt', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    vi.stubEnv('PATH', `${host.folder}/opt:${process.env['PATH']}`);
    await startProgram('opt/bin/flannel');
    const runCheck = (id: string) => run('doctor', '--only', id, '--endpoints', 'file:etcd.json');
    expect(await runCheck('linux-flanneld')).toEndWith(2, {
      stdout: ['has stopped receiving changes', 'systemctl restart flannel\n'],
    });

    host.ip('link', 'del', 'flannel.1');
    expect(await runCheck('linux-device')).toEndWith(2, {
      stdout: ['systemctl stop flannel --job-mode', 'systemctl start docker.service'],
    });
  });

  const CLUSTER_ERROR = 'client: etcd cluster is unavailable or misconfigured; error';
  const IDLE_ERROR = `${CLUSTER_ERROR} #0: unexpected EOF`;
  const twice = (error: string) => [error, error];

  it.each([
    [false, twice(IDLE_ERROR)],
    [false, twice(`${CLUSTER_ERROR} #12: unexpected EOF`)],
    [false, [IDLE_ERROR, `${CLUSTER_ERROR} #0: EOF`]],
    [true, twice(`${CLUSTER_ERROR} #0: EOF`)],
    [true, twice('unexpected EOF')],
    [true, twice('unexpected end of JSON input')],
    [true, twice('subnets/x: not a subnet, skipping')],
    [true, [IDLE_ERROR, ...twice('unexpected end of JSON input')]],
  ])('reports that flanneld is stuck (%s) if it logs %j', async (isStuck, errors) => {
    const lines = errors.map((error) => `echo 'E0102 watch.go:44] Watch subnets: ${error}'`);
    const script = ['#!/bin/sh', ...lines].join('\n');
    writeFileSync(path.join(host.folder, 'opt/journalctl'), script, { mode: 0o755 });
    vi.stubEnv('PATH', `${host.folder}/opt:${process.env['PATH']}`);
    await startProgram('opt/bin/flannel');

    expect(await checkHost()).toEndWith(isStuck ? 2 : 0, {
      stdout: [isStuck ? 'has stopped receiving changes' : 'is running'],
    });
  });

  it("passes the unit's etcd to the suggested repair, which does not use it otherwise", async () => {
    const store = storeWith({ config: CONFIG }, { ...OWN_LEASE, ...OTHER_LEASE });
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
    const endpoint = `file:${host.folder}/etcd.json`;
    installUnit('flannel.service', `-etcd-endpoints=${endpoint}`);
    await startProgram('opt/bin/flannel');

    expect(await run('doctor', '--only', 'host')).toEndWith(2, {
      stdout: [`flannel-bigip node repair --endpoints ${endpoint}\n`],
    });
    expect(await run('node', 'repair', '--yes')).toEndWith(1, { stderr: ['127.0.0.1:2379'] });
    expect(await run('node', 'repair', '--endpoints', endpoint, '--yes')).toEndWith(0);
    expect(await run('doctor', '--only', 'host')).toEndWith(0);
  });

  it("passes the unit's CA file to the suggested repair too", async () => {
    const store = storeWith({ config: CONFIG }, { ...OWN_LEASE, ...OTHER_LEASE });
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
    const [endpoint, ca] = [`file:${host.folder}/etcd.json`, getTestCertificates().ca];
    installUnit('flannel.service', `-etcd-endpoints=${endpoint} -etcd-cafile=${ca}`);
    await startProgram('opt/bin/flannel');

    expect(await run('doctor', '--only', 'host')).toEndWith(2, {
      stdout: [`flannel-bigip node repair --endpoints ${endpoint} --cacert ${ca}\n`],
    });
  });

  it("keeps the default endpoint of a site file, whatever the unit's is", async () => {
    const site = {
      apiVersion: 'flannel-bigip/v1',
      kind: 'Site',
      name: 'lab',
      network: JSON.parse(CONFIG),
      bigips: [],
    };
    writeFileSync(path.join(host.folder, 'site.json'), JSON.stringify(site));
    installUnit('flannel.service', '-etcd-endpoints=http://127.0.0.1:1');
    await startDefaultEtcd();
    await startProgram('opt/bin/flanneld');

    expect(await run('doctor', '--only', 'linux-node', '--file', 'site.json')).toEndWith(0);
  });

  it.each([
    [
      'the unit has --kube-subnet-mgr',
      async () => installUnit('flannel.service', '--kube-subnet-mgr'),
    ],
    ['the running flanneld has it', () => startProgram('opt/bin/flanneld', '--kube-subnet-mgr')],
    ['k3s runs', () => startProgram('opt/bin/k3s-server')],
  ])('does not use etcd if %s', async (_, prepare) => {
    await prepare();
    expect(await run('doctor', '--only', 'host')).toEndWith(3, {
      stderr: ['--endpoints or --file'],
    });
  });
});

it("compares a new MAC with the leases in the etcd of flanneld's unit", async () => {
  const storeFile = path.join(host.folder, 'etcd.json');
  writeFileSync(storeFile, storeWith({ config: CONFIG }, OTHER_LEASE));
  writeFileSync(
    path.join(host.folder, 'units/flanneld.service'),
    `[Service]\nExecStart=/opt/bin/flanneld -etcd-endpoints=file:${storeFile}\n`,
  );
  const pin = (mac: string, ...args: string[]) =>
    run('node', 'pin-mac', '--state-dir', 'state', '--mac', mac, ...args);

  expect(await pin('5a:7d:2e:91:0c:45', '--interface', 'eth0')).toEndWith(1, {
    stderr: ['Cannot create flannel.1', '10.70.24.0-24 (10.1.10.153)'],
  });
  expect(await pin(MAC, '--interface', 'eth0')).toEndWith(0);
  expect(await pin('5a:7d:2e:91:0c:45')).toEndWith(1, { stderr: ['10.70.24.0-24 (10.1.10.153)'] });

  writeFileSync(storeFile, 'unreadable');
  expect(await pin('5a:7d:2e:91:0c:45', '--force', '--yes')).toEndWith(0, {
    stderr: ['Continuing without etcd'],
  });
});

it("creates the device although flanneld's etcd is silent, and does not ask it about the saved MAC", async () => {
  writeFileSync(
    path.join(host.folder, 'units/flanneld.service'),
    '[Service]\nExecStart=/opt/bin/flanneld -etcd-endpoints=http://10.1.10.9:2379\n',
  );
  // No host has this MAC, so the packets to etcd get no reply.
  host.ip(...'neigh add 10.1.10.9 lladdr 02:00:00:00:00:09 dev eth0'.split(' '));
  const pin = (...args: string[]) => run('node', 'pin-mac', '--state-dir', 'state', ...args);

  expect(await pin('--mac', MAC, '--interface', 'eth0')).toEndWith(0, {
    stderr: ['Continuing without etcd'],
  });
  for (const args of [['--mac', MAC], []]) {
    host.ip('link', 'del', 'flannel.1');
    expect(await pin(...args)).toEndWith(0, { stderr: '' });
    expect(host.ip('link', 'show', 'flannel.1')).toContain(MAC);
  }
});

describe("node pin-mac beside a unit with etcd's default endpoint", () => {
  async function pinLeasedMac(unitFlag: string, ...args: string[]) {
    writeFileSync(
      path.join(host.folder, 'units/flanneld.service'),
      `[Service]\nExecStart=/opt/bin/flanneld ${unitFlag}\n`,
    );
    await startDefaultEtcd();
    host.addFlannelInterface('5a:7d:2e:91:0c:01');
    const result = await run('node', 'pin-mac', '--state-dir', 'state', '--mac', MAC, ...args);
    expect(result).toEndWith(1);
    return result.stderr;
  }

  it('names the lease that has the MAC', async () => {
    expect(await pinLeasedMac('-ip-masq')).toContain('10.70.23.0-24 (10.1.10.152)');
  });

  it('does not read etcd if the leases are in Kubernetes', async () => {
    expect(await pinLeasedMac('-kube-subnet-mgr')).not.toContain('etcd');
  });

  it("does not replace a site file's unreachable endpoint", async () => {
    writeFileSync(
      path.join(host.folder, 'site.yaml'),
      `${DEFAULT_SITE_YAML}etcd: { endpoints: ["http://127.0.0.1:1"] }\n`,
    );
    expect(await pinLeasedMac('-ip-masq', '--file', 'site.yaml')).not.toContain(
      "flanneld's etcd settings",
    );
  });
});
