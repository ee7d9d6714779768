import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { AccountRestrictions } from '../support/bigip/restrictions.ts';
import { type RecordedSite, startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording, RECORDING_NAMES } from '../support/cis/recordings.ts';
import { parseDoctorReport } from './doctor-report.ts';
import { type Causes, EXPECTED_RESULTS } from './expected-results.ts';

/** Reading the BIG-IP and the cluster takes most of a command's time, so a recording is read once into this support bundle. */
const BUNDLE_FILE = 'case.tar.gz';

function mapTo<const Value>(keys: readonly string[], value: Value): Record<string, Value> {
  return Object.fromEntries(keys.map((key) => [key, value]));
}

/** The routes of a recorded site are created manually, which is worth a warning of its own. */
const omitManualRoutes = (checkIds: readonly string[]) =>
  checkIds.filter((id) => id !== 'bigip-routes');

it('has an expected result for each recording', () => {
  expect(Object.keys(EXPECTED_RESULTS).sort()).toEqual(RECORDING_NAMES);
});

describe.each(Object.entries(EXPECTED_RESULTS))('%s', (name, expected) => {
  const {
    healthy = [],
    servingWithError = [],
    withoutReadyPods = [],
    partlyPublished = [],
    unpublished = {},
    empty = {},
    suspected = {},
  } = expected;
  const servingResources = [...healthy, ...servingWithError];
  const emptyResources = [...Object.keys(empty), ...withoutReadyPods];
  const unpublishedResources = Object.keys(unpublished);
  const causes: Causes = { ...unpublished, ...empty, ...mapTo(servingWithError, 'status') };
  const states = new Set([
    ...[...servingResources, ...emptyResources, ...partlyPublished].map(
      (resource) => `${resource} published`,
    ),
    ...unpublishedResources.map((resource) => `${resource} unpublished`),
  ]);
  const hasProblem = Object.keys(causes).length > 0;
  const exitCode = expected.losesTraffic ? 2 : 0;

  // A bundle omits the log of CIS, so each command reads the live site if the log matters. The text for a status may quote the log.
  const causeIds = Object.values({ ...causes, ...suspected });
  const mayQuoteLog = causeIds.includes('status') && expected.mentions !== undefined;
  const usesBundle = !causeIds.includes('log') && !mayQuoteLog;

  const restrictions: AccountRestrictions = {};
  let site: RecordedSite;
  beforeAll(async () => {
    site = await startRecordedSite(loadRecording(name), restrictions);
    if (usesBundle) expect(await site.run('doctor', 'bundle', BUNDLE_FILE)).toEndWith(0);
  });
  afterAll(() => site.stop());
  const run = (...args: string[]) =>
    usesBundle ? site.runOffline(...args, '--from', BUNDLE_FILE) : site.run(...args);

  it('doctor --bigip reports the state and cause of each resource', async () => {
    const report = parseDoctorReport(await run('doctor', '-o', 'json'));

    expect(report.states).toEqual(states);
    expect(report.causes).toEqual(causes);
    expect(report.verdict.unpublished).toBe(unpublishedResources.length);
    expect(report.code).toBe(exitCode);
    expect(report.verdict.traffic === 'lost').toBe(expected.losesTraffic === true);
    expect([...report.warnedIds, ...report.failedIds].includes('cis-publications')).toBe(
      hasProblem,
    );
    if (name.startsWith('ok-')) expect(omitManualRoutes(report.warnedIds)).toEqual([]);
  });

  it('doctor --bigip reports the same causes with a remote account', async () => {
    restrictions.isRemote = true;
    onTestFinished(() => {
      restrictions.isRemote = false;
    });
    const report = parseDoctorReport(await site.run('doctor', '-o', 'json'));

    expect(report.causes).toMatchObject(causes);
    if (name.startsWith('ok-')) {
      expect(omitManualRoutes(report.warnedIds)).toEqual([]);
      expect(report.code).toBe(0);
    }
  });

  if (hasProblem) {
    it('the text report names each affected resource', async () => {
      const result = await run('doctor');

      expect(result).toEndWith(exitCode, {
        stdout: [...Object.keys(causes), ...(expected.mentions ?? [])],
      });
      expect(result.stdout).not.toContain('No check failed, but');
    });
  }

  const traces = {
    ...mapTo(servingResources, 0),
    ...mapTo([...emptyResources, ...unpublishedResources], 2),
    ...expected.traces,
  };
  it.each(Object.entries(traces))('doctor trace %s exits with %i', async (target, code) => {
    // A target that matches nothing also exits with status 2, but does not name a resource on stdout.
    const stdout = target in causes ? [target] : [];
    expect(await run('doctor', 'trace', target)).toEndWith(code, { stdout });
  });

  it('doctor --only cis warns of the known causes without a BIG-IP', async () => {
    const report = parseDoctorReport(
      await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json'),
    );
    const knownCauses = Object.entries(causes).filter(([, cause]) => cause !== 'unknown');

    expect(report.causes).toEqual({
      ...suspected,
      ...Object.fromEntries(knownCauses),
    });
    expect(report.warnedIds.length > 0).toBe(Object.keys(report.causes).length > 0);
    expect(report.verdict.unpublished).toBeLessThanOrEqual(unpublishedResources.length);
    expect(report.code).toBe(0);
  });

  it('doctor --node-list finds the same causes, except those in the log', async () => {
    const report = parseDoctorReport(await site.runWithExport('doctor', '-o', 'json'));
    const loggedResources = Object.keys(causes).filter((resource) => causes[resource] === 'log');

    expect(report.states).toEqual(states);
    expect(report.causes).toEqual({ ...causes, ...mapTo(loggedResources, 'unknown') });
  });

  if (name.startsWith('ok-')) {
    it('doctor trace --node-list finds the pools of a Service', async () => {
      const service = loadRecording(name).objects.find(({ kind }) => kind === 'Service');
      const target = `${service?.metadata.namespace}/${service?.metadata.name}`;
      expect(await site.runWithExport('doctor', 'trace', target)).toEndWith(0);
    });
  }
});
