// Which runs of `apply` end with the steps of a first setup, and which steps a site gets. test/init/first-setup.test.ts has the wizard.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  clusterKeys,
  clusterKeysWithOutdatedVni,
  configWithRange,
  leaseKey,
  PEER_LEASE,
  WIDE_CONFIG,
} from '../add/keys.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { QUOTED_CLI_COMMAND, runCli, temporaryFolder } from '../support/cli/process.ts';
import { listSteps, unwrap } from '../support/cli/remaining-steps.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  HA_PAIR_SITE_YAML,
  LEASE_VALUE,
} from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const startBigip = useBigipSimulators();

const SITE_FILE = 'flannel-bigip.yaml';
const STEPS = 'Remaining steps';
const PIN = 'node service install flannel-bigip node pin-mac';
const NO_CIS = '    cis: false\n';
const FIRST_LEASE = clusterKeys(CONFIG_VALUE, { 100: LEASE_VALUE });

async function startSite({
  site = DEFAULT_SITE_YAML,
  keys = clusterKeys(),
  nodes = [nodeObject(151), nodeObject(152)],
  env = {},
} = {}) {
  await client.fill(keys);
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  const kubernetes = `kubernetes: { kubeconfig: ${api.kubeconfig('admin')} }\n`;
  const cwd = temporaryFolder({ [SITE_FILE]: site + kubernetes });
  const options = { cwd, env: { ETCDCTL_ENDPOINTS: etcd.endpoints.join(), NO_COLOR: '1', ...env } };
  const run = async (line = 'apply --yes', code = 0) => {
    const input = line.includes('--file -') ? readFileSync(path.join(cwd, SITE_FILE), 'utf8') : '';
    const result = await runCliFast(line.split(' '), { ...options, input, columns: 80 });
    expect(result).toEndWith(code);
    return {
      ...result,
      text: unwrap(result.stdout + result.stderr),
      steps: listSteps(result.stdout),
    };
  };
  return { api, run, options };
}

/** Returns the site file's line and the variables with which the last BIG-IP of a site has an account. */
async function createAccount(names = '') {
  const device = await startBigip({ macDelay: 0 });
  const { url, ca, user, password } = device;
  const management = `    management: { url: "${url}", ca: ${ca}${names} }\n`;
  return { device, management, env: { BIGIP_USERNAME: user, BIGIP_PASSWORD: password } };
}

const summarize = (steps: readonly string[]) =>
  steps.map((step) => step.split(' ').slice(0, 2).join(' '));

describe('the steps of a first setup', () => {
  it('include both CIS and watch with podRoutes, but no restart of CIS', async () => {
    const { management, env } = await createAccount(', tunnel: overlay');
    const site = `${DEFAULT_SITE_YAML}    podRoutes: true\n${management}`;
    const { steps, text } = await (await startSite({ site, env })).run();
    expect(summarize(steps)).toEqual(['Start F5', 'Ping a', "A node's", 'To update', 'A boot']);
    expect(steps[0]).toContain('and --flannel-name=/Common/overlay');
    expect(steps[2]).toContain(PIN);
    expect(text).not.toContain('restart');
  });

  it("give CIS the tunnel's path with its partition", async () => {
    const { device, management, env } = await createAccount(', partition: k8s');
    device.put('auth/partition', { name: 'k8s', defaultRouteDomain: 0 });
    const { steps } = await (await startSite({ site: DEFAULT_SITE_YAML + management, env })).run();
    expect(steps[0]).toContain('and --flannel-name=/k8s/fl-tunnel.');
  });

  it('lead to no second tunnel if the BIG-IP has one with another name', async () => {
    const { run, options } = await startSite();
    const [pipe = ''] = /ssh root.*/.exec((await run()).stdout) ?? [];
    const listing = `net tunnels vxlan fl-vxlan { flooding-type none port 8472 }
net tunnels tunnel flannel_vxlan { key 1 local-address 10.1.10.245 profile fl-vxlan }
net self internal { address 10.1.10.245/24 vlan internal }`;
    const stubs = `ssh() { echo '${listing}'; }; flannel-bigip() { ${QUOTED_CLI_COMMAND} "$@"; }`;

    const result = await runCli([`${stubs}; ${pipe}`], { ...options, command: ['bash', '-c'] });

    expect(result).toEndWith(2, { stdout: /^create net self .* vlan \S*flannel_vxlan/m });
    expect(result.stdout).not.toMatch(/(create|delete) net tunnels/);
  });

  it('concern only the new BIG-IP, and do not restart CIS for annotated Nodes', async () => {
    const { run } = await startSite({ site: HA_PAIR_SITE_YAML });
    await run();
    await client.remove(leaseKey(101));

    const { steps } = await run();
    expect(summarize(steps)).toEqual(['Print the', 'Start F5', 'Ping a', "A node's"]);
    expect(steps[0]).toContain('diff --tmsh --only bigip-2');
    expect(steps.join()).not.toMatch(/bigip-1|restart/);
  });

  it('pipe the configuration of each new BIG-IP separately', async () => {
    const site = HA_PAIR_SITE_YAML.replaceAll(/selfIP.*\n/g, `$&${NO_CIS}`);
    const { steps } = await (await startSite({ site })).run();
    expect(steps[0]).toMatch(/ssh .*\| flannel-bigip diff --tmsh --only bigip-1 ssh .* bigip-2$/);
    expect(steps[3]).toMatch(/^When a node joins.* bigip-1 and bigip-2 again/);
  });

  it('send each BIG-IP to its own tools if only one has an account', async () => {
    const { management, env } = await createAccount();
    const [header, first, second] = HA_PAIR_SITE_YAML.split(/(?= {2}- name)/);
    const site = `${header}${second}${NO_CIS}${first}${NO_CIS}${management}`;
    const { steps } = await (await startSite({ site, env })).run();
    expect(steps).toEqual(
      [
        /bigip-2.*diff --tmsh --only bigip-2$/,
        /^Ping a pod from bigip-2, with `tmsh.* from bigip-1: flannel-bigip doctor ping POD-IP$/,
        /--no-annotate/,
        /bigip-1.*watch` as a service/,
        /^When a node joins.* for bigip-2 again/,
        /^A boot script/,
      ].map((step) => expect.stringMatching(step)),
    );
  });

  it('keep the annotations, and the advice about them, for an older BIG-IP with CIS', async () => {
    const { run } = await startSite({ site: HA_PAIR_SITE_YAML + NO_CIS, keys: FIRST_LEASE });
    const { steps, text } = await run();
    expect(steps.join()).toContain(PIN);
    expect(steps[1]).toContain('If CIS already publishes pods on node-151, node-152, restart CIS.');
    expect(text).not.toContain('Start F5');
  });

  it('pin the MACs for an older BIG-IP with CIS only if the run has annotated a Node', async () => {
    const { management, env } = await createAccount();
    const [header, first, second] = HA_PAIR_SITE_YAML.split(/(?= {2}- name)/);
    const site = `${header}${second}${first}${NO_CIS}${management}`;
    const keys = clusterKeys(CONFIG_VALUE, { 101: PEER_LEASE });
    const { run } = await startSite({ site, keys, env });
    expect((await run()).steps.join()).toContain(PIN);

    await client.remove(leaseKey(100));
    expect(summarize((await run()).steps)).toEqual(['Ping a', 'To update']);
  });

  it('name a Node that stays without annotations before a restart of CIS', async () => {
    const { run } = await startSite({ nodes: [151, 152, 153].map((number) => nodeObject(number)) });
    expect((await run()).steps[1]).toMatch(/restart it\. .* Not annotated: node-153\./);
  });

  it('follow the restart of flanneld', async () => {
    const { run } = await startSite({ keys: clusterKeysWithOutdatedVni() });
    const { steps } = await run('apply --confirm site-a');
    expect(steps[0]).toMatch(/restart flanneld/i);
    expect(steps[1]).toMatch(/^Print the commands/);
  });

  it("do not start flanneld if the Nodes' leases have no TTL", async () => {
    const leases = Object.entries(clusterKeys()).map(([key, { value }]) => [
      key,
      { value, expires: false },
    ]);
    const { steps } = await (await startSite({ keys: Object.fromEntries(leases) })).run();
    expect(steps[0]).toMatch(/^Print the commands/);
  });

  it("start flanneld if etcd has only another BIG-IP's lease", async () => {
    const { run } = await startSite({ site: HA_PAIR_SITE_YAML, keys: FIRST_LEASE });
    for (const thirdOctet of [23, 57]) await client.remove(leaseKey(thirdOctet));
    expect((await run()).steps[0]).toMatch(
      /^If etcd has lost its keys.* In a new cluster, start flanneld/,
    );
  });

  it('omit the boot scripts if the range already excluded the subnet', async () => {
    const { steps } = await (await startSite({ keys: clusterKeys(configWithRange(1, 90)) })).run();
    expect(summarize(steps)).toEqual(['Print the', 'Start F5', 'Ping a', "A node's"]);
  });
});

describe('apply keeps its paragraphs', () => {
  const expectParagraphs = ({ text }: { text: string }) => {
    expect(text).not.toContain(STEPS);
    expect(text).toContain('node pin-mac');
    expect(text).toContain('restart CIS');
  };

  it.each(['--only etcd,nodes', '--only etcd,nodes,bigip', '--file -', '-o json'])(
    'with %s',
    async (flags) => expectParagraphs(await (await startSite()).run(`apply --yes ${flags}`)),
  );

  it('with a saved plan', async () => {
    const { run } = await startSite();
    await run('diff --only etcd,nodes --save plan.json', 2);
    expectParagraphs(await run('apply --plan plan.json'));
  });

  it('if a new BIG-IP was skipped for lack of credentials', async () => {
    const site = HA_PAIR_SITE_YAML + (await createAccount()).management;
    const result = await (await startSite({ site })).run('apply --yes', 1);
    expectParagraphs(result);
    expect(result.text).toContain('Failed to read bigip-2');
  });

  it('if the site has static routes too', async () => {
    const site = `${DEFAULT_SITE_YAML}  - { name: routed, mode: static-routes, publicIP: 10.1.10.246 }\n`;
    expectParagraphs(await (await startSite({ site })).run());
  });

  it.each([
    ['writes the first annotations', LEASE_VALUE],
    ["changes the BIG-IP's MAC", LEASE_VALUE.replace('db:2e', 'db:99')],
  ])('if it %s', async (_, lease) => {
    const { run } = await startSite({ keys: clusterKeys(WIDE_CONFIG, { 100: lease }) });
    expectParagraphs(await run('apply --confirm site-a'));
  });

  it('if the plan warns about stale ARP entries', async () => {
    const { text } = await (await startSite({ nodes: [leaseNode(151, 23)] })).run();
    expect(text).toMatch(/stale-arp-entry.*Next: /);
    expect(text).not.toContain(STEPS);
  });

  it('if a write fails', async () => {
    const { api, run } = await startSite();
    api.fail({ verb: 'patch', name: 'node-152', times: 1, answer: 403 });
    expectParagraphs(await run('apply --yes', 1));
  });

  it('and prints no steps in a dry run, or if nothing changes', async () => {
    const { run } = await startSite();
    expect((await run('apply --dry-run')).text).not.toContain(STEPS);
    expect((await run()).text).toContain(STEPS);
    expect((await run()).text).toMatch(/No changes\.((?!Remaining steps).)*Next: /);
  });
});
