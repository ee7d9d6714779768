// In its first seconds, a flannel device drops the ICMPv6 messages with which the kernel announces the device's link-local address.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { CONFIG_VALUE, LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';
import { createHostChecker } from './host-checks.ts';

const MAC = '5a:7d:2e:91:0c:44';

let host: NamespaceHost;
const { repair, ping } = createHostChecker(() => host);

beforeEach(async () => {
  host = await startHost({
    'etcd.json': storeWith(
      { config: CONFIG_VALUE, 'subnets/10.244.100.0-24': LEASE_VALUE },
      { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', MAC) },
    ),
  });
  host.addFlannelInterface(MAC);
  host.ip('link', 'set', 'flannel.1', 'up');
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip(...'neigh add 10.1.10.245 lladdr 02:00:00:00:00:01 dev eth0'.split(' '));
  host.exec('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
  await repair();
});
afterEach(() => vi.unstubAllEnvs());

/** The kernel sends its own messages at random times, so the test sends three ICMPv6 messages before each ping. */
function sendIcmpv6WithEachPing(): void {
  host.ip('addr', 'add', 'fe80::1/64', 'dev', 'flannel.1', 'nodad');
  const script = [
    '#!/bin/sh',
    `PATH=\${PATH#*${host.folder}:}`,
    'ping -6 -L -c 3 -i 0.01 -W 0.01 ff02::2%flannel.1 | grep -q "^3 packets transmitted" || exit 2',
    'exec ping "$@"',
  ];
  writeFileSync(path.join(host.folder, 'ping'), script.join('\n'), { mode: 0o755 });
  vi.stubEnv('PATH', `${host.folder}:${process.env['PATH']}`);
}

/** Below IPv6's minimum MTU, a device has no IPv6 counters, as on a kernel without IPv6. */
function removeIpv6Counters(): void {
  host.ip('link', 'set', 'flannel.1', 'mtu', '1200');
  expect(host.exec('ls', '/proc/net/dev_snmp6')).not.toContain('flannel.1');
}

describe.each([
  ['drops ICMPv6 messages', sendIcmpv6WithEachPing],
  ['has no IPv6', removeIpv6Counters],
])('doctor ping on a flannel device that %s', (_, prepareDevice) => {
  const dropOutgoingUdp = (port: number) => {
    const chain = `type filter hook output priority 0; udp dport ${port} drop;`;
    host.exec('nft', `table ip hardening { chain egress { ${chain} }; }`);
  };
  beforeEach(() => prepareDevice());

  it('does not blame a firewall that lets the pings out', async () => {
    dropOutgoingUdp(69);

    const pinged = await ping();

    expect(pinged).toEndWith(2, { stdout: ['The pings leave this host'] });
    expect(pinged.stdout).not.toContain('hardening');
  });

  it('names the firewall that drops the pings', async () => {
    dropOutgoingUdp(8472);

    expect(await ping()).toEndWith(2, { stdout: ['linux-packet-filter', 'hardening'] });
  });
});
