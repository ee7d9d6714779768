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
  const { status, stdout, stderr } = spawnSync('promtool', args, { encoding: 'utf8' });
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
  const text = stringify({ rule_files: [ALERT_RULE_FILE], tests });
  const folder = temporaryFolder({ 'tests.yaml': text });
  return runPromtool('test', 'rules', path.join(folder, 'tests.yaml'));
}

/** Converts a response of `/metrics` to series that retain the scraped values for an hour. */
export function holdScrapedSamples(metrics: string): AlertScenario['series'] {
  const samples = [...metrics.matchAll(/^(flannel_bigip_.+) (\S+)$/gm)];
  return Object.fromEntries(samples.map(([, series, value]) => [series, `${value}x60`]));
}
