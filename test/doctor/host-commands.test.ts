import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import { HA_PAIR_SITE_YAML, storeWith } from '../support/sites.ts';

const LEASE =
  '{"PublicIP":"10.1.10.151","BackendType":"vxlan","BackendData":{"VtepMAC":"5a:7d:2e:91:0c:0b"}}';
const TUNNEL_MAC = '00:0c:29:2e:db:2e';
const STORE = storeWith({
  config: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
  'subnets/10.244.11.0-24': LEASE,
});

it("doctor --subnet-file reads flanneld's file elsewhere", async () => {
  const host = await startHost({ 'site.yaml': HA_PAIR_SITE_YAML, 'store.json': STORE });
  writeFileSync(path.join(host.folder, 'own.env'), 'FLANNEL_SUBNET=10.244.100.1/24\n');
  host.addFlannelInterface('5a:7d:2e:91:0c:0b');
  const line = 'doctor --endpoints file:store.json -f site.yaml --subnet-file own.env -o json';
  const result = await host.run(...line.split(' '));

  const { checks } = JSON.parse(result.stdout) as { checks: { id: string; message: string }[] };
  const subnetEnvCheck = checks.find(({ id }) => id === 'linux-subnet-env');
  expect(result).toEndWith(2);
  expect(subnetEnvCheck?.message).toContain('/own.env contains the subnet');
});

/** Connects a second network namespace that has the BIG-IP's tunnel and self IP, and gives the host flanneld's entries for it. */
async function connectTunnelPeer(host: NamespaceHost): Promise<void> {
  const [program, ...args] = host.commandPrefix;
  const peer = spawn(program, [
    ...args,
    'unshare',
    '--net',
    'sh',
    '-c',
    'echo ready; exec sleep infinity',
  ]);
  onTestFinished(() => void peer.kill('SIGKILL'));
  await once(peer.stdout, 'data');

  host.exec(
    'sh',
    '-ec',
    `ip link set peer0 netns ${peer.pid}
    nsenter -t ${peer.pid} -n sh -ec 'ip link set peer0 up; ip addr add 10.1.10.245/24 dev peer0
      ip link add tunnel address ${TUNNEL_MAC} up type vxlan id 1 remote 10.1.10.151 dev peer0 dstport 8472
      ip addr add 10.244.100.10/16 dev tunnel'
    ip route del unreachable 10.244.100.10
    ip route add 10.244.100.0/24 via 10.244.100.0 dev flannel.1 onlink
    ip neigh add 10.244.100.0 lladdr ${TUNNEL_MAC} dev flannel.1
    bridge fdb add ${TUNNEL_MAC} dev flannel.1 dst 10.1.10.245 self`,
  );
}

describe('doctor ping', () => {
  const device = useBigipSimulators();

  it('sends packets to a BIG-IP from this node', async () => {
    const host = await startHost({ 'site.yaml': HA_PAIR_SITE_YAML, 'store.json': STORE });
    const line = 'doctor ping bigip-1 --count 2 --endpoints file:store.json -f site.yaml -o json';
    host.addFlannelInterface('5a:7d:2e:91:0c:0b');
    host.ip('addr', 'add', '10.244.11.0/32', 'dev', 'flannel.1');
    host.ip('link', 'set', 'flannel.1', 'up');
    host.ip('route', 'add', 'unreachable', '10.244.100.10');
    const lost = await host.run(...line.split(' '));
    await connectTunnelPeer(host);
    const healthyResult = await host.run(...line.split(' '));

    const expectedResult = (ok: boolean, received: number, where: string) => {
      const results = [84, 1450].map((size) => ({ size, sent: 2, received, lost: where }));
      return { ok, bigips: [{ name: 'bigip-1', address: '10.244.100.10', results }] };
    };
    expect(healthyResult).toEndWith(0);
    expect(JSON.parse(healthyResult.stdout)).toMatchObject(expectedResult(true, 2, 'none'));
    expect(lost).toEndWith(2);
    expect(JSON.parse(lost.stdout)).toMatchObject({
      ok: false,
      bigips: [{ results: [{ received: 0, lost: 'out' }, { received: 0 }] }],
    });
  });

  it('lets a BIG-IP ping a pod, if this host is not a node', async () => {
    const bigip = await device({ isAnswering: (address) => address === '10.244.11.6' });
    configureVxlanManually(bigip);
    const cwd = temporaryFolder({ 'site.yaml': bigipSiteYaml([bigip]), 'store.json': STORE });
    const env = { BIGIP_USERNAME: bigip.user, BIGIP_PASSWORD: bigip.password };
    const ping = (pod: string) =>
      runCliFast(['doctor', 'ping', pod, '-f', 'site.yaml', '--endpoints', 'file:store.json'], {
        cwd,
        env,
      });
    expect(await ping('10.244.11.5')).toEndWith(2, {
      stdout: ['10.244.11.5\n  84 bytes from bigip-1: 0/1 replies'],
    });
    expect(await ping('10.244.11.6')).toEndWith(0);
  });
});
