/** Runs the built CLI through `diff`, `apply`, `diff` and `remove`. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { buildVlanEntryPath } from '../../src/core/model/bigip/route-domain-vlans.ts';
import { CliError, EXIT } from '../../src/core/model/errors.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import {
  type Assumption,
  confirmed,
  refuted,
  type TestContext,
  type Verdict,
} from './assumption.ts';
import {
  BIGIP_SUBNET,
  NODE,
  OVERLAY_SELF_IP,
  PROFILE,
  TUNNEL,
  TUNNEL_OBJECTS,
  UNDERLAY_SELF_IP,
} from './network.ts';
import { nameObject, PARTITION, pathInPartition, ROUTE_DOMAIN } from './partition.ts';
import {
  type CliRun,
  ETCD_ENDPOINT,
  NETWORK_CONFIG,
  runCliInFolder,
  withClusterFolder,
} from './run-cli.ts';
import { requireShell } from './shell.ts';

/** The name is the owner tag of the routes, so it must differ from every real site on the BIG-IP. */
const SITE_NAME = `test-${randomUUID().slice(0, 8)}`;
/** In a run, the route has the random part of the site's name in place of `RANDOM`. */
const LISTED_ROUTE_NAME = `flannel-test-RANDOM-${NODE.subnet.replace('/', '-')}-rd${ROUTE_DOMAIN}`;
const BIGIP_NAME = 'lab';
const PATH_PREFIX = pathInPartition('');
/** The `object` of the change that saves the configuration. */
const SAVE_STEP = 'sys config';
const VLAN_LIST_ENTRY = buildVlanEntryPath(pathInPartition('test'), pathInPartition(TUNNEL));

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

export const LIFECYCLE_ASSUMPTIONS: readonly Assumption[] = [
  {
    id: 'lifecycle-static-routes',
    statement: '`apply`, `diff` and `remove` work with static routes',
    creates: [nameObject('net/route', LISTED_ROUTE_NAME)],
    test: (context) => testLifecycle(context, { mode: 'static-routes' }, {}),
  },
  // `cis: false` is not used, because it creates its routes in /Common, outside the partition.
  {
    id: 'lifecycle-vxlan',
    statement: '`apply`, `diff` and `remove` work with a VXLAN tunnel',
    creates: [...TUNNEL_OBJECTS, nameObject('net/self', OVERLAY_SELF_IP)],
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
    etcd: { endpoints: [ETCD_ENDPOINT] },
    network: NETWORK_CONFIG,
    bigips: [{ name: BIGIP_NAME, publicIP: UNDERLAY_SELF_IP, ...bigipSettings, management }],
  };

  return withClusterFolder((folder) => {
    writeFileSync(path.join(folder, 'flannel-bigip.yaml'), JSON.stringify(site));
    return runCommands(context, (...args) => {
      context.log(`flannel-bigip ${args.join(' ')}`);
      return runCliInFolder(context, folder, args);
    });
  });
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
