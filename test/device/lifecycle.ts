/**
 * Runs the built CLI through `diff`, `apply`, `diff` and `remove`. The site has one node, whose
 * lease is in a file, so no etcd or cluster is involved.
 */

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { buildVlanEntryPath } from '../../src/model/bigip/route-domain-vlans.ts';
import { CliError, EXIT } from '../../src/model/errors.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import { nodeLease, storeWith } from '../support/sites.ts';
import {
  type Assumption,
  confirmed,
  refuted,
  type TestContext,
  type Verdict,
} from './assumption.ts';
import {
  BIGIP_SUBNET,
  CLUSTER_CIDR,
  NODE,
  OVERLAY_SELF_IP,
  PROFILE,
  TUNNEL,
  UNDERLAY_SELF_IP,
} from './network.ts';
import { PARTITION, pathInPartition, ROUTE_DOMAIN } from './partition.ts';
import { requireShell } from './tunnel-assumptions.ts';

/** The name is the owner tag of the routes, so it must differ from every real site on the BIG-IP. */
const SITE_NAME = `test-${randomUUID().slice(0, 8)}`;
const BIGIP_NAME = 'lab';
const PATH_PREFIX = pathInPartition('');
/** The `object` of the change that saves the configuration. */
const SAVE_STEP = 'sys config';
const VLAN_LIST_ENTRY = buildVlanEntryPath(pathInPartition('test'), pathInPartition(TUNNEL));

const NETWORK_CONFIG = {
  Network: CLUSTER_CIDR,
  SubnetLen: 27,
  SubnetMin: '198.51.100.32',
  SubnetMax: '198.51.100.128',
  Backend: { Type: 'vxlan' },
};

/** Identifies the collection of a planned object by a field that only its kind has. */
const COLLECTION_BY_FIELD = {
  flooding: 'net/tunnels/vxlan',
  localAddress: 'net/tunnels/tunnel',
  vlan: 'net/self',
  network: 'net/route',
};

interface PlannedChange {
  readonly place: string;
  readonly action: string;
  readonly object: string;
  readonly after: RestObject | null;
}

interface CliRun {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export const LIFECYCLE_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'lifecycle-static-routes',
    statement: '`apply`, `diff` and `remove` work with static routes',
    test: (context) => testLifecycle(context, { mode: 'static-routes' }, {}),
  },
  // `cis: false` is not used, because it creates its routes in /Common, outside the partition.
  {
    id: 'lifecycle-vxlan',
    statement: '`apply`, `diff` and `remove` work with a VXLAN tunnel',
    // Without shell access `apply` rejects this site by design, which refutes nothing.
    prepare: requireShell,
    test: (context) =>
      testLifecycle(
        context,
        { subnet: BIGIP_SUBNET, selfIP: OVERLAY_SELF_IP, vtepMAC: 'device' },
        { tunnel: TUNNEL, profile: PROFILE },
      ),
  },
];

async function testLifecycle(
  context: TestContext,
  bigipSettings: object,
  objectNames: object,
): Promise<Verdict> {
  const { url, ca, fingerprint } = context.target.access;
  const management = {
    url,
    ...(ca && { ca }),
    ...(fingerprint && { fingerprint }),
    partition: PARTITION,
    routeDomain: ROUTE_DOMAIN,
    ...objectNames,
  };
  const site = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: SITE_NAME,
    etcd: { endpoints: ['file:store.json'] },
    network: NETWORK_CONFIG,
    bigips: [{ name: BIGIP_NAME, publicIP: UNDERLAY_SELF_IP, ...bigipSettings, management }],
  };
  const store = storeWith(
    { config: JSON.stringify(NETWORK_CONFIG) },
    { [`subnets/${NODE.subnet.replace('/', '-')}`]: nodeLease(NODE.ip, NODE.vtepMac) },
  );

  const folder = mkdtempSync(path.join(tmpdir(), 'site-'));
  try {
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), JSON.stringify(site));
    writeFileSync(path.join(folder, 'store.json'), store);
    return await runCommands(context, (...args) => runSiteCommand(context, folder, args));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function runCommands(
  { partition }: TestContext,
  run: (...args: string[]) => Promise<CliRun>,
): Promise<Verdict> {
  const plan = await run('diff', '-o', 'json');
  if (plan.code !== EXIT.found) return refutedByCommand('The first `diff`', plan);
  const objects = listCreatedObjects(requireChangesInPartition(JSON.parse(plan.stdout), 'create'));
  if (objects.length === 0) return refuted('The first `diff` planned no objects.');
  for (const { collection, name } of objects) partition.track(collection, name);

  const countExistingObjects = async () => {
    const reads = objects.map(({ collection, name }) => partition.read(collection, name));
    return (await Promise.all(reads)).filter((object) => object !== null).length;
  };

  const apply = await run('apply', '--yes');
  if (apply.code !== EXIT.done) return refutedByCommand('`apply`', apply);
  if ((await countExistingObjects()) < objects.length) {
    return refuted('Objects are missing after `apply`.');
  }

  const diff = await run('diff');
  if (diff.code !== EXIT.done) return refutedByCommand('`diff` after `apply`', diff);

  const removeArgs = ['remove', BIGIP_NAME, '--yes', '--confirm', SITE_NAME];
  const dryRun = await run(...removeArgs, '--dry-run', '-o', 'json');
  if (dryRun.code !== EXIT.done) return refutedByCommand('`remove --dry-run`', dryRun);
  requireChangesInPartition(JSON.parse(dryRun.stdout), 'delete');

  const remove = await run(...removeArgs);
  if (remove.code !== EXIT.done) return refutedByCommand('`remove`', remove);
  if ((await countExistingObjects()) > 0) return refuted('Objects are left after `remove`.');
  return confirmed();
}

/**
 * Returns a plan's changes to BIG-IP objects.
 *
 * @throws CliError if any of them has another action, or is outside the suite's partition
 */
export function requireChangesInPartition(
  plan: { readonly changes: readonly PlannedChange[] },
  expectedAction: 'create' | 'delete',
): PlannedChange[] {
  const changes = plan.changes.filter(
    ({ place, object }) => place !== 'etcd' && object !== SAVE_STEP,
  );
  const unexpected = changes.find(
    ({ action, object }) => action !== expectedAction || !object.startsWith(PATH_PREFIX),
  );
  if (unexpected === undefined) return changes;
  throw new CliError(
    `The plan was not applied, because it would ${unexpected.action} ${unexpected.object}. It may only ${expectedAction} objects in ${PATH_PREFIX}.`,
  );
}

function listCreatedObjects(changes: readonly PlannedChange[]) {
  // The tunnel's entry in the route domain needs no cleanup, because the suite deletes both objects.
  const objectChanges = changes.filter(({ object }) => object !== VLAN_LIST_ENTRY);
  return objectChanges.map(({ object, after }) => {
    const [, collection] =
      Object.entries(COLLECTION_BY_FIELD).find(([field]) => after?.[field] !== undefined) ?? [];
    if (collection) return { collection, name: object.slice(PATH_PREFIX.length) };
    throw new CliError(`The plan was not applied, because the suite could not delete ${object}.`);
  });
}

function refutedByCommand(command: string, { code, stdout, stderr }: CliRun): Verdict {
  return refuted(`${command} exited with status ${code}. Output: ${stderr.trim() || stdout}`);
}

/** Runs the CLI and waits for it to exit, also after an interrupt, so that no write follows the cleanup. */
async function runSiteCommand(
  { root, target: { access }, signal }: TestContext,
  folder: string,
  args: readonly string[],
): Promise<CliRun> {
  signal.throwIfAborted();
  const executable = path.join(root, 'bin/flannel-bigip.js');
  const child = spawn(process.execPath, [executable, ...args, `--timeout=${access.timeout}ms`], {
    cwd: folder,
    // The user's environment is not inherited, because it may select a real etcd.
    env: {
      BIGIP_USERNAME: access.user,
      BIGIP_PASSWORD: access.password,
      SSL_CERT_FILE: process.env['SSL_CERT_FILE'],
      HOME: folder,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
    // In its own process group, the CLI gets exactly one signal and finishes its current write.
    detached: true,
  });

  const stop = () => child.kill('SIGTERM');
  signal.addEventListener('abort', stop);
  const [stdout, stderr] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close'),
  ]).finally(() => signal.removeEventListener('abort', stop));
  signal.throwIfAborted();
  return { code: child.exitCode, stdout, stderr };
}
