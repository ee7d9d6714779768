import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type RunningWatch, startWatch } from '../support/cli/watch.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { freePorts } from '../support/network/ports.ts';
import { siteFileHeader } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
let api: ApiServer;
let site: BigIpSite;
let watch: RunningWatch;
let readinessUrl: string;

beforeEach(async () => {
  api = await startApiServer([leaseNode(151, 23), leaseNode(152, 61)]);
  const device = await startDevice();
  site = new BigIpSite([device], {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    publicIP: 10.1.10.245
    subnet: 10.244.100.0/24
    selfIP: 10.244.100.1
    management: { url: "${device.url}", ca: "${device.ca}" }
`,
  });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  const [port] = await freePorts(1);
  readinessUrl = `http://127.0.0.1:${port}/readyz`;
  watch = startWatch(['watch', '--listen', `127.0.0.1:${port}`], {
    cwd: site.folder,
    env: site.env,
  });
  await untilReady();
});

afterEach(async () => {
  await watch.stop();
  await api.stop();
});

function untilReady() {
  return watch.clock.advanceUntil(
    '/readyz to return 200',
    async () => (await fetch(readinessUrl)).ok,
  );
}

function untilNotReady(reason: string) {
  return watch.clock.advanceUntil(`/readyz to return 503 with "${reason}"`, async () => {
    const response = await fetch(readinessUrl);
    return response.status === 503 && (await response.text()).includes(reason);
  });
}

it('reports in flannel_bigip_ready that the site file is invalid, until it is fixed', async () => {
  const readGauge = async () => {
    const metrics = await (await fetch(new URL('/metrics', readinessUrl))).text();
    return /^flannel_bigip_ready (.*)$/m.exec(metrics)?.[1];
  };
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  const validText = readFileSync(file, 'utf8');
  expect(await readGauge()).toBe('1');

  writeFileSync(file, 'bigips: [');
  watch.sendSignal('SIGHUP');
  await untilNotReady('Reconciliation is suspended');
  expect(await readGauge()).toBe('0');

  writeFileSync(file, validText);
  watch.sendSignal('SIGHUP');
  await untilReady();
  expect(await readGauge()).toBe('1');
});

it('becomes ready again after apply has moved the BIG-IP to its new subnet', async () => {
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  writeFileSync(`${file}.new`, readFileSync(file, 'utf8').replaceAll('10.244.100.', '10.244.101.'));
  renameSync(`${file}.new`, file);
  await untilNotReady("The BIG-IP's Node needs a different pod subnet");

  expect(await site.run(['apply', '--replace', '--yes', '--confirm', 'site-b'])).toEndWith(0);

  await untilReady();
  expect(api.store.get('bigip-1')).toMatchObject({ spec: { podCIDR: '10.244.101.0/24' } });
});

it('becomes ready again after apply has recreated a Node that was deleted repeatedly', async () => {
  const countRestores = () =>
    watch.stderr().split(' action=create object=bigip-1 cause=deleted').length - 1;
  for (const expectedRestores of [1, 2, 3]) {
    api.store.remove('bigip-1');
    await waitUntil('the Node to be restored', () => countRestores() === expectedRestores);
  }
  api.store.remove('bigip-1');
  await untilNotReady('The Node was deleted three times');

  expect(await site.run(['apply', '--yes'])).toEndWith(0);

  await untilReady();
  expect(countRestores()).toBe(3);
});
