import { afterEach, expect, it } from 'vitest';
import { buildFlannelAnnotations } from '../../src/core/flannel/annotations.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const device = useBigipSimulators();
let api: ApiServer;
afterEach(() => api.stop());

/** What `doctor` prints about FDB records that CIS has not written, to a user of the API server. */
async function diagnoseFdbAs(
  user: string,
  flags = ['--wait', '30s'],
  hasSiteFile = true,
): Promise<{ fix: string[]; advice: string }> {
  const bigip = await device();
  configureVxlanManually(bigip, { records: { '02:00:00:00:00:09': '10.1.10.151' } });
  const nodes = DEFAULT_TEST_NODES.map(({ number, mac }) =>
    nodeObject(number, { annotations: buildFlannelAnnotations(`10.1.10.${number}`, mac) }),
  );
  api = await startApiServer(nodes);
  api.deployments.push(
    deployment(
      'f5',
      'cis-a',
      'registry.connect.redhat.com/f5networks/cntr-ingress-svcs',
      '/Common/fl-tunnel',
    ),
    deployment('kube-system', 'cis-b', 'f5networks/k8s-bigip-ctlr:2.16.1', 'other-tunnel'),
  );
  const store = bigipStoreJson({ '10.244.100.0': TUNNEL_MACS[0] ?? '' });
  const args = ['--kubeconfig', api.kubeconfig(user), '-o', 'json', ...flags];
  const options = { clock: new FastForwardClock() };
  const { stdout } = hasSiteFile
    ? await new BigIpSite([bigip], { 'store.json': store }).run(['doctor', ...args], options)
    : await new ExistingSetup([bigip], undefined, store).doctor(args, options);
  const { checks } = JSON.parse(stdout);
  return checks.find(({ id }: { id: string }) => id === 'bigip-fdb');
}

function deployment(namespace: string, name: string, image: string, tunnel: string) {
  const args = ['--bigip-partition=k8s', '--pool-member-type=cluster', `--flannel-name=${tunnel}`];
  const template = { spec: { containers: [{ name: 'cis', image, args }] } };
  return { metadata: { namespace, name }, spec: { selector: {}, template } };
}

it.each([[[]], [['--wait', '5s']]])(
  'first suggests waiting for CIS with the flags %j',
  async (flags) => {
    const { fix } = await diagnoseFdbAs('admin', flags);
    expect(fix).toEqual([
      expect.stringMatching(/^flannel-bigip doctor --wait 1m --kubeconfig \S+$/),
    ]);
  },
);

it('counts the whole wait without a site file, although the site is derived again meanwhile', async () => {
  const { fix } = await diagnoseFdbAs('admin', ['--wait', '1m'], false);
  expect(fix).toEqual([expect.stringContaining('rollout restart deployment/cis-a')]);
});

it('suggests restarting the CIS that manages the tunnel, in any namespace and with either image', async () => {
  const { fix } = await diagnoseFdbAs('admin');
  expect(fix).toEqual([
    expect.stringMatching(/^kubectl --kubeconfig \S+ -n f5 rollout restart deployment\/cis-a$/),
  ]);
});

it('reports that no CIS manages the tunnel if the account can read only kube-system', async () => {
  const { fix, advice } = await diagnoseFdbAs('helper');
  expect(fix).toEqual([]);
  expect(advice).toContain(
    'Run CIS with --flannel-name=/Common/fl-tunnel. This BIG-IP needs that flag, but no CIS Deployment has it.',
  );
});

it('prints the command that finds CIS if Deployments cannot be read', async () => {
  const { fix, advice } = await diagnoseFdbAs('reader');
  expect(fix).toEqual([]);
  expect(advice).toMatch(
    /kubectl --kubeconfig \S+ get deployments -A -o wide \| grep -E 'k8s-bigip-ctlr\|cntr-ingress-svcs'/,
  );
});
