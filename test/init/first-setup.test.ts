// A new user runs the wizard in a terminal of 80 columns, with a real etcd and a real API server, and continues with `apply`.

import { appendFileSync, existsSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { clusterKeys, NODE_LEASES } from '../add/keys.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { BACKEND_DATA } from '../lab/kubernetes/node-lease.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DOWN,
  ENTER,
  type PromptResponse,
  runWithPrompts,
} from '../support/cli/prompts.ts';
import { listSteps, unwrap } from '../support/cli/remaining-steps.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';

const NODES = '/api/v1/nodes';

const START_FLANNELD =
  /^If etcd has lost its keys, .* Start flanneld on the nodes, or restart it where it runs\..* run `flannel-bigip apply.* again\./;
const PASTE =
  /and paste them into tmsh \(ssh is optional\): ssh \S+ "tmsh -q list .*" \| flannel-bigip diff --tmsh/;
const SET_KUBECONFIG = /kubernetes\.kubeconfig in the site file.*: flannel-bigip apply/;
const START_CIS = /^Start F5 .*--pool-member-type=cluster and --flannel-name=\/Common\/fl-tunnel\b/;
const START_CIS_WITH_EXAMPLE = /^Start F5 .*cluster .*as in --flannel-name=\/Common\/fl-tunnel\b/;
const CIS_NEEDS =
  'It needs permission to list pods, AS3 for CIS 2, and a partition that no other cluster uses, because it replaces that whole partition.';
const RESTART_CIS = /If CIS already publishes pods on a newly annotated Node, restart it\. Before/;
const PING_MEMBER_IN_TMSH = /^Ping a pool member .*`tmsh run util ping -c 3 POD-IP`\.$/;
const PIN =
  /each new node after it has joined, before it gets pods: flannel-bigip node service install flannel-bigip node pin-mac$/;
const BOOT_SCRIPT = /^A boot script/;

interface WizardPath {
  readonly hasCis: boolean;
  readonly hasAccount?: boolean;
  readonly typesKubeconfig?: boolean;
  readonly isEtcdEmpty?: boolean;
  /** Otherwise a variable has the endpoints, and the printed commands repeat them, which takes more rows. */
  readonly typesEndpoints?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

const MANUAL_BIGIP: readonly PromptResponse[] = [
  ['management address', ENTER],
  ['BIG-IP 1: mode:', ENTER],
  ['BIG-IP 1: name:', ENTER],
  ['underlay self IP', `10.1.10.245${ENTER}`],
  ['VTEP MAC', `00:0c:29:2e:db:2e${ENTER}`],
];

function listResponses({ hasCis, hasAccount, isEtcdEmpty }: WizardPath, kubeconfig: string) {
  const responses: (PromptResponse | false | undefined)[] = [
    isEtcdEmpty && ["flannel's key prefix in etcd:", ENTER],
    ['Site name:', ENTER],
    isEtcdEmpty && ['Cluster CIDR', ENTER],
    ...(hasAccount ? [['BIG-IP 1: name:', ENTER] as const] : MANUAL_BIGIP),
    ['pod subnet to reserve:', ENTER],
    ['overlay self IP on the tunnel:', ENTER],
    ['Does F5 Container Ingress Services (CIS)', hasCis ? ENTER : DOWN + ENTER],
    hasCis && ['Path of the kubeconfig', kubeconfig + ENTER],
    !hasAccount && ['Add another BIG-IP?', ENTER],
    ACCEPT_RANGE,
    ['Write flannel-bigip.yaml?', ENTER],
    ['Continue with apply?', `y${ENTER}`],
    ['Apply these changes?', `y${ENTER}`],
  ];
  return responses.filter((response) => typeof response === 'object');
}

/** Counts the rows from the heading of the steps to the end. A line of more than 80 characters takes several rows. */
const countEndingRows = (screen: string) =>
  screen
    .slice(screen.indexOf('Remaining steps:'))
    .trimEnd()
    .split(/\r?\n/)
    .flatMap((line) => line.match(/.{1,80}/g) ?? ['']).length;

describe("the wizard's first apply", requirePrograms('kube-apiserver'), () => {
  const kubernetesEtcd = useEtcd();
  const etcd = useEtcd();
  const client = createEtcdTestClient(etcd, 'v3');
  const startBigip = useBigipSimulators();
  let cluster: LabCluster;

  beforeAll(async () => {
    cluster = await createRealCluster(kubernetesEtcd);
    await cluster.serve();
  });
  afterAll(() => cluster.stop());
  beforeEach(async () => {
    await cluster.must('admin', 'DELETE', NODES);
    for (const number of [151, 152]) await cluster.must('admin', 'POST', NODES, nodeObject(number));
  });

  const countAnnotatedNodes = async () =>
    (await cluster.nodes()).filter(({ metadata }) => metadata.annotations?.[BACKEND_DATA]).length;

  async function runWizard(wizardPath: WizardPath) {
    const { hasAccount, typesEndpoints, typesKubeconfig, isEtcdEmpty } = wizardPath;
    await client.fill(isEtcdEmpty ? {} : clusterKeys());
    const device = hasAccount ? await startBigip({ macDelay: 0 }) : null;
    const env = {
      ...(!typesEndpoints && { ETCDCTL_ENDPOINTS: etcd.endpoints.join() }),
      ...(device && { BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password }),
      ...wizardPath.env,
    };
    const args = ['init', ...(device ? [`--bigip=${device.url},ca=${device.ca},mode=vxlan`] : [])];
    const cwd = temporaryFolder();
    const responses = listResponses(wizardPath, typesKubeconfig ? cluster.kubeconfig('admin') : '');
    if (typesEndpoints) responses.unshift(['etcd endpoints:', etcd.endpoints.join() + ENTER]);
    const { code, screen } = await runWithPrompts(args, cwd, responses, { columns: 80, env });

    expect(code).toBe(0);
    const ending = screen.slice(screen.indexOf('Applied and verified'));
    expect(ending).not.toMatch(/Next:|does not notice|A reboot gives/);
    expect(ending).toMatch(/To roll back, run:\s+flannel-bigip restore [^\n]+\s*$/);
    // The shell's prompt takes the last row.
    expect(countEndingRows(ending)).toBeLessThan(24);

    const apply = async () =>
      expect(await runCliFast(['apply', '--yes'], { cwd, env })).toEndWith(0);
    return { screen: unwrap(screen), steps: listSteps(ending), cwd, apply };
  }

  const matching = (...patterns: RegExp[]) => patterns.map((step) => expect.stringMatching(step));

  it('leads to annotated Nodes after Enter at the prompt for the kubeconfig', async () => {
    const { screen, steps, cwd, apply } = await runWizard({ hasCis: true });
    expect(steps).toEqual(
      matching(
        PASTE,
        SET_KUBECONFIG,
        START_CIS_WITH_EXAMPLE,
        PING_MEMBER_IN_TMSH,
        PIN,
        BOOT_SCRIPT,
      ),
    );
    expect(steps[2]).toContain(CIS_NEEDS);
    expect(screen).toMatch(/CIS reaches no pod until the Nodes are annotated.*Path of the kubec/);
    expect(screen).toMatch(/warning: Node annotations.* CIS reaches no pod until the Nodes are/);
    expect(screen).not.toContain('kubectl uses');

    const section = `kubernetes: { kubeconfig: ${cluster.kubeconfig('admin')} }\n`;
    appendFileSync(path.join(cwd, 'flannel-bigip.yaml'), section);
    await apply();
    expect(await countAnnotatedNodes()).toBe(2);
  });

  it("names kubectl's kubeconfig at the prompt, but does not use it after Enter", async () => {
    const kubeconfig = cluster.kubeconfig('admin');
    const { screen, steps } = await runWizard({ hasCis: true, env: { KUBECONFIG: kubeconfig } });
    expect(screen).toContain(`kubectl uses ${kubeconfig}, with the context test.`);
    expect(steps[1]).toMatch(SET_KUBECONFIG);
    expect(await countAnnotatedNodes()).toBe(0);
  });

  it('says to start CIS after a typed kubeconfig', async () => {
    const { steps } = await runWizard({ hasCis: true, typesKubeconfig: true });
    expect(steps).toEqual(
      matching(PASTE, START_CIS_WITH_EXAMPLE, PING_MEMBER_IN_TMSH, PIN, BOOT_SCRIPT),
    );
    expect(steps[1]).toContain(CIS_NEEDS);
    expect(steps[1]).toMatch(RESTART_CIS);
    expect(await countAnnotatedNodes()).toBe(2);
  });

  it("names the tunnel's real path, and doctor ping, with an account", async () => {
    const { steps } = await runWizard({ hasCis: true, hasAccount: true, typesKubeconfig: true });
    const ping = /^Ping a pool member [^`]*: flannel-bigip doctor ping POD-IP/;
    expect(steps).toEqual(matching(START_CIS, ping, PIN, BOOT_SCRIPT));
    expect(steps[0]).toMatch(RESTART_CIS);
  });

  it('starts with flanneld if etcd was empty', async () => {
    const { steps, apply } = await runWizard({
      hasCis: true,
      typesKubeconfig: true,
      typesEndpoints: true,
      isEtcdEmpty: true,
    });
    expect(steps).toEqual(
      matching(START_FLANNELD, PASTE, START_CIS_WITH_EXAMPLE, PING_MEMBER_IN_TMSH, PIN),
    );

    for (const [key, { value }] of Object.entries(NODE_LEASES)) await client.put(key, value, 3600);
    await apply();
    expect(await countAnnotatedNodes()).toBe(2);
  });

  it('names the guide for the watch service without CIS', async () => {
    const { steps } = await runWizard({ hasCis: false, hasAccount: true });
    const ping = /^Ping a pod [^`]*: flannel-bigip doctor ping POD-IP/;
    const watch = /watch` as a service.*guides\/watch\.md#run-watch-with-systemd$/;
    expect(steps).toEqual(matching(ping, watch, BOOT_SCRIPT));
    expect(existsSync(fileURLToPath(steps[1]?.split(' ').at(-1) ?? ''))).toBe(true);
  });

  it('says to pin the MACs, and to pipe the configuration, without CIS and an account', async () => {
    const { steps } = await runWizard({ hasCis: false });
    const ping = /^Ping a pod .*`tmsh run util ping -c 3 POD-IP`\.$/;
    const pin =
      /on each node: flannel-bigip node service install --no-annotate flannel-bigip node pin-mac$/;
    const repeat =
      /^When a node joins, pin its MAC\..* again, as above, and paste them into tmsh\.$/;
    expect(steps).toEqual(matching(PASTE, ping, pin, repeat, BOOT_SCRIPT));
    expect(steps[0]).toContain('tmsh -q list net arp');
  });
});
