import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { CLI_COMMAND, runCli } from '../support/cli/process.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { startPollingCommand } from '../support/network/polling.ts';
import { nodeLease, storeWith } from '../support/sites.ts';

const MAC = '5a:7d:2e:91:0c:44';
const OTHER_MAC = '5a:7d:2e:91:0c:55';

let host: NamespaceHost;
let state: string;
beforeEach(async () => {
  host = await startHost();
  state = path.join(host.folder, 'kept');
});

interface Link {
  readonly address: string;
  readonly mtu: number;
  readonly flags: readonly string[];
  readonly linkinfo: { readonly info_kind: string; readonly info_data: Record<string, unknown> };
}

function link(name = 'flannel.1'): Link {
  const [device] = JSON.parse(host.ip('-j', '-d', 'link', 'show', 'dev', name)) as Link[];
  if (!device) throw new Error(`no ${name}`);
  return device;
}

const pin = (...args: string[]) => host.run('node', 'pin-mac', '--state-dir', state, ...args);
const startWaiting = (...args: string[]) =>
  startPollingCommand(
    host,
    ['node', 'pin-mac', '--state-dir', state, '--wait', '20s', ...args],
    'addr show',
  );
const readPinnedDevices = () =>
  JSON.parse(readFileSync(path.join(state, 'pinned-devices.json'), 'utf8'));

const DEVICE = {
  mac: MAC,
  vni: 1,
  port: 8472,
  interface: 'eth0',
  local: '10.1.10.151',
  learning: false,
  gbp: false,
  mtu: null,
};

describe('node pin-mac with a VNI other than 1', () => {
  const addDevice = (vni: number, mac: string) => {
    const vxlan = `type vxlan id ${vni} local 10.1.10.151 dev eth0 dstport 8472 nolearning`;
    host.ip(...`link add flannel.${vni} address ${mac} ${vxlan}`.split(' '));
  };

  it('pins the only flannel device, and recreates it even if another one appears', async () => {
    addDevice(4096, MAC);
    expect(await pin()).toEndWith(0, { stdout: ['flannel.4096: Pinned'] });
    host.ip('link', 'del', 'flannel.4096');
    addDevice(7, OTHER_MAC);
    expect(await pin()).toEndWith(0);
    expect(link('flannel.4096').address).toBe(MAC);
  });

  it('asks for --vni if there are several flannel devices', async () => {
    addDevice(4096, MAC);
    addDevice(7, OTHER_MAC);
    expect(await pin()).toEndWith(1, { stderr: ['--vni'] });
    expect(await pin('--vni', '7')).toEndWith(0, { stdout: ['flannel.7: Pinned'] });
  });
});

describe('node pin-mac on a host without the saved address', () => {
  const V6_MAC = '5a:7d:2e:91:0c:66';
  const pinAfterWait = (...args: string[]) => pin('--wait', '300ms', ...args);

  /** Saves the devices, and leaves the host as a clone boots: without them, and with another IPv4 address. */
  async function bootWithNewAddress(): Promise<void> {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
    host.ip('addr', 'del', '10.1.10.151/24', 'dev', 'eth0');
    host.ip('addr', 'add', '10.1.10.77/24', 'dev', 'eth0');
  }

  const runPrintedCommands = (output: string) => {
    for (const [, line = ''] of output.matchAll(/^ {2}(\S.*)/gm)) {
      const command = line.replace(/^flannel-bigip (.*)/, `${CLI_COMMAND.join(' ')} $1 --yes`);
      host.exec('sh', '-c', command);
    }
  };

  it('creates the device with a new MAC, and keeps that MAC at the next boot', async () => {
    await bootWithNewAddress();
    expect(await pinAfterWait()).toEndWith(0, {
      stdout: ['10.1.10.151 no longer exists', `${MAC} belongs to 10.1.10.151`, 'CIS may need'],
      stderr: '',
    });
    const { address: newMac, linkinfo } = link();
    expect(newMac).not.toBe(MAC);
    expect(linkinfo.info_data).toMatchObject({ local: '10.1.10.77' });
    expect(readPinnedDevices().ipv4).toEqual({ ...DEVICE, mac: newMac, local: '10.1.10.77' });

    host.ip('link', 'del', 'flannel.1');
    expect(await pin()).toEndWith(0);
    expect(link().address).toBe(newMac);
  });

  it('prints a command that gets the old MAC back', async () => {
    await bootWithNewAddress();
    runPrintedCommands((await pinAfterWait()).stdout);

    expect(link().address).toBe(MAC);
    expect(readPinnedDevices().ipv4).toEqual({ ...DEVICE, local: '10.1.10.77' });
  });

  it('reports the old MAC in JSON, and changes nothing in a dry run', async () => {
    await bootWithNewAddress();
    const result = await pinAfterWait('--dry-run', '-o', 'json');

    expect(result).toEndWith(0, { stderr: [`--force --mac ${MAC}`] });
    expect(JSON.parse(result.stdout).changes).toMatchObject([
      { action: 'create', movedFrom: '10.1.10.151', replacedMac: MAC },
    ]);
    expect(readPinnedDevices().ipv4).toEqual(DEVICE);
  });

  it.each([
    [['--force'], MAC],
    [['--local', '10.1.10.77'], MAC],
    [['--mac', OTHER_MAC], OTHER_MAC],
  ])('uses the requested MAC with %j', async (args, mac) => {
    await bootWithNewAddress();
    expect(await pinAfterWait(...args)).toEndWith(0);
    expect(link()).toMatchObject({
      address: mac,
      linkinfo: { info_data: { local: '10.1.10.77' } },
    });
  });

  it('keeps the MAC if the saved address arrives after another one', async () => {
    await bootWithNewAddress();
    const running = startWaiting();
    await running.waitForRepeatedPoll();
    host.ip('addr', 'add', '10.1.10.151/24', 'dev', 'eth0');

    expect(await running.result).toEndWith(0);
    expect(link().address).toBe(MAC);
    expect(readPinnedDevices().ipv4).toEqual(DEVICE);
  });

  it.each([
    [[], { interface: 'eth1' }],
    [['--interface', 'eth0'], { local: '10.1.10.77' }],
  ])('keeps the MAC if another interface has the saved address: %j', async (args, changes) => {
    await bootWithNewAddress();
    host.ip('link', 'add', 'eth1', 'type', 'veth', 'peer', 'name', 'peer1');
    host.ip('addr', 'add', '10.1.10.151/24', 'dev', 'eth1');

    expect(await pinAfterWait(...args)).toEndWith(0);
    expect(link().address).toBe(MAC);
    expect(readPinnedDevices().ipv4).toEqual({ ...DEVICE, ...changes });
  });

  it('fails and keeps its state without any address', async () => {
    await bootWithNewAddress();
    host.ip('addr', 'flush', 'dev', 'eth0');

    expect(await pinAfterWait()).toEndWith(1, { stderr: ['address 10.1.10.151 on eth0'] });
    expect(readPinnedDevices().ipv4).toEqual(DEVICE);
  });

  it('advises only --adopt if flanneld has already created the device', async () => {
    await bootWithNewAddress();
    host.addFlannelInterface(OTHER_MAC, 'flannel.1', '10.1.10.77');
    const result = await pin();

    expect(result).toEndWith(1, { stderr: ['--adopt', 'clone'] });
    expect(result.stderr).not.toContain('--force');
    expect(await pin('--force', '--yes')).toEndWith(0);
    expect(link().address).toBe(MAC);
  });

  it('changes only the MAC for IPv6 if only the IPv6 address is new', async () => {
    host.ip('addr', 'add', 'fd00:10:1::151/64', 'dev', 'eth0', 'nodad');
    host.addFlannelInterface(MAC);
    host.addFlannelInterface(V6_MAC, 'flannel-v6.1', 'fd00:10:1::151');
    await pin();
    for (const name of ['flannel.1', 'flannel-v6.1']) host.ip('link', 'del', name);
    host.ip('addr', 'del', 'fd00:10:1::151/64', 'dev', 'eth0');
    host.ip('addr', 'add', 'fd00:10:1::77/64', 'dev', 'eth0', 'nodad');
    const result = await pinAfterWait();

    expect(result).toEndWith(0);
    expect(link().address).toBe(MAC);
    expect(link('flannel-v6.1').address).not.toBe(V6_MAC);
    runPrintedCommands(result.stdout);
    expect(readPinnedDevices()).toMatchObject({ ipv4: DEVICE, ipv6: { mac: V6_MAC } });
  });
});

describe('node pin-mac', () => {
  it("saves flanneld's device, recreates it identically, and is idempotent", async () => {
    host.addFlannelInterface(MAC);
    const before = link();

    const device = `MAC ${MAC}, VNI 1, 10.1.10.151 on eth0, port 8472`;
    const expectedOutput = (stdout: string) => ({ stdout: `flannel.1: ${stdout}\n`, stderr: '' });
    expect(await pin()).toEndWith(0, expectedOutput(`Pinned the current settings (${device}).`));
    expect(await pin()).toEndWith(0, expectedOutput(`Already has the pinned MAC address ${MAC}.`));
    host.ip('link', 'del', 'flannel.1');
    expect(await pin()).toEndWith(0, expectedOutput(`Created the device (${device}).`));
    expect(link()).toMatchObject({ address: MAC, linkinfo: before.linkinfo });
    const last = await pin('-o', 'json');
    expect(last).toEndWith(0, { stderr: '' });
    expect(JSON.parse(last.stdout)).toMatchObject({ outcome: 'in-sync', changes: [] });
    expect(readPinnedDevices()).toEqual({
      apiVersion: 'flannel-bigip/v1',
      kind: 'PinnedDevices',
      ipv4: DEVICE,
    });
    expect(statSync(path.join(state, 'pinned-devices.json')).mode & 0o777).toBe(0o644);
  });

  it('creates a device whose MAC udev does not change', async () => {
    await pin('--mac', MAC, '--interface', 'eth0');
    const type = host.exec('cat', '/sys/class/net/flannel.1/addr_assign_type');
    // NET_ADDR_SET of linux/netdevice.h; MACAddressPolicy changes only what is random.
    expect(type).toBe('3\n');
  });

  it('changes nothing without --force if flanneld created the device first', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
    host.addFlannelInterface(OTHER_MAC);
    expect(await pin()).toEndWith(1, {
      stderr: `error: flannel.1 has MAC ${OTHER_MAC}, but the pinned MAC is ${MAC}. flanneld has recreated the device. Nothing was changed. Pass --force to change the device's MAC to ${MAC}, or --adopt to pin its current MAC. In future, run this command before flanneld starts.\n`,
    });
    const untouched = link().address;
    expect(await pin('--force')).toEndWith(64);
    const stillUntouched = link().address;
    expect(await pin('--force', '--yes')).toEndWith(0, { stdout: ['Restart flanneld'] });
    expect({ untouched, stillUntouched, address: link().address }).toEqual({
      untouched: OTHER_MAC,
      stillUntouched: OTHER_MAC,
      address: MAC,
    });
  });

  it('saves the new MAC with --adopt', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
    host.addFlannelInterface(OTHER_MAC);
    expect(await pin('--adopt')).toEndWith(0);
    expect(link().address).toEqual(OTHER_MAC);
    expect(readPinnedDevices().ipv4.mac).toEqual(OTHER_MAC);
  });

  it('waits for the interface and its address, then creates the device', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'eth0');
    const running = startWaiting();
    await running.waitForRepeatedPoll();
    host.ip('link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'peer0');
    host.ip('link', 'set', 'eth0', 'up');
    await running.waitForRepeatedPoll();
    host.ip('addr', 'add', '10.1.10.151/24', 'dev', 'eth0');
    expect(await running.result).toEndWith(0, { stderr: '' });
    expect(link().address).toBe(MAC);
  });

  it('fails when --wait expires', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'eth0');
    expect(await pin('--wait', '300ms')).toEndWith(1, {
      stderr: /^error: Cannot create flannel\.1\. Timed out waiting for interface eth0\.\s/,
    });
  });

  it('preserves the group policy option and a custom MTU', async () => {
    const settings = 'mtu 1300 type vxlan id 1 local 10.1.10.151 dev eth0 dstport 8472 nolearning';
    host.ip(...`link add flannel.1 address ${MAC} ${settings} gbp`.split(' '));
    const before = link();
    await pin();
    host.ip('link', 'del', 'flannel.1');
    expect(await pin()).toEndWith(0);
    expect(link()).toMatchObject({ mtu: 1300, linkinfo: before.linkinfo });
    expect(before.linkinfo.info_data).toHaveProperty('gbp');
  });

  it('lets a device follow the MTU of its underlay interface', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
    host.ip('link', 'set', 'eth0', 'mtu', '9000');
    expect(await pin()).toEndWith(0);
    expect(link().mtu).toBe(8950);
  });

  it('takes the VNI, port, MTU and MAC from etcd', async () => {
    const config =
      '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan","VNI":7,"Port":4789,"MTU":1400}}';
    const lease = { 'subnets/10.244.5.0-24': nodeLease('10.1.10.151', MAC) };
    writeFileSync(path.join(host.folder, 'etcd.json'), storeWith({ config }, lease));
    expect(await pin('--interface', 'eth0', '--endpoints', 'file:etcd.json')).toEndWith(0);
    host.ip('link', 'del', 'flannel.7');
    expect(await pin()).toEndWith(0);
    expect(link('flannel.7')).toMatchObject({
      address: MAC,
      mtu: 1350,
      linkinfo: { info_kind: 'vxlan', info_data: { id: 7, port: 4789, link: 'eth0' } },
    });
  });

  it('continues with a warning if etcd is unreachable', async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
    expect(await pin('--endpoints', 'http://127.0.0.1:1', '--timeout', '1s')).toEndWith(0, {
      stderr:
        /^Continuing without etcd\. Cannot .* etcd at 127\.0\.0\.1:1: the connection was refused/,
    });
    expect(link().address).toBe(MAC);
  });

  it('also pins the IPv6 device', async () => {
    host.ip('addr', 'add', 'fd00:10:1::151/64', 'dev', 'eth0', 'nodad');
    host.addFlannelInterface(MAC);
    host.addFlannelInterface(OTHER_MAC, 'flannel-v6.1', 'fd00:10:1::151');
    const before = link('flannel-v6.1').linkinfo;
    expect(await pin()).toEndWith(0);
    host.ip('link', 'del', 'flannel.1');
    host.ip('link', 'del', 'flannel-v6.1');
    expect(await pin()).toEndWith(0);
    expect(link('flannel-v6.1').linkinfo).toEqual(before);
    expect(link().address).toEqual(MAC);
    expect(link('flannel-v6.1').address).toEqual(OTHER_MAC);
  });

  it('does nothing in a dry run', async () => {
    const args = ['--mac', MAC, '--interface', 'eth0', '--dry-run'];
    expect(await pin(...args)).toEndWith(0, {
      stdout: `flannel.1: Would create the device (MAC ${MAC}, VNI 1, 10.1.10.151 on eth0, port 8472).\n`,
    });
    const json = await pin(...args, '-o', 'json');

    expect(JSON.parse(json.stdout)).toMatchObject({
      outcome: 'dry-run',
      site: null,
      places: [{ name: 'host', at: 'this host', error: null }],
      changes: [
        {
          place: 'host',
          action: 'create',
          object: 'flannel.1',
          about: null,
          before: null,
          after: DEVICE,
          ttl: null,
          status: 'pending',
          error: null,
        },
      ],
      problems: [],
      dangers: [],
      backups: [],
    });
    expect(host.ip('link')).not.toContain('flannel.1');
  });

  it('reports in JSON why it cannot create the device, and the fix', async () => {
    const result = await pin('-o', 'json');

    expect(result).toEndWith(1);
    expect(JSON.parse(result.stdout)).toMatchObject({
      outcome: 'refused',
      places: [{ error: expect.stringMatching(/^Cannot create flannel\.1.*pass --mac/) }],
      changes: [],
    });
  });

  it('works after an earlier run was killed', async () => {
    const running = startWaiting('--mac', MAC, '--interface', 'eth9');
    await running.waitForRepeatedPoll();
    running.child.kill('SIGKILL');
    expect((await running.result).signal).toBe('SIGKILL');
    await pin('--mac', MAC, '--interface', 'eth0');
    host.ip('link', 'del', 'flannel.1');
    expect(await pin()).toEndWith(0);
    expect(link().address).toBe(MAC);
  });

  it.each([
    [
      'there is neither a device nor saved state',
      [],
      1,
      'Cannot create flannel.1, because no earlier run has saved its underlay interface',
    ],
    ['only a MAC is given', ['--mac', MAC], 1, 'no earlier run has saved its underlay interface'],
    [
      'the MAC is a multicast address',
      ['--mac', '01:00:5e:00:00:01'],
      64,
      '--mac 01:00:5e:00:00:01 is not a valid MAC address for a network device',
    ],
    ['the VNI is invalid', ['--vni', '0'], 64, '--vni 0 is not a valid flannel VNI'],
    ['the local address is invalid', ['--local', 'x'], 64, '--local x is not an IPv4 address'],
    [
      '--force and --adopt are combined',
      ['--force', '--adopt'],
      64,
      '--force cannot be used with --adopt',
    ],
  ])('fails if %s', async (_, args, exit, message) => {
    expect(await pin(...args)).toEndWith(exit, { stderr: [message] });
  });

  it('reports a device of that name that is not flannel’s', async () => {
    host.ip('link', 'add', 'flannel.1', 'type', 'bridge');
    expect(await pin()).toEndWith(1, {
      stderr: ['flannel.1 is not a VXLAN device with an underlay interface'],
    });
  });

  it('reports a corrupt state file', async () => {
    mkdirSync(state);
    const damaged = '{"kind":"PinnedDevices","ipv4":{"mac":"x"}}';
    writeFileSync(path.join(state, 'pinned-devices.json'), damaged);
    expect(await pin()).toEndWith(3, { stderr: ['pinned-devices.json is corrupt'] });
  });
});

describe('node pin-mac with output of ip that it cannot parse', () => {
  /** @param pattern a shell pattern for the arguments with which `ip` prints an unknown format */
  function pinWithGarbledIp(pattern: string) {
    const realIp = host.exec('sh', '-c', 'command -v ip').trim();
    const script = `#!/bin/sh\ncase "$*" in ${pattern}) echo unknown format;; *) exec ${realIp} "$@";; esac\n`;
    writeFileSync(path.join(host.folder, 'ip'), script, { mode: 0o755 });
    return runCli(['node', 'pin-mac', '--state-dir', state, '--wait', '300ms'], {
      command: [...host.commandPrefix, ...CLI_COMMAND],
      env: { PATH: `${host.folder}:${process.env['PATH']}` },
    });
  }

  beforeEach(async () => {
    host.addFlannelInterface(MAC);
    await pin();
    host.ip('link', 'del', 'flannel.1');
  });

  it.each(['-oneline*', '-4*'])('restores the MAC if only `ip %s` is affected', async (pattern) => {
    expect(await pinWithGarbledIp(pattern)).toEndWith(0);
    expect(link().address).toBe(MAC);
  });

  it.each(['-oneline*', '-oneline*|-4*'])(
    'does not conclude from `ip %s` that the saved address is gone',
    async (pattern) => {
      host.ip('addr', 'del', '10.1.10.151/24', 'dev', 'eth0');
      host.ip('addr', 'add', '10.1.10.151/24', 'dev', 'peer0');
      host.ip('addr', 'add', '192.168.0.151/24', 'dev', 'eth0');

      expect(await pinWithGarbledIp(pattern)).toEndWith(1, { stderr: ['`ip address show`'] });
      expect(readPinnedDevices().ipv4).toEqual(DEVICE);
    },
  );

  it('does not claim that the device is of another kind', async () => {
    expect(await pinWithGarbledIp('-d*')).toEndWith(1, { stderr: ['Cannot parse'] });
  });
});
