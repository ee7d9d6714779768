/**
 * Records the GET requests of `doctor --bigip`. The command runs against a simulator, because some
 * requests are sent only to an HA pair, or only if the device has a SNAT pool, a custom monitor, an LTM policy or an iRule of CIS. The simulator
 * gets the same test objects as the lab BIG-IP, so the recorded URLs are valid on both.
 */
import { CliError, EXIT } from '../../src/core/model/errors.ts';
import { putPolicy } from '../support/bigip/applications.ts';
import type { TestContext } from './assumption.ts';
import { SuiteClient } from './client.ts';
import {
  createOverlay,
  createUnderlay,
  inRouteDomain,
  NODE,
  OVERLAY_OBJECTS,
  TUNNEL,
} from './network.ts';
import { nameObject, PARTITION, ROUTE_DOMAIN, TestPartition } from './partition.ts';
import { ETCD_ENDPOINT, runCliInFolder, withClusterFolder } from './run-cli.ts';
import { withSimulator } from './simulator.ts';

/** Without a shell, `doctor` sends the additional requests that it needs with a read-only role. */
const SIMULATOR_OPTIONS = { peer: 'bigip-2.example.com', disableBash: true };

export const DIAGNOSED_OBJECTS = [
  ...OVERLAY_OBJECTS,
  nameObject('ltm/node', 'pod'),
  nameObject('ltm/pool', 'web'),
];

/** Creates a tunnel and a pool, whose details `doctor` reads with separate requests. */
export async function createDiagnosedObjects(context: TestContext): Promise<void> {
  const { partition } = context;
  const address = inRouteDomain(NODE.podIp);
  await createOverlay(context);
  await partition.create('ltm/node', 'pod', { address });
  const members = [{ name: 'pod:80', partition: PARTITION, address }];
  await partition.create('ltm/pool', 'web', { members });
}

/** Returns each distinct URL, with its query. */
export function recordDoctorRequests(labContext: TestContext): Promise<string[]> {
  return withSimulator(
    labContext.target.access.clock,
    SIMULATOR_OPTIONS,
    async (target, simulator) => {
      const client = new SuiteClient(target.access);
      const partition = new TestPartition(client, labContext.signal);
      const context = { ...labContext, target, client, partition };
      try {
        await client.open();
        await partition.setUp();
        await createUnderlay(partition);
        await createDiagnosedObjects(context);
      } finally {
        await client.close();
      }
      const sourceAddressTranslation = { type: 'snat', pool: '/Common/snat' };
      const rules = ['/Common/web_443_tls_irule'];
      simulator.put('ltm/virtual', { name: 'web', rules, sourceAddressTranslation });
      simulator.put('ltm/pool', { name: 'monitored', monitor: '/Common/custom' });
      putPolicy(simulator, '/Common/web', [`/${PARTITION}/web`]);

      const setupRequestCount = simulator.requests.length;
      await runDoctor(context);
      const reads = simulator.requests
        .slice(setupRequestCount)
        .filter(({ method }) => method === 'GET');
      return [...new Set(reads.map(({ url }) => url))];
    },
  );
}

async function runDoctor(context: TestContext): Promise<void> {
  const { url, ca } = context.target.access;
  const bigip = `${url},ca=${ca},partition=${PARTITION},routeDomain=${ROUTE_DOMAIN},tunnel=${TUNNEL}`;
  // The checks of the local host are left out, because they could send packets from it.
  const args = ['doctor', '--bigip', bigip, '--endpoints', ETCD_ENDPOINT, '--only', 'bigip,etcd'];
  const { code, stderr } = await withClusterFolder((folder) =>
    runCliInFolder(context, folder, args),
  );
  if (code === EXIT.done || code === EXIT.found) return;
  throw new CliError(`\`doctor\` exited with status ${code} on the simulator. ${stderr}`);
}
