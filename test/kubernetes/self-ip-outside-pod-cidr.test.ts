// With leases in Kubernetes and no BIG-IP account, only `selfIP` shows that a BIG-IP's Node has returned with another subnet.
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { allocatePodCidrs } from '../support/kubernetes/controller-manager.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { siteFileHeader } from '../support/sites.ts';

const FILE = 'flannel-bigip.yaml';
const MAC = '00:0c:29:2e:db:2e';
const BACKEND_DATA = 'flannel.alpha.coreos.com/backend-data';
const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';
const BIGIP = { name: 'bigip-1', publicIP: '10.1.10.245', vtepMAC: MAC };
const POD_CIDR = '10.244.99.0/24';
const SELF_IP = '10.244.98.1';
const ERROR = `selfIP ${SELF_IP} is outside the podCIDR ${POD_CIDR}`;

const startDevice = useBigipSimulators();
let api: ApiServer;
let site: BigIpSite;
afterEach(() => api.stop());
const startWatch = useWatch();

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  allocatePodCidrs(api.store, POD_CIDR, '10.244.97.0/24');
  site = new BigIpSite([]);
  writeSiteFile(BIGIP);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
});

function writeSiteFile(...bigips: object[]): void {
  const file = path.join(site.folder, FILE);
  writeFileSync(
    `${file}.new`,
    `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips: ${JSON.stringify(bigips)}
`,
  );
  renameSync(`${file}.new`, file);
}

const getPodCidr = (node = api.store.get('bigip-1')) =>
  (node['spec'] as { podCIDR?: string }).podCIDR;

/** Returns whether flanneld sends the replies for a self IP to the BIG-IP's tunnel. It uses no code of the product. */
function doRepliesReach(selfIP: string): boolean {
  const node = api.store
    .all()
    .find((other) => getPodCidr(other) === selfIP.replace(/\d+$/, '0/24'));
  const annotations = node?.metadata.annotations ?? {};
  return annotations[PUBLIC_IP] === BIGIP.publicIP && `${annotations[BACKEND_DATA]}`.includes(MAC);
}

function overwriteMac(): void {
  const node = api.store.get('bigip-1');
  const annotations = {
    ...node.metadata.annotations,
    [BACKEND_DATA]: '{"VtepMAC":"00:0c:29:00:00:01"}',
  };
  api.store.update({ ...node, metadata: { ...node.metadata, annotations } });
}

/** Runs the two commands with which an output says to recreate the Node. */
async function runPrintedCommands(output: string): Promise<void> {
  const steps = /To recreate the Node, run `(.*?)`, and then `(.*?)`/;
  const [, ...commands] = steps.exec(output.replace(/\s+/g, ' ')) ?? [];
  expect(commands).toHaveLength(2);
  for (const command of commands) {
    const deletedNode = /^kubectl .*delete node (\S+)/.exec(command)?.[1];
    if (deletedNode) api.store.remove(deletedNode);
    else expect(await site.run([...command.split(' ').slice(1), '--yes'])).toEndWith(0);
  }
}

async function startWatchWithProbe() {
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const { clock } = startWatch(['watch', '--listen', address], { cwd: site.folder, env: site.env });
  const probe = () => fetch(`http://${address}/readyz`).catch(() => null);
  const hasError = async () => {
    const response = await probe();
    return response?.status === 503 && (await response.text()).includes(ERROR);
  };
  return {
    clock,
    hasError,
    untilReady: () => clock.advanceUntil('readiness', async () => (await probe())?.ok === true),
    untilError: () => clock.advanceUntil('the error on /readyz', hasError),
  };
}

describe("a selfIP in a free subnet outside the Node's podCIDR", () => {
  beforeEach(() => writeSiteFile({ ...BIGIP, selfIP: SELF_IP }));

  it.each([
    [['diff'], 2],
    [['apply', '--yes'], 1],
  ])('fails %j, and keeps the Node', async (args, status) => {
    expect(await site.run(args)).toEndWith(status, { stdout: [ERROR, '[self-ip-undeclared]'] });
    expect(getPodCidr()).toBe(POD_CIDR);
  });

  it('fails doctor', async () => {
    const result = await site.run(['doctor', '--only', 'nodes', '-o', 'json']);
    expect(result).toEndWith(2);
    expect(JSON.parse(result.stdout).checks).toContainEqual(
      expect.objectContaining({ id: 'nodes-annotations', status: 'fail' }),
    );
  });

  it.each([[['diff']], [['apply', '--yes']], [['doctor', '--only', 'nodes']]])(
    'gets its replies again after the steps that %j prints',
    async (args) => {
      expect(doRepliesReach(SELF_IP)).toBe(false);
      await runPrintedCommands((await site.run(args)).stdout);
      expect(doRepliesReach(SELF_IP)).toBe(true);
      expect(await site.run(['diff'])).toEndWith(0);
    },
  );

  it('is only a warning if another BIG-IP has its selfIP in the same subnet', async () => {
    const peer = { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: '00:0c:29:2e:db:3e' };
    writeSiteFile(BIGIP, peer);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    writeSiteFile({ ...BIGIP, selfIP: SELF_IP }, { ...peer, selfIP: '10.244.98.2' });

    const result = await site.run(['diff']);
    expect(result).toEndWith(0, { stdout: ['[self-ip-undeclared]'] });
    expect(result.stdout).not.toContain('kubectl delete');
  });

  it('names a manually created Node in those steps', async () => {
    const node = api.store.get('bigip-1');
    api.store.remove('bigip-1');
    api.store.create({ ...node, metadata: { ...node.metadata, name: 'f5' } });
    await runPrintedCommands((await site.run(['diff'])).stdout);
    expect(doRepliesReach(SELF_IP)).toBe(true);
  });

  it('keeps watch unready until the Node is deleted, which watch then recreates', async () => {
    const watch = await startWatchWithProbe();
    await watch.untilError();
    api.store.remove('bigip-1');
    await watch.untilReady();
    expect(doRepliesReach(SELF_IP)).toBe(true);
  });

  it('is no error once selfIP is corrected', async () => {
    const watch = await startWatchWithProbe();
    await watch.untilError();
    writeSiteFile({ ...BIGIP, selfIP: '10.244.99.1' });
    await watch.untilReady();
    expect(await site.run(['diff'])).toEndWith(0);
    expect(getPodCidr()).toBe(POD_CIDR);
  });

  it('keeps watch unready while the Nodes of a large cluster change', async () => {
    const createNode = (index: number) =>
      api.store.create({ metadata: { name: `worker-${index}` }, spec: { podCIDR: '' } });
    for (let index = 0; index < 250; index++) createNode(index);
    const watch = await startWatchWithProbe();
    await watch.untilError();

    createNode(250);
    for (let probes = 0; probes < 50; probes++) expect(await watch.hasError()).toBe(true);
  });

  it("does not keep apply from repairing the Node's MAC, or from creating another Node", async () => {
    const peer = { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: '00:0c:29:2e:db:3e' };
    writeSiteFile({ ...BIGIP, selfIP: SELF_IP }, peer);
    overwriteMac();
    expect(await site.run(['apply', '--confirm', 'site-b'])).toEndWith(1, { stdout: [ERROR] });
    expect(doRepliesReach('10.244.99.1')).toBe(true);
    expect(getPodCidr(api.store.get('bigip-2'))).toBe('10.244.97.0/24');
  });

  it("does not keep watch from repairing the Node's MAC", async () => {
    const watch = await startWatchWithProbe();
    await watch.untilError();
    overwriteMac();
    await watch.clock.advanceUntil('the repair', () => doRepliesReach('10.244.99.1'));
    await watch.untilError();
    expect(getPodCidr()).toBe(POD_CIDR);
  });
});

describe("a selfIP outside the Node's podCIDR stays a warning", () => {
  const WARNING = { stdout: ['needs a new self IP'] };

  it.each([
    ["in a node's subnet", '10.244.23.9'],
    ['outside the network', '10.9.0.1'],
    ['at an address that no new Node could use', '10.244.98.255'],
  ])('if it is %s', async (_, selfIP) => {
    writeSiteFile({ ...BIGIP, selfIP });
    const result = await site.run(['diff']);
    expect(result).toEndWith(0, WARNING);
    expect(result.stdout).not.toContain('delete node');
    await (await startWatchWithProbe()).untilReady();
  });

  it('if another BIG-IP of the site file has its subnet', async () => {
    const peer = { name: 'bigip-2', publicIP: '10.1.10.246', vtepMAC: '00:0c:29:2e:db:3e' };
    writeSiteFile({ ...BIGIP, selfIP: SELF_IP }, { ...peer, subnet: '10.244.98.0/24' });
    expect(await site.run(['apply', '--yes'])).toEndWith(0, WARNING);
  });

  it("if diff --tmsh prints a self IP in the Node's subnet", async () => {
    writeSiteFile({ ...BIGIP, selfIP: SELF_IP });
    const result = await site.run(['diff', '--tmsh']);
    expect(result).toEndWith(2, { stdout: [...WARNING.stdout, 'create net self 10.244.99.1 '] });
    expect(result.stdout).not.toContain('delete node');
  });

  it('if the entry has an account', async () => {
    const device = await startDevice();
    const management = { url: device.url, ca: device.ca };
    writeSiteFile({ ...BIGIP, selfIP: SELF_IP, management });
    const env = { BIGIP_USERNAME: device.user, BIGIP_PASSWORD: device.password };
    expect(await site.run(['apply', '--yes'], { env })).toEndWith(0, WARNING);
    expect(device.list('net/self')).toContainEqual(
      expect.objectContaining({ address: '10.244.99.1/16' }),
    );
  });
});
