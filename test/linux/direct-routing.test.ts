// flannel's DirectRouting bypasses the tunnel to a BIG-IP in the node's own network, but not to one behind a router.

import { expect, it } from 'vitest';
import { CLI_COMMAND, runCli } from '../support/cli/process.ts';
import { listUnusableAdvice } from '../support/cli/usable-advice.ts';
import { startHost } from '../support/network/host.ts';
import { nodeLease, storeWith } from '../support/sites.ts';

const CONFIG =
  '{"Network":"10.53.0.0/16","SubnetMax":"10.53.99.0","Backend":{"Type":"vxlan","DirectRouting":true}}';
const NODE_MAC = '5a:7d:2e:91:0c:44';
const BIGIP_MAC = '00:0c:29:2e:db:2e';
const SELF_IP = '10.53.100.10';
const ON_NODE_NETWORK = '10.1.10.245';
const BEHIND_ROUTER = '10.1.20.245';
const BYPASS = "bypass the tunnel, because flannel's DirectRouting routes them through eth0";

/** Starts a node and a BIG-IP with a working tunnel, runs `add`, and writes the kernel's entries as flanneld would. */
async function joinBigip(publicIP: string) {
  const leases = { 'subnets/10.53.20.0-24': nodeLease('10.1.10.151', NODE_MAC) };
  const host = await startHost({ 'etcd.json': storeWith({ config: CONFIG }, leases) });
  const runScript = (script: string) => host.exec('sh', '-ec', script);
  host.addFlannelInterface(NODE_MAC);
  runScript(`
    ip addr add 10.53.20.0/32 dev flannel.1
    ip link set flannel.1 up
    echo 1 > /proc/sys/net/ipv4/ip_forward
    mount -t tmpfs tmpfs /run
    ip netns add bigip
    ip link set peer0 netns bigip up
    ip route add 10.1.20.0/24 via 10.1.10.1
    ip -n bigip addr add 10.1.10.1/24 dev peer0
    ip -n bigip addr add ${publicIP}/32 dev peer0
    ip -n bigip link add tunnel address ${BIGIP_MAC} up type vxlan id 1 local ${publicIP} remote 10.1.10.151 dstport 8472
    ip -n bigip addr add ${SELF_IP}/16 dev tunnel
    ip -n bigip neigh add 10.53.20.0 lladdr ${NODE_MAC} dev tunnel
    ip netns exec bigip sh -c 'for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $file; done'
    for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $file; done`);

  // In a PID namespace, doctor does not find the flanneld of another test.
  const isolation = ['unshare', '--pid', '--fork', '--mount-proc'];
  const command = [...host.commandPrefix, ...isolation, ...CLI_COMMAND] as const;
  const run = async (line: string) => {
    const args = [...line.split(' '), '--endpoints', 'file:etcd.json'];
    const result = await runCli(args, { cwd: host.folder, command });
    expect(await listUnusableAdvice(args, result.stdout, false)).toEqual([]);
    return result;
  };
  const add = await run(`add 10.53.100.0/24 --public-ip ${publicIP} --vtep-mac ${BIGIP_MAC} --yes`);
  expect(await run('node repair --yes')).toEndWith(0);
  return {
    add,
    ping: (...flags: string[]) => run(['doctor ping', SELF_IP, ...flags].join(' ')),
    silenceBigip: () => runScript(`ip -n bigip addr del ${SELF_IP}/16 dev tunnel`),
  };
}

it('names the bypass, and claims nothing about the tunnel, if the BIG-IP replies', async () => {
  const { add, ping } = await joinBigip(ON_NODE_NETWORK);
  expect(add).toEndWith(0, { stdout: ['DirectRouting is enabled'] });

  const result = await ping();
  expect(result).toEndWith(0, { stdout: ['3/3 replies', BYPASS, 'remove DirectRouting'] });
  expect(result.stdout).not.toContain('replies through the tunnel');
});

it('names the bypass instead of the MAC, CIS or the UDP port if the BIG-IP does not reply', async () => {
  const { ping, silenceBigip } = await joinBigip(ON_NODE_NETWORK);
  silenceBigip();

  const result = await ping();
  expect(result).toEndWith(2, { stdout: ['0/3 replies', BYPASS, 'remove DirectRouting'] });
  expect(result.stdout).not.toMatch(/MAC|CIS|UDP/);
  expect(JSON.parse((await ping('-o json')).stdout).bigips[0].results[0]).toMatchObject({
    bypassesTunnel: true,
    lost: 'unknown',
  });
});

it('tests the tunnel to a BIG-IP behind a router', async () => {
  const { ping, silenceBigip } = await joinBigip(BEHIND_ROUTER);
  expect(await ping()).toEndWith(0, { stdout: ['replies through the tunnel', '0 warnings'] });

  silenceBigip();
  const result = await ping();
  expect(result).toEndWith(2, { stdout: ['wrong MAC'] });
  expect(result.stdout).not.toContain('DirectRouting');
});
