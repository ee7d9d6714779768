import { copyFileSync } from 'node:fs';
import path from 'node:path';
import { createCommandRunner, credentialsFor, printComment } from './terminal.mjs';
import { startVirtualServer } from './virtual-server.mjs';

const SITE_NAME = 'prod';
const POD_PORT = 8080;
const FLANNEL_CONFIG = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';

const NODE_151 = describeNode(151, 23);
const NODE_152 = describeNode(152, 61);
const NODES = [NODE_151, NODE_152];

/** Each application is a Service in the namespace `shop`, whose pods run on one node. */
const WEB = { name: 'web', node: NODE_151, pods: ['10.244.23.7'] };
const CHECKOUT = { name: 'checkout', node: NODE_152, pods: ['10.244.61.8', '10.244.61.9'] };
const APPLICATIONS = [WEB, CHECKOUT];

function describeNode(number, subnetNumber) {
  const subnet = `10.244.${subnetNumber}.0/24`;
  return { number, subnetNumber, subnet, name: `node-${number}`, address: `10.1.10.${number}` };
}

/** Breaks a static route on a simulated BIG-IP, finds the fault with `doctor`, and repairs it with the commands that `doctor` prints. */
export async function showBrokenRoute(folder, simulators, trackServer) {
  const cluster = await trackServer(startCluster(simulators));
  const isAnswering = (address) => canReach(device, address);
  const device = await trackServer(simulators.startBigIp({ isAnswering }));
  for (const node of NODES) putRoute(device, node.subnet, node.address);
  runMonitors(device, simulators);
  const canServe = () => CHECKOUT.pods.some((address) => canReach(device, address));
  const { destination } = await trackServer(startVirtualServer(canServe));
  simulators.putVirtualServer(device, '/Common/web_https', { pool: '/Common/web' });
  simulators.putVirtualServer(device, '/Common/checkout_http', {
    destination,
    pool: '/Common/checkout',
  });

  copyFileSync(device.ca, path.join(folder, 'ca.pem'));
  copyFileSync(cluster.kubeconfig('admin'), path.join(folder, 'config'));
  const run = createCommandRunner(folder, credentialsFor(device));
  const bigipFlag = `--bigip ${device.url},ca=ca.pem`;
  const clusterFlag = '--kubeconfig config';

  printComment(
    'Part 2: Find out why pool members are down. A simulated BIG-IP has a static route to each',
    `node of a simulated cluster. The demo now points the route for ${NODE_152.name} at the wrong node.`,
    'doctor needs no site file, and changes nothing.',
  );
  putRoute(device, NODE_152.subnet, NODE_151.address);
  runMonitors(device, simulators);
  await run(`doctor ${bigipFlag} ${clusterFlag}`, 2);

  printComment(
    'A local server stands for the virtual server of checkout. Real requests to it fail.',
  );
  const probe = `doctor trace http://${destination}/ --probe`;
  await run(`${probe} ${bigipFlag} ${clusterFlag}`, 2, { grep: 'Request' });

  printComment(
    'Run the fix that doctor printed. init writes a site file, and apply repairs the route.',
  );
  await run(`init ${bigipFlag} --name ${SITE_NAME} ${clusterFlag} --yes`);
  console.log();
  await run(`apply ${clusterFlag} --yes`);
  runMonitors(device, simulators);

  printComment('The pool members are up again, and the same requests get an answer.');
  await run(probe);
}

async function startCluster(simulators) {
  const { leaseNode, serviceOf, sliceOf, startApiServer } = simulators;
  const cluster = await startApiServer(
    NODES.map(({ number, subnetNumber }) => leaseNode(number, subnetNumber)),
  );
  cluster.configMaps.set('kube-flannel/configmaps/kube-flannel-cfg', {
    'net-conf.json': FLANNEL_CONFIG,
  });

  const services = APPLICATIONS.map(({ name }) => serviceOf(name));
  const slices = APPLICATIONS.map(({ name, node, pods }) =>
    sliceOf(name, Object.fromEntries(pods.map((pod) => [pod, node.name]))),
  );
  cluster.lists.set(simulators.SERVICES_PATH, services);
  cluster.lists.set(simulators.ENDPOINT_SLICES_PATH, slices);
  return cluster;
}

/** Creates or replaces a route, with the name and the description that `apply` gives it. */
function putRoute(device, subnet, gateway) {
  device.put('net/route', {
    name: `flannel-${SITE_NAME}-${subnet.replace('/', '-')}`,
    network: subnet,
    gw: gateway,
    description: `flannel-bigip ${SITE_NAME}`,
  });
}

/** A node always responds. A pod responds only if the route to its subnet leads to its node. */
function canReach(device, address) {
  const subnet = address.replace(/\d+$/, '0/24');
  const node = NODES.find((candidate) => candidate.subnet === subnet);
  if (node === undefined) return NODES.some((candidate) => candidate.address === address);
  return device
    .list('net/route')
    .some(({ network, gw }) => network === subnet && gw === node.address);
}

/** Marks each pool member up or down, as a health monitor would with the current routes. */
function runMonitors(device, { putPool }) {
  for (const { name, pods } of APPLICATIONS) {
    const members = pods.map((address) => ({
      address,
      port: POD_PORT,
      state: canReach(device, address) ? 'up' : 'down',
    }));
    putPool(device, `/Common/${name}`, members);
  }
}
