/** Evaluates the shipped alert rules with Prometheus's `promtool`. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { stringify } from 'yaml';
import { temporaryFolder } from './cli/process.ts';

export const ALERT_RULE_FILE = path.resolve('deploy/helm/files/alerts.yaml');

export interface AlertScenario {
  readonly name: string;
  /** Maps each series to its samples, one per minute, in the notation of promtool. */
  readonly series: Readonly<Record<string, string>>;
  /** Maps a time to all alerts that are firing at that time. */
  readonly firing: Readonly<Record<string, readonly string[]>>;
}

export function runPromtool(...args: string[]) {
  const { status, stdout, stderr } = spawnSync('promtool', args, {
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  return { status, output: stdout + stderr };
}

/**
 * Checks that exactly the expected alerts fire in each scenario. The status is 0 if they do.
 *
 * @param labels the labels by which the scenarios identify an alert
 */
export function testAlerts(scenarios: readonly AlertScenario[], labels: readonly string[]) {
  const tests = scenarios.map(({ name, series, firing }) => ({
    name,
    interval: '1m',
    input_series: Object.entries(series).map(([key, values]) => ({ series: key, values })),
    promql_expr_test: Object.entries(firing).map(([time, alerts]) => ({
      expr: `count by (${labels.join()}) (ALERTS{alertstate="firing"})`,
      eval_time: time,
      exp_samples: alerts.map((alert) => ({ labels: alert, value: 1 })),
    })),
  }));
  return runRuleTests(tests);
}

/** Runs tests in the format of `promtool test rules` on the shipped rules. */
export function runRuleTests(tests: readonly object[]) {
  const text = stringify({ rule_files: [ALERT_RULE_FILE], tests });
  const folder = temporaryFolder({ 'tests.yaml': text });
  return runPromtool('test', 'rules', path.join(folder, 'tests.yaml'));
}

export type Alert = Readonly<Record<string, string | undefined>>;

/**
 * Returns the labels of the alerts that fire for each response of `/metrics`, once it has stayed the same for 20 minutes. `promtool` can
 * only compare a result with an expectation, so it is told to expect nothing, and the result is taken from its report.
 */
export function listFiringAlerts(responses: readonly string[]): Alert[][] {
  const inputSeries = responses.flatMap((response, index) =>
    [...response.matchAll(/^(flannel_bigip_\w+)(?:\{(.*)\})? (\S+)$/gm)].map(
      ([, name, labels = '', value]) => ({
        series: `${name}{job="watch",instance="${index}",${labels}}`,
        values: `${value}x20`,
      }),
    ),
  );
  const query = { expr: 'ALERTS{alertstate="firing"}', eval_time: '20m', exp_samples: [] };
  const tests = [{ interval: '1m', input_series: inputSeries, promql_expr_test: [query] }];
  const text = JSON.stringify({ rule_files: [ALERT_RULE_FILE], tests });
  const folder = temporaryFolder({ 'tests.yaml': text });
  const { status, output } = runPromtool('test', 'rules', path.join(folder, 'tests.yaml'));

  const [, result] = output.split(/^\s*got: /m);
  if (status !== 0 && result === undefined) throw new Error(`promtool failed: ${output}`);
  const alerts = [...(result ?? '').matchAll(/\{(.*?)\} 1E\+00/g)].map(
    ([, labels = '']): Alert =>
      Object.fromEntries([...labels.matchAll(/(\w+)="(.*?)"/g)].map(([, ...pair]) => pair)),
  );
  return responses.map((_, index) => alerts.filter(({ instance }) => instance === `${index}`));
}

/** Converts a response of `/metrics` to series that retain the scraped values for an hour. */
export function holdScrapedSamples(metrics: string): AlertScenario['series'] {
  const samples = [...metrics.matchAll(/^(flannel_bigip_.+) (\S+)$/gm)];
  return Object.fromEntries(samples.map(([, series, value]) => [series, `${value}x60`]));
}
