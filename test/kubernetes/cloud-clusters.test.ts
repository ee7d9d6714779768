import { expect, it, onTestFinished } from 'vitest';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import {
  ADJACENT_POD_IPS,
  AKS_KUBENET,
  AKS_POD_SUBNET,
  buildEksCluster,
  type CloudCluster,
  SCATTERED_POD_IPS,
} from '../support/kubernetes/cloud-clusters.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { siteFileHeader } from '../support/sites.ts';

const startBigip = useBigipSimulators();
const { startWatch } = useWatchedSites();

async function createSite({ nodes, slices }: CloudCluster, network: string) {
  const [api, bigip] = await Promise.all([startApiServer(nodes), startBigip()]);
  onTestFinished(() => api.stop());
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', slices);
  const kubeconfig = api.kubeconfig('admin');

  const renderSiteFile = (source: string) => `${siteFileHeader('cloud')}cni: pod-cidr
kubernetes: { ${source} }
network: [${network}]
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${bigip.url}", ca: "${bigip.ca}" }
`;
  const site = new BigIpSite([bigip], {
    'flannel-bigip.yaml': renderSiteFile(`kubeconfig: "${kubeconfig}"`),
    'listed.yaml': renderSiteFile('nodeList: nodes.json'),
    'nodes.json': JSON.stringify({ kind: 'List', items: [...nodes, ...slices] }),
  });

  /** Runs a command, checks its exit status, and returns its output on one line. */
  const run = async (args: readonly string[], status: number) => {
    const result = await site.run(args);
    expect.soft(result).toEndWith(status);
    return `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ');
  };
  const init = ['init', '--yes', '--without-bigip', '-f', 'new.yaml'];
  const bigipFlag = `${bigip.url},fingerprint=${bigip.fingerprint}`;
  const doctorWithoutSite = ['doctor', '--bigip', bigipFlag, '--kubeconfig', kubeconfig];
  return { site, bigip, kubeconfig, run, init, doctorWithoutSite };
}

it.each([
  ['Azure CNI Pod Subnet', AKS_POD_SUBNET, '10.241.0.0/16'],
  ['EKS custom networking in a small subnet', buildEksCluster(ADJACENT_POD_IPS), '100.64.0.0/16'],
  ['EKS custom networking in a large subnet', buildEksCluster(SCATTERED_POD_IPS), '100.64.0.0/16'],
])('every command says that the cloud routes the pods of %s', async (_, cluster, network) => {
  const { site, bigip, kubeconfig, run, init, doctorWithoutSite } = await createSite(
    cluster,
    network,
  );
  const commands: readonly (readonly [readonly string[], number])[] = [
    [[...init, '--kubeconfig', kubeconfig], 1],
    [[...init, '--node-list', 'nodes.json'], 1],
    [['diff'], 1],
    [['diff', '-f', 'listed.yaml'], 1],
    [['apply', '--yes'], 1],
    [['doctor'], 2],
    [doctorWithoutSite, 0],
  ];
  for (const [args, status] of commands) {
    const output = await run(args, status);
    expect.soft(output, args.join(' ')).toMatch(/flannel-bigip is (probably )?not needed/);
    expect.soft(output, args.join(' ')).not.toMatch(/Use NodePort|has no podCIDR/);
  }

  const watch = await startWatch(site);
  const record = await watch.untilLogged('Not writing BIG-IP routes for this cluster');
  expect(JSON.stringify(record)).toMatch(/not needed.*--pool-member-type=cluster/);
  expect(listWriteRequests(bigip).filter((request) => request.includes('net/'))).toEqual([]);
});

it('every command warns that Azure ignores the routes to AKS kubenet, and continues', async () => {
  const { site, kubeconfig, run, init, doctorWithoutSite } = await createSite(
    AKS_KUBENET,
    '10.244.0.0/16',
  );
  const expectWarning = async (args: readonly string[], status: number) => {
    const output = await run(args, status);
    // `doctor` lists a warning among its checks, and repeats it with the fix.
    const mentions = args[0] === 'doctor' ? 2 : 1;
    expect.soft(output.match(/AKS with kubenet/g), args.join(' ')).toHaveLength(mentions);
    return output;
  };

  await expectWarning([...init, '--kubeconfig', kubeconfig], 0);
  await expectWarning(['diff', '-f', 'listed.yaml'], 2);
  expect(await expectWarning(['diff'], 2)).toMatch(/0\/3 nodes routed now, 3\/3 after/);
  await expectWarning(['apply', '--yes'], 0);
  await expectWarning(['diff'], 0);
  await expectWarning(['doctor'], 0);
  await expectWarning(doctorWithoutSite, 0);
  await run(['doctor', 'bundle', 'case.tar.gz'], 0);
  await expectWarning(['doctor', '--from', 'case.tar.gz'], 0);

  const watch = await startWatch(site);
  expect(await watch.untilLogged('AKS with kubenet')).toMatchObject({ level: 'warn' });
  await watch.untilLogged('In sync with the site file');
  expect(watch.listRecords('AKS with kubenet')).toHaveLength(1);
  await watch.until('readiness', async () => (await watch.fetchReadiness()).ok);
  expect(await watch.fetchMetrics()).not.toContain('azure-route-table');
});
