import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const startBigip = useBigipSimulators();

/** Returns a Node that flanneld has annotated, with the pod subnet 10.244.N.0/24. */
function buildNode(number: number, internalIP: string, publicIP: string) {
  const annotations = {
    'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
    'flannel.alpha.coreos.com/backend-type': 'vxlan',
    'flannel.alpha.coreos.com/backend-data': `{"VNI":1,"VtepMAC":"6a:00:00:00:00:0${number}"}`,
    'flannel.alpha.coreos.com/public-ip': publicIP,
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: `node-${number}`, annotations },
    spec: { podCIDR: `10.244.${number}.0/24` },
    status: {
      addresses: [{ type: 'InternalIP', address: internalIP }],
      conditions: [{ type: 'Ready', status: 'True' }],
    },
  };
}

/** Runs `init` for a BIG-IP in 10.1.10.0/24 and two nodes with these InternalIPs. */
async function initSite(internalIPs: readonly string[]) {
  const bigip = await startBigip();
  const items = internalIPs.map((address, i) => buildNode(i + 1, address, `10.1.10.2${i + 1}`));
  const nodeList = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  const site = new BigIpSite([bigip], { 'nodes.json': nodeList });
  const init = (...flags: string[]) =>
    site.run([
      ...['init', '--yes', '--force', '--network', '10.244.0.0/16', ...flags],
      ...['--node-list', 'nodes.json', '--bigip', `${bigip.url},fingerprint=${bigip.fingerprint}`],
    ]);
  expect(await init('--name', 'site-a')).toEndWith(0);
  return { site, init };
}

it.each([
  ['one InternalIP is in a pod subnet', ['10.1.10.21', '10.244.2.1']],
  ['all Nodes report the same NAT address', ['10.0.2.15', '10.0.2.15']],
])("init chooses static routes through flannel's public IPs if %s", async (_, internalIPs) => {
  const { site } = await initSite(internalIPs);
  const { bigips } = parse(readFileSync(path.join(site.folder, 'flannel-bigip.yaml'), 'utf8'));
  expect(bigips).toMatchObject([{ mode: 'static-routes', publicIP: '10.1.10.245' }]);
  const { stdout } = await site.run(['diff']);
  expect(stdout).toMatch(/10\.244\.2\.0\/24 +via 10\.1\.10\.22/);
  expect(stdout).toContain('2/2 after apply');
});

it("init recognizes the site's routes through flannel's public IPs", async () => {
  const { site, init } = await initSite(['10.0.2.15', '10.0.2.15']);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  expect((await init()).stderr).toContain('owned by a site named site-a');
});
