import path from 'node:path';
import { type FastCliOptions, runCliFast } from '../cli/built-cli.ts';
import { type CliResult, type CliRunOptions, startCli, temporaryFolder } from '../cli/process.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader, storeWith } from '../sites.ts';
import type { BigIpSimulator } from './device.ts';

/** The MACs that the simulator assigns to new tunnels in most tests, in order. */
export const TUNNEL_MACS = ['00:0c:29:2e:db:2e', '00:0c:29:2e:db:3e', '00:0c:29:2e:db:4e'];

/** The environment of a user who has no BIG-IP account. */
export const NO_CREDENTIALS = { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' };

/** Two nodes. `number` is the last octet of the node's IP, 10.1.10.N. */
export const DEFAULT_TEST_NODES = [
  { number: 151, subnet: '10.244.23.0', mac: '5a:7d:2e:91:0c:44' },
  { number: 152, subnet: '10.244.61.0', mac: '86:a8:e1:95:5e:cf' },
] as const;

interface SiteOverrides {
  /** The value of `vtepMAC`. Defaults to `device`. */
  readonly vtepMAC?: string;
  /** Additional lines for `management`, e.g. `tunnel: x`. */
  readonly management?: readonly string[];
  readonly publicIP?: string;
  readonly selfIP?: string | null;
  readonly network?: string;
  readonly backend?: string;
}

/** Returns a site file for one or two BIG-IPs. It uses a file store in the same folder as etcd. */
export function bigipSiteYaml(
  devices: readonly BigIpSimulator[],
  overrides: SiteOverrides = {},
): string {
  const bigipLines = devices.flatMap((device, i) => renderBigipEntry(device, i, overrides));
  return `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network:
  Network: ${overrides.network ?? '10.244.0.0/16'}
  SubnetMin: 10.244.10.0
  SubnetMax: 10.244.99.0
  SubnetLen: 24
  Backend: ${overrides.backend ?? '{ Type: vxlan }'}
bigips:
${bigipLines.join('\n')}
`;
}

function renderBigipEntry(device: BigIpSimulator, i: number, overrides: SiteOverrides): string[] {
  const selfIP = overrides.selfIP === undefined ? `10.244.${100 + i}.10` : overrides.selfIP;
  return [
    `  - name: bigip-${i + 1}`,
    `    subnet: 10.244.${100 + i}.0/24`,
    `    publicIP: ${overrides.publicIP ?? `10.1.10.${245 + i}`}`,
    `    vtepMAC: ${overrides.vtepMAC ?? 'device'}`,
    ...(selfIP === null ? [] : [`    selfIP: ${selfIP}`]),
    '    management:',
    `      url: ${device.url}`,
    `      ca: ${device.ca}`,
    ...(overrides.management ?? []).map((line) => `      ${line}`),
  ];
}

/**
 * Returns the JSON of a file store with a network config, node leases and BIG-IP leases.
 *
 * @param leases the VTEP MAC of each BIG-IP, by subnet address
 */
export function bigipStoreJson(
  leases: Readonly<Record<string, string>> = {},
  nodes: readonly { number: number; subnet: string; mac: string }[] = DEFAULT_TEST_NODES,
): string {
  const nodeLeases = nodes.map(({ number, subnet, mac }) => [
    `subnets/${subnet}-24`,
    nodeLease(`10.1.10.${number}`, mac),
  ]);
  const bigipLeases = Object.entries(leases).map(([subnet, mac]) => {
    const PublicIP = `10.1.10.${145 + Number(subnet.split('.')[2])}`;
    const value = { PublicIP, BackendType: 'vxlan', BackendData: { VtepMAC: mac } };
    return [`subnets/${subnet}-24`, JSON.stringify(value)];
  });
  const keys = { config: CONFIG_VALUE, ...Object.fromEntries(bigipLeases) };
  return storeWith(keys, Object.fromEntries(nodeLeases));
}

/** A temporary folder with a site file, in which the CLI runs with the simulators' credentials. */
export class BigIpSite {
  readonly devices: readonly BigIpSimulator[];
  readonly folder: string;

  constructor(devices: readonly BigIpSimulator[], files: Readonly<Record<string, string>> = {}) {
    this.devices = devices;
    this.folder = temporaryFolder({
      'flannel-bigip.yaml': bigipSiteYaml(devices),
      'store.json': bigipStoreJson(),
      ...files,
    });
  }

  get env(): Record<string, string> {
    const { user = '', password = '' } = this.devices[0] ?? {};
    return {
      BIGIP_USERNAME: user,
      BIGIP_PASSWORD: password,
      XDG_STATE_HOME: path.join(this.folder, 'state'),
    };
  }

  run(args: readonly string[], options: FastCliOptions = {}): Promise<CliResult> {
    return runCliFast(args, this.options(options));
  }

  start(args: readonly string[], options: CliRunOptions = {}) {
    return startCli(args, this.options(options));
  }

  private options(options: FastCliOptions): FastCliOptions {
    return { cwd: this.folder, ...options, env: { ...this.env, ...options.env } };
  }
}

/** Returns whether a request changes a BIG-IP. Logins, tokens and bash commands do not count. */
export function isWriteRequest(request: { method: string; path: string }): boolean {
  return request.method !== 'GET' && !/authn|authz|util\/bash/.test(request.path);
}

/** Lists the write requests that a BIG-IP received. */
export function listWriteRequests(device: BigIpSimulator): string[] {
  return device.requests
    .filter(isWriteRequest)
    .map(({ method, path: requestPath }) => `${method} ${requestPath.replace('/mgmt/tm/', '')}`);
}
