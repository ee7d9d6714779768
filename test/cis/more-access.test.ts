/** More access never says less. Each faulty recording is diagnosed with every combination of inputs, and then with one input more. */
import { expect, it, onTestFinished } from 'vitest';
import { readSupportBundle } from '../../src/commands/doctor/files/support-bundle.ts';
import { diagnoseSupportBundle } from '../../src/commands/doctor/pure/bundle/diagnose-bundle.ts';
import type { Observations } from '../../src/commands/doctor/pure/check.ts';
import type { Diagnosis } from '../../src/commands/doctor/pure/diagnose.ts';
import { selectErrorLines } from '../../src/core/cis/log.ts';
import { formatResource } from '../../src/core/cis/publication.ts';
import { createFailedReading } from '../../src/core/model/reading.ts';
import { parseBundledSite } from '../../src/engine/connect/site-file.ts';
import { startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording, RECORDING_NAMES } from '../support/cis/recordings.ts';
import { diagnose } from '../support/diagnosis.ts';

const DENIED = 'no permission';

/** Takes one input away. Without `localAccount`, the BIG-IP does not tell whether the account sees all partitions. */
const REMOVALS: Record<string, (input: Observations) => Observations> = {
  localAccount: (input) => {
    const bigips = [...input.observed.bigips].map(([name, result]): [string, typeof result] => {
      if (result.state !== 'read') return [name, result];
      const partitionAccess = { partitions: ['Common'], isLimited: false };
      const device = { ...result.value.device, partitionAccess };
      return [name, { ...result, value: { ...result.value, device } }];
    });
    return { ...input, observed: { ...input.observed, bigips: new Map(bigips) } };
  },
  bigip: (input) => ({ ...input, observed: { ...input.observed, bigips: new Map() } }),
  services: (input) => ({
    ...input,
    observed: { ...input.observed, services: createFailedReading(DENIED) },
  }),
  slices: (input) => ({
    ...input,
    observed: {
      ...input.observed,
      serviceSlices: createFailedReading(DENIED),
      pods: createFailedReading(DENIED),
    },
  }),
  deployments: (input) => ({ ...input, cisDeployments: createFailedReading(DENIED) }),
  log: (input) => ({ ...input, cisLogs: undefined }),
};
const INPUTS = Object.keys(REMOVALS);

/** A report has one cause for each publication. More access may replace it with one that must be fixed first. */
const CAUSES_IN_ORDER = [
  'not-watched',
  'cis-unavailable',
  'service-missing',
  'service-not-watched',
  'no-node-port',
  'port-missing',
  'no-address',
  'conflict',
  'status',
  'log',
];

async function observeWithFullAccess(name: string): Promise<Observations> {
  const recording = loadRecording(name);
  const site = await startRecordedSite(recording);
  onTestFinished(() => site.stop());
  expect(await site.run('doctor', 'bundle', 'case.tar.gz')).toEndWith(0);

  const bundle = await readSupportBundle('case.tar.gz', site.folder);
  const draft = await parseBundledSite(bundle.site, name);
  const cisLogs = new Map([['kube-system/cis', selectErrorLines(recording.logLines.join('\n'))]]);
  return { ...diagnoseSupportBundle(name, bundle, draft, () => true), cisLogs };
}

/** Returns the rank of each resource's first cause. */
function rankCauses({ publications }: Diagnosis): Map<string, number> {
  const ranks = new Map<string, number>();
  for (const { publication, cause, isRelevant } of publications) {
    const rank = CAUSES_IN_ORDER.indexOf(cause?.id ?? '');
    const name = formatResource(publication.resource);
    if (isRelevant && rank >= 0) ranks.set(name, Math.min(rank, ranks.get(name) ?? rank));
  }
  return ranks;
}

function isShownToWork({ publications }: Diagnosis, name: string): boolean {
  return publications
    .filter(({ publication }) => formatResource(publication.resource) === name)
    .every(({ match, isEmpty }) => match?.state === 'published' && !isEmpty);
}

function listLostCauses(less: Diagnosis, more: Diagnosis): string[] {
  const ranks = rankCauses(more);
  return [...rankCauses(less)]
    .filter(([name, rank]) => (ranks.get(name) ?? Infinity) > rank && !isShownToWork(more, name))
    .map(([name, rank]) => `${name} lost its cause ${CAUSES_IN_ORDER[rank]}`);
}

function listClaimsAboutUnread(removed: readonly string[], diagnosis: Diagnosis): string[] {
  const causeIds = diagnosis.publications.map(({ cause }) => cause?.id);
  const { message } = diagnosis.verdict;
  const claims = {
    services:
      causeIds.includes('service-missing') ||
      (/no problem/.test(message) && !/Not read: .*Services/.test(message)),
    deployments:
      causeIds.includes('not-watched') ||
      diagnosis.checks.some(({ id, status }) => id === 'cis-running' && status === 'pass'),
    bigip: diagnosis.verdict.traffic !== 'not-verified',
    log: causeIds.includes('log'),
  };
  return Object.entries(claims)
    .filter(([input, isClaimed]) => isClaimed && removed.includes(input))
    .map(([input]) => `a claim about the unread ${input}`);
}

it.each(RECORDING_NAMES.filter((name) => !name.startsWith('ok-')))(
  'more access never says less about %s',
  async (name) => {
    const full = await observeWithFullAccess(name);
    const diagnoses = Array.from({ length: 2 ** INPUTS.length }, (_, mask) => {
      const removed = INPUTS.filter((_input, bit) => mask & (1 << bit));
      const input = removed.reduce((rest, removal) => REMOVALS[removal]?.(rest) ?? rest, full);
      const extent = { kind: removed.includes('bigip') ? 'cis' : 'site' } as const;
      const isSelected = (id: string) => extent.kind === 'site' || id.startsWith('cis-');
      return { removed, diagnosis: diagnose(input, { extent, isSelected }) };
    });

    const violations = diagnoses.flatMap(({ removed, diagnosis }, mask) => {
      const lostCauses = INPUTS.flatMap((input, bit) => {
        const more = diagnoses[mask & ~(1 << bit)]?.diagnosis ?? diagnosis;
        return listLostCauses(diagnosis, more).map((text) => `${text} with ${input}`);
      });
      const claims = listClaimsAboutUnread(removed, diagnosis);
      return [...lostCauses, ...claims].map((text) => `without ${removed}: ${text}`);
    });
    expect(violations).toEqual([]);
  },
);
