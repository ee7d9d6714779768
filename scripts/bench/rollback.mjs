// Measures how the time to roll back an adoption grows with the number of routes. To run only this benchmark:
//   npm run build && node scripts/bench/bench.mjs rollback
// It times `restore --dry-run`, which reads the BIG-IP and plans every write. Timing the writes would measure the simulator.
import { execFile } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { startBigIp } from '../../test/support/bigip/device.ts';
import { nodeLease, storeWith } from '../../test/support/sites.ts';

const RUNS = 3;
const DESCRIPTION = 'flannel-bigip bench';

function createNode(index) {
  const [high, low] = [index >> 8, index & 255];
  const macSuffix = [high, low].map((byte) => byte.toString(16).padStart(2, '0')).join(':');
  return {
    name: `node-${index}`,
    prefix: `10.${high + 1}.${low}`,
    gateway: `172.16.${high + 1}.${low}`,
    mac: `02:00:00:00:${macSuffix}`,
  };
}

function createOwnRoute({ gateway }, network) {
  const object = `/Common/flannel-bench-${network.replace('/', '-')}`;
  return { object, values: { network, gateway, description: DESCRIPTION } };
}

/** Returns the backup entries that `apply --adopt` stores for the manually created route to a node. */
function listAdoptionChanges(node) {
  const network = `${node.prefix}.0/24`;
  const manualValues = { network, gateway: node.gateway, description: null };
  const temporaryRoutes = [0, 128].map((host) => createOwnRoute(node, `${node.prefix}.${host}/25`));
  const creation = ({ object, values }) => ({
    object,
    target: 'route',
    before: null,
    after: values,
  });
  const deletion = ({ object, values }) => ({
    object,
    target: 'route',
    before: values,
    after: null,
  });
  return [
    ...temporaryRoutes.map(creation),
    deletion({ object: `/Common/${node.name}`, values: manualValues }),
    creation(createOwnRoute(node, network)),
    ...temporaryRoutes.map(deletion),
  ];
}

/** Writes the site file, the leases and the backup of a completed adoption. */
function writeInputFiles(folder, device, nodes) {
  const network = { Network: '10.0.0.0/8', SubnetLen: 24, Backend: { Type: 'vxlan' } };
  const management = { url: device.url, ca: device.ca };
  const site = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'bench',
    etcd: { endpoints: ['file:store.json'] },
    network,
    bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '172.16.255.245', management }],
  };
  const leases = nodes.map((node) => [
    `subnets/${node.prefix}.0-24`,
    nodeLease(node.gateway, node.mac),
  ]);
  const backup = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'ReplacedObjects',
    createdAt: new Date().toISOString(),
    place: 'bigip-1',
    at: device.url,
    objects: nodes.flatMap(listAdoptionChanges),
  };
  const store = storeWith({ config: JSON.stringify(network) }, Object.fromEntries(leases));
  writeFileSync(path.join(folder, 'flannel-bigip.yaml'), JSON.stringify(site));
  writeFileSync(path.join(folder, 'store.json'), store);
  writeFileSync(path.join(folder, 'backup.json'), JSON.stringify(backup));
}

/** Returns the duration of one run in milliseconds. @throws if the plan does not restore the route to `lastNode` */
async function timeRollback([command, ...program], folder, device, lastNode) {
  const args = [...program, 'restore', 'backup.json', '--dry-run', '-o', 'json'];
  const env = {
    ...process.env,
    BIGIP_USERNAME: device.user,
    BIGIP_PASSWORD: device.password,
    XDG_STATE_HOME: path.join(folder, 'state'),
  };
  const startTime = performance.now();
  const { stdout } = await promisify(execFile)(command, args, {
    cwd: folder,
    env,
    maxBuffer: 2 ** 28,
  });
  const duration = performance.now() - startTime;
  if (!stdout.includes(`"/Common/${lastNode.name}"`)) {
    throw new Error(`The rollback does not restore every route: ${stdout.slice(0, 2000)}`);
  }
  return duration;
}

/** Returns the shortest time, in milliseconds, in which the rollback of `routeCount` adopted routes is planned. */
export async function benchRollback(commandLine, parentFolder, routeCount) {
  const folder = mkdtempSync(path.join(parentFolder, 'rollback-'));
  const nodes = Array.from({ length: routeCount }, (_, index) => createNode(index));
  const device = await startBigIp({ underlay: '172.16.255.245/16' });
  try {
    for (const node of nodes) {
      const { object, values } = createOwnRoute(node, `${node.prefix}.0/24`);
      const { gateway: gw, ...fields } = values;
      device.put('net/route', { name: path.posix.basename(object), gw, ...fields });
    }
    writeInputFiles(folder, device, nodes);

    const durations = [];
    for (let run = 0; run < RUNS; run++) {
      durations.push(await timeRollback(commandLine, folder, device, nodes.at(-1)));
    }
    return Math.min(...durations);
  } finally {
    await device.stop();
  }
}
