import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  ENTER,
  type PromptResponse,
  UP,
} from '../support/cli/prompts.ts';
import { readCaseKeys } from '../support/etcd/case-keys.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { nodeLease } from '../support/sites.ts';

const etcd = useEtcd({ v2: true });
const startBigip = useBigipSimulators();
const without = (text: string) => expect.not.stringContaining(text);

/** Fills etcd, starts an API server with the Nodes, and returns functions that run commands in a new folder. */
async function createSite(keys: Keyspace, nodes: readonly NodeObject[], prefix?: string) {
  const store = createEtcdTestClient(etcd, 'v2');
  await store.fill(keys);
  const api = await startApiServer([...nodes]);
  onTestFinished(() => api.stop());
  const bigip = await startBigip();

  const cwd = temporaryFolder();
  const siteFile = path.join(cwd, 'flannel-bigip.yaml');
  const env = {
    ETCDCTL_ENDPOINTS: etcd.endpoints.join(','),
    FLANNELD_ETCD_PREFIX: prefix ?? '/coreos.com/network',
    BIGIP_USERNAME: bigip.user,
    BIGIP_PASSWORD: bigip.password,
  };
  const expand = (command: string) =>
    command
      .replace('URL', `${bigip.url},ca=${bigip.ca}`)
      .replace('KUBECONFIG', api.kubeconfig('admin'))
      .split(' ');
  return {
    api,
    store,
    run: (command: string) => runBuiltCli(expand(command), { cwd, env }),
    runInTerminal: (command: string, exchanges: readonly PromptResponse[]) =>
      runWithPromptsInProcess(expand(command), cwd, exchanges, { env }),
    readSiteFile: () => parse(readFileSync(siteFile, 'utf8')),
    editSiteFile: (edit: (text: string) => string) =>
      writeFileSync(siteFile, edit(readFileSync(siteFile, 'utf8'))),
  };
}

type TestSite = Awaited<ReturnType<typeof createSite>>;

interface Check {
  readonly id: string;
  readonly status: string;
}

async function runDoctor(site: TestSite, flags = ''): Promise<readonly Check[]> {
  return JSON.parse((await site.run(`doctor -o json${flags}`)).stdout).checks;
}

describe("a node's lease without TTL", () => {
  const NODES = [nodeObject(21), nodeObject(22)];
  const createCaseSite = (nodes = NODES) =>
    createSite(readCaseKeys('node-lease-ttl0'), nodes, '/corp/network');
  const IMPORT = 'init --from-live --yes --name corp';
  const DIFFERS_FROM_ETCD =
    "The site file's range differs from the one in etcd, which is 172.27.1.0 to 172.27.255.0. `flannel-bigip apply` will write the new range.\n";
  const ONE_BIGIP = {
    network: { SubnetMin: '172.27.1.0', SubnetMax: '172.27.199.0' },
    bigips: [{ publicIP: '10.1.10.245' }],
  };

  it.each([IMPORT, 'init --yes'])('is not imported by %s, and stays in the range', async (init) => {
    const site = await createCaseSite();

    expect(await site.run(`${init} --kubeconfig KUBECONFIG`)).toEndWith(0, {
      stderr: `Allocation range: 172.27.1.0 to 172.27.199.0: room for 199 nodes, 2 in use\n${init === IMPORT ? DIFFERS_FROM_ETCD : ''}`,
    });

    expect(site.readSiteFile()).toMatchObject(ONE_BIGIP);
    expect(await site.run('apply --yes')).toEndWith(0);
  });

  it("imports a BIG-IP that has a placeholder Node, as in F5's guide", async () => {
    const annotations = { 'flannel.alpha.coreos.com/public-ip': '10.1.10.245' };
    const placeholder = { ...nodeObject(245, { name: 'bigip', annotations }), status: {} };
    const site = await createCaseSite([...NODES, placeholder]);

    expect(await site.run(`${IMPORT} --kubeconfig KUBECONFIG`)).toEndWith(0);

    expect(site.readSiteFile()).toMatchObject(ONE_BIGIP);
  });

  const NODE_KEY = '/corp/network/subnets/172.27.103.0-24';
  const DOUBT = '172.27.103.0/24 (IP 10.1.10.21, MAC 06:11:22:33:44:01)';

  /** Creates the site with another MAC in the lease of 10.1.10.21, and with more keys in the network config. */
  function createVariant(mac: string, configKeys: object = {}) {
    const config = { Network: '172.27.0.0/16', Backend: { Type: 'vxlan' }, ...configKeys };
    const keys = {
      ...readCaseKeys('node-lease-ttl0'),
      '/corp/network/config': { value: JSON.stringify(config), expires: false },
      [NODE_KEY]: { value: nodeLease('10.1.10.21', mac), expires: false },
    };
    return createSite(keys, NODES, '/corp/network');
  }

  it.each([IMPORT, 'init --yes', `${IMPORT} --bigip-name f5`])(
    'stops %s without a kubeconfig',
    async (init) => {
      const site = await createCaseSite();

      expect(await site.run(init)).toEndWith(64, {
        stderr: [DOUBT, '--kubeconfig', 'in a terminal without --yes', without('Assuming')],
      });
      expect(site.readSiteFile).toThrow('ENOENT');
    },
  );

  it('stops init if a Node matches no lease, without asking for the kubeconfig again', async () => {
    const site = await createCaseSite([nodeObject(22), nodeObject(99)]);

    expect(await site.run(`${IMPORT} --kubeconfig KUBECONFIG`)).toEndWith(64, {
      stderr: [DOUBT, without('--kubeconfig')],
    });
  });

  it('stops init if the Nodes cannot be read', async () => {
    const site = await createCaseSite();
    await site.api.goOffline();

    expect(await site.run(`${IMPORT} --etcd-api v2 --kubeconfig KUBECONFIG`)).toEndWith(64, {
      stderr: ['Cannot check whether the leases without TTL', DOUBT],
    });
  });

  it.each([[['10.1.10.245']], [['10.1.10.21', '10.1.10.245']]])(
    'lets the printed flags import the leases of %j',
    async (publicIPs) => {
      const site = await createCaseSite();
      const lines = (await site.run(IMPORT)).stderr.split('\n');
      const flags = publicIPs.map((ip) => lines.find((line) => line.includes(`=${ip},`))?.trim());

      expect(await site.run(`init --yes --name corp ${flags.join(' ')}`)).toEndWith(0);

      expect(site.readSiteFile().bigips).toMatchObject(publicIPs.map((publicIP) => ({ publicIP })));
      expect(await site.run('apply --yes')).toEndWith(0);
    },
  );

  it.each([
    ["a vendor's MAC", '00:50:56:aa:10:21', {}],
    ['a MAC of KVM', '52:54:00:aa:10:21', {}],
    ['a MAC of OpenStack', 'FA:16:3E:aa:10:21', {}],
    ['a subnet outside the range', '06:11:22:33:44:01', { SubnetMax: '172.27.99.0' }],
  ])('is assumed to be a BIG-IP, with a warning, if it has %s', async (_, mac, configKeys) => {
    const site = await createVariant(mac, configKeys);

    expect(await site.run(IMPORT)).toEndWith(0, {
      stderr: ['Assuming that 10.1.10.21 is a BIG-IP', 'Assuming that 10.1.10.245 is a BIG-IP'],
    });
  });

  it('is imported as a BIG-IP if every Node has another lease', async () => {
    const site = await createCaseSite([nodeObject(22)]);

    expect(await site.run(`${IMPORT} --kubeconfig KUBECONFIG`)).toEndWith(0);

    expect(site.readSiteFile().bigips).toHaveLength(2);
  });

  it('is not preselected in a terminal, unlike the next lease, and stays in the range', async () => {
    const site = await createCaseSite();

    const result = await site.runInTerminal('init --from-live', [
      ['172.27.103.0/24 is not preselected', ''],
      ['Which BIG-IP do you want to add?', ENTER],
      ['Add another BIG-IP?', ENTER],
      ACCEPT_RANGE,
      ['Write flannel-bigip.yaml?', ENTER],
      DECLINE_APPLY,
    ]);

    expect(result).toEndWith(0);
    expect(site.readSiteFile()).toMatchObject(ONE_BIGIP);
  });

  it('can be selected in a terminal', async () => {
    const site = await createCaseSite();

    const result = await site.runInTerminal('init --from-live', [
      ['Which BIG-IP do you want to add?', ENTER],
      ['Add another BIG-IP?', `${UP}${UP}${ENTER}`],
      ACCEPT_RANGE,
      ['Write flannel-bigip.yaml?', ENTER],
      DECLINE_APPLY,
    ]);

    expect(result).toEndWith(0);
    expect(site.readSiteFile().bigips).toHaveLength(2);
  });

  it('leaves a new BIG-IP preselected if it is the only lease without TTL', async () => {
    const { '/corp/network/subnets/172.27.200.0-24': _, ...keys } = readCaseKeys('node-lease-ttl0');
    const site = await createSite(keys, [], '/corp/network');

    const result = await site.runInTerminal('init --name corp', [
      ['Which BIG-IP do you want to add?', ENTER],
      ['management address', ENTER],
      ['BIG-IP 1: mode:', '\u0003'],
    ]);

    expect(result).toEndWith(130);
  });

  it('stays in the range when init adds a BIG-IP below it', async () => {
    const { '/corp/network/subnets/172.27.40.0-24': _, ...keys } = readCaseKeys('node-lease-ttl0');
    const site = await createSite(keys, [], '/corp/network');

    expect(await site.run('init --yes --bigip URL,subnet=172.27.80.0/24')).toEndWith(0);

    expect(site.readSiteFile().network).toMatchObject({ SubnetMin: '172.27.81.0' });
  });

  it('needs --confirm to leave the range, even if the site file declares it as a BIG-IP', async () => {
    const site = await createVariant('52:54:00:aa:10:21');
    await site.run(IMPORT);
    const before = await site.store.keys();

    expect(await site.run('apply --yes --kubeconfig KUBECONFIG')).toEndWith(64, {
      stdout: [
        'belongs to Node node-21',
        'different subnet when flanneld restarts: 172.27.103.0-24',
      ],
    });
    expect(await site.store.keys()).toEqual(before);
    expect(await site.run('apply --confirm corp --kubeconfig KUBECONFIG')).toEndWith(0);
  });

  it('needs --confirm to leave the range that validate --fix chose', async () => {
    const site = await createCaseSite();
    await site.run(`${IMPORT} --without-bigip`);
    const entry =
      '{ name: f5, subnet: 172.27.90.0/24, publicIP: 10.1.10.9, vtepMAC: "00:50:56:aa:10:09" }';
    site.editSiteFile((text) => `${text}bigips: [${entry}]\n`);

    expect(await site.run('validate --fix')).toEndWith(0);
    expect(await site.run('apply --yes')).toEndWith(64, { stdout: ['restarts: 172.27.103.0-24'] });
  });

  it('needs --confirm to leave the range through the restore of an older backup', async () => {
    const keys = readCaseKeys('node-lease-ttl0');
    const config = {
      Network: '172.27.0.0/16',
      SubnetMax: '172.27.99.0',
      Backend: { Type: 'vxlan' },
    };
    const oldKeys = { '/corp/network/config': { value: JSON.stringify(config), expires: false } };
    const site = await createSite(oldKeys, [], '/corp/network');
    await site.run('backup old.json');
    await site.store.fill(keys);

    expect(await site.run('restore old.json --yes')).toEndWith(64, {
      stdout: ['restarts: 172.27.103.0-24'],
    });
  });
});

it('init keeps a network config without Backend', async () => {
  const site = await createSite(readCaseKeys('no-backend-udp'), []);

  expect(await site.run('init --bigip URL,mode=static-routes --yes')).toEndWith(0);

  expect(site.readSiteFile().network).not.toHaveProperty('Backend');
  expect(await site.run('apply --yes')).toEndWith(0);
});

it('init preselects VXLAN mode for a BIG-IP without REST access if the leases are in etcd', async () => {
  const site = await createSite(readCaseKeys('node-lease-ttl0'), [], '/corp/network');
  const flags = '--name corp --network 172.27.0.0/16 --without-cis --bigip-public-ip 10.1.10.9';

  const result = await site.runInTerminal(`init ${flags}`, [
    ['BIG-IP 1: mode:', ENTER],
    ['name:', ENTER],
    ['VTEP MAC', '\u0003'],
  ]);

  expect(result).toEndWith(130);
});

describe('a new site with an empty etcd', () => {
  async function createNewSite() {
    const site = await createSite({}, [nodeObject(21), nodeObject(22)]);
    await site.run(
      'init --yes --etcd-api v2 --network 10.244.0.0/16 --bigip URL,mode=vxlan --kubeconfig KUBECONFIG',
    );
    return site;
  }

  it('is told once to start flanneld, instead of an error for each Node', async () => {
    const site = await createNewSite();

    const result = await site.run('apply --yes');
    const checks = await runDoctor(site);

    expect(result).toEndWith(0, {
      stdout: ['start flanneld on the nodes. Then run `flannel-bigip apply` again.'],
    });
    expect(result.stdout).not.toContain('error');
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'etcd-leases', advice: expect.stringContaining('start it on the nodes') },
    ]);
    expect(checks.find(({ id }) => id === 'nodes-annotations')?.status).toBe('skip');
  });

  it('is told to start CIS, not to restart it, once the nodes have leases', async () => {
    const site = await createNewSite();
    await site.run('apply --yes');
    for (const n of [21, 22]) {
      const value = `{"PublicIP":"10.1.10.${n}","BackendType":"vxlan","BackendData":{"VtepMAC":"06:11:22:33:44:${n}"}}`;
      await site.store.put(`/coreos.com/network/subnets/10.244.${n}.0-24`, value, 3600);
    }
    expect(await site.run('apply --yes')).toEndWith(0);

    const result = await site.run('doctor');

    expect(result.stdout).toContain('Start CIS with --flannel-name=/Common/fl-tunnel');
    expect(result.stdout).not.toMatch(/restart CIS|rollout restart/i);
  });
});

describe('a full allocation range that spans the Network', () => {
  const createFullSite = () => createSite(readCaseKeys('range-full-21'), []);
  const ADVICE = 'Enlarge Network, because 172.26.0.0/16 has no room for a wider range.';

  it('fails doctor until the advice to enlarge the Network is followed', async () => {
    const site = await createFullSite();
    expect(await site.run('init --from-live --yes')).toEndWith(0, { stderr: ['is full', ADVICE] });

    const diff = await site.run('diff');
    const checks = await runDoctor(site, ' --only etcd');

    expect(diff.stdout).toContain(ADVICE);
    expect(diff.stdout).not.toContain('nearly exhausted');
    expect(checks.filter(({ id }) => id === 'etcd-range')).toMatchObject([
      { status: 'fail', advice: expect.stringContaining(ADVICE) },
    ]);

    site.editSiteFile((text) => text.replace('172.26.0.0/16', '172.26.0.0/15'));
    expect(await site.run('apply --yes')).toEndWith(0);
    expect(await site.run('doctor --only etcd')).toEndWith(0);
  });

  it('makes init say that no subnet is free for a tunnel', async () => {
    const site = await createFullSite();
    const init = 'init --yes --bigip URL,mode=vxlan';

    expect(await site.run(init)).toEndWith(64, { stderr: ['No subnet is free for this BIG-IP'] });
    expect(await site.run(`${init} --network 172.26.0.0/15 --subnet-len 21`)).toEndWith(0);
  });
});
