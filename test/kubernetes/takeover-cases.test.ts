/** Manually created VXLAN setups from test/data/cases, in which the Node of a BIG-IP is wrong or only looks wrong. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BACKEND_DATA, PUBLIC_IP } from '../../src/core/flannel/annotations.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import type { ApiServer } from '../support/kubernetes/api-server.ts';
import { serveCaseCluster } from '../support/kubernetes/case-cluster.ts';

const startDevice = useBigipSimulators();

/**
 * Starts a BIG-IP with a tunnel, the entries that CIS writes for the nodes n1 to n3, and a pool that is down.
 *
 * @param pods the addresses of the pool's pods on n2 and n3
 */
async function startTunnelDevice(
  localAddress: string,
  address: string,
  pods: readonly string[],
  options: BigIpOptions,
) {
  const nodeNetwork = localAddress.replace(/\d+$/, '');
  const formatNodeMac = (node: number) => `7e:21:40:5a:00:0${node}`;
  const device = await startDevice({
    underlay: `${localAddress}/24`,
    macDelay: 0,
    isAnswering: (destination) => destination.startsWith(nodeNetwork),
    ...options,
  });
  configureVxlanManually(device, {
    localAddress,
    address,
    allowService: 'all',
    records: Object.fromEntries(
      [1, 2, 3].map((node) => [formatNodeMac(node), `${nodeNetwork}2${node}`]),
    ),
    arp: Object.fromEntries(pods.map((pod, index) => [pod, formatNodeMac(index + 2)])),
  });
  const members = pods.map((pod) => ({ name: `${pod}:8080`, address: pod, state: 'down' }));
  device.put('ltm/pool', { name: 'web_8080_shop', monitor: '/Common/tcp', members });
  return device;
}

async function serveCase(name: string, devices: readonly BigIpSimulator[]) {
  const api = await serveCaseCluster(name, devices[0]?.url ?? '');
  // The simulated tunnel has another name than the one in the file.
  for (const { spec } of api.deployments) {
    const [cis] = spec?.template.spec?.containers ?? [];
    if (cis?.args) cis.args = cis.args.map((arg) => arg.replace(/overlay$/, 'fl-tunnel'));
  }
  const setup = new ExistingSetup(devices, ['--kubeconfig', api.kubeconfig('admin')]);
  const init = async () =>
    expect(await setup.run(['init', '--yes', '--name', 'site-a', ...setup.flags])).toEndWith(0);
  const listWrites = () =>
    devices.flatMap(listWriteRequests).filter((request) => !request.includes('util/ping'));
  return { api, setup, init, listWrites };
}

function annotateBigipNode({ store }: ApiServer, annotations: Record<string, string>): void {
  const node = store.get('adc1');
  const metadata = {
    ...node.metadata,
    annotations: { ...node.metadata.annotations, ...annotations },
  };
  store.update({ ...node, metadata });
}

describe('bigip-mac-drift', () => {
  const OLD_MAC = '02:55:10:aa:01:07';
  const NEW_MAC = '02:55:10:aa:01:99';
  async function startCase(options: BigIpOptions = {}) {
    const pods = ['10.244.2.10', '10.244.3.10'];
    const device = await startTunnelDevice('10.62.1.5', '10.244.250.254/16', pods, {
      macs: [NEW_MAC],
      ...options,
    });
    return serveCase('bigip-mac-drift', [device]);
  }

  it('doctor names both MACs, and its fix changes only the annotation', async () => {
    const { api, setup, init, listWrites } = await startCase();
    expect(await setup.doctor()).toEndWith(2, {
      stdout: [
        'First failure: nodes-annotations',
        `expected: backend-data {"VtepMAC":"${NEW_MAC}"}\n  found:    backend-data {"VtepMAC":"${OLD_MAC}"}`,
        'No traffic is interrupted.',
      ],
    });

    await init();
    expect(await setup.run(['apply', '--yes'])).toEndWith(0, {
      stdout: ['Applied and verified: 1 change.'],
    });
    expect(api.store.get('adc1').metadata.annotations?.[BACKEND_DATA]).toContain(NEW_MAC);
    expect(listWrites()).toEqual([]);
  });

  it('doctor suspects the MAC, and not checksum offload, if the account may not read the MAC', async () => {
    const result = await (await startCase({ role: 'manager' })).setup.doctor();
    expect(result).toEndWith(2, {
      stdout: ['tmsh show net tunnels tunnel /Common/fl-tunnel all-properties'],
    });
    expect(result.stdout).not.toContain('checksum');
  });

  it("accepts the tunnel's MAC in flannel's own spelling", async () => {
    const { api, setup, init } = await startCase();
    annotateBigipNode(api, { [BACKEND_DATA]: `{"VNI":1,"VtepMAC":"${NEW_MAC}"}` });
    expect((await setup.diagnose()).find('nodes-annotations')?.status).toBe('pass');

    await init();
    expect(await setup.run(['diff'])).toEndWith(0, { stdout: ['3/3 nodes'] });
  });

  it('doctor prints the expected and the found value of every mismatch', async () => {
    const { api, setup, init } = await startCase();
    await init();
    const siteFile = setup.readFile('flannel-bigip.yaml').replace('name: bigip-1', 'name: adc1');
    const writeSiteFile = (text: string) =>
      writeFileSync(path.join(setup.folder, 'flannel-bigip.yaml'), text);
    annotateBigipNode(api, { [PUBLIC_IP]: '10.62.1.9' });
    const expected = `backend-data {"VtepMAC":"${NEW_MAC}"}, public-ip 10.62.1.5\n`;
    const found = `backend-data {"VtepMAC":"${OLD_MAC}"}, public-ip 10.62.1.9\n`;

    writeSiteFile(siteFile);
    expect(await setup.run(['doctor', '--only', 'nodes,bigip'])).toEndWith(2, {
      stdout: [`expected: ${expected}`, `found:    ${found}`],
    });

    writeSiteFile(siteFile.replace('name: adc1', '$&\n    subnet: 10.244.250.0/23'));
    expect(await setup.run(['doctor', '--only', 'nodes,bigip'])).toEndWith(2, {
      stdout: [
        `expected: podCIDR 10.244.250.0/23, ${expected}`,
        `found:    podCIDR 10.244.250.0/24, ${found}`,
      ],
    });
  });
});

describe('pair-stale-podcidr', () => {
  async function startCase() {
    const pods = ['10.230.66.10', '10.230.67.10'];
    const devices = await Promise.all([
      startTunnelDevice('10.65.1.5', '10.230.120.1/18', pods, { macs: ['00:0c:29:2e:db:2e'] }),
      startTunnelDevice('10.65.1.6', '10.230.121.1/18', pods, {
        macs: ['00:0c:29:2e:dc:2e'],
        hostname: 'bigip-2.example.com',
      }),
    ]);
    return serveCase('pair-stale-podcidr', devices);
  }

  it('doctor blames the podCIDRs, and does not vouch for the self IPs', async () => {
    const report = await (await startCase()).setup.diagnose();
    expect(report.failures.slice(0, 2).map(({ message }) => message)).toEqual([
      expect.stringMatching(
        /10\.244\.50\.0\/24 is outside the pod network 10\.230\.64\.0\/18.* Node adc1/,
      ),
      expect.stringMatching(
        /10\.244\.51\.0\/24 is outside the pod network 10\.230\.64\.0\/18.* Node adc2/,
      ),
    ]);
    expect(report.find('bigip-self-ip')?.status).toBe('skip');
  });

  it('apply writes nothing, and its fix gives the Nodes the subnets of the self IPs', async () => {
    const { api, setup, init, listWrites } = await startCase();
    await init();
    expect(await setup.run(['apply', '--confirm', 'site-a'])).toEndWith(1, {
      stdout: ['adc1', 'adc2'].map(
        (node) => new RegExp(`kubectl --kubeconfig \\S+ --context test delete node ${node}`),
      ),
    });

    api.store.remove('adc1');
    api.store.remove('adc2');
    expect(await setup.run(['apply', '--yes'])).toEndWith(0);
    expect(['bigip-1', 'bigip-2'].map((name) => api.store.get(name)['spec'])).toMatchObject([
      { podCIDR: '10.230.120.0/24' },
      { podCIDR: '10.230.121.0/24' },
    ]);
    expect(listWrites()).toEqual([]);
  });
});
