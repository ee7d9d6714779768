import { readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type BigIpFault,
  type BigIpOptions,
  type BigIpSimulator,
  startBigIp,
} from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  isWriteRequest,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { FULL, LONG } from './extent.ts';

/** A command that changes a unit, and how the unit is before it. */
interface Scenario {
  readonly name: string;
  readonly args: readonly string[];
  readonly options?: BigIpOptions;
  readonly cis?: boolean;
  /** A command that runs beforehand. The ID of its run is appended to `args`. */
  readonly first?: readonly string[];
  before(device: BigIpSimulator): void;
}

const leaveUnconfigured = () => undefined;
const RECORDS = { '5a:7d:2e:91:0c:44': '10.1.10.151', '86:a8:e1:95:5e:cf': '10.1.10.152' };

const APPLY_BIGIPS = ['apply', '--only', 'bigip', '--yes'];

const SCENARIOS: readonly Scenario[] = [
  { name: 'apply', args: ['apply', '--yes'], before: leaveUnconfigured },
  {
    name: 'apply on a unit of a pair',
    args: [...APPLY_BIGIPS, '--disable-configsync'],
    options: { peer: 'bigip-2.example.com' },
    before: leaveUnconfigured,
  },
  {
    name: 'apply in place',
    args: APPLY_BIGIPS,
    before: (device) =>
      configureVxlanManually(device, {
        port: 4789,
        address: '10.244.100.10/24',
        allowService: ['default'],
      }),
  },
  {
    name: 'apply --replace',
    args: ['apply', '--yes', '--replace'],
    before: (device) =>
      configureVxlanManually(device, { key: 7, floodingType: 'multipoint', records: RECORDS }),
  },
  { name: 'apply without CIS', args: ['apply', '--yes'], cis: false, before: leaveUnconfigured },
  {
    name: 'remove',
    args: ['remove', 'bigip-1', '--yes'],
    before: (device) => configureVxlanManually(device),
  },
  {
    name: 'restore RUN of a first apply',
    first: ['apply', '--yes'],
    args: ['restore', '--confirm', 'site-a'],
    cis: false,
    before: leaveUnconfigured,
  },
];

/** A failure of one write: whether the BIG-IP performs it, how it responds, and whether the process is killed. */
interface Fault {
  readonly name: string;
  readonly kills: boolean;
  readonly answer?: BigIpFault['answer'];
  readonly afterwards?: boolean;
}

const FAULTS: readonly Fault[] = [
  { name: 'killed before it arrived', kills: true, answer: 'reset' },
  { name: 'killed when it had arrived', kills: true },
  { name: 'dropped before it was carried out', kills: false, answer: 'reset' },
  { name: 'dropped when it was carried out', kills: false, answer: 'reset', afterwards: true },
  { name: 'met by a restart of mcpd', kills: false, answer: '500-mcpd', afterwards: true },
  { name: 'met by a busy device', kills: false, answer: '503-html' },
  { name: 'met by a forgotten token', kills: false, answer: '401-dead-token' },
  { name: 'refused', kills: false, answer: 'role' },
];

/** Adds objects that belong to other users of the BIG-IP. */
function addForeignObjects(device: BigIpSimulator): void {
  const partition = 'Common';
  device.put('net/tunnels/vxlan', {
    name: 'vx',
    partition,
    port: 4789,
    floodingType: 'multipoint',
  });
  const profile = '/Common/vx';
  device.put('net/tunnels/tunnel', {
    name: 'other',
    partition,
    profile,
    key: 9,
    localAddress: '10.1.10.245',
  });
  device.put('net/self', { name: 'o', partition, address: '10.99.0.1/16', vlan: '/Common/other' });
  device.put('net/fdb/tunnel/~Common~other/records', {
    name: '02:00:00:00:00:99',
    endpoint: '10.1.10.9',
  });
  device.put('net/arp', {
    name: 'theirs',
    partition,
    ipAddress: '10.99.0.7',
    macAddress: '02:00:00:00:00:99',
  });
}

const VOLATILE = ['generation', 'selfLink', 'ifIndex'];

/** Returns all objects of a BIG-IP by name, without the fields that change with each write. */
function readState(device: BigIpSimulator): Record<string, unknown> {
  const collections = [
    'net/tunnels/vxlan',
    'net/tunnels/tunnel',
    'net/self',
    'net/arp',
    'net/fdb/tunnel/~Common~other/records',
  ];
  const hasTunnel = device.list('net/tunnels/tunnel').some(({ name }) => name === 'fl-tunnel');
  const allCollections = [
    ...collections,
    ...(hasTunnel ? ['net/fdb/tunnel/~Common~fl-tunnel/records'] : []),
  ];
  const objects = allCollections.flatMap((collection) =>
    device.list(collection).map((object) => {
      const stableFields = Object.entries(object).filter(
        ([name]) => !VOLATILE.includes(name) && !name.endsWith('Reference'),
      );
      return [`${collection} ${object['name']}`, Object.fromEntries(stableFields)] as const;
    }),
  );
  return { ...Object.fromEntries(objects), configsync: device.db('iptunnel.configsync') };
}

const isForeign = (key: string) => / (vx|other|o|theirs|02:00:00:00:00:99)$/.test(key);

function readForeignObjects(device: BigIpSimulator): string {
  const foreignObjects = Object.entries(readState(device)).filter(([key]) => isForeign(key));
  return JSON.stringify(foreignObjects.toSorted());
}

interface Staged {
  readonly device: BigIpSimulator;
  readonly site: BigIpSite;
  readonly args: readonly string[];
}

async function stage({ options, before, cis, first, args }: Scenario): Promise<Staged> {
  const device = await startBigIp({ macs: TUNNEL_MACS, macDelay: 0, ...options });
  addForeignObjects(device);
  before(device);
  const text = bigipSiteYaml([device]).replace(
    '    management',
    `    cis: ${cis ?? true}\n    management`,
  );
  const files = { 'flannel-bigip.yaml': text, 'store.json': bigipStoreJson() };
  const site = new BigIpSite([device], files);
  if (first === undefined) return { device, site, args };
  const { run } = JSON.parse((await site.run([...first, '-o', 'json'])).stdout);
  return { device, site, args: [...args, run] };
}

/** Runs a scenario in which one write, counted from 0, meets a fault. */
async function runWith({ device, site, args }: Staged, number: number, fault: Fault) {
  let writeCount = 0;
  const commandLine = [...args, '--timeout', '5s'];
  // Only a process can be killed.
  const running = fault.kills ? site.start(commandLine) : null;
  device.before(async ({ method, path: requestPath }) => {
    if (!isWriteRequest({ method, path: requestPath }) || writeCount++ !== number) return;
    const { answer, afterwards = false, kills } = fault;
    if (answer !== undefined) device.fail({ method, path: requestPath, answer, afterwards });
    if (!kills) return;
    running?.child.kill('SIGKILL');
    await running?.result;
  });
  const result = await (running?.result ??
    site.run(commandLine, { clock: new FastForwardClock() }));
  device.before(null);
  return result;
}

/** The unit after a reboot, and the lease, which must be those of an undisturbed run. */
function readFinalState({ device, site }: Staged): string {
  device.reboot();
  const store = JSON.parse(readFileSync(path.join(site.folder, 'store.json'), 'utf8'));
  const leases = Object.keys(store.keys).toSorted();
  return JSON.stringify([Object.entries(readState(device)).toSorted(), leases]);
}

interface Point {
  readonly number: number;
  readonly fault: Fault;
}

async function checkPoint(
  failures: string[],
  description: string,
  scenario: Scenario,
  { number, fault }: Point,
  expectedState: string,
): Promise<void> {
  const staged = await stage(scenario);
  const foreign = readForeignObjects(staged.device);
  const firstRun = await runWith(staged, number, fault);
  // A killed process cannot delete its token, and neither can a process whose token was rejected.
  const mayLeaveToken = fault.kills || fault.answer === '401-dead-token';
  if (!mayLeaveToken && staged.device.tokens.size > 0)
    failures.push(`${description}: a token is left`);
  if (firstRun.stderr.includes('Unexpected error'))
    failures.push(`${description}: ${firstRun.stderr}`);
  const secondRun = await staged.site.run(staged.args);
  if (readForeignObjects(staged.device) !== foreign) failures.push(description);
  const end = readFinalState(staged);
  if (end !== expectedState || secondRun.code !== 0) {
    failures.push(
      `${description}: ${secondRun.code} ${secondRun.stderr}${describeDifference(end, expectedState)}`,
    );
  }
  await staged.device.stop();
}

/** Where two texts begin to differ. */
function describeDifference(actual: string, expected: string): string {
  const offset = [...actual].findIndex((letter, i) => letter !== expected[i]);
  return offset < 0
    ? ''
    : `${actual.slice(offset, offset + 200)} instead of ${expected.slice(offset, offset + 200)}`;
}

describe.each(SCENARIOS)('$name', (scenario) => {
  let writeCount: number;
  let expectedState: string;
  beforeAll(async () => {
    const clean = await stage(scenario);
    const earlierRequestCount = clean.device.requests.length;
    expect(await clean.site.run(clean.args)).toEndWith(0);
    writeCount = clean.device.requests.slice(earlierRequestCount).filter(isWriteRequest).length;
    expectedState = readFinalState(clean);
    await clean.device.stop();
  });

  it.for(FAULTS)(
    'converges when it is run again after a write was $name, and leaves unrelated objects unchanged',
    LONG,
    async (fault) => {
      // A full run injects every fault into every write. Otherwise, the faults are spread over the writes.
      const allWrites = Array.from({ length: writeCount }, (_, number) => number);
      const sampledWrite = Math.floor(((FAULTS.indexOf(fault) + 0.5) * writeCount) / FAULTS.length);

      const failures: string[] = [];
      for (const number of FULL ? allWrites : [sampledWrite]) {
        const description = `write ${number + 1} of ${writeCount}`;
        await checkPoint(failures, description, scenario, { number, fault }, expectedState);
      }
      expect(failures).toEqual([]);
    },
  );
});
