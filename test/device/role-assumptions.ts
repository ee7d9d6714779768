/** Assumptions about what other roles than Administrator can see and do. Each test uses a temporary account. */
import { DeviceError, isDeniedToRole } from '../../src/providers/bigip/errors.ts';
import { getCollectionItems } from '../../src/providers/bigip/objects.ts';
import type { RestObject } from '../../src/providers/bigip/reply.ts';
import {
  ONBOARDING_INFO_URL,
  PARTITIONS_URL,
  POOLS_URL,
  poolMembersUrl,
  TM_URL,
} from '../../src/providers/bigip/urls.ts';
import {
  ACCOUNT_PASSWORD,
  AUDITOR,
  COMMON_GUEST,
  GUEST,
  nameAccount,
  RESOURCE_ADMIN,
  type TestAccount,
} from './accounts.ts';
import {
  type Assumption,
  confirmed,
  confirmedIf,
  notTestable,
  refuted,
  type TestContext,
  type Verdict,
} from './assumption.ts';
import { describeRequestFailure, SuiteClient } from './client.ts';
import {
  createDiagnosedObjects,
  DIAGNOSED_OBJECTS,
  recordDoctorRequests,
} from './doctor-requests.ts';
import { OVERLAY_OBJECTS } from './network.ts';
import { nameObject, PARTITION, pathInPartition, USERS_URL } from './partition.ts';
import { saveConfiguration } from './save-assumption.ts';
import { createOverlayWithMac, hasMacInTunnelStats } from './tunnel-assumptions.ts';

/** A new account may take a moment to reach the REST service. A login is tried only once, to avoid a lockout. */
const ACCOUNT_DELAY_MS = 3_000;

const ROLE_NAMES = {
  auditor: 'Auditor',
  guest: 'Guest',
  'resource-admin': 'Resource Administrator',
};

export const ROLE_ASSUMPTIONS: readonly Assumption[] = [
  buildDoctorAssumption('read-only-role', AUDITOR),
  { ...buildDoctorAssumption('guest-role', GUEST), isHarmless: true },
  buildMacAssumption('mac-as-auditor', AUDITOR),
  buildMacAssumption('mac-as-guest', GUEST),
  {
    id: 'inaccessible-partition',
    statement: "If an account's list of pools omits a partition, so does its list of partitions",
    creates: [nameObject('ltm/pool', 'web'), nameAccount(COMMON_GUEST)],
    simulatorGap: 'No recording shows what an account sees of a partition without access.',
    async prepare({ partition }) {
      await partition.create('ltm/pool', 'web');
      await partition.createAccount(COMMON_GUEST);
    },
    test: (context) => testAsAccount(context, COMMON_GUEST, inspectInaccessiblePartition),
  },
  {
    id: 'save-as-resource-admin',
    statement: 'The Resource Administrator role can save the configuration',
    creates: [nameAccount(RESOURCE_ADMIN)],
    prepare: ({ partition }) => partition.createAccount(RESOURCE_ADMIN),
    test: (context) => testAsAccount(context, RESOURCE_ADMIN, trySaving),
  },
];

function buildDoctorAssumption(id: string, account: TestAccount): Assumption {
  const role = ROLE_NAMES[account.role];
  return {
    id,
    statement: `The ${role} role can make every GET request of \`doctor --bigip\``,
    creates: [...DIAGNOSED_OBJECTS, nameAccount(account)],
    async prepare(context) {
      await createDiagnosedObjects(context);
      await context.partition.createAccount(account);
    },
    async test(context) {
      // `doctor` expects this URL to require an Administrator, which is the assumption `onboarding-401`.
      const urls = (await recordDoctorRequests(context)).filter(
        (url) => url !== ONBOARDING_INFO_URL,
      );
      return testAsAccount(context, account, (reader) => compareReads(context, reader, role, urls));
    },
  };
}

function buildMacAssumption(id: string, account: TestAccount): Assumption {
  return {
    id,
    statement: `The ${ROLE_NAMES[account.role]} role can read a tunnel's MAC address from its statistics`,
    creates: [...OVERLAY_OBJECTS, nameAccount(account)],
    isHarmless: true,
    async prepare(context) {
      await createOverlayWithMac(context);
      await context.partition.createAccount(account);
    },
    async test(context) {
      if (!(await hasMacInTunnelStats(context.client))) {
        return notTestable('The statistics have no MAC address, even for the Administrator.');
      }
      return testAsAccount(context, account, async (reader) => {
        try {
          return confirmedIf(await hasMacInTunnelStats(reader), 'The MAC address is omitted.');
        } catch (error) {
          if (!isDeniedToRole(error)) throw error;
          return refuted(describeRequestFailure(error));
        }
      });
    },
  };
}

/** Runs a test with a client that is logged in to a temporary account, and logs out afterwards. */
async function testAsAccount(
  { client, target }: TestContext,
  { name }: TestAccount,
  test: (reader: SuiteClient) => Promise<Verdict>,
): Promise<Verdict> {
  if (!target.isSimulator) await client.sleep(ACCOUNT_DELAY_MS);

  const reader = new SuiteClient({ ...target.access, user: name, password: ACCOUNT_PASSWORD });
  try {
    // `open` also reads the version. If the role may not do that, its other requests may still succeed.
    await reader.open().catch((error) => {
      if (!isDeniedToRole(error)) throw error;
    });
    return await test(reader);
  } catch (error) {
    if (!(error instanceof DeviceError && error.kind === 'refused-login')) throw error;
    return notTestable(`The temporary local account cannot log in. ${error.message}`);
  } finally {
    await reader.close();
  }
}

async function trySaving(client: SuiteClient): Promise<Verdict> {
  try {
    await saveConfiguration(client);
    return confirmed();
  } catch (error) {
    if (!isDeniedToRole(error)) throw error;
    return refuted(describeRequestFailure(error));
  }
}

/** Reports what an account without access to the suite's partition sees of that partition. */
async function inspectInaccessiblePartition(reader: SuiteClient): Promise<Verdict> {
  const poolPath = pathInPartition('web');
  const observe = (isVisible: Promise<boolean>) =>
    isVisible.then(
      (visible) => (visible ? 'visible' : 'hidden'),
      (error) => {
        if (!isDeniedToRole(error)) throw error;
        return 'denied';
      },
    );
  const isListed = async (url: string, field: string, value: string) =>
    (await reader.list(url)).some((object) => object[field] === value);

  const partition = await observe(isListed(PARTITIONS_URL, 'name', PARTITION));
  const pool = await observe(isListed(POOLS_URL, 'fullPath', poolPath));
  const members = await observe(reader.get(poolMembersUrl(poolPath)).then((body) => body !== null));
  const grants = await observe(
    reader.get(ownAccountUrl(reader)).then((body) => Array.isArray(body?.['partitionAccess'])),
  );

  const detail = `In the list of partitions: ${partition}. In the list of pools: ${pool}. By the pool's own URL: ${members}. The account's own \`partitionAccess\`: ${grants}.`;
  if (pool === 'denied') return notTestable(`The Guest role may not list pools. ${detail}`);
  return pool === 'hidden' && partition !== 'hidden' ? refuted(detail) : confirmed(detail);
}

/** Sends each request as the Administrator and with another role, and compares the replies. */
async function compareReads(
  { client, signal }: TestContext,
  reader: SuiteClient,
  role: string,
  urls: readonly string[],
): Promise<Verdict> {
  const differences: string[] = [];
  const reasons = new Set<string>();
  const skippedEndpoints: string[] = [];
  for (const url of urls) {
    signal.throwIfAborted();
    const endpoint = adaptToAccount(url, reader).replace(`${TM_URL}/`, '').replace(/\?.*$/, '');
    const expected = await client.get(adaptToAccount(url, client)).then(summarizeReply, () => null);
    if (expected === null) {
      skippedEndpoints.push(endpoint);
      continue;
    }
    const actual = await reader.get(adaptToAccount(url, reader)).then(summarizeReply, (error) => {
      reasons.add(describeRequestFailure(error));
      return 'an error';
    });
    if (actual !== expected) differences.push(`${endpoint} (${actual} instead of ${expected})`);
  }

  if (differences.length > 0) {
    return refuted(
      [`The ${role}'s replies differ: ${differences.join(', ')}.`, ...reasons].join(' '),
    );
  }
  if (skippedEndpoints.length > 0) {
    return notTestable(
      `The Administrator cannot read ${skippedEndpoints.join(', ')}. All other replies are the same for both roles.`,
    );
  }
  return confirmed(`${urls.length} requests were compared.`);
}

function ownAccountUrl({ access }: SuiteClient): string {
  return `${USERS_URL}/${encodeURIComponent(access.user)}`;
}

/** `doctor` reads the account that it is logged in to, so a recorded URL names the simulator's account. */
function adaptToAccount(url: string, client: SuiteClient): string {
  return url.startsWith(`${USERS_URL}/`) ? ownAccountUrl(client) : url;
}

/** A role may also hide objects without an error, so the summary includes their number. */
function summarizeReply(reply: RestObject | null): string {
  if (reply === null) return 'HTTP 404';
  return 'items' in reply ? `${getCollectionItems(reply).length} listed` : 'a reply without a list';
}
