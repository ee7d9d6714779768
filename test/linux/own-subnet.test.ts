// Routes and addresses of a node that keep packets from their pods, although every entry for the other leases is correct.

import { describe, expect, it } from 'vitest';
import { CLI_COMMAND, runCli } from '../support/cli/process.ts';
import { startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';

const NODE_MAC = '5a:7d:2e:91:0c:44';
const BIGIP_MAC = '00:0c:29:2e:db:2e';
const SELF_IP = '10.244.100.10';
const REMOTE_POD = '10.244.30.1';
const OLD_ROUTE = '10.244.20.0/24 via 10.244.20.0 dev flannel.1';
const ADD_BRIDGE_ADDRESS = 'ip addr add 10.244.20.1/24 dev cni0';
const OLD_ROUTE_FIRST = `ip route add ${OLD_ROUTE} onlink; ${ADD_BRIDGE_ADDRESS}`;

/** `doctor` finds a pod by a process in its network namespace. That process ends with the PID namespace. */
const WITH_POD_PROCESS =
  '{ ip netns exec pod sh -c "echo; exec sleep infinity" 2>&1 & } | read ready; exec "$@"';

interface ReportedCheck {
  readonly id: string;
  readonly status: string;
  readonly message: string;
  readonly fix: readonly string[];
}

/**
 * Starts a node with a pod, and a peer that has the tunnels of a BIG-IP and of another node.
 *
 * @param routeScript runs before flannel.1 has its address, because the kernel rejects a local address as a gateway
 */
async function startNode(routeScript: string, { DirectRouting = false } = {}) {
  const config = { Network: '10.244.0.0/16', SubnetMin: '10.244.10.0', SubnetMax: '10.244.99.0' };
  const store = storeWith(
    {
      config: JSON.stringify({ ...config, Backend: { Type: 'vxlan', DirectRouting } }),
      'subnets/10.244.100.0-24': LEASE_VALUE,
    },
    {
      'subnets/10.244.20.0-24': nodeLease('10.1.10.151', NODE_MAC),
      'subnets/10.244.30.0-24': nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'),
    },
  );
  const host = await startHost({ 'etcd.json': store, 'site.yaml': DEFAULT_SITE_YAML });
  const runScript = (script: string) => host.exec('sh', '-ec', script);
  host.addFlannelInterface(NODE_MAC);
  runScript(`
    mount -t tmpfs tmpfs /run
    ip netns add peer; ip netns add pod
    ip link set flannel.1 up; ip link add cni0 up type bridge
    ip link add veth0 up master cni0 type veth peer name eth0 netns pod
    ${routeScript}
    ip addr add 10.244.20.0/32 dev flannel.1
    echo 1 > /proc/sys/net/ipv4/ip_forward
    ip -n pod link set eth0 up; ip -n pod addr add 10.244.20.2/24 dev eth0
    ip -n pod route add default via 10.244.20.1
    ip link set peer0 netns peer up
    ip -n peer addr add 10.1.10.245/24 dev peer0; ip -n peer addr add 10.1.10.152/24 dev peer0
    ip -n peer link add tunnel address ${BIGIP_MAC} up type vxlan id 1 remote 10.1.10.151 dstport 8472
    ip -n peer addr add ${SELF_IP}/16 dev tunnel
    ip -n peer link add node link tunnel address 5a:7d:2e:91:0c:45 up type macvlan
    ip -n peer addr add ${REMOTE_POD}/32 dev node
    for ip in 10.244.20.0 10.244.20.2; do ip -n peer neigh add $ip lladdr ${NODE_MAC} dev tunnel; done
    ip netns exec peer sh -c 'for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $file; done'
    for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $file; done`);

  const isolation = [
    'unshare',
    '--pid',
    '--fork',
    '--mount-proc',
    'sh',
    '-c',
    WITH_POD_PROCESS,
    'sh',
  ];
  const command = [...host.commandPrefix, ...isolation, ...CLI_COMMAND] as const;
  const run = (line: string) =>
    runCli([...line.split(' '), '--endpoints', 'file:etcd.json'], { cwd: host.folder, command });
  expect(await run('node repair --yes')).toEndWith(0);

  return {
    run,
    runScript,
    async report(line: string) {
      const { code, stdout } = await run(`${line} -o json`);
      const checks: readonly ReportedCheck[] = JSON.parse(stdout).checks;
      return { code, checks, failed: checks.filter(({ status }) => status === 'fail') };
    },
    isPodReachable: () =>
      runScript('ip netns exec peer ping -c 1 -W 1 10.244.20.2 || true').includes(' 1 received'),
  };
}

describe("an old route to the node's own subnet", () => {
  const CHECK_ROUTES = 'doctor --only linux-route';
  const DELETION = `ip route del ${OLD_ROUTE}`;
  const DIRECT_ROUTE = '10.244.20.0/24 via 10.1.10.99 dev eth0';

  it.each([
    ["precedes the bridge's route", OLD_ROUTE_FIRST, [DELETION]],
    [
      'has the lower metric',
      `${ADD_BRIDGE_ADDRESS} metric 200; ip route add ${OLD_ROUTE} onlink metric 100`,
      [DELETION],
    ],
    [
      'has the longer prefix',
      `ip addr add 10.244.20.1/16 dev cni0; ip route add ${OLD_ROUTE} onlink metric 100`,
      [DELETION],
    ],
    [
      "has replaced the bridge's route",
      `${ADD_BRIDGE_ADDRESS}; ip route replace ${OLD_ROUTE} onlink`,
      [DELETION, 'ip route add 10.244.20.0/24 dev cni0'],
    ],
    [
      'is left from DirectRouting',
      `ip route add ${DIRECT_ROUTE}; ${ADD_BRIDGE_ADDRESS}`,
      [`ip route del ${DIRECT_ROUTE}`],
    ],
  ])('fails if it %s, and the printed commands restore the pods', async (_, script, fix) => {
    const node = await startNode(script);
    expect(node.isPodReachable()).toBe(false);

    const { code, checks, failed } = await node.report(CHECK_ROUTES);
    expect({ code, failed }).toMatchObject({ code: 2, failed: [{ id: 'linux-route', fix }] });
    expect(JSON.stringify(checks)).not.toMatch(/harmless|node repair/);

    for (const command of failed[0]?.fix ?? []) node.runScript(command);
    expect(node.isPodReachable()).toBe(true);
    expect(await node.run(CHECK_ROUTES)).toEndWith(0, { stdout: ['0 warnings'] });
  });

  it.each([
    ["follows the bridge's route", `${ADD_BRIDGE_ADDRESS}; ip route append ${OLD_ROUTE} onlink`],
    ['has the higher metric', `ip route add ${OLD_ROUTE} onlink metric 1; ${ADD_BRIDGE_ADDRESS}`],
    [
      'has the shorter prefix',
      `ip route add ${OLD_ROUTE} onlink; ip addr add 10.244.20.1/25 dev cni0`,
    ],
    ['leads to another subnet', OLD_ROUTE_FIRST.replaceAll('.20.0', '.40.0')],
  ])('is only a warning if it %s', async (_, script) => {
    const node = await startNode(script);

    expect(node.isPodReachable()).toBe(true);
    expect(await node.run(CHECK_ROUTES)).toEndWith(0, { stdout: ['harmless', 'ip route del'] });
    expect(await node.run(`doctor ping ${SELF_IP}`)).toEndWith(0);
  });

  it('is only a warning if each pod has its own route instead of a bridge', async () => {
    const node = await startNode(`
      ip route add ${OLD_ROUTE} onlink; ip link del cni0
      ip addr add 10.244.20.1/32 dev veth0; ip route add 10.244.20.2 dev veth0`);

    expect(node.isPodReachable()).toBe(true);
    expect(await node.run(CHECK_ROUTES)).toEndWith(0, { stdout: ['1 warning'] });
  });

  it('is not called harmless before the first pod has created the bridge', async () => {
    const node = await startNode(`ip route add ${OLD_ROUTE} onlink; ip link del cni0`);
    const result = await node.run(CHECK_ROUTES);

    expect(result).toEndWith(0, { stdout: [DELETION] });
    expect(result.stdout).not.toContain('harmless');
  });

  it('is not taken for the cause of a missing route to another node', async () => {
    const node = await startNode(OLD_ROUTE_FIRST);
    node.runScript('ip route del 10.244.30.0/24');

    expect((await node.report(CHECK_ROUTES)).failed).toMatchObject([
      { fix: [expect.stringContaining('node repair')] },
      { fix: [DELETION] },
    ]);
  });

  const ADD_FORWARD_CHAIN = `nft 'add table inet host; add chain inet host forward { type filter hook forward priority 0; }'`;

  it.each([
    ['to a BIG-IP', SELF_IP, 'true', false],
    ['to a pod', `${REMOTE_POD} -f site.yaml`, 'true', false],
    ['beside a firewall that drops nothing', SELF_IP, ADD_FORWARD_CHAIN, false],
    ['with strict rp_filter', SELF_IP, 'echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter', false],
    ['that bypass the tunnel', SELF_IP, ADD_FORWARD_CHAIN, true],
  ])('is the only cause of lost pings %s', async (_, target, script, DirectRouting) => {
    const node = await startNode(OLD_ROUTE_FIRST, { DirectRouting });
    node.runScript(script);

    const { code, failed } = await node.report(`doctor ping ${target}`);
    expect({ code, failed }).toMatchObject({
      code: 2,
      failed: [{ id: 'linux-route', fix: [DELETION] }],
    });

    node.runScript(DELETION);
    expect(await node.run(`doctor ping ${target}`)).toEndWith(0, {
      stdout: ['from pod 10.244.20.2: 3/3 replies'],
    });
  });
});

describe('doctor ping POD-IP', () => {
  const pingPod = (podIP: string) => `doctor ping ${podIP} -f site.yaml`;

  it.each(['up', 'down'])(
    "fails if the node has that address of another node's subnet on an interface that is %s",
    async (state) => {
      const node = await startNode(ADD_BRIDGE_ADDRESS);
      node.runScript(
        `ip link add old0 ${state} type bridge; ip addr add ${REMOTE_POD}/32 dev old0`,
      );

      const result = await node.run(pingPod(REMOTE_POD));
      expect(result).toEndWith(2, { stdout: [`interface old0 has ${REMOTE_POD}`, '1 failure'] });
      expect(result.stdout).not.toContain('3/3 replies');

      node.runScript('ip link del old0');
      expect(await node.run(pingPod(REMOTE_POD))).toEndWith(0, { stdout: ['3/3 replies'] });
    },
  );

  it('fails for such an address even if the leases cannot be read', async () => {
    const node = await startNode(ADD_BRIDGE_ADDRESS);
    node.runScript(`ip addr add ${REMOTE_POD}/32 dev cni0; echo broken > etcd.json`);

    expect(await node.run(pingPod(REMOTE_POD))).toEndWith(2, {
      stdout: [`interface cni0 has ${REMOTE_POD}`],
    });
  });

  it.each(['10.244.20.0', '10.244.20.1'])(
    "finds no fault in %s, the node's address in its own subnet",
    async (address) => {
      const node = await startNode(ADD_BRIDGE_ADDRESS);

      expect(await node.run(pingPod(address))).toEndWith(1, { stderr: ['runs on this node'] });
      expect(await node.run(pingPod(`${address} ${REMOTE_POD}`))).toEndWith(0);
    },
  );
});
