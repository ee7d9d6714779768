/** Tests what plans and `doctor` say about a change of the tunnel's UDP port. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const WARNING = '[tunnel-interrupted]';
const OTHER_PORT = '{ Type: vxlan, Port: 4789 }';

const writeSiteFile = ({ folder }: BigIpSite, text: string) =>
  writeFileSync(path.join(folder, 'flannel-bigip.yaml'), text);

const putProfile = (device: BigIpSimulator, name: string, port: number) =>
  device.put('net/tunnels/vxlan', { name, partition: 'Common', port, floodingType: 'none' });

async function createAppliedSite() {
  const device = await startDevice();
  const site = new BigIpSite([device]);
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  return { device, site };
}

/** Returns the impact that `doctor` states for `apply`, as the fix of the tunnel. */
async function readImpact(site: BigIpSite): Promise<string> {
  const { checks } = JSON.parse((await site.run(['doctor', '-o', 'json'])).stdout);
  const check = checks.find(
    ({ id, fix }: { id: string; fix: string[] }) =>
      id === 'bigip-tunnel' && fix.includes('flannel-bigip apply'),
  );
  return check.interrupts;
}

it('names the interruption in the impact of apply, if flannel has no ConfigMap', async () => {
  let doesTunnelWork = false;
  const device = await startDevice({ isAnswering: async () => doesTunnelWork });
  const api = await startApiServer([leaseNode(151, 23)]);
  onTestFinished(() => api.stop());
  const renderSite = (backend: string) => `${siteFileHeader('prod')}subnetManager: kubernetes
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16, Backend: ${backend} }
bigips:
  - name: bigip-1
    publicIP: 10.1.10.245
    subnet: 10.244.100.0/24
    selfIP: 10.244.100.1
    cis: false
    management: { url: "${device.url}", ca: "${device.ca}" }
`;
  const site = new BigIpSite([device], { 'flannel-bigip.yaml': renderSite(OTHER_PORT) });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  writeSiteFile(site, renderSite('{ Type: vxlan }'));
  const keepPort = 'set network.Backend.Port to 4789';
  expect((await site.run(['doctor'])).stdout).not.toContain(keepPort);

  doesTunnelWork = true;
  expect((await site.run(['doctor'])).stdout).toContain(keepPort);
  expect(await readImpact(site)).toContain('would change from UDP port 4789 to 8472');
  expect((await site.run(['apply', '--yes'])).stdout).toContain(WARNING);
});

it('names no interruption if apply would reject the port', async () => {
  const { device, site } = await createAppliedSite();
  const text = bigipSiteYaml([device], { backend: OTHER_PORT });
  writeSiteFile(site, text.replace('etcd: {', 'etcd: { manageConfig: false,'));

  expect(await readImpact(site)).not.toContain('UDP port');
  expect((await site.run(['apply', '--yes'])).stdout).not.toContain(WARNING);
});

it('does not warn if the tunnel gets the port of the config in etcd back', async () => {
  const { device, site } = await createAppliedSite();
  putProfile(device, 'fl-vxlan', 4789);

  expect(await readImpact(site)).toBe('nothing');
  const repair = await site.run(['apply', '--yes']);
  expect(repair).toEndWith(0, { stdout: ['4789 -> 8472'] });
  expect(repair.stdout).not.toContain(WARNING);
});

describe('a site file that names another profile, whose port is 4789', () => {
  async function createSite() {
    const { device, site } = await createAppliedSite();
    putProfile(device, 'other', 4789);
    const edit = { backend: OTHER_PORT, management: ['profile: other'] };
    writeSiteFile(site, bigipSiteYaml([device], edit));
    const newNode = { number: 153, subnet: '10.244.77.0', mac: '9e:11:42:7b:30:d5' };
    const store = bigipStoreJson({}, [...DEFAULT_TEST_NODES, newNode]);
    writeFileSync(path.join(site.folder, 'store.json'), store);
    return site;
  }

  it('gets no warning while the tunnel keeps its profile', async () => {
    const result = await (await createSite()).run(['diff']);
    expect(result).toEndWith(2, { stdout: ['must be recreated'] });
    expect(result.stdout).not.toContain(WARNING);
  });

  it('gets a warning about the port if the tunnel is replaced', async () => {
    const { stdout } = await (await createSite()).run(['apply', '--replace', '--dry-run']);
    expect(stdout).toContain('from UDP port 8472 to 4789');
  });
});
