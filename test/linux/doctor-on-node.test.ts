import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { CLI_COMMAND, runCli } from '../support/cli/process.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  HA_PAIR_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

const OWN_MAC = '5a:7d:2e:91:0c:44';

let host: NamespaceHost;
beforeEach(async () => {
  host = await startHost({
    'etcd.json': storeWith(
      { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
      { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', OWN_MAC) },
    ),
  });
  host.addFlannelInterface(OWN_MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
  host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');

  mkdirSync(path.join(host.folder, 'units'));
  host.exec('mount', '--bind', path.join(host.folder, 'units'), '/etc/systemd/system');
});

function installFlanneld(options: string): void {
  const environmentFile = path.join(host.folder, 'flanneld');
  writeFileSync(environmentFile, `FLANNEL_OPTIONS="--ip-masq \\\n${options}"\n`);
  writeFileSync(
    path.join(host.folder, 'units/flanneld.service'),
    `[Service]\nEnvironmentFile=-${environmentFile}\nExecStart=/opt/kubernetes/bin/flanneld $FLANNEL_OPTIONS\n`,
  );
}

/** Runs in a PID namespace, so that doctor does not find the flanneld of another test. */
function runDoctor(...args: string[]) {
  const isolation = ['unshare', '--pid', '--fork', '--mount-proc'];
  const command = [...host.commandPrefix, ...isolation, ...CLI_COMMAND] as const;
  return runCli(['doctor', ...args], { cwd: host.folder, command });
}

const checkHost = (...args: string[]) => runDoctor('--only', 'host', ...args);

describe("a variable in flanneld's environment file that its unit does not pass on", () => {
  const UNIT = '/etc/systemd/system/flanneld.service';
  const INIT = 'init --from-live --yes --name a --without-bigip'.split(' ');

  beforeEach(() => {
    mkdirSync(path.join(host.folder, 'default'));
    host.exec('mount', '--bind', path.join(host.folder, 'default'), '/etc/default');
    writeFileSync(
      path.join(host.folder, 'default/flanneld'),
      `FLANNEL_ETCD_PREFIX=/atomic.io/network\nFLANNEL_OPTIONS="-etcd-endpoints=file:${host.folder}/etcd.json"\n`,
    );
    writeUnit('/opt/bin/flanneld');
  });

  function writeUnit(program: string): void {
    writeFileSync(
      path.join(host.folder, 'units/flanneld.service'),
      `[Service]\nEnvironmentFile=/etc/default/flanneld\nExecStart=${program} $FLANNEL_OPTIONS\n`,
    );
  }

  it('is ignored by doctor', async () => {
    expect(await checkHost()).toEndWith(2, { stdout: ['10.244.100.0-24'] });
  });

  it('is ignored by doctor and init if the unit is named flannel.service', async () => {
    const units = path.join(host.folder, 'units');
    renameSync(path.join(units, 'flanneld.service'), path.join(units, 'flannel.service'));

    expect(await checkHost()).toEndWith(2, { stdout: ['10.244.100.0-24'] });
    expect(await host.run(...INIT)).toEndWith(0);
  });

  it('is ignored by init if the unit does not even load that file', async () => {
    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);

    expect(await host.run(...INIT)).toEndWith(0);
  });

  it.each([
    ['--flanneld-env UNIT', ['--flanneld-env', UNIT]],
    ['no flag', []],
  ])('is ignored by init with %s', async (_, flags) => {
    expect(await host.run(...INIT, ...flags)).toEndWith(0);

    const siteFile = readFileSync(path.join(host.folder, 'flannel-bigip.yaml'), 'utf8');
    expect(siteFile).toContain('10.244.0.0/16');
    expect(siteFile).not.toContain('/atomic.io/network');
  });

  it.each([
    ['--flanneld-env names only the file', 'flanneld', ['--flanneld-env', '/etc/default/flanneld']],
    ['the unit runs flanneld-start', 'flanneld-start', []],
  ])('is used by init if %s', async (_, program, flags) => {
    writeUnit(`/opt/bin/${program}`);
    const storeFile = path.join(host.folder, 'etcd.json');
    const store = readFileSync(storeFile, 'utf8');
    writeFileSync(storeFile, store.replaceAll('/coreos.com/network', '/atomic.io/network'));

    expect(await host.run(...INIT, ...flags)).toEndWith(0);
    const siteFile = readFileSync(path.join(host.folder, 'flannel-bigip.yaml'), 'utf8');
    expect(siteFile).toContain('/atomic.io/network');
  });
});

describe('doctor --only host without a site file', () => {
  it("finds etcd in flanneld's unit, and suggests a repair that works as printed", async () => {
    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);

    const broken = await checkHost();
    expect(broken).toEndWith(2, {
      stdout: ['10.244.100.0-24', 'flannel-bigip node repair\n'],
      stderr: "Using flanneld's etcd settings from /etc/systemd/system/flanneld.service.\n",
    });
    expect(broken.stdout).not.toContain('--prune');

    expect(await host.run('node', 'repair', '--yes')).toEndWith(0);
    expect(await checkHost()).toEndWith(0, {
      stdout: ['This host is node 10.1.10.151', 'UDP port are untested', 'doctor ping SELF-IP'],
    });
    expect(await checkHost('-o', 'html')).toEndWith(0, { stdout: ['linux-route'] });
  });

  it('keeps subnet.env if the lease is empty, and names a check that says how to repair it', async () => {
    const store = path.join(host.folder, 'etcd.json');
    writeFileSync(store, storeWith({ config: CONFIG_VALUE }, { 'subnets/10.244.20.0-24': '' }));
    writeFileSync(path.join(host.folder, 'subnet.env'), 'FLANNEL_SUBNET=10.244.20.1/24\n');
    installFlanneld(`--etcd-endpoints=file:${store}`);

    const result = await checkHost('--subnet-file', 'subnet.env');
    expect(result).toEndWith(2, { stdout: ['First failure: linux-node', 'Keep '] });
    expect(result.stdout).not.toMatch(/allocated to|rm \S*subnet\.env/);

    const [, command = ''] = /`flannel-bigip\s+(doctor\s+--only[^`]*)`/.exec(result.stdout) ?? [];
    expect(await host.run(...command.split(/\s+/))).toEndWith(2, {
      stdout: ['flannel-bigip remove 10.244.20.0-24'],
    });
  });

  it("prefers --endpoints to flanneld's settings", async () => {
    installFlanneld('--etcd-endpoints=http://127.0.0.1:1 --etcd-prefix=/elsewhere');
    expect(await checkHost('--endpoints', 'file:etcd.json')).toEndWith(2, {
      stdout: ['This host is node 10.1.10.151'],
      stderr: '',
    });
  });

  it.each([
    ['etcd-reachable', () => '--etcd-endpoints=http://127.0.0.1:1'],
    ['etcd-config', () => `--etcd-endpoints=file:${host.folder}/etcd.json --etcd-prefix=/other`],
  ])("fails %s if flanneld's settings do not lead to a network config", async (id, options) => {
    installFlanneld(options());
    expect(await checkHost()).toEndWith(2, { stdout: [`First failure: ${id}`] });
  });

  it('names the flags to pass if flanneld is not installed', async () => {
    expect(await checkHost()).toEndWith(3, {
      stderr: ['--endpoints or --file', 'copy the site file to this host', '--kubeconfig'],
    });
  });

  it('still requires a site file for other checks', async () => {
    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);
    expect(await host.run('doctor', '--only', 'host,etcd')).toEndWith(3, {
      stderr: ['No site file was found'],
    });
  });
});

describe('doctor without a site file', () => {
  it("offers --only etcd,nodes only if flanneld's unit names an etcd, and then checks that etcd", async () => {
    const withoutUnit = await runDoctor();
    expect(withoutUnit).toEndWith(3);
    expect(withoutUnit.stderr).not.toContain('--only etcd');
    expect(await runDoctor('--only', 'etcd')).toEndWith(3, { stderr: ['--endpoints'] });

    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);
    expect(await runDoctor()).toEndWith(3, { stderr: ['doctor --only etcd,nodes'] });
    expect(await runDoctor('--only', 'etcd')).toEndWith(0, { stdout: ['10.244.100.0-24'] });
  });
});

describe('doctor without BIG-IP credentials or a kubeconfig', () => {
  const ETCD = ['--endpoints', 'file:etcd.json'];
  const listAccessFailures = async (...args: string[]) => {
    const { stdout } = await runDoctor('-o', 'json', ...ETCD, ...args);
    const checks: { id: string; status: string }[] = JSON.parse(stdout).checks;
    return checks
      .filter(({ id, status }) => status === 'fail' && id.endsWith('-reachable'))
      .map(({ id }) => id);
  };

  beforeEach(() => {
    const site = `${DEFAULT_SITE_YAML}    management: { url: "https://127.0.0.1:1" }\nkubernetes: { context: prod }\n`;
    writeFileSync(path.join(host.folder, 'flannel-bigip.yaml'), site);
  });

  it('fails for neither on a node', async () => {
    expect(await listAccessFailures()).toEqual([]);
  });

  it('fails on a node for the target that --only asks for', async () => {
    expect(await listAccessFailures('--only', 'host,bigip')).toEqual(['bigip-reachable']);
    expect(await listAccessFailures('--only', 'host,nodes-lease')).toEqual(['nodes-reachable']);
  });

  it('keeps the checks of the host in the --only that it prints', async () => {
    const { stdout } = await runDoctor('-o', 'json', ...ETCD, '--only', 'host,bigip');
    expect(stdout).toContain('--only etcd,host.');
  });

  it('fails on a node for the BIG-IP in --bigip', async () => {
    expect(await listAccessFailures('--bigip', 'https://127.0.0.1:1')).toEqual(['bigip-reachable']);
  });

  it('fails for both on another host', async () => {
    host.ip('link', 'del', 'flannel.1');
    writeFileSync(
      path.join(host.folder, 'etcd.json'),
      storeWith({ config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE }),
    );
    expect(await listAccessFailures()).toEqual(['bigip-reachable', 'nodes-reachable']);
  });
});

describe("the flannel device's address", () => {
  const ETCD = ['--endpoints', 'file:etcd.json'];
  const repair = () => host.run('node', 'repair', '--yes', ...ETCD);
  const listIpv4Addresses = () =>
    host.ip('-4', 'addr', 'show', 'dev', 'flannel.1').match(/(?<=inet )\S+/g);

  it.each([
    ['a link-local IPv6 address', 'fe80::20/64'],
    ['a global IPv6 address', 'fd00:20::/128'],
    ['no address', null],
  ])('is reported as missing and restored if the device has %s', async (_, address) => {
    host.ip('addr', 'flush', 'dev', 'flannel.1');
    if (address) host.ip('addr', 'add', address, 'dev', 'flannel.1');

    expect(await checkHost(...ETCD)).toEndWith(2, {
      stdout: ['First failure: linux-device', 'flannel.1 has no IPv4 address', 'node repair'],
    });
    expect(await runDoctor('ping', '10.244.100.10', ...ETCD)).toEndWith(1, {
      stderr: ['flannel.1 has no IPv4 address', 'doctor --only host'],
    });
    expect(await repair()).toEndWith(0);
    expect(listIpv4Addresses()).toEqual(['10.244.20.0/32']);
    expect(await checkHost(...ETCD)).toEndWith(0);
  });

  it("may differ from the lease's address, and gets no second one", async () => {
    host.ip('-4', 'addr', 'flush', 'dev', 'flannel.1');
    host.ip('addr', 'add', '10.244.21.0/32', 'dev', 'flannel.1');

    expect(await repair()).toEndWith(0);
    expect(listIpv4Addresses()).toEqual(['10.244.21.0/32']);
    expect(await checkHost(...ETCD)).toEndWith(0);
  });

  it('need not be an IPv4 address on flannel-v6.1', async () => {
    host.ip(...'link add flannel-v6.1 up type vxlan id 1 local fd00::151 dstport 8473'.split(' '));
    host.ip('addr', 'add', 'fd00:20::/128', 'dev', 'flannel-v6.1');

    expect(await repair()).toEndWith(0);
    expect(host.ip('-4', 'addr', 'show', 'dev', 'flannel-v6.1')).toBe('');
    expect(await checkHost(...ETCD)).toEndWith(0);
  });
});

describe("a local interface with a BIG-IP's self IP", () => {
  const ETCD = ['--endpoints', 'file:etcd.json'];
  const CONFLICT = /interface br-test has 10\.244\.100\.10/;

  beforeEach(async () => {
    await host.run('node', 'repair', '--yes', ...ETCD);
    host.ip('link', 'add', 'br-test', 'up', 'type', 'bridge');
    host.ip('addr', 'add', '10.244.100.10/32', 'dev', 'br-test');
  });

  it.each([
    ['is up', 'link set br-test up'],
    ['is down', 'link set br-test down'],
    ['is on a host without a flannel device', 'link del flannel.1'],
  ])('fails doctor ping if the interface %s', async (_, command) => {
    host.ip(...command.split(' '));

    const result = await runDoctor('ping', '10.244.100.10', ...ETCD);
    expect(result).toEndWith(2, { stdout: CONFLICT });
    expect(result.stdout).not.toMatch(/\d replies|succeed/);
  });

  it.each([[[]], [['bigip-2']]])('is reported once in the JSON of doctor ping %j', async (args) => {
    writeFileSync(path.join(host.folder, 'flannel-bigip.yaml'), HA_PAIR_SITE_YAML);

    const { stdout } = await runDoctor('ping', ...args, '--count', '1', '-o', 'json', ...ETCD);
    const { ok, checks } = JSON.parse(stdout);
    expect(ok).toBe(false);
    expect(
      checks.filter(({ message }: { message: string }) => CONFLICT.test(message)),
    ).toMatchObject([{ id: 'packets', status: 'fail' }]);
  });

  it("fails doctor's packets check", async () => {
    writeFileSync(path.join(host.folder, 'flannel-bigip.yaml'), DEFAULT_SITE_YAML);
    expect(await checkHost(...ETCD)).toEndWith(2, { stdout: CONFLICT });
  });

  it('is not reported once the interface has a neighbouring address instead', async () => {
    host.ip('addr', 'flush', 'dev', 'br-test');
    host.ip('addr', 'add', '10.244.100.1/32', 'dev', 'br-test');

    const { stdout } = await runDoctor('ping', '10.244.100.10', '--count', '1', ...ETCD);
    expect(stdout).toContain('0/1 replies');
    expect(stdout).not.toContain('br-test');
  });
});

describe('doctor ping without a site file', () => {
  const ping = (...args: string[]) => runDoctor('ping', ...args, '--endpoints', 'file:etcd.json');

  it("finds etcd in flanneld's unit, and suggests a repair that needs no site file", async () => {
    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);
    expect(await runDoctor('ping', '10.244.100.10')).toEndWith(2, {
      stdout: ['(10.244.100.10)', 'flannel-bigip node repair\n'],
    });
  });

  it.each([
    ['10.244.101.10', 64, 'No lease contains 10.244.101.10'],
    ['10.244.20.5', 64, 'lease 10.244.20.0-24 of the node 10.1.10.151'],
    ['10.1.10.245', 64, 'outside the cluster CIDR 10.244.0.0/16'],
    ['fd00::10', 64, 'IPv4 self IP'],
    ['bigip-1', 3, 'doctor ping SELF-IP'],
  ])('explains why it cannot ping %s', async (address, status, message) => {
    expect(await ping(address)).toEndWith(status, { stderr: [message] });
  });

  it('asks for a self IP if there is no argument', async () => {
    expect(await ping()).toEndWith(3, { stderr: ['doctor ping SELF-IP'] });
  });

  it('names the flags to pass if it finds no etcd or no network config', async () => {
    expect(await runDoctor('ping', '10.244.100.10')).toEndWith(3, {
      stderr: ['no readable systemd unit flanneld.service', '--endpoints'],
    });
    expect(await ping('10.244.100.10', '--prefix', '/other')).toEndWith(1, {
      stderr: ['no valid flannel network config', '--prefix'],
    });
  });

  it.each([
    ['is invalid', '{}', 'is not a VXLAN lease'],
    ['belongs to this node', nodeLease('10.1.10.151', OWN_MAC), "the node's own subnet"],
  ])('sends nothing if the reservation %s', async (_, value, message) => {
    const store = storeWith({ config: CONFIG_VALUE, 'subnets/10.244.20.0-24': value });
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
    expect(await ping('10.244.20.5')).toEndWith(1, { stderr: [message] });
  });

  it('says so if this host is not a node', async () => {
    host.ip('link', 'del', 'flannel.1');
    expect(await ping('10.244.100.10')).toEndWith(1, { stderr: ['Run this command on a node.'] });
  });

  it('leads to the restart if flanneld still runs with an earlier VNI', async () => {
    const config = CONFIG_VALUE.replace('"vxlan"', '"vxlan","VNI":7');
    const store = storeWith(
      { config, 'subnets/10.244.100.0-24': LEASE_VALUE },
      { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', OWN_MAC) },
    );
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
    installFlanneld(`--etcd-endpoints=file:${host.folder}/etcd.json`);

    expect(await ping('10.244.100.10')).toEndWith(1, { stderr: ['doctor --only host'] });
    expect(await checkHost()).toEndWith(2, {
      stdout: ['flanneld uses a different VNI', 'systemctl restart flanneld'],
    });
  });

  it('begins with the missing credentials if only a BIG-IP could ping the pod', async () => {
    host.ip('link', 'del', 'flannel.1');
    expect(await ping('10.244.23.5', '--bigip', 'https://127.0.0.1:1')).toEndWith(1, {
      stderr: [/^error: Cannot ping from the BIG-IP, because no BIG-IP credentials are set/],
    });
  });
});
