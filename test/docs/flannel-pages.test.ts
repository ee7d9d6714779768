import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { WIDE_CONFIG } from '../add/keys.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { callsIn } from './command-lines.ts';
import { readPage } from './markdown.ts';

const FLANNEL_GUIDE = 'docs/guides/flannel-etcd.md';
const SITE_FILE_GUIDE = 'docs/guides/flannel-site-file.md';
const NODES_GUIDE = 'docs/guides/nodes.md';
const CHANGE_GUIDE = 'docs/guides/change-a-bigip.md';
const GUIDES = [FLANNEL_GUIDE, SITE_FILE_GUIDE, NODES_GUIDE, CHANGE_GUIDE];
const NODE_SUBNETS = ['10.244.23.0/24', '10.244.57.0/24'];
const PROMPTING_COMMANDS = ['add', 'init', 'apply', 'remove', 'restore'];

const startDevice = useBigipSimulators();

/** Lists the flannel-bigip commands in the shell blocks of a section. */
function listCommands(page: string, title: string): string[][] {
  return readPage(page)
    .filter((section) => section.title === title)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? callsIn(block.text) : []));
}

/** Runs the commands in order, accepts their prompts, and returns each name with its exit code. */
async function runCommands(commands: string[][], cwd: string, env: Record<string, string> = {}) {
  const results = [];
  for (const args of commands) {
    const [name = ''] = args;
    const confirmation = PROMPTING_COMMANDS.includes(name) ? ['--yes'] : [];
    const { code } = await runBuiltCli([...args, ...confirmation], { cwd, env });
    results.push(`${name} ${code}`);
  }
  return results;
}

/** Copies the example store into a new folder, and starts an API server with the Nodes of its two leases. */
async function createEtcdCluster() {
  const api = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => api.stop());
  const cwd = temporaryFolder();
  const store = path.join(cwd, 'store.json');
  cpSync('examples/quick-start/store.json', store);

  return {
    cwd,
    env: { ETCDCTL_ENDPOINTS: `file:${store}` },
    hasBigipLease: () => readFileSync(store, 'utf8').includes('10.1.10.245'),
    listGuideCommands: (...titles: string[]) =>
      titles
        .flatMap((title) => GUIDES.flatMap((page) => listCommands(page, title)))
        .map((args) => replaceInArgs(args, '/etc/kubernetes/admin.conf', api.kubeconfig('admin'))),
  };
}

function replaceInArgs(args: string[], example: string, local: string): string[] {
  return args.map((word) => word.replace(example, local));
}

describe(FLANNEL_GUIDE, () => {
  it('shows the plan of add, and a command that undoes it', async () => {
    const { cwd, env, hasBigipLease, listGuideCommands } = await createEtcdCluster();
    const title = 'Add the lease with one command';
    const [add = [], undo = []] = listGuideCommands(title, 'Undo it');
    const shownPlan = readPage(FLANNEL_GUIDE)
      .find((section) => section.title === title)
      ?.blocks.find((block) => block.kind === 'fence' && block.info === 'text');

    const added = await runBuiltCli([...add, '--yes'], { cwd, env });
    expect(added.stdout).toContain(shownPlan?.text);
    expect(hasBigipLease()).toBe(true);

    const [, runId = ''] = extractRollbackArgs(added);
    const localUndo = replaceInArgs(undo, '9f3c21ab', runId);
    expect(await runCommands([localUndo], cwd, env)).toEqual(['restore 0']);
    expect(hasBigipLease()).toBe(false);
  });

  it('adds, lists and removes a lease without a site file', async () => {
    const { cwd, env, hasBigipLease, listGuideCommands } = await createEtcdCluster();
    cpSync('examples/net-conf.json', path.join(cwd, 'net-conf.json'));
    const commands = listGuideCommands(
      'Add the lease with one command',
      'List the leases',
      'Remove it without a site file',
      'After the last BIG-IP',
    );

    expect(await runCommands(commands, cwd, env)).toEqual([
      'add 0',
      'list 0',
      'list 0',
      'diff 0',
      'validate 0',
      'remove 0',
      'remove 0',
    ]);
    expect(hasBigipLease()).toBe(false);
  });

  it('links to a recipe that corrects a network config, or checks a kept range', async () => {
    const { cwd, env, listGuideCommands } = await createEtcdCluster();
    const writeDefaultRange = () => writeFileSync(path.join(cwd, 'net-conf.json'), WIDE_CONFIG);
    const listRecipe = (title: string) => listCommands('docs/guides/ci.md', title);

    writeDefaultRange();
    const recipe = listRecipe('A network config in Git');
    expect(await runCommands(recipe, cwd, env)).toEqual([
      'validate 0',
      'validate 0',
      'validate 0',
      'add 0',
    ]);

    cpSync('examples/quick-start/store.json', path.join(cwd, 'store.json'));
    writeDefaultRange();
    const checks = listRecipe("If the range has to include the BIG-IP's subnet");
    expect(await runCommands(checks, cwd, env)).toEqual(['validate 0', 'diff 2']);
    await runCommands(listGuideCommands('Nodes on both sides of the subnet'), cwd, env);
    expect(await runCommands(checks, cwd, env)).toEqual(['validate 0', 'diff 0']);
  });

  it("keeps the range, replaces the BIG-IP's MAC, and deletes a dead node's lease", async () => {
    const { cwd, env, listGuideCommands } = await createEtcdCluster();
    const commands = listGuideCommands(
      'Nodes on both sides of the subnet',
      'Without a site file',
      'A dead node still has a lease',
    );

    expect(await runCommands(commands, cwd, env)).toEqual(['add 0', 'add 0', 'remove 0']);
    const store = readFileSync(path.join(cwd, 'store.json'), 'utf8');
    expect(store).toContain('00:0c:29:2e:db:99');
    expect(store).not.toContain('10.244.57.0-24');
  });

  it('creates the tunnel with the commands that diff --tmsh prints', async () => {
    const { cwd, env, listGuideCommands } = await createEtcdCluster();
    const setup = listGuideCommands('Add the lease with one command', 'Without a BIG-IP account');
    await runCommands(setup, cwd, env);
    const siteFile = path.join(cwd, 'flannel-bigip.yaml');
    const site = parse(readFileSync(siteFile, 'utf8'));
    writeFileSync(
      siteFile,
      JSON.stringify({ ...site, bigips: [{ ...site.bigips[0], selfIP: '10.244.100.10' }] }),
    );
    const listCreateCommands = (text: string) => text.match(/^create .*/gm);

    const { stdout } = await runBuiltCli(['diff', '--tmsh'], { cwd, env });

    expect(listCreateCommands(stdout)).toHaveLength(3);
    expect(listCreateCommands(readFileSync(FLANNEL_GUIDE, 'utf8'))).toEqual(
      listCreateCommands(stdout),
    );
  });

  it("moves the BIG-IP to another subnet, and repairs and checks the Nodes' annotations", async () => {
    const { cwd, env, listGuideCommands } = await createEtcdCluster();
    const commands = listGuideCommands(
      'Nodes on both sides of the subnet',
      'Move to another subnet',
      "A node's MAC has changed",
      'Finding a fault',
    );

    expect(await runCommands(commands, cwd, env)).toEqual([
      'add 0',
      'remove 0',
      'add 0',
      'apply 0',
      'doctor 0',
    ]);
    const store = readFileSync(path.join(cwd, 'store.json'), 'utf8');
    expect(store).toContain('10.244.200.0-24');
    expect(store).not.toContain('10.244.100.0-24');
  });

  it('continues from add with a site file, without a BIG-IP account', async () => {
    const { cwd, env, hasBigipLease, listGuideCommands } = await createEtcdCluster();
    const commands = listGuideCommands(
      'Add the lease with one command',
      'Without a BIG-IP account',
      'Validate the site file',
      'Preview and apply',
      'Remove it with a site file',
      'After the last BIG-IP',
    );

    expect(await runCommands(commands, cwd, env)).toEqual([
      'add 0',
      'init 0',
      'validate 0',
      'validate 0',
      'diff 0',
      'apply 0',
      'remove 0',
      'remove 0',
    ]);
    expect(hasBigipLease()).toBe(false);
  });

  it('corrects an allocation range that includes the BIG-IP', async () => {
    const cwd = temporaryFolder();
    cpSync('examples/quick-start', cwd, { recursive: true });
    const commands = ['Validate the site file', 'Preview and apply'].flatMap((title) =>
      listCommands(SITE_FILE_GUIDE, title),
    );

    expect(await runCommands(commands, cwd)).toEqual([
      'validate 3',
      'validate 0',
      'diff 2',
      'apply 0',
    ]);
  });

  it('creates and removes a tunnel with a BIG-IP account', async () => {
    const device = await startDevice();
    const { cwd, env: etcdEnv, hasBigipLease, listGuideCommands } = await createEtcdCluster();
    const env = { ...etcdEnv, BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password };
    const listTunnels = () => device.list('net/tunnels/tunnel').map(({ name }) => name);
    const setup = listGuideCommands('With a BIG-IP account', 'Preview and apply').map((args) =>
      replaceInArgs(args, 'https://10.1.1.245', `${device.url},ca=${device.ca}`),
    );

    expect(await runCommands(setup, cwd, env)).toEqual(['init 0', 'diff 2', 'apply 0']);
    expect(listTunnels()).toContain('fl-tunnel');
    expect(hasBigipLease()).toBe(true);

    const removal = listGuideCommands('Remove it with a site file', 'After the last BIG-IP');
    expect(await runCommands(removal, cwd, env)).toEqual(['remove 0', 'remove 0']);
    expect(listTunnels()).not.toContain('fl-tunnel');
    expect(hasBigipLease()).toBe(false);
  });
});

describe(NODES_GUIDE, () => {
  it('annotates a Node that has joined', async () => {
    const { cwd, env, listGuideCommands } = await createEtcdCluster();
    const [check = []] = listGuideCommands('Finding a fault');
    const annotate = listGuideCommands('The new Node needs annotations for CIS');
    await runCommands(listGuideCommands('Nodes on both sides of the subnet'), cwd, env);

    expect(await runCommands([check, ...annotate, check], cwd, env)).toEqual([
      'doctor 2',
      'apply 0',
      'doctor 0',
    ]);
  });

  it.each([
    ['static routes', 'mode=static-routes', [], ['net/route']],
    [
      'a tunnel without CIS',
      'mode=vxlan',
      ['--without-cis'],
      ['net/route', 'net/arp', 'net/fdb/tunnel/~Common~fl-tunnel/records'],
    ],
  ])(
    "with %s, deletes a retired node's objects once its lease and its pool members are gone",
    async (_, mode, initFlags, collections) => {
      const device = await startDevice();
      const { cwd, env: etcdEnv, listGuideCommands } = await createEtcdCluster();
      const env = { ...etcdEnv, BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password };
      const init = ['init', '--name', 'prod', '--endpoints', env.ETCDCTL_ENDPOINTS, ...initFlags];
      const bigip = ['--bigip', `${device.url},ca=${device.ca},${mode}`];
      const countObjects = () => new Set(collections.map((name) => device.list(name).length));
      const setMemberState = (state: string) => {
        const members = [{ name: '10.244.57.2:80', address: '10.244.57.2', state }];
        device.put('ltm/pool', { name: 'web', members });
      };
      const [removeLease = []] = listGuideCommands('A dead node still has a lease');
      await runCommands([[...init, ...bigip], ['apply']], cwd, env);

      setMemberState('down');
      expect(await runCommands([['apply']], cwd, env)).toEqual(['apply 0']);
      expect(countObjects()).toEqual(new Set([2]));

      const localRemove = replaceInArgs(removeLease, '/coreos.com/network', 'prod');
      expect(await runCommands([localRemove], cwd, env)).toEqual(['remove 0']);
      setMemberState('up');
      await runCommands([['apply']], cwd, env);
      expect(countObjects()).toEqual(new Set([2]));

      setMemberState('down');
      expect(await runCommands([['apply']], cwd, env)).toEqual(['apply 0']);
      expect(countObjects()).toEqual(new Set([1]));
    },
  );
});

it('the backup commands in docs/guides/etcd-maintenance.md run in order', async () => {
  const { cwd, env } = await createEtcdCluster();
  const commands = listCommands('docs/guides/etcd-maintenance.md', 'Backup and restore');

  expect(await runCommands(commands, cwd, env)).toEqual(['backup 0', 'restore 0', 'restore 0']);
});

it('the commands in docs/guides/kubernetes-leases.md create and remove a tunnel', async () => {
  const device = await startDevice();
  const api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  onTestFinished(() => api.stop());
  const env = {
    KUBECONFIG: api.kubeconfig('admin'),
    BIGIP_USERNAME: device.user,
    BIGIP_PASSWORD: device.password,
  };
  const [init = [], ...laterCommands] = [
    ...listCommands('docs/guides/kubernetes-leases.md', 'Add a BIG-IP'),
    ...listCommands(CHANGE_GUIDE, 'Remove it with a site file'),
  ];
  // The fake API server has no ConfigMap and allocates no subnets, so the test supplies both values.
  const bigip = `${device.url},ca=${device.ca},subnet=10.244.100.0/24`;
  const localInit = replaceInArgs(init, 'https://10.1.1.245', bigip);
  const commands = [[...localInit, '--network', '10.244.0.0/16'], ...laterCommands];

  expect(await runCommands(commands, temporaryFolder(), env)).toEqual([
    'init 0',
    'diff 2',
    'apply 0',
    'list 0',
    'remove 0',
  ]);
});

/** Starts an HA pair, and returns its units with a function that puts their addresses into a command. */
async function startPair() {
  const active = await startDevice({ peer: 'bigip-2.example.com' });
  const standby = await startDevice({
    hostname: 'bigip-2.example.com',
    peer: 'bigip-1.example.com',
    failoverState: 'standby',
    underlay: '10.1.10.246/24',
  });
  const localize = (args: string[]) =>
    replaceInArgs(
      replaceInArgs(args, 'https://10.1.1.245', `${active.url},ca=${active.ca}`),
      'https://10.1.1.246',
      `${standby.url},ca=${standby.ca}`,
    );
  const credentials = { BIGIP_USERNAME: active.user, BIGIP_PASSWORD: active.password };
  return { units: [active, standby], localize, credentials };
}

it('the commands in docs/guides/ha-pairs.md give both units a route to each node', async () => {
  const { units, localize, credentials } = await startPair();
  const { cwd, env } = await createEtcdCluster();
  const [init = [], ...laterCommands] = listCommands('docs/guides/ha-pairs.md', 'Add both units');
  // With --yes, only the flag tells init that flannel uses etcd.
  const commands = [[...localize(init), '--endpoints', env.ETCDCTL_ENDPOINTS], ...laterCommands];

  expect(await runCommands(commands, cwd, { ...env, ...credentials })).toEqual([
    'init 0',
    'diff 2',
    'apply 0',
  ]);
  for (const unit of units) {
    expect(unit.list('net/route').map(({ network }) => network)).toEqual(
      expect.arrayContaining(NODE_SUBNETS),
    );
  }
});

it('the commands in docs/guides/tunnel-to-routes.md keep the tunnel until the last step', async () => {
  const page = 'docs/guides/tunnel-to-routes.md';
  const device = await startDevice();
  const { cwd, env: etcdEnv, hasBigipLease, listGuideCommands } = await createEtcdCluster();
  const env = { ...etcdEnv, BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password };
  const listTunnels = () => device.list('net/tunnels/tunnel').map(({ name }) => name);
  const setup = listGuideCommands('With a BIG-IP account', 'Preview and apply').map((args) =>
    replaceInArgs(args, 'https://10.1.1.245', `${device.url},ca=${device.ca},name=bigip-2`),
  );
  await runCommands(setup, cwd, env);

  const siteFile = path.join(cwd, 'flannel-bigip.yaml');
  const site = parse(readFileSync(siteFile, 'utf8'));
  const [{ name, publicIP, management }] = site.bigips;
  const bigips = [{ name, mode: 'static-routes', publicIP, management }];
  writeFileSync(siteFile, JSON.stringify({ ...site, bigips }));

  expect(await runCommands(listCommands(page, 'Move the traffic'), cwd, env)).toEqual([
    'diff 2',
    'apply 0',
  ]);
  expect(device.list('net/route').map(({ network }) => network)).toEqual(
    expect.arrayContaining(NODE_SUBNETS),
  );
  expect(listTunnels()).toContain('fl-tunnel');

  expect(await runCommands(listCommands(page, 'Remove the tunnel'), cwd, env)).toEqual(['apply 0']);
  expect(listTunnels()).not.toContain('fl-tunnel');
  expect(hasBigipLease()).toBe(false);
});
