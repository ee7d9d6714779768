/** A site with one simulated BIG-IP, whose leases are in a real etcd and whose Nodes are on a fake API server. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach } from 'vitest';
import { BigIpSite } from '../bigip/site.ts';
import { useBigipSimulators } from '../bigip/use-simulators.ts';
import { type ApiServer, startApiServer } from '../kubernetes/api-server.ts';
import { nodeObject } from '../kubernetes/nodes.ts';
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease, siteFileHeader } from '../sites.ts';
import type { Etcd } from './server.ts';
import type { Keyspace } from './test-client.ts';

export const CONFIG_KEY = `${ETCD_PREFIX}/config`;
export const formatLeaseKey = (subnet: number) => `${ETCD_PREFIX}/subnets/10.244.${subnet}.0-24`;
export const BIGIP_LEASE_KEY = formatLeaseKey(100);

/**
 * Returns the network config and the leases of some nodes.
 *
 * @param hostBySubnet for each subnet 10.244.N.0/24, the last octet of its node's IP
 * @param macPrefix the fifth byte of the nodes' VTEP MACs
 */
export function buildFlannelKeys(hostBySubnet: Record<number, number>, macPrefix = '00'): Keyspace {
  const leases = Object.entries(hostBySubnet).map(([subnet, host]) => {
    const value = nodeLease(`10.1.10.${host}`, `5a:7d:2e:91:${macPrefix}:${host.toString(16)}`);
    return [formatLeaseKey(Number(subnet)), { value, expires: true }];
  });
  return { [CONFIG_KEY]: { value: CONFIG_VALUE, expires: false }, ...Object.fromEntries(leases) };
}

/** Returns etcd's cluster ID as flannel-bigip prints it. */
export function readClusterId(etcd: Etcd): string {
  const status = etcd.etcdctl(3, 'endpoint', 'status', '-w', 'fields');
  return BigInt(/"ClusterID" : (\d+)/.exec(status)?.[1] ?? '').toString(16);
}

interface EtcdSiteSettings {
  readonly etcd: Pick<Etcd, 'endpoints'>;
  readonly api?: 'auto' | 'v2' | 'v3';
  readonly clusterId?: string | undefined;
  readonly mode?: 'vxlan' | 'static-routes';
  /** Whether CIS writes the tunnel's entries. The default is true. */
  readonly cis?: boolean;
  readonly vni?: number;
  /** The last octets of the Nodes' IPs. Without them, the site has no kubeconfig. */
  readonly nodes?: readonly number[];
}

/** Returns a function that creates a site. Its simulator and API server are stopped after each test. */
export function useEtcdSites() {
  const startDevice = useBigipSimulators();
  const servers: ApiServer[] = [];
  afterEach(async () => {
    await Promise.all(servers.splice(0).map((server) => server.stop()));
  });

  return async (initialSettings: EtcdSiteSettings) => {
    const device = await startDevice();
    const nodes = initialSettings.nodes?.map((host) => nodeObject(host));
    const server = nodes && (await startApiServer(nodes));
    if (server) servers.push(server);
    const site = new BigIpSite([device]);

    /** Writes the site file with the initial settings and the given changes. */
    const editSiteFile = (changes: Partial<EtcdSiteSettings>) => {
      const settings = { ...initialSettings, ...changes };
      const { etcd, api = 'v3', clusterId, mode = 'vxlan', cis = true, vni } = settings;
      const network = JSON.parse(CONFIG_VALUE);
      const tunnel = { subnet: '10.244.100.0/24', selfIP: '10.244.100.10', vtepMAC: 'device', cis };
      const bigip = {
        name: 'bigip-1',
        publicIP: '10.1.10.245',
        ...(mode === 'vxlan' ? tunnel : { mode }),
        management: { url: device.url, ca: device.ca },
      };
      const sections = {
        clusterId,
        etcd: { endpoints: etcd.endpoints, api },
        kubernetes: server && { kubeconfig: server.kubeconfig('admin') },
        network: { ...network, Backend: { ...network.Backend, VNI: vni } },
        bigips: [bigip],
      };
      const lines = Object.entries(sections)
        .filter(([, value]) => value !== undefined)
        .map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`);
      const text = `${siteFileHeader('site-a')}${lines.join('')}`;
      writeFileSync(path.join(site.folder, 'flannel-bigip.yaml'), text);
    };
    editSiteFile({});

    /** Runs a command, and returns its output in one line, so that line breaks do not matter. */
    const run = async (...args: string[]) => {
      const result = await site.run(args);
      return { ...result, output: `${result.stdout} ${result.stderr}`.replace(/\s+/g, ' ') };
    };
    return { site, device, server, run, editSiteFile };
  };
}
