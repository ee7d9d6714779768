/** Builds a flannel cluster with a CIS, and BIG-IPs with correct routes. Node N has the address 10.1.10.N and the subnet 10.244.N.0/24. */
import { onTestFinished } from 'vitest';
import { type BigIpSimulator, startBigIp } from '../bigip/device.ts';
import type { BigIpOptions } from '../bigip/types.ts';
import { ExistingSetup, serveFlannelCluster } from '../existing-setup.ts';
import { leaseNode } from '../kubernetes/nodes.ts';
import { serviceOf } from '../kubernetes/services.ts';
import { sliceOf } from '../kubernetes/slices.ts';

const NODE_NUMBERS = [11, 12, 13];

interface SceneOptions {
  /** The options of each BIG-IP. */
  readonly units?: readonly BigIpOptions[];
  readonly notReadyNodes?: readonly number[];
  readonly cisReplicas?: number;
  readonly cisArgs?: readonly string[];
}

interface ServiceOptions {
  readonly clusterIP?: string;
  readonly externalIPs?: string[];
  readonly nodePort?: number;
  readonly isLocal?: boolean;
  readonly targetPorts?: readonly number[];
  /** The conditions of all pods. By default, a pod is ready, or terminating if its address ends with `.99`. */
  readonly conditions?: Readonly<Record<string, { ready: boolean; terminating?: boolean }>>;
}

export type Scene = Awaited<ReturnType<typeof createScene>>;

export async function createScene(options: SceneOptions = {}) {
  const { units = [{}], notReadyNodes = [] } = options;
  const devices = await Promise.all(units.map(startRoutedUnit));
  const device = devices[0] as BigIpSimulator;
  const nodes = NODE_NUMBERS.map((number) => {
    const node = leaseNode(number, number);
    const status = notReadyNodes.includes(number) ? 'Unknown' : 'True';
    const conditions = [{ type: 'Ready', status }];
    return { ...node, status: { ...(node['status'] as object), conditions } };
  });
  const api = await serveFlannelCluster(nodes);
  api.lists.set('/api/v1/services', []);
  api.addObjects([buildCis(device.url, options)]);
  const setup = new ExistingSetup(devices, ['--kubeconfig', api.kubeconfig('admin')]);

  return {
    device,
    devices,
    api,
    setup,
    /** Adds a Service in the namespace `shop`, with pods at these addresses. */
    addService(name: string, podIPs: readonly string[], service: ServiceOptions = {}) {
      api.addObjects(buildServiceWithPods(name, podIPs, service));
    },
    /** Runs `doctor`, or one of its subcommands. The text has no line breaks. */
    async run(...args: string[]) {
      const { code, stdout, stderr } = await setup.doctor(args);
      return { code, text: `${stdout}${stderr}`.replace(/\s+/g, ' ') };
    },
    async readVerdict() {
      const { code, stdout } = await setup.doctor(['-o', 'json']);
      return { code, ...JSON.parse(stdout).verdict };
    },
  };
}

async function startRoutedUnit(options: BigIpOptions): Promise<BigIpSimulator> {
  const device = await startBigIp(options);
  onTestFinished(() => device.stop());
  for (const number of NODE_NUMBERS) {
    const route = { network: `10.244.${number}.0/24`, gw: `10.1.10.${number}` };
    device.put('net/route', { name: `node-${number}`, ...route });
  }
  return device;
}

function buildCis(url: string, { cisReplicas = 1, cisArgs = [] }: SceneOptions) {
  const args = [
    `--bigip-url=${url}`,
    '--bigip-partition=k8s',
    '--pool-member-type=cluster',
    '--custom-resource-mode=true',
    ...cisArgs,
  ];
  const labels = { app: 'cis' };
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args }];
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'cis', namespace: 'kube-system' },
    spec: {
      replicas: cisReplicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
    status: { observedGeneration: 1, availableReplicas: cisReplicas },
  };
}

function buildServiceWithPods(
  name: string,
  podIPs: readonly string[],
  { nodePort, isLocal, targetPorts = [8080], conditions = {}, ...addresses }: ServiceOptions,
) {
  const ports = targetPorts.map((targetPort, index) => ({
    name: `port-${index}`,
    protocol: 'TCP',
    port: 80 + index,
    targetPort,
    ...(nodePort && { nodePort }),
  }));
  const service = serviceOf(name, {
    ports,
    ...addresses,
    selector: { app: name },
    ...(nodePort && { type: 'NodePort', externalTrafficPolicy: isLocal ? 'Local' : 'Cluster' }),
  });
  const slice = sliceOf(
    name,
    Object.fromEntries(podIPs.map((ip) => [ip, `node-${ip.split('.')[2]}`])),
  );
  const endpoints = slice.endpoints.map((endpoint) => ({
    ...endpoint,
    conditions: conditions[endpoint.addresses[0] ?? ''] ?? endpoint.conditions,
  }));
  const slicePorts = ports.map((port) => ({ name: port.name, port: port.targetPort }));
  return [service, { ...slice, endpoints, ports: slicePorts }];
}
