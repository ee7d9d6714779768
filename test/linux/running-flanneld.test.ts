import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { OLD_PS } from '../support/network/old-programs.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';
import { createHostChecker } from './host-checks.ts';

const MAC = '5a:7d:2e:91:0c:44';
const BIGIP_MAC = JSON.parse(LEASE_VALUE).BackendData.VtepMAC;

let host: NamespaceHost;
let programFolder: string;
const { checkHost, readStatuses, repair, ping } = createHostChecker(() => host);

beforeEach(async () => {
  host = await startHost({
    'etcd.json': storeWith(
      { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
      { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', MAC) },
    ),
  });
  programFolder = path.join(host.folder, 'opt');
  mkdirSync(programFolder);
  // Only on a host with systemd is a flanneld that is not found reported as stopped.
  host.exec('sh', '-c', 'mount -t tmpfs tmpfs /run; mkdir -p /run/systemd/system');
  host.addFlannelInterface(MAC);
  host.ip('link', 'set', 'flannel.1', 'up');
});
afterEach(() => vi.unstubAllEnvs());

/** Starts a program in its own folder. It runs until the test ends. */
async function start(name: string, ...args: string[]): Promise<void> {
  const [program, ...prefix] = host.commandPrefix;
  const script = 'cd opt && exec "$@"';
  const child = spawn(program, [...prefix, 'sh', '-c', script, 'sh', `./${name}`, ...args]);
  onTestFinished(() => void child.kill());
  const readName = () => readFileSync(`/proc/${child.pid}/comm`, 'utf8').trim();
  await waitUntil(name, () => readName() === name.slice(0, 15));
}

function startBinary(name: string, ...args: string[]): Promise<void> {
  copyFileSync('/bin/sh', path.join(programFolder, name));
  return start(name, '-c', 'read -r end', name, ...args);
}

function writeScript(name: string, release: string): void {
  const script = `#!/bin/sh\n[ "$1" != --version ] || { echo ${release}; exit; }\nread -r end\n`;
  installOnPath(name, script);
}

function installOnPath(name: string, script: string): void {
  writeFileSync(path.join(programFolder, name), script, { mode: 0o755 });
  vi.stubEnv('PATH', `${programFolder}:${process.env['PATH']}`);
}

function startScript(name: string, release = 'v0.12.0'): Promise<void> {
  writeScript(name, release);
  return start(name);
}

describe('doctor', () => {
  beforeEach(async () => {
    host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
    await repair();
  });

  it.each(['flanneld', 'flanneld-amd64', 'flanneld-v0.12.0-linux-amd64', 'flanneld.bin'])(
    'finds the program %s',
    async (name) => {
      await startBinary(name);
      expect(await checkHost()).toEndWith(0, { stdout: ['is tracking 1 remote lease'] });
    },
  );

  it.each(['flanneld-start', 'flanneld.sh', 'flanneld-amd64.sh'])(
    'does not take the script %s for flanneld',
    async (name) => {
      await startScript(name);
      expect(await checkHost()).toEndWith(2, { stdout: ['flanneld is not running'] });
    },
  );

  it("tells a stopped flanneld from a running one with CentOS 7's ps", async () => {
    installOnPath('ps', OLD_PS);
    expect(await checkHost()).toEndWith(2, { stdout: ['flanneld is not running'] });
    await startBinary('flanneld');
    expect(await readStatuses()).toMatchObject({ 'linux-flanneld': 'pass' });
  });

  it.each([
    ['prints one column', 'echo ,netns=,etimes=,comm=; /bin/ps -e -o pid='],
    ['omits flannel-bigip itself', 'echo "1 4026531833 0 bash"'],
    ['prints an unknown line', '/bin/ps "$@"; echo "7 flanneld"'],
  ])('claims neither a stopped flanneld nor a node without pods if ps %s', async (_, script) => {
    installOnPath('ps', `#!/bin/sh\n${script}\n`);
    host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    host.ip(...'neigh add 10.1.10.245 lladdr 02:00:00:00:00:01 dev eth0'.split(' '));

    expect(await readStatuses()).toMatchObject({ 'linux-flanneld': 'skip' });
    const pinged = await ping();
    expect(pinged).toEndWith(2, { stdout: ['`ps` failed'] });
    expect(pinged.stdout).not.toContain('no pod was found');
  });

  it('does not take a build that calls itself 0.5.3+git for flannel before v0.9', async () => {
    await startScript('flanneld', '0.5.3+git');
    expect(await readStatuses()).toMatchObject({ 'linux-route': 'pass', 'linux-arp': 'pass' });
    expect(await repair()).toEndWith(0, { stdout: ['No changes.'] });
  });

  it("finds the subnet file in flanneld's working directory, and not in that of its wrapper", async () => {
    writeFileSync(path.join(programFolder, 'subnet.env'), 'FLANNEL_SUBNET=10.244.20.1/24\n');
    await startScript('flanneld');
    await startBinary('flanneld.bin', '--subnet-file=./subnet.env');

    expect(await checkHost()).toEndWith(0, { stdout: [`${programFolder}/subnet.env matches`] });
  });

  it.each([startBinary, startScript])(
    'does not take the release of another flanneld on PATH for that of the running one: %#',
    async (startFlanneld) => {
      await startFlanneld('flanneld');
      writeFileSync(path.join(host.folder, 'flanneld'), '#!/bin/sh\necho 0.7.1\n', { mode: 0o755 });
      vi.stubEnv('PATH', `${host.folder}:${process.env['PATH']}`);

      expect(await readStatuses()).toMatchObject({ 'linux-route': 'pass', 'linux-arp': 'pass' });
    },
  );
});

function configureOldDevice(): void {
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('route', 'add', '10.244.0.0/16', 'dev', 'flannel.1');
}

describe.each([
  ['its version', () => startScript('flanneld', '0.7.1')],
  ['its route, as a build without a version', () => startScript('flanneld', '0.5.3+git')],
  ['its route', () => startBinary('flanneld')],
])('flannel before v0.9, recognized by %s', (_, startFlanneld) => {
  beforeEach(async () => {
    configureOldDevice();
    await startFlanneld();
  });

  it('gets only its FDB entry from node repair, and is then healthy', async () => {
    const routes = host.ip('route');
    expect(await readStatuses()).toMatchObject({ 'linux-fdb': 'fail', 'linux-route': 'skip' });
    expect(await repair()).toEndWith(0, { stdout: ['Repaired and verified: 1 change'] });

    expect(host.bridge('fdb', 'show', 'dev', 'flannel.1')).toContain(BIGIP_MAC);
    expect([host.ip('route'), host.ip('neigh')]).toEqual([routes, '']);
    expect(await checkHost()).toEndWith(0, { stdout: ['before v0.9'] });
    expect(await repair()).toEndWith(0, { stdout: ["No changes. This host's FDB entries match"] });
  });
});

it('compares all entries of a newer flanneld, although the route of an older one is left', async () => {
  configureOldDevice();
  await startScript('flanneld', 'v0.9.0');

  expect(await repair()).toEndWith(0, { stdout: ['Repaired and verified: 3 changes'] });
});

it('compares all entries of an unknown release that has routes for leases, beside one for the network', async () => {
  configureOldDevice();
  host.ip(...'route add 10.244.100.0/24 via 10.244.100.0 dev flannel.1 onlink'.split(' '));
  await startBinary('flanneld');

  expect(await repair()).toEndWith(0, { stdout: ['Repaired and verified: 2 changes'] });
});

it('restores the only route of flannel before v0.9, and never blames the default route', async () => {
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('route', 'add', 'default', 'via', '10.1.10.2');
  host.bridge(
    'fdb',
    'add',
    BIGIP_MAC,
    'dev',
    'flannel.1',
    'dst',
    '10.1.10.245',
    'self',
    'permanent',
  );
  host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  await startScript('flanneld', '0.7.1');

  expect(await readStatuses()).toMatchObject({ 'linux-route': 'fail', 'linux-fdb': 'pass' });
  const pinged = await ping();
  expect(pinged).toEndWith(2, { stdout: ['flannel-bigip node repair'] });
  expect(pinged.stdout).not.toContain('ip route del');
  expect(await repair()).toEndWith(0, { stdout: ['Repaired and verified: 1 change'] });
  expect(host.ip('route')).toContain('10.244.0.0/16 dev flannel.1');
  expect(await checkHost()).toEndWith(0);
});

describe('node service print with a start script that has relative paths', () => {
  const writeCertificate = (folder: string) => {
    mkdirSync(path.join(folder, 'tls'));
    writeFileSync(path.join(folder, 'tls/ca.pem'), '');
  };
  const print = (name: string, text: string) => {
    writeFileSync(path.join(host.folder, name), text);
    return host.run('node', 'service', 'print', '--flanneld-env', name);
  };
  const SCRIPT =
    '#!/bin/sh\n./flanneld-amd64 \\\n  --etcd-cafile=./tls/ca.pem --etcd-endpoints=https://etcd:2379\n';

  it("uses the script's folder if the files exist there", async () => {
    expect(await print('start.sh', SCRIPT)).toEndWith(0, { stdout: ['--cacert /tls/ca.pem'] });
    writeCertificate(host.folder);
    expect(await print('start.sh', SCRIPT)).toEndWith(0, {
      stdout: [`--cacert ${host.folder}/tls/ca.pem`],
    });
  });

  it("prefers the running flanneld's working directory", async () => {
    writeCertificate(host.folder);
    writeCertificate(programFolder);
    await startBinary('flanneld-amd64');

    expect(await print('start.sh', SCRIPT)).toEndWith(0, {
      stdout: [`--cacert ${programFolder}/tls/ca.pem`],
    });
  });

  it.each([
    ['flanneld.service', '[Service]\nExecStart=/usr/bin/flanneld --etcd-cafile=./tls/ca.pem\n'],
    ['sysconfig', 'FLANNELD_ETCD_CAFILE=./tls/ca.pem\n'],
  ])(
    "resolves the paths of %s as systemd does, and not at the file's folder",
    async (name, text) => {
      writeCertificate(host.folder);
      expect(await print(name, text)).toEndWith(0, { stdout: ['--cacert /tls/ca.pem'] });
    },
  );
});
