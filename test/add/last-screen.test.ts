// What a terminal of 80 columns and 24 lines shows at the prompt of `add`, and after a run that repairs a setup.

import { describe, expect, it, onTestFinished } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ENTER, runWithPrompts } from '../support/cli/prompts.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import type { NodeObject } from '../support/kubernetes/node-store.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { ETCD_PREFIX, LEASE_VALUE, nodeLease } from '../support/sites.ts';
import { BIGIP_FLAGS, CONFIG_KEY, configWithRange, leaseKey, permanent } from './keys.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

const OLD_MAC = '5a:7d:2e:91:0c:ff';
const OLD_LEASE = LEASE_VALUE.replace('db:2e', 'db:99');
const getNodeMac = (number: number) => `5a:7d:2e:91:0c:${number}`;
const listNumbers = (count: number) => Array.from({ length: count }, (_, index) => 11 + index);
const TERMINAL = { columns: 80, env: { NO_COLOR: '1' } };

/** A line of more than 80 characters takes several rows. */
const getLastScreen = (text: string) =>
  text
    .split('\n')
    .flatMap((line) => line.match(/.{1,80}/g) ?? [''])
    .slice(-24)
    .join('\n');

const unwrap = (text: string) => text.replace(/\s+/g, ' ');

function annotatedNode(number: number, mac = getNodeMac(number)): NodeObject {
  const annotations = {
    'flannel.alpha.coreos.com/backend-data': `{"VtepMAC":"${mac}"}`,
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/public-ip': `10.1.10.${number}`,
  };
  return nodeObject(number, { annotations });
}

/** Starts a cluster whose Nodes are numbered from 11 and have leases, and returns the arguments of `add` for it. */
async function startCluster(nodes: readonly NodeObject[], bigipLease?: string) {
  const nodeLeases = listNumbers(nodes.length).map((number) => [
    leaseKey(number),
    { value: nodeLease(`10.1.10.${number}`, getNodeMac(number)), expires: true },
  ]);
  await client.fill({
    [CONFIG_KEY]: permanent(configWithRange(1, bigipLease ? 99 : 255)),
    ...Object.fromEntries(nodeLeases),
    ...(bigipLease && { [leaseKey(100)]: permanent(bigipLease) }),
  });
  const api = await startApiServer(nodes);
  onTestFinished(() => api.stop());
  return [
    ...['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--kubeconfig', api.kubeconfig('admin')],
    ...['--endpoints', etcd.endpoints.join(','), '--etcd-api', 'v3', '--settle', '1ms'],
  ];
}

describe('the remaining steps', () => {
  const STEP_PATTERN = /^\d\. (\w+ [\w']+ \w+)/gm;
  const CHECK_TUNNEL = 'On the BIG';
  const START_CIS = 'Start F5 Container';
  const RESTART_CIS = 'Restart F5 Container';
  const PINGS = ['Ping a pool', 'If that ping'];
  const PIN_MACS = "A node's next";
  const BOOT_SCRIPT = 'A boot script';
  const FIRST_STEPS = [CHECK_TUNNEL, START_CIS, ...PINGS, PIN_MACS];

  const listSteps = (text: string) => [...text.matchAll(STEP_PATTERN)].map(([, start]) => start);
  async function add(nodes: readonly NodeObject[], bigipLease?: string) {
    const args = await startCluster(nodes, bigipLease);
    const result = await runCliFast([...args, '--confirm', ETCD_PREFIX], TERMINAL);
    expect(result).toEndWith(0, { stderr: '' });
    return result.stdout;
  }

  const rebooted = annotatedNode(11, OLD_MAC);
  const notReady = {
    ...rebooted,
    status: { ...(rebooted['status'] as object), conditions: [{ type: 'Ready', status: 'False' }] },
  };

  it.each([
    ["a node's new MAC", rebooted, LEASE_VALUE, [RESTART_CIS, PIN_MACS]],
    ['the new MAC of a node that is not Ready', notReady, LEASE_VALUE, [PIN_MACS]],
    ['a changed lease', annotatedNode(11), OLD_LEASE, [CHECK_TUNNEL, ...PINGS]],
    ['both changes', rebooted, OLD_LEASE, [CHECK_TUNNEL, RESTART_CIS, ...PINGS, PIN_MACS]],
  ])('fit on the last screen after %s', async (_, node, lease, steps) => {
    expect(listSteps(getLastScreen(await add([node, annotatedNode(12)], lease)))).toEqual(steps);
  });

  it("cover a node that joins later, also after a node's new MAC", async () => {
    expect(unwrap(await add([rebooted], LEASE_VALUE))).toContain('and on each new node after it');
  });

  it('are those of the first day after first annotations', async () => {
    expect(listSteps(await add([nodeObject(11)], LEASE_VALUE))).toEqual(FIRST_STEPS);
  });

  it('are those of the first day after a new lease', async () => {
    const { stdout } = await runCliFast([...(await startCluster([annotatedNode(11)])), '--yes']);
    expect(listSteps(stdout)).toEqual([...FIRST_STEPS, BOOT_SCRIPT]);
  });

  it.each([
    ['one node has rebooted and another has joined', LEASE_VALUE],
    ['the BIG-IP is new too', undefined],
  ])('restart CIS on the last screen if %s', async (_, lease) => {
    const screen = getLastScreen(await add([rebooted, nodeObject(12)], lease));
    expect(listSteps(screen)).toContain(RESTART_CIS);
    expect(unwrap(screen)).toMatch(/annotate every Node.*may interrupt traffic.*rollout restart/);
  });

  it('restart CIS on the last screen beside a master without flanneld', async () => {
    const args = await startCluster([rebooted, nodeObject(12), nodeObject(99)]);
    await client.remove(leaseKey(13));
    const { stdout } = await runCliFast([...args, '--confirm', ETCD_PREFIX], TERMINAL);
    expect(listSteps(getLastScreen(stdout))).toContain(RESTART_CIS);
    expect(getLastScreen(stdout)).not.toContain('node-99');
  });

  it('restart a running CIS after first annotations, in four rows of the last screen', async () => {
    const screen = getLastScreen(await add([nodeObject(11), nodeObject(12)]));
    const [step = ''] = /^\d\. Start F5.*(\n .*)*/m.exec(screen) ?? [];
    expect(unwrap(step)).toMatch(
      /If CIS already publishes pods on a newly annotated Node, restart it.*annotate every.*may interrupt/,
    );
    expect(step.split('\n')).toHaveLength(4);
    expect(step).not.toContain('kubectl');
  });

  it.each([
    ['add is repeated', LEASE_VALUE],
    ['the Nodes were annotated for another BIG-IP', undefined],
  ])('do not restart CIS if %s', async (_, lease) => {
    const output = await add([annotatedNode(11)], lease);
    expect(listSteps(output)).toContain(START_CIS);
    expect(output).not.toContain('restart it');
  });

  it('are replaced by advice on standard error in a JSON run that annotates', async () => {
    const args = [...(await startCluster([nodeObject(11)])), '--yes', '-o', 'json'];
    expect(await runCliFast(args)).toEndWith(0, { stderr: ['restart CIS'] });
  });
});

describe('the plan for Nodes without annotations', () => {
  const listNodes = (count: number) => listNumbers(count).map((number) => nodeObject(number));
  const countListedNodes = (text: string) => text.match(/~ node-\d+/g)?.length ?? 0;

  it('leaves the lease on the screen at the prompt', async () => {
    const args = await startCluster(listNodes(20));
    const { screen } = await runWithPrompts(
      args,
      temporaryFolder(),
      [['Apply these changes?', `n${ENTER}`]],
      { columns: 80 },
    );
    const promptScreen = getLastScreen(screen.slice(0, screen.indexOf('these changes?')));
    expect(promptScreen).toMatch(/\+ subnets\/10.244.100.0-24.*~ 20 Nodes/s);
  });

  it('lists five Nodes, but only counts six', async () => {
    const plan = async (nodes: readonly NodeObject[]) =>
      (await runCliFast([...(await startCluster(nodes)), '--dry-run'], TERMINAL)).stdout;
    expect(countListedNodes(await plan(listNodes(5)))).toBe(5);

    const output = await plan([...listNodes(6), annotatedNode(17, OLD_MAC)]);
    expect(output).toMatch(/~ 6 Nodes .*\n {2}~ node-17 /);
    expect(output).toContain(OLD_MAC);
    expect(countListedNodes(output)).toBe(1);
  });

  it('lists every Node in a pipe and in JSON', async () => {
    const args = [...(await startCluster(listNodes(20))), '--dry-run'];
    expect(countListedNodes((await runCliFast(args)).stdout)).toBe(20);
    const { stdout } = await runCliFast([...args, '-o', 'json'], TERMINAL);
    expect(JSON.parse(stdout).changes).toHaveLength(22);
  });
});
