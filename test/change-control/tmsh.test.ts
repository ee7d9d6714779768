import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { QUOTED_CLI_COMMAND } from '../support/cli/process.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const device = useBigipSimulators();

describe('diff --tmsh', () => {
  const offline = (input = '') =>
    new BigIpSite([]).run(['diff', '--tmsh', '-f', path.resolve('examples/site.yaml')], { input });

  it('prints tmsh commands and their rollback from the site file alone', async () => {
    expect(await offline()).toEndWith(2, {
      stdout: `# bigip-1, assuming that nothing is set up there yet
create net tunnels vxlan fl-vxlan port 8472 flooding-type none
create net tunnels tunnel fl-tunnel key 1 local-address 10.1.10.245 profile /Common/fl-vxlan
create net self 10.244.100.10 address 10.244.100.10/16 vlan /Common/fl-tunnel allow-service none traffic-group /Common/traffic-group-local-only
save sys config
# To roll back, run:
# delete net self 10.244.100.10
# delete net tunnels tunnel fl-tunnel
# delete net tunnels vxlan fl-vxlan
# save sys config
`,
      stderr: ['pipe in the current configuration'],
    });
  });

  it('prints the plan as JSON if asked for it', async () => {
    const file = path.resolve('examples/site.yaml');
    const result = await new BigIpSite([]).run(['diff', '--tmsh', '-o', 'json', '-f', file]);

    const { changes } = JSON.parse(result.stdout) as { changes: readonly unknown[] };
    expect(result).toEndWith(2);
    expect(changes.length).toBe(4);
  });

  it('compares with what tmsh list printed', async () => {
    expect(
      await offline(`net tunnels vxlan fl-vxlan {
    flooding-type none
    port 8472
}
net tunnels tunnel fl-tunnel {
    key 1
    local-address 10.1.10.245
    profile fl-vxlan
}
net self internal {
    address 10.1.10.245/24
    vlan internal
}
net self overlay {
    address 10.244.100.10/24
    traffic-group traffic-group-local-only
    vlan fl-tunnel
}
`),
    ).toEndWith(2, {
      stdout: `# Disruptive change: The pod subnets could not be read, so it is unknown whether bigip-1 would still reach all pods after these changes.
# bigip-1, as tmsh list shows it
modify net self overlay address 10.244.100.10/16
save sys config
# To roll back, run:
# modify net self overlay address 10.244.100.10/24
# save sys config
`,
    });
  });

  it('recognizes a self IP that is named after its network, as in the F5 guide', async () => {
    const { stdout } = await offline(`net tunnels vxlan fl-vxlan {
    flooding-type none
    port 8472
}
net tunnels tunnel fl-tunnel {
    key 1
    local-address 10.1.10.245
    profile fl-vxlan
}
net self 10.244.100.10/16 {
    address 10.244.100.10/24
    allow-service all
    traffic-group traffic-group-local-only
    vlan fl-tunnel
}
`);
    expect(stdout).toContain('\nmodify net self 10.244.100.10/16 address 10.244.100.10/16\nsave');
  });

  describe('for a tunnel with a working self IP', () => {
    const LISTING = readFileSync('test/data/cases/tmsh-working-self-ip.txt', 'utf8');
    const diff = (selfIpLine: string, input = LISTING) => {
      const text = readFileSync('examples/site.yaml', 'utf8').replace(/selfIP:.*/, selfIpLine);
      return new BigIpSite([], { 'flannel-bigip.yaml': text }).run(['diff', '--tmsh'], { input });
    };

    it.each(['', 'selfIP: 10.244.100.1'])(
      'proposes that self IP, and does not suggest deleting it, if the site file has %j',
      async (selfIpLine) => {
        const { stdout, stderr } = await diff(selfIpLine);
        expect(stdout + stderr).toMatch(/already has the self IP .*10\.244\.100\.10\b/);
        expect(stdout + stderr).toContain('selfIP: 10.244.100.10');
        expect(stdout + stderr).not.toMatch(/delete net self 10\.244\.100\.10|Do not change/);
      },
    );

    it('has nothing to do once the site file declares it', async () => {
      expect(await diff('selfIP: 10.244.100.10')).toEndWith(0);
    });

    it.each(['10.244.101.10', '10.244.100.0', '10.244.100.255'])(
      'does not propose %s, which the site file would reject',
      async (address) => {
        const { stdout, stderr } = await diff('', LISTING.replaceAll('10.244.100.10', address));
        expect(stdout + stderr).toMatch(/selfIP: 10\.244\.100\.1\b/);
      },
    );

    it.each([
      ['all', 'all'],
      ['{\n default\n tcp:443\n }', 'replace-all-with { default tcp:443 }'],
    ])('recreates it with allow-service %j, also in the rollback', async (listed, printed) => {
      const input = LISTING.replace('flooding-type none', 'flooding-type multipoint').replace(
        'vlan flannel_vxlan',
        `$&\n    allow-service ${listed}`,
      );
      const { stdout } = await diff('selfIP: 10.244.100.10', input);
      const command = `create net self 10.244.100.10 address 10.244.100.10/16 vlan /Common/flannel_vxlan allow-service ${printed} `;
      expect(stdout).toContain(`\n${command}`);
      expect(stdout).toContain(`\n# ${command}`);
    });
  });

  describe('for a manually created tunnel', () => {
    const SITE = readFileSync('examples/site.yaml', 'utf8');
    const listing = (tunnel: string, profile = 'vx', address = '10.1.10.245') =>
      `net tunnels vxlan ${profile} {
    flooding-type none
    port otv
}
net tunnels tunnel ${tunnel} {
    key 1
    local-address ${address}
    profile ${profile}
}
net self internal {
    address 10.1.10.245/24
    vlan internal
}
`;
    const diff = (input: string, management = '') => {
      const text = SITE.replace(/^ {4}selfIP:.*$/m, `$&\n    ${management}`);
      const site = new BigIpSite([], { 'flannel-bigip.yaml': text });
      return site.run(['diff', '--tmsh'], { input });
    };
    const selfIpOn = (tunnel: string) =>
      `create net self 10.244.100.10 address 10.244.100.10/16 vlan ${tunnel} allow-service none traffic-group /Common/traffic-group-local-only\nsave sys config\n`;

    it('finds it by its key and local address, and says so', async () => {
      const { stdout } = await diff(listing('flannel_vxlan'));
      expect(stdout).toContain(`# bigip-1, as tmsh list shows it
# Detected the tunnel flannel_vxlan by its key and local address. Add its names to this BIG-IP in the site file:
#   management: { tunnel: flannel_vxlan, profile: vx }
${selfIpOn('/Common/flannel_vxlan')}`);
      const inSyncDiff = await diff(
        listing('flannel_vxlan'),
        'management: { tunnel: flannel_vxlan, profile: vx }',
      );
      expect(inSyncDiff.stdout).toContain(`shows it\n${selfIpOn('/Common/flannel_vxlan')}`);
    });

    it('finds it in another partition', async () => {
      const { stdout } = await diff(listing('/k8s/net', '/k8s/vx'));
      expect(stdout).toContain('management: { partition: k8s, tunnel: net, profile: vx }');
      expect(stdout).toContain(
        'create net self /k8s/10.244.100.10 address 10.244.100.10/16 vlan /k8s/net',
      );
    });

    it('ignores a tunnel with another local address or type', async () => {
      const unrelatedListings = [
        listing('other', 'vx', '10.1.10.9'),
        listing('other').replace('net tunnels vxlan', 'net tunnels gre'),
      ];
      for (const input of unrelatedListings) {
        expect((await diff(input)).stdout).toContain('create net tunnels tunnel fl-tunnel');
      }
    });

    it('requires the tunnel name if two tunnels match, and uses the named one', async () => {
      const twoTunnels = listing('one') + listing('two', 'vy');
      expect(await diff(twoTunnels)).toEndWith(1, {
        stdout: '',
        stderr:
          "error: Cannot tell which tunnel belongs to bigip-1. /Common/one and /Common/two both have the key 1 and the local address 10.1.10.245. Add the tunnel's name to bigip-1 in the site file:\n  management: { tunnel: NAME }\n",
      });
      const namedTunnelDiff = await diff(twoTunnels, 'management: { tunnel: two }');
      expect(namedTunnelDiff.stdout).toContain(selfIpOn('/Common/two'));
    });

    it('takes names and route domain from the site file, without access', async () => {
      const management =
        'management: { partition: k8s, tunnel: flannel_vxlan, profile: vx, routeDomain: 2 }';
      const { stdout } = await diff('', management);
      expect(stdout).toContain(`create net tunnels vxlan /k8s/vx port 8472 flooding-type none
create net tunnels tunnel /k8s/flannel_vxlan key 1 local-address 10.1.10.245%2 profile /k8s/vx
`);
      // The partition's default route domain is left out.
      const partitionDiff = await diff(listing('/k8s/flannel_vxlan', '/k8s/vx'), management);
      expect(partitionDiff.stdout).not.toContain('net tunnels');
    });

    it.each([
      ['as it is listed', 'auth partition k8s {\n    default-route-domain 2\n}\n'],
      ['as the public IP shows', ''],
    ])('takes the route domain of its partition, %s', async (_, partition) => {
      const text = listing('/k8s/net', '/k8s/vx').replace('10.1.10.245/24', '10.1.10.245%2/24');
      const { stdout } = await diff(partition + text, 'management: { partition: k8s }');
      expect(stdout).not.toContain('net tunnels');
      expect(stdout).toContain('create net self /k8s/10.244.100.10 address 10.244.100.10%2/16');
    });

    it('names route domain 0 where its partition has another one', async () => {
      const partition = 'auth partition k8s {\n    default-route-domain 2\n}\n';
      const text = partition + listing('/k8s/net', '/k8s/vx', '10.1.10.245%0');
      const { stdout } = await diff(text, 'management: { partition: k8s }');
      expect(stdout).toContain('create net self /k8s/10.244.100.10 address 10.244.100.10%0/16');
    });
  });

  const ROUTED = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }
  - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.246 }
`;
  const routeTo = (subnet: string) => `net route /LOCAL_ONLY/flannel-site-a-${subnet}-24 {
    description "flannel-bigip site-a"
    gw 10.1.10.151
    network ${subnet}/24
}
`;
  const diffPair = (input: string, ...extraArgs: string[]) =>
    new BigIpSite([], { 'flannel-bigip.yaml': ROUTED }).run(['diff', '--tmsh', ...extraArgs], {
      input,
    });

  it('puts the routes of an HA pair in /LOCAL_ONLY, and creates that folder only if it is missing', async () => {
    const { stdout } = await diffPair('');
    const folder = 'create sys folder /LOCAL_ONLY device-group none';
    const route = 'create net route /LOCAL_ONLY/flannel-site-a-10.244.23.0-24';
    expect([folder, route].map((line) => stdout.split(line).length)).toEqual([3, 3]);
    const rest = await diffPair(routeTo('10.244.23.0'), '--only', 'bigip-2');
    expect(rest.stdout).toContain('create net route /LOCAL_ONLY/flannel-site-a-10.244.61.0-24');
    expect(rest.stdout).not.toContain('sys folder');
  });

  it('says what it assumes of a folder that is not listed', async () => {
    const { stdout } = await diffPair('net route default { network default }', '--only', 'bigip-1');
    expect(stdout).toContain(
      '# Assuming that /LOCAL_ONLY has no `net route` objects, because the tmsh output lists none. To confirm, run `tmsh -q -c "cd /; list net route recursive"`.\n',
    );
  });

  it.each([
    [
      'Net::Routes',
      'Standard input is not valid `tmsh list` output: "Net::Routes" is output of `tmsh show`',
    ],
    [
      routeTo('10.244.23.0'),
      'The tmsh output on standard input does not list all `net tunnels tunnel` objects in /Common',
    ],
  ])('rejects invalid or incomplete tmsh output: %j', async (input, reason) => {
    expect(await offline(input)).toEndWith(3, {
      stdout: '',
      stderr: `error: ${reason}. Run this command on the BIG-IP, and pass its complete output on standard input:\n  tmsh -q list net tunnels vxlan; tmsh -q list net tunnels tunnel; tmsh -q list net self\n`,
    });
  });

  it('exits with status 2 if a node gets no route, even without commands to print', async () => {
    const node = leaseNode(151, 23);
    const addresses = ['10.1.10.7', '10.1.10.8'].map((address) => ({
      type: 'InternalIP',
      address,
    }));
    const items = [
      { ...node, status: { conditions: [{ type: 'Ready', status: 'True' }], addresses } },
    ];
    const site = new BigIpSite([], {
      'nodes.json': JSON.stringify({ kind: 'List', items }),
      'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { nodeList: nodes.json }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: [{ name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }]
`,
    });
    expect(await site.run(['diff', '--tmsh'], { input: '' })).toEndWith(2, {
      stdout: /^# bigip-1, assuming that nothing is set up there yet.*\n# .*\n$/,
    });
  });

  const listed = (publicIP: string) => {
    const node = nodeObject(151);
    const subnets = { 'k8s.ovn.org/node-subnets': '{"default":["10.244.23.0/24"]}' };
    const items = [{ ...node, metadata: { ...node.metadata, annotations: subnets } }];
    return new BigIpSite([], {
      'nodes.json': JSON.stringify({ kind: 'List', items }),
      'flannel-bigip.yaml': `${siteFileHeader('site-b')}cni: ovn-kubernetes
kubernetes: { nodeList: nodes.json }
network: { Network: 10.244.0.0/16 }
bigips: [{ name: bigip-1, mode: static-routes, publicIP: ${publicIP} }]
`,
    });
  };

  it('prints the return path and the fix for a manually created route as comments', async () => {
    const input = 'net route old {\n    gw 10.1.10.99\n    network 10.244.23.0/24\n}\n';
    const { stdout } = await listed('10.1.10.245').run(['diff', '--tmsh'], { input });
    expect(stdout).toContain('\n#     nextHops: { static: [{ ip: "10.1.10.245" }] }\n');
    expect(stdout).toContain(
      ':\n#   tmsh modify net route old gw 10.1.10.151\n#   tmsh save sys config\n',
    );
    expect(stdout).not.toMatch(/^[^#]|flannel-bigip apply/m);
  });

  it('suggests its own flags instead of apply', async () => {
    const input = `net route pods-site-b-10.244.9.0-24 {
    description "flannel-bigip site-b"
    gw 10.1.10.151
    network 10.244.9.0/24
}
`;
    const { stdout } = await listed('10.1.10.245').run(['diff', '--tmsh'], { input });
    expect(stdout).toContain('If these nodes were removed, run this command with --prune.\n');
    const pruned = await listed('10.1.10.245').run(['diff', '--tmsh', '--prune'], { input });
    expect(pruned.stdout).toContain('\ndelete net route pods-site-b-10.244.9.0-24\n');
  });

  it.each(['diff', 'diff --tmsh', 'doctor'])(
    '%s names a publicIP far from all nodes',
    async (line) => {
      const { stdout } = await listed('172.16.0.245').run(line.split(' '), { input: '' });
      expect(stdout.replace(/\s+/g, ' ')).toContain(
        'The publicIP 172.16.0.245 of bigip-1 is not in the same /16 as any node (10.1.10.151)',
      );
    },
  );

  it('prints a disruptive change before the commands', async () => {
    const { stdout } = await diffPair(routeTo('10.244.77.0'), '--only', 'bigip-1');
    expect(stdout).toMatch(/^# Disruptive change: bigip-1 would lose 1 of its 1 routes/);
  });

  it('times out if standard input sends nothing', async () => {
    const site = new BigIpSite([], { 'flannel-bigip.yaml': ROUTED });
    // A pipe that has a writer: the shell itself, which writes nothing.
    const script = `mkfifo silent; ${QUOTED_CLI_COMMAND} diff --tmsh --timeout 200ms <>silent`;
    const { stderr } = await site.run(['-c', script], { command: ['bash'] });
    expect(stderr).toContain('Timed out waiting for the output of `tmsh list` on standard input');
  });

  it('reads a BIG-IP with a management URL, and prints full paths and route domains', async () => {
    const bigip = await device({ peer: 'bigip-2.example.com' });
    bigip.put('net/route-domain', { name: 'blue', id: 2 });
    const management = ['partition: k8s', 'tunnel: net', 'routeDomain: 2'];
    const text = bigipSiteYaml([bigip], { management });
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    const { stdout } = await site.run(['diff', '--tmsh', '--disable-configsync']);
    expect(stdout).toContain(`modify sys db iptunnel.configsync value disable
create net tunnels vxlan /k8s/fl-vxlan port 8472 flooding-type none
create net tunnels tunnel /k8s/net key 1 local-address 10.1.10.245%2 profile /k8s/fl-vxlan
modify net route-domain blue vlans add { /k8s/net }
create net self /k8s/10.244.100.10 address 10.244.100.10%2/16 vlan /k8s/net allow-service none`);
  });
});
