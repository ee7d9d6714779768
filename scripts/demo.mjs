// Demonstrates both jobs of flannel-bigip: a lease for a BIG-IP in flannel's etcd, and static routes. With --all, it also
// creates a VXLAN tunnel on a BIG-IP. It needs neither root nor a server: etcd is a file, and the BIG-IP and the Kubernetes
// API server are the simulators that the tests use.
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs, styleText } from 'node:util';
import { root } from './root.mjs';

const USAGE =
  'npm run demo [-- --all]: a flannel lease in etcd, then static routes. --all also creates a VXLAN tunnel.';

const NODES = [
  { number: 151, subnet: '10.244.23.0-24', mac: '5a:7d:2e:91:0c:44' },
  { number: 152, subnet: '10.244.61.0-24', mac: '86:a8:e1:95:5e:cf' },
];

const options = parseOptions();
const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-demo-'));
// The simulators write their certificates to the same folder, so that nothing is left behind.
process.env.TMPDIR = folder;
const useColour = process.stdout.isTTY && !process.env.NO_COLOR;
const paint = (style, text) => (useColour ? styleText(style, text) : text);

/** Parses the arguments. Exits after --help, after a usage error, or if the project is not built. */
function parseOptions() {
  const exit = (status, message) => {
    (status === 0 ? console.log : console.error)(message);
    process.exit(status);
  };
  let flags;
  try {
    flags = parseArgs({ options: { all: { type: 'boolean' }, help: { type: 'boolean' } } }).values;
  } catch (error) {
    exit(64, `${error.message.split('. ')[0]}. ${USAGE}`);
  }
  if (flags.help) exit(0, USAGE);

  const requiredFiles = ['dist/start.js', 'node_modules/esbuild'];
  const isBuilt = requiredFiles.every((file) => existsSync(path.join(root, file)));
  if (!isBuilt) exit(1, 'flannel-bigip has not been built yet. Run `npm ci` first.');
  return flags;
}

/** Writes a file store with two running nodes, and an allocation range that includes every subnet. */
function writeStore(name) {
  const expires = new Date(Date.now() + 23 * 3600 * 1000).toISOString();
  const prefix = '/coreos.com/network';
  const leases = NODES.map(({ number, subnet, mac }, index) => [
    `${prefix}/subnets/${subnet}`,
    {
      value: JSON.stringify({
        PublicIP: `10.1.10.${number}`,
        BackendType: 'vxlan',
        BackendData: { VtepMAC: mac },
      }),
      revision: index + 2,
      expires,
    },
  ]);
  const config = '{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }';
  const store = {
    flannelBigipStore: 1,
    revision: NODES.length + 1,
    keys: {
      [`${prefix}/config`]: { value: config, revision: 1 },
      ...Object.fromEntries(leases),
    },
  };
  writeFileSync(path.join(folder, name), JSON.stringify(store, null, 2));
}

const hideFolder = (text) => text.replaceAll(`${folder}/`, '');

function printComment(text) {
  console.log(`\n${paint('dim', `# ${text}`)}`);
}

/** Prints a command as a user would type it, runs it, and checks its exit status. */
async function runCommand(args, expectedStatus, env) {
  console.log(paint('bold', `$ flannel-bigip ${args.join(' ')}\n`));
  const child = spawn(process.execPath, [path.join(root, 'bin/flannel-bigip.js'), ...args], {
    cwd: folder,
    env: {
      PATH: process.env.PATH,
      LC_ALL: 'C.UTF-8',
      XDG_STATE_HOME: folder,
      ...(useColour ? { FORCE_COLOR: '1' } : {}),
      ...env,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
  }
  const status = await new Promise((resolve) => child.once('close', resolve));
  process.stdout.write(hideFolder(output));
  if (status !== expectedStatus) {
    throw new Error(`The command exited with status ${status} instead of ${expectedStatus}.`);
  }
}

async function loadSimulators() {
  // A static import would fail before `npm ci`, and hide the message that says to run it.
  const { importTypeScript } = await import('./bundle-typescript.mjs');
  return importTypeScript('test/support/simulators.ts');
}

/**
 * Writes and prints a site file, which is one of the examples without its comments and with some text replaced.
 *
 * @returns a function that explains and runs a command for this site
 */
function createSite({ example, name, replacements, env = {} }) {
  let text = readFileSync(path.join(root, 'examples', example), 'utf8');
  text = text.replace(/^(?:#.*)?\n| +#.*/gm, '');
  for (const [pattern, replacement] of replacements) text = text.replace(pattern, replacement);
  writeFileSync(path.join(folder, name), text);
  console.log(paint('bold', `$ cat ${name}\n`));
  console.log(hideFolder(text).trimEnd());

  return (explanation, expectedStatus, ...args) => {
    printComment(explanation);
    return runCommand([...args, '-f', name], expectedStatus, env);
  };
}

const credentialsFor = ({ user, password }) => ({ BIGIP_USERNAME: user, BIGIP_PASSWORD: password });
const managementLine = ({ url, ca }) => `management: { url: "${url}", ca: "${ca}" }`;
const podAddressIn = (subnet) => subnet.replace('0-24', '7');

async function showLease() {
  printComment(
    'VXLAN mode: add a BIG-IP to a flannel network on etcd. Here, a file replaces etcd.',
  );
  writeStore('store.json');
  const step = createSite({
    example: 'invalid/range-includes-bigip.yaml',
    name: 'flannel.yaml',
    replacements: [[/^name: .*/m, 'name: site-a\netcd: { endpoints: ["file:store.json"] }']],
  });
  await step("validate rejects a range that includes the BIG-IP's subnet.", 3, 'validate');
  await step('--fix corrects the range.', 0, 'validate', '--fix');
  await step('apply writes the network config and a lease without TTL.', 0, 'apply', '--yes');
  await step("list shows the BIG-IP's lease next to those of the nodes.", 0, 'list');
}

async function showStaticRoutes(device, cluster) {
  printComment('Static routes: here, the BIG-IP and the cluster are simulated.');
  const step = createSite({
    example: 'kubernetes.yaml',
    name: 'routes.yaml',
    replacements: [
      ['reader.conf', `"${cluster.kubeconfig('admin')}"`],
      [/management: .*/, managementLine(device)],
    ],
    env: credentialsFor(device),
  });
  await step('apply adds one route for each node.', 0, 'apply', '--yes');

  const members = NODES.map(({ subnet }) => ({
    address: podAddressIn(subnet),
    port: 80,
    state: 'up',
  }));
  device.put('ltm/pool', { name: 'web', monitor: '/Common/http', members });
  await step(
    'Once the pods are in a pool, doctor checks that they respond to the BIG-IP.',
    0,
    'doctor',
    '--only',
    'bigip-1',
  );
}

async function showTunnel(device) {
  printComment("With access to the BIG-IP's REST API, apply also creates the VXLAN tunnel.");
  writeStore('tunnel-store.json');
  const step = createSite({
    example: 'site.yaml',
    name: 'tunnel.yaml',
    replacements: [
      ['http://127.0.0.1:2379', '"file:tunnel-store.json"'],
      [/vtepMAC: .*/, 'vtepMAC: device\n    cis: false'],
      [/$/, `    ${managementLine(device)}\n`],
    ],
    env: credentialsFor(device),
  });
  await step('apply creates the tunnel first, since the lease needs its MAC.', 0, 'apply', '--yes');
  await step('diff finds no drift, and exits with status 0.', 0, 'diff');
}

const servers = [];
async function trackServer(starting) {
  const server = await starting;
  servers.push(server);
  return server;
}

try {
  await showLease();

  const { ENDPOINT_SLICES_PATH, leaseNode, sliceOf, startApiServer, startBigIp } =
    await loadSimulators();
  // Nodes always respond to pings. Pods respond once the BIG-IP has routes.
  const isAnswering = (address) =>
    address.startsWith('10.1.10.') || device.list('net/route').length > 0;
  const device = await trackServer(startBigIp({ isAnswering }));
  const nodes = NODES.map(({ number, subnet }) => leaseNode(number, Number(subnet.split('.')[2])));
  const cluster = await trackServer(startApiServer(nodes));
  const pods = NODES.map(({ number, subnet }) => [podAddressIn(subnet), `node-${number}`]);
  cluster.lists.set(ENDPOINT_SLICES_PATH, [sliceOf('web', Object.fromEntries(pods))]);
  await showStaticRoutes(device, cluster);

  if (options.all) await showTunnel(await trackServer(startBigIp()));

  printComment('Next, install flannel-bigip and create a site file for your own cluster:');
  console.log(paint('bold', 'npm i -g . && flannel-bigip init'));
} finally {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(folder, { recursive: true, force: true });
}
