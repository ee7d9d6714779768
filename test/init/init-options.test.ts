import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DECLINE_APPLY, DOWN, ENTER, type PromptResponse } from '../support/cli/prompts.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const device = useBigipSimulators();
const FILE = 'flannel-bigip.yaml';
const MAC = '00:0c:29:2e:db:2e';
const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';
const LEASE_NODES = [leaseNode(151, 23), leaseNode(152, 61)];

const TUNNEL = `--bigip publicIP=10.1.10.245,vtepMAC=${MAC}`;
const ROUTED = '--bigip mode=static-routes,publicIP=10.1.10.245';
const ETCD = '--endpoints file:store.json';
const OFFLINE = '--offline --network 10.244.0.0/16';
const NODE_LIST = '--node-list nodes.json --network 10.244.0.0/16';
const POD_CIDR = '--node-list pod-cidr.json --network 10.244.0.0/16';

const UNUSED = 'is not written to the site file';
const UNMANAGED = 'Node annotations for CIS are not managed';
const ASSUMED_PORT = 'Assuming that flannel uses VXLAN port 8472';

let api: ApiServer | undefined;
afterEach(async () => {
  await api?.stop();
  api = undefined;
});

function workFolder(files: Readonly<Record<string, string>> = {}): string {
  const toNodeList = (items: readonly NodeObject[]) => JSON.stringify({ kind: 'List', items });
  const podCidrNode = { ...nodeObject(151), spec: { podCIDR: '10.244.23.0/24' } };
  const kubeconfig = {
    'current-context': 'lab',
    clusters: [{ name: 'lab', cluster: { server: 'https://127.0.0.1:1' } }],
    users: [{ name: 'admin', user: { token: 'token' } }],
    contexts: ['lab', 'prod'].map((name) => ({ name, context: { cluster: 'lab', user: 'admin' } })),
  };
  return temporaryFolder({
    'store.json': bigipStoreJson({ '10.244.100.0': MAC }),
    'nodes.json': toNodeList(LEASE_NODES),
    'pod-cidr.json': toNodeList([podCidrNode]),
    'admin.conf': JSON.stringify(kubeconfig),
    ...files,
  });
}

async function init(options: string) {
  const result = await runBuiltCli(['init', '--yes', '-f', '-', ...options.split(' ')], {
    cwd: workFolder(),
  });
  expect(result).toEndWith(0);
  return { site: parse(result.stdout), stderr: result.stderr };
}

const siteIn = (folder: string) => parse(readFileSync(path.join(folder, FILE), 'utf8'));

describe('init writes every value that applies to the site', () => {
  const kubernetes = { kubeconfig: 'admin.conf', context: 'lab' };
  const overlay = { subnet: '10.244.200.0/24', selfIP: '10.244.200.7' };
  const ipv6 = {
    ipv6Subnet: 'fd00:0:0:64::/64',
    publicIPv6: '2001:db8::5',
    vtepMACv6: '00:0c:29:2e:db:2f',
    selfIPv6: 'fd00:0:0:64::a',
  };
  const management = {
    url: 'https://127.0.0.1:1',
    ca: 'ca.pem',
    partition: 'k8s',
    tunnel: 'vx',
    profile: 'vx-profile',
    routeDomain: 2,
  };
  const fingerprint = Array(32).fill('AB').join(':');
  const pairs = (fields: object) =>
    Object.entries(fields)
      .map(([key, value]) => `${key}=${value}`)
      .join(',');

  it.each<readonly [string, object]>([
    [`${ETCD} ${TUNNEL} --kubeconfig admin.conf`, { kubernetes, etcd: {} }],
    [`${ETCD} --from-live --kubeconfig admin.conf`, { kubernetes }],
    [
      `${OFFLINE} ${ROUTED} --kubeconfig admin.conf --context prod`,
      { kubernetes: { context: 'prod' } },
    ],
    [
      `${OFFLINE} ${TUNNEL} --kubeconfig /on/another/host`,
      { kubernetes: { kubeconfig: '/on/another/host' } },
    ],
    [`${ETCD} --from-live --etcd-api v2 --name berlin`, { name: 'berlin', etcd: { api: 'v2' } }],
    [`${ETCD} --from-live --bigip-name f5 --without-cis`, { bigips: [{ name: 'f5', cis: false }] }],
    [
      `${OFFLINE} --without-bigip --endpoints https://127.0.0.1:1 --cacert ca.pem --cert c.pem --key k.pem --user root --prefix /net`,
      { etcd: { ca: 'ca.pem', cert: 'c.pem', key: 'k.pem', user: 'root', prefix: '/net' } },
    ],
    [
      `${OFFLINE} --without-bigip --subnet-len 25 --subnet-min 10.244.2.0 --subnet-max 10.244.9.0 --vni 7 --port 4789`,
      {
        network: {
          SubnetLen: 25,
          SubnetMin: '10.244.2.0',
          SubnetMax: '10.244.9.0',
          Backend: { VNI: 7, Port: 4789 },
        },
      },
    ],
    [
      `${OFFLINE} --ipv6-network fd00::/48 --ipv6-subnet-len 64 --ipv6-subnet-min fd00:0:0:2:: --ipv6-subnet-max fd00:0:0:9:: ${TUNNEL},${pairs(ipv6)}`,
      {
        network: {
          IPv6SubnetLen: 64,
          IPv6SubnetMin: 'fd00:0:0:2::',
          IPv6SubnetMax: 'fd00:0:0:9::',
        },
        bigips: [ipv6],
      },
    ],
    [`${OFFLINE} ${TUNNEL},${pairs(management)}`, { bigips: [{ vtepMAC: MAC, management }] }],
    [
      `${OFFLINE} ${ROUTED},url=${management.url},fingerprint=${fingerprint}`,
      { bigips: [{ management: { fingerprint } }] },
    ],
    [`${NODE_LIST} ${TUNNEL},${pairs(overlay)}`, { bigips: [overlay] }],
    [`${NODE_LIST} ${TUNNEL},selfIP=${overlay.selfIP}`, { bigips: [{ selfIP: overlay.selfIP }] }],
    [
      `${NODE_LIST} --bigip-name f5 --bigip-public-ip 10.1.10.245 --bigip-vtep-mac ${MAC} --bigip-subnet ${overlay.subnet} --bigip-self-ip ${overlay.selfIP}`,
      { bigips: [{ name: 'f5', publicIP: '10.1.10.245', vtepMAC: MAC, ...overlay }] },
    ],
  ])('%s', async (options, expected) => {
    const { site, stderr } = await init(options);
    expect(site).toMatchObject(expected);
    expect(stderr).not.toContain(UNUSED);
  });

  it('imports no BIG-IP with --from-live --without-bigip', async () => {
    expect((await init(`${ETCD} --from-live --without-bigip`)).site.bigips).toBeUndefined();
  });

  it('writes a relative kubeconfig path relative to the site file', async () => {
    const cwd = workFolder();
    mkdirSync(path.join(cwd, 'sites'));
    await runBuiltCli(
      `init --yes ${ETCD} --from-live --kubeconfig admin.conf -f sites/${FILE}`.split(' '),
      { cwd },
    );
    expect(siteIn(path.join(cwd, 'sites')).kubernetes.kubeconfig).toBe('../admin.conf');
  });
});

it('init adds no allocation range with leases in Kubernetes, where flannel ignores it', async () => {
  const { site } = await init(`${NODE_LIST} ${TUNNEL},subnet=10.244.200.0/24`);
  expect(Object.keys(site.network)).toEqual(['Network', 'Backend']);
});

describe('init warns about every value that does not apply to the site', () => {
  it.each([
    [`${OFFLINE} ${ROUTED},subnet=10.244.200.0/24`, 'subnet=10.244.200.0/24'],
    [`${OFFLINE} ${ROUTED},selfIP=10.244.200.7`, 'selfIP=10.244.200.7'],
    [`${OFFLINE} ${ROUTED},vtepMAC=${MAC}`, `vtepMAC=${MAC}`],
    [`${OFFLINE} ${ROUTED},publicIPv6=2001:db8::5`, 'publicIPv6=2001:db8::5'],
    [`${OFFLINE} ${ROUTED},ca=ca.pem`, 'ca=ca.pem'],
    [`${OFFLINE} ${ROUTED},fingerprint=AB:CD`, 'fingerprint=AB:CD'],
    [`${OFFLINE} ${ROUTED},name=a,name=b`, 'name=a'],
    [`${OFFLINE} ${ROUTED} --without-cis`, '--without-cis'],
    [`${OFFLINE} ${ROUTED} --ipv6-subnet-min fd00:0:0:2::`, '--ipv6-subnet-min'],
    [`${OFFLINE} ${ROUTED} --context prod`, '--context'],
    [`${OFFLINE} ${TUNNEL},ipv6Subnet=fd00:0:0:64::/64`, 'ipv6Subnet=fd00:0:0:64::/64'],
    [`${ETCD} ${ROUTED} --node-list nodes.json`, '--node-list'],
    [`${ETCD} --from-live --bigip-name a,b`, '--bigip-name b'],
    [`${NODE_LIST} ${ROUTED} --kubeconfig admin.conf`, '--kubeconfig'],
    [`${POD_CIDR} ${ROUTED} --port 4789`, '--port'],
    [`${POD_CIDR} ${ROUTED} --subnet-len 25`, '--subnet-len'],
  ])('%s', async (options, unused) => {
    const flag = unused.startsWith('--')
      ? unused
      : `${unused} in ${/--bigip \S+/.exec(options)?.[0]}`;
    expect((await init(options)).stderr).toContain(`${flag} ${UNUSED}`);
  });
});

describe('Node annotations for CIS, with leases in etcd', () => {
  it('are updated after a node gets a new MAC, in a cluster that was set up manually', async () => {
    const annotatedNodes = DEFAULT_TEST_NODES.map(({ number, mac }) =>
      nodeObject(number, {
        annotations: {
          ...leaseNode(number, 0).metadata.annotations,
          [BACKEND_DATA]: JSON.stringify({ VtepMAC: mac }),
        },
      }),
    );
    api = await startApiServer(annotatedNodes);
    const bigip = await device();
    configureVxlanManually(bigip);
    const leases = { '10.244.100.0': TUNNEL_MACS[0] ?? '' };
    const site = new BigIpSite([bigip], { 'store.json': bigipStoreJson(leases) });
    const access = [
      '--bigip',
      `${bigip.url},ca=${bigip.ca}`,
      '--kubeconfig',
      api.kubeconfig('admin'),
    ];
    expect(await site.run(['init', ...ETCD.split(' '), ...access, '--yes', '--force'])).toEndWith(
      0,
    );
    expect(await site.run(['diff'])).toEndWith(0);

    const mac = '5a:7d:2e:91:0c:99';
    const rebooted = bigipStoreJson(leases, [
      { ...DEFAULT_TEST_NODES[0], mac },
      DEFAULT_TEST_NODES[1],
    ]);
    writeFileSync(path.join(site.folder, 'store.json'), rebooted);

    expect(await site.run(['diff'])).toEndWith(2, { stdout: ['node-151'] });
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    const node = api.store.all().find(({ metadata }) => metadata.name === 'node-151');
    expect(node?.metadata.annotations?.[BACKEND_DATA]).toContain(mac);
  });

  it.each([
    [`${ETCD} ${TUNNEL}`, true],
    [`${ETCD} --from-live`, true],
    [`${ETCD} ${TUNNEL} --kubeconfig admin.conf`, false],
    [`${ETCD} ${TUNNEL} --without-cis`, false],
    [`${ETCD} ${ROUTED}`, false],
    [`${NODE_LIST} ${TUNNEL}`, false],
  ])('are reported as unmanaged by init %s: %s', async (options, isWarned) => {
    expect((await init(options)).stderr.includes(UNMANAGED)).toBe(isWarned);
  });

  it('make the wizard ask for a kubeconfig until it can read one', async () => {
    const folder = workFolder();
    const { screen } = await runWithPromptsInProcess(
      `init ${ETCD} --name a --network 10.244.0.0/16 ${TUNNEL}`.split(' '),
      folder,
      [
        ['BIG-IP 1: name:', ENTER],
        ["The BIG-IP's lease in etcd reserves", ''],
        ['overlay self IP', ENTER],
        ['Does F5 Container Ingress Services (CIS)', ENTER],
        ['Path of the kubeconfig', `missing.conf${ENTER}`],
        ['does not exist', `\u0015admin.conf${ENTER}`],
        [`Write ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ],
    );
    expect(siteIn(folder).kubernetes).toEqual({ kubeconfig: 'admin.conf', context: 'lab' });
    expect(screen).not.toContain(UNMANAGED);
  });

  it.each([
    ['', {}],
    ['kubernetes: { cisVersion: 2.16.1 }\n', { cisVersion: '2.16.1' }],
    ['kubernetes:\n  cisVersion: 2.16.1\n', { cisVersion: '2.16.1' }],
  ])('get their kubeconfig when a BIG-IP is added to a file with %j', async (section, declared) => {
    const folder = workFolder({ [FILE]: `${DEFAULT_SITE_YAML}${section}` });
    const bigip = 'mode=static-routes,name=b,publicIP=10.1.10.246';
    await runWithPromptsInProcess(
      ['init', '--offline', '--kubeconfig', 'admin.conf', '--bigip', bigip],
      folder,
      [
        ['already defines the site', ENTER],
        [`Write these changes to ${FILE}?`, ENTER],
        DECLINE_APPLY,
      ],
    );
    expect(siteIn(folder).kubernetes).toEqual({
      kubeconfig: 'admin.conf',
      context: 'lab',
      ...declared,
    });
  });
});

describe("flannel's VXLAN port, with leases in Kubernetes", () => {
  it.each([
    [`${NODE_LIST} ${TUNNEL}`, true, undefined],
    [`${NODE_LIST} ${TUNNEL} --port 4789`, false, 4789],
    [`${NODE_LIST} ${ROUTED}`, false, undefined],
  ])('is reported as an assumption by init %s: %s', async (options, isAssumed, port) => {
    const { site, stderr } = await init(options);
    expect(stderr.includes(ASSUMED_PORT)).toBe(isAssumed);
    expect(site.network.Backend.Port).toBe(port);
  });

  it('comes from the ConfigMap even if --network differs from it', async () => {
    api = await startApiServer(LEASE_NODES);
    const config = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan', Port: 4789 } };
    api.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', {
      'net-conf.json': JSON.stringify(config),
    });
    const { site, stderr } = await init(
      `--kubeconfig ${api.kubeconfig('admin')} --network 10.244.0.0/15 ${TUNNEL}`,
    );
    expect(site.network.Backend.Port).toBe(4789);
    expect(stderr).not.toContain(ASSUMED_PORT);
  });

  it('is asked for if the ConfigMap was not read', async () => {
    const folder = workFolder();
    const exchanges: PromptResponse[] = [
      ['BIG-IP 1: mode:', `${DOWN}${ENTER}`],
      ['VTEP MAC', `${MAC}${ENTER}`],
      ['overlay self IP on the tunnel', ENTER],
      ["flannel's VXLAN port", `70000${ENTER}`],
      ['from 1 to 65535', `\u00154789${ENTER}`],
      ['Does F5 Container Ingress Services (CIS)', ENTER],
      [`Write ${FILE}?`, ENTER],
      DECLINE_APPLY,
    ];
    const line = `init ${NODE_LIST} --name a --bigip name=f5,publicIP=10.1.10.245`;
    const { screen } = await runWithPromptsInProcess(line.split(' '), folder, exchanges);
    expect(siteIn(folder).network.Backend.Port).toBe(4789);
    expect(screen).not.toContain(ASSUMED_PORT);
  });
});

it('init --help lists the options for the allocation range and the lease', async () => {
  const options = [
    'subnet-min',
    'subnet-max',
    'subnet-len',
    'port',
    'bigip-subnet',
    'bigip-vtep-mac',
  ];
  expect(await runBuiltCli(['init', '--help'])).toEndWith(0, {
    stdout: options.map((name) => `--${name} `),
  });
});
