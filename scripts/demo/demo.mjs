// Adds a BIG-IP to flannel's network in etcd, and then finds and repairs a broken static route. With --all, it also creates a VXLAN
// tunnel. It needs neither root nor a server: etcd is a file, and the BIG-IP and the Kubernetes API server are the simulators that the
// tests use.
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../lib/root.mjs';
import { showBrokenRoute } from './broken-route.mjs';
import { showLease } from './lease.mjs';
import { printComment } from './terminal.mjs';
import { showTunnel } from './tunnel.mjs';

const USAGE =
  'npm run demo [-- --all]: writes a flannel lease, then finds and repairs a broken route. --all also creates a VXLAN tunnel.';

const options = parseOptions();
const demoFolder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-demo-'));
// The simulators write their certificates to the same folder, so that nothing is left behind.
process.env.TMPDIR = demoFolder;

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

function createFolder(name) {
  const folder = path.join(demoFolder, name);
  mkdirSync(folder);
  return folder;
}

const servers = [];
async function trackServer(starting) {
  const server = await starting;
  servers.push(server);
  return server;
}

try {
  await showLease(createFolder('lease'));

  // A static import would fail before `npm ci`, and hide the message that says to run it.
  const simulators = await import('../../test/support/simulators.ts');
  await showBrokenRoute(createFolder('routes'), simulators, trackServer);
  if (options.all) {
    await showTunnel(createFolder('tunnel'), await trackServer(simulators.startBigIp()));
  }

  printComment('Next, run `npm install -g .`, and try the first example in README.md.');
} finally {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(demoFolder, { recursive: true, force: true });
}
