// `add` and `apply` end with the same precautions against a node's next reboot, whichever way the user has taken to them.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  BIGIP_FLAGS,
  clusterKeys,
  configWithRange,
  NODE_LEASES,
  WIDE_CONFIG,
} from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ACCEPT_RANGE, ENTER, runWithPrompts } from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode, nodeObject } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML, LEASE_VALUE, siteFileHeader } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

const SITE_FILE = 'flannel-bigip.yaml';
const ADD = `add 10.244.100.0/24 ${BIGIP_FLAGS.join(' ')}`;
const INIT =
  'init --name prod --bigip-subnet 10.244.100.0/24 --bigip-public-ip 10.1.10.245 --bigip-vtep-mac 00:0c:29:2e:db:2e --bigip-self-ip 10.244.100.10';
const PIN_MACS =
  "A node's next reboot changes its MAC. To pin it, run as root on each node, and on each new node after it has joined, before it gets pods: flannel-bigip node service install flannel-bigip node pin-mac";
const BOOT_SCRIPT = 'A boot script or unit that writes the config would undo the new range.';
const AFTER_REBOOT = /A reboot gives a node a new MAC.* bigip-1 then cannot reach .*watch.*apply/;

const unwrap = (text: string) => text.replace(/\s+/g, ' ');
const count = (text: string, part: string) => text.split(part).length - 1;

async function startCluster({
  keys = clusterKeys(),
  nodes = [nodeObject(151), nodeObject(152)],
  site = '',
} = {}) {
  await client.fill(keys);
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  const cwd = temporaryFolder(site ? { [SITE_FILE]: site } : {});
  const env = { ETCDCTL_ENDPOINTS: etcd.endpoints.join(), NO_COLOR: '1' };
  const kubeconfig = ['--kubeconfig', api.kubeconfig('admin')];
  const run = async (line: string, code = 0) => {
    const result = await runCliFast([...line.split(' '), ...kubeconfig], { cwd, env });
    expect(result).toEndWith(code);
    return unwrap(result.stdout + result.stderr);
  };
  return { api, cwd, env, kubeconfig, run };
}

describe('the advice to pin the MACs', () => {
  it("is on the last screen of the wizard's apply, with the warning about boot scripts", async () => {
    const { cwd, env, kubeconfig } = await startCluster();
    const { code, screen } = await runWithPrompts(
      [...INIT.split(' '), ...kubeconfig],
      cwd,
      [
        ['BIG-IP 1: name:', ENTER],
        ['Does F5 Container Ingress Services (CIS)', ENTER],
        ACCEPT_RANGE,
        [`Write ${SITE_FILE}?`, ENTER],
        ['Continue with apply?', `y${ENTER}`],
        ['Apply these changes?', `y${ENTER}`],
      ],
      { columns: 80, env },
    );
    expect(code).toBe(0);
    const lastScreen = unwrap(screen.split('\n').slice(-24).join('\n'));
    expect(lastScreen).toContain(PIN_MACS);
    expect(lastScreen).toContain(BOOT_SCRIPT);
  });

  it('follows only the apply that gives Nodes their first annotations', async () => {
    const { run } = await startCluster();
    await run(`${INIT} --yes`);
    expect(await run('apply --dry-run')).not.toContain('reboot');
    expect(count(await run('apply --yes'), PIN_MACS)).toBe(1);
    expect(await run('apply --yes')).not.toContain('reboot');
  });

  it.each([
    ['apply --only nodes --yes', ''],
    ['apply --only nodes --yes', DEFAULT_SITE_YAML],
    ['apply --yes -o json', DEFAULT_SITE_YAML],
    [`${ADD} --yes`, ''],
    [`${ADD} --yes -o json`, ''],
  ])('follows %s once: %#', async (line, site) => {
    const { run } = await startCluster({ site });
    expect(count(await run(line), PIN_MACS)).toBe(1);
  });

  it('goes to standard output before the rollback, or to standard error with JSON', async () => {
    const apply = async (...args: string[]) => {
      const { cwd, env, kubeconfig } = await startCluster({ site: DEFAULT_SITE_YAML });
      return runCliFast(['apply', '--yes', ...kubeconfig, ...args], { cwd, env });
    };
    const text = await apply('--only', 'etcd,nodes');
    expect(text.stdout).toMatch(/node pin-mac.*boot script.*To roll back/s);
    expect(text.stderr).not.toMatch(/pin-mac|boot script/);

    const json = await apply('-o', 'json');
    expect(JSON.parse(json.stdout).outcome).toBe('applied');
    expect(json.stderr).toMatch(/node pin-mac.*boot script/s);
  });

  it.each([
    ['apply --yes', DEFAULT_SITE_YAML],
    [`${ADD} --yes`, ''],
  ])('does not follow %s if no Node could be annotated', async (line, site) => {
    const { api, run } = await startCluster({ site });
    api.fail({ verb: 'patch', times: 2, answer: 403 });
    const output = await run(line, 1);
    expect(output).toContain(BOOT_SCRIPT);
    expect(output).not.toContain('pin-mac');
  });

  it("is not repeated after the warning about a rebooted node's MAC", async () => {
    const { run } = await startCluster({ nodes: [leaseNode(151, 23), nodeObject(152)] });
    expect(count(await run('apply --only nodes --yes'), 'node pin-mac')).toBe(1);
  });

  it.each([
    ['node annotate', 'node annotate --node node-151 --yes', DEFAULT_SITE_YAML],
    ['an apply that skips the Nodes', 'apply --only etcd --yes', DEFAULT_SITE_YAML],
    [
      'static routes',
      'apply --yes',
      DEFAULT_SITE_YAML.replace(/subnet:.*/s, 'mode: static-routes\n    publicIP: 10.1.10.245\n'),
    ],
  ])('does not follow %s', async (_, line, site) => {
    const output = await (await startCluster({ site })).run(line);
    expect(output).toContain('and verified');
    expect(output).not.toMatch(/reboot|pin-mac/);
  });

  it('does not follow the new Node of a BIG-IP with leases in Kubernetes', async () => {
    const bigips = DEFAULT_SITE_YAML.slice(DEFAULT_SITE_YAML.indexOf('bigips:'));
    const site = `${siteFileHeader('a')}subnetManager: kubernetes\nnetwork: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }\n${bigips}    cis: false\n`;
    const { run } = await startCluster({ site, nodes: [leaseNode(151, 23)] });
    const output = await run('apply --yes');
    expect(output).toContain('Applied and verified');
    expect(output).not.toMatch(/reboot|pin-mac/);
  });
});

describe("an apply --only that creates a BIG-IP's lease", () => {
  it.each(['cis: false', 'podRoutes: true'])('names watch instead, with %s', async (setting) => {
    const { run } = await startCluster({ site: `${DEFAULT_SITE_YAML}    ${setting}\n` });
    expect(await run('apply --dry-run')).not.toContain('reboot');

    const output = await run('apply --only etcd,nodes --yes');
    expect(output).toMatch(AFTER_REBOOT);
    // Neither command can write to a BIG-IP that has no management URL.
    expect(output).toMatch(/reboot.*management\.url.*diff --tmsh/);
    expect(output).not.toContain('pin-mac');
    expect(await run('apply --rewrite --yes')).not.toContain('reboot');
  });

  it('names watch after init --without-cis', async () => {
    const { run } = await startCluster();
    await run(`${INIT} --without-cis --yes`);
    expect(await run('apply --only etcd --yes')).toMatch(AFTER_REBOOT);
  });
});

describe('the warning about boot scripts', () => {
  const COMMANDS = [
    [`${ADD} --yes`, ''],
    [`${ADD} --yes -o json`, ''],
    ['apply --yes', DEFAULT_SITE_YAML],
    ['apply --only etcd --yes', DEFAULT_SITE_YAML],
  ];

  it.each(COMMANDS)('follows %s once, if it moves the range off the subnet', async (line, site) => {
    const { run } = await startCluster({ site });
    expect(await run(`${line} --dry-run`)).not.toContain('boot script');
    expect(count(await run(line), BOOT_SCRIPT)).toBe(1);
    expect(await run(line)).not.toContain('boot script');
  });

  it.each(COMMANDS)('does not follow %s if the range excluded the subnet', async (line, site) => {
    const { run } = await startCluster({ site, keys: clusterKeys(configWithRange(1, 90)) });
    const changeRange = site ? '' : ' --subnet-max 10.244.95.0';
    const output = await run(line + changeRange);
    expect(output).toContain('SubnetMax');
    expect(output).not.toContain('boot script');
  });

  it.each(COMMANDS)('does not follow %s if etcd had no config', async (line, site) => {
    const { run } = await startCluster({ site, keys: NODE_LEASES });
    const network = site ? '' : ' --network 10.244.0.0/16';
    expect(await run(line + network)).not.toContain('boot script');
  });

  it('does not follow a kept range', async () => {
    const { run } = await startCluster();
    expect(await run(`${ADD} --keep-range --yes`)).not.toContain('boot script');
  });

  it('follows a saved plan that is applied without its site file', async () => {
    const { cwd, run } = await startCluster({ site: DEFAULT_SITE_YAML });
    await run('diff --only etcd --save plan.json', 2);
    rmSync(path.join(cwd, SITE_FILE));
    expect(await run('apply --plan plan.json')).toContain(BOOT_SCRIPT);
  });

  it("follows a new range although the BIG-IP's lease cannot be written yet", async () => {
    const { cwd, run } = await startCluster({ site: DEFAULT_SITE_YAML });
    const file = path.join(cwd, SITE_FILE);
    const management = 'vtepMAC: device\n    management: { url: "https://127.0.0.1:1" }';
    writeFileSync(file, readFileSync(file, 'utf8').replace(/vtepMAC.*/, management));
    expect(await run('apply --only etcd --yes', 1)).toContain(BOOT_SCRIPT);
  });
});

describe('the ending of add', () => {
  const NO_ANNOTATIONS = [nodeObject(151), nodeObject(152)];
  const OLD_LEASE = LEASE_VALUE.replace('db:2e', 'db:99');

  // The limits are the rows from "Remaining steps" to the rollback in 0.16.0, with one row for each command.
  it.each([
    ['a new BIG-IP', clusterKeys(), NO_ANNOTATIONS, 16],
    ['an excluded node', clusterKeys(configWithRange(50, 255)), NO_ANNOTATIONS, 19],
    ['a rebooted node', clusterKeys(), [leaseNode(151, 23), nodeObject(152)], 17],
    ['a changed lease', clusterKeys(WIDE_CONFIG, { 100: OLD_LEASE }), [], 7],
  ])('does not grow for the warning about boot scripts after %s', async (_, keys, nodes, rows) => {
    const { cwd, env, kubeconfig } = await startCluster({ keys, nodes });
    const args = [...ADD.split(' '), '--confirm', '/coreos.com/network', ...kubeconfig];
    const { stdout } = await runCliFast(args, { cwd, env, columns: 80 });

    expect(count(unwrap(stdout), BOOT_SCRIPT)).toBe(1);
    const [steps = ''] = /Remaining steps:.*(?=To roll back)/s.exec(stdout) ?? [];
    expect(steps.trim().split('\n').length).toBeLessThanOrEqual(rows);
    expect(steps).toContain('check the tunnel');
    expect(steps).not.toContain('site file');
  });

  it('says that only a restart cuts off the running pods of an excluded node', async () => {
    const { run } = await startCluster({ keys: clusterKeys(configWithRange(50, 255)) });
    const [plan, ending] = (await run(`${ADD} --yes`)).split('and verified');
    expect(plan).toMatch(/will lose its subnet at its next reboot or flanneld restart/);
    expect(ending).toContain(
      'Such a node loses its subnet at its next reboot or flanneld restart. Only the restart cuts off running pods.',
    );
  });
});
