/**
 * Runs the commands that write leases with edited subnets, IPs and MACs, and compares their risks with the effect on a node's tables.
 * `FUZZ_RUNS` multiplies the number of cases, and `FUZZ_SEED` selects other cases.
 */
import { describe, expect } from 'vitest';
import { testInBatches } from '../../support/batches.ts';
import { useEtcd } from '../../support/etcd/use-etcd.ts';
import { skipWithoutV2Store } from '../../support/vitest/required-programs.ts';
import { COMMANDS, type CommandUnderTest, type Outcome } from './commands.ts';
import { type LeaseEvent, recordLeaseEvents } from './lease-events.ts';
import { LOSS_RULE, listMessages, listRisksOfRefusal } from './messages.ts';
import { Network } from './network.ts';
import { type KnownLease, NodeTables } from './node-tables.ts';
import { type Scenario, sampleScenarios } from './scenarios.ts';

const SEED = Number(process.env['FUZZ_SEED'] || 1);
const COMMAND_BY_CASE = COMMANDS.flatMap((command) =>
  Array.from({ length: command.caseCount }, () => command),
);
const CASE_COUNT = COMMAND_BY_CASE.length * Number(process.env['FUZZ_RUNS'] || 1);
/** The cases of a batch run at once, because each deletion from the v2 store takes a second. */
const BATCH_SIZE = 40;

const LOSS_IN_RISK = /unreachable|traffic to its subnet is lost|no longer reach/;

const etcd = useEtcd({ v2: true });

function announcesLoss(message: string, { name, vteps }: KnownLease): boolean {
  if (message.startsWith('x disruptive change'))
    return message.includes(name) && LOSS_IN_RISK.test(message);

  const namesLease = vteps.some(
    ({ subnet, publicIP }) => message.includes(subnet) && message.includes(publicIP),
  );
  return namesLease && LOSS_RULE.test(message) && message.includes('no longer reach any pod');
}

function compareTables(before: NodeTables, after: NodeTables) {
  const lostLeases = before
    .listLeasesWithoutTtl()
    .filter(({ vteps }) => vteps.some((vtep) => before.reaches(vtep) && !after.reaches(vtep)));
  const remainingEntries = new Set(after.listEntries());
  // A new route that is more specific can cause a loss, although every entry remains.
  const isHarmless =
    lostLeases.length === 0 && before.listEntries().every((entry) => remainingEntries.has(entry));
  return { lostLeases, isHarmless };
}

function classifyWrite({ lostLeases, isHarmless }: ReturnType<typeof compareTables>): Outcome {
  if (lostLeases.length > 0) return 'loss';
  return isHarmless ? 'harmless write' : 'other write';
}

function listViolations(
  { announcement, risks }: Awaited<ReturnType<typeof runConfirmingOnRequest>>,
  { lostLeases, isHarmless }: ReturnType<typeof compareTables>,
  isDeletedByName: (lease: KnownLease) => boolean,
): string[] {
  const messages = listMessages(announcement);
  const warnings = messages.filter((message) => LOSS_RULE.test(message));
  const violations = lostLeases.flatMap((lease) => {
    const announcesThisLoss = (message: string) => announcesLoss(message, lease);
    if (!messages.some(announcesThisLoss)) return `The loss of ${lease.name} was not announced.`;
    if (risks.some(announcesThisLoss) || isDeletedByName(lease)) return [];
    return `The loss of ${lease.name} was no risk, and the user did not ask to delete that lease.`;
  });
  if (isHarmless && warnings.length > 0) violations.push('A harmless plan has a warning.');
  if (new Set(warnings).size < warnings.length) violations.push('A warning is repeated.');
  return violations;
}

/** Runs a command with `--yes`, and passes its `--confirm` flag only if the command refuses because of a risk. */
async function runConfirmingOnRequest(
  network: Network,
  args: readonly string[],
  countWrites: () => Promise<number>,
) {
  const unconfirmedArgs = args.filter((arg) => arg !== '--yes' && !arg.startsWith('--confirm='));
  const attempt = await network.run([...unconfirmedArgs, '--yes']);
  const risks = listRisksOfRefusal(attempt.output, attempt.status);
  if (risks.length === 0 || (await countWrites()) > 0) return { ...attempt, risks: [] };
  return { ...(await network.run(args)), risks };
}

const formatEvent = ({ name, value, expires }: LeaseEvent) =>
  `  ${name} ${value ?? 'deleted'}${expires ? ' with TTL' : ''}`;

async function runCase(caseNumber: number, command: CommandUnderTest, scenario: Scenario) {
  const folder = `/case-${caseNumber}`;
  const network = new Network(etcd, `${folder}/network`, scenario);
  const readEvents = await recordLeaseEvents(etcd, scenario.store, folder);
  const args = await command.prepare(network, scenario);

  const eventsBefore = await readEvents();
  const countWrites = async () => (await readEvents()).length - eventsBefore.length;
  const run = await runConfirmingOnRequest(network, args, countWrites);
  const eventsAfter = await readEvents();

  const writes = eventsAfter.slice(eventsBefore.length);
  const effect = compareTables(new NodeTables(eventsBefore), new NodeTables(eventsAfter));
  const history = [
    `Case ${caseNumber} of seed ${SEED}: ${command.name}, on ${scenario.store}`,
    ...network.transcript,
    'Writes before the last command:',
    ...eventsBefore.map(formatEvent),
    'Writes of the last command:',
    ...writes.map(formatEvent),
  ];
  const isDeletedByName = (lease: KnownLease) =>
    command.namesLease?.(lease, scenario) === true &&
    writes.some(({ name, value }) => name === lease.name && value === null);
  expect.soft(listViolations(run, effect, isDeletedByName), history.join('\n')).toEqual([]);

  // `migrate` can write to the store that flanneld does not read.
  const hasWritten = writes.length > 0 || run.output.includes('and verified');
  const outcome = hasWritten ? classifyWrite(effect) : 'no write';
  return { command, scenario, outcome };
}

const NETWORK_KINDS: Record<string, (scenario: Scenario) => boolean> = {
  'the v2 store': ({ store }) => store === 'v2',
  'the v3 store': ({ store }) => store === 'v3',
  'single-stack': ({ isDualStack }) => !isDualStack,
  'dual-stack': ({ isDualStack }) => isDualStack,
  'one BIG-IP': ({ bigips }) => bigips.length === 1,
  'two BIG-IPs': ({ bigips }) => bigips.length === 2,
  'another spelling': ({ isRespelledInStore }) => isRespelledInStore,
  'a second subnet': ({ otherHosts }) => otherHosts.some(({ name }) => name === 'bigip-1'),
  'a node without TTL': ({ otherHosts }) => otherHosts.some(({ name }) => name === 'worker-2'),
};

function checkCoverage(results: readonly Awaited<ReturnType<typeof runCase>>[]): void {
  for (const { name, outcomes } of COMMANDS) {
    const reached = results
      .filter(({ command }) => command.name === name)
      .map(({ outcome }) => outcome);
    expect.soft(reached, name).toEqual(expect.arrayContaining([...outcomes]));
  }
  for (const [kind, isOfKind] of Object.entries(NETWORK_KINDS)) {
    const reached = results
      .filter(({ scenario }) => isOfKind(scenario))
      .map(({ outcome }) => outcome);
    expect.soft(reached, kind).toEqual(expect.arrayContaining(['loss', 'harmless write']));
  }
}

describe('a command that writes leases', skipWithoutV2Store(), async () => {
  const scenarios = await sampleScenarios(SEED, CASE_COUNT);

  testInBatches(
    'cuts off a lease without TTL only with a risk or on request, and does not warn about a harmless plan',
    { caseCount: CASE_COUNT, batchSize: BATCH_SIZE, checkCoverage },
    (caseNumbers) =>
      Promise.all(
        caseNumbers.map((caseNumber) => {
          const command = COMMAND_BY_CASE[
            (caseNumber - 1) % COMMAND_BY_CASE.length
          ] as CommandUnderTest;
          return runCase(caseNumber, command, scenarios[caseNumber - 1] as Scenario);
        }),
      ),
  );
});
