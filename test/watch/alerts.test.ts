import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { createWatchMetrics } from '../../src/commands/watch/status/metrics.ts';
import {
  ALERT_RULE_FILE,
  type AlertScenario,
  runPromtool,
  runRuleTests,
  testAlerts,
} from '../support/promtool.ts';

interface AlertRule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: Readonly<Record<string, string>>;
}

const RULES: readonly AlertRule[] = parse(readFileSync(ALERT_RULE_FILE, 'utf8')).groups[0].rules;

/** Prometheus adds these labels to every series that it scrapes. */
const TARGET_LABELS = ['job', 'instance'];

const READY = 'flannel_bigip_ready{job="a",instance="a1"}';
const CONNECTED = 'flannel_bigip_connected{job="a",instance="a1",source="bigip-1"}';

const bigipSeries = (metric: string, labels = '') =>
  `flannel_bigip_${metric}{job="a",instance="a1",bigip="bigip-1"${labels}}`;
const poolSeries = (metric: string, state: string, pool = '/k8s/web') =>
  bigipSeries(metric, `,pool="${pool}",service="shop/web",problem="no-path",state="${state}"`);
const nodeOutage = (state: string) => bigipSeries('node_outage', `,node="n",state="${state}"`);
const failedCheck = (state: string) =>
  bigipSeries('check_failed', `,check="bigip-routes",state="${state}"`);
const unreachableNode = (role: string) =>
  bigipSeries('node_unreachable', `,node="n",role="${role}"`);
const UNREACHABLE_COUNT = bigipSeries('ready_nodes_unreachable');
const jobAlert = (name: string) => `{alertname="${name}",job="a"}`;

/** Creates a scenario in which a series has a value for some minutes, and an alert must fire from `firesAfter` minutes on. */
function createProblemScenario(
  alert: string,
  series: string,
  value: number,
  firesAfter: number,
  { end = '0x5', otherSeries = {} } = {},
): AlertScenario {
  return {
    name: `${series} is ${value}, and recovers`,
    series: { [READY]: '1x90', ...otherSeries, [series]: `${value}x${firesAfter + 2} ${end}` },
    firing: {
      [`${firesAfter - 1}m`]: [],
      [`${firesAfter}m`]: [jobAlert(alert)],
      [`${firesAfter + 3}m`]: [],
    },
  };
}

/** The series of a problem with traffic exists only while the problem does. */
const createTrafficScenario = (alert: string, series: string, firesAfter: number) =>
  createProblemScenario(`FlannelBigip${alert}`, series, 1, firesAfter, {
    end: 'stale',
    otherSeries: { [UNREACHABLE_COUNT]: '1x90' },
  });

/** Returns a series with the labels that the chart's PodMonitor produces for a release in a namespace. */
const podSeries = (metric: string, namespace: string, pod = 'p1') =>
  `${metric}{job="${namespace}/flannel-bigip",namespace="${namespace}",pod="${pod}",instance="${pod}"}`;
const podAlert = (name: string, namespace: string) =>
  `{alertname="${name}",job="${namespace}/flannel-bigip",namespace="${namespace}"}`;
const HEALTHY_RELEASE = {
  [podSeries('up', 'east')]: '1x1500',
  [podSeries('flannel_bigip_ready', 'east')]: '1x1500',
};

const SCENARIOS: readonly AlertScenario[] = [
  {
    name: 'watch is healthy',
    series: { [READY]: '1x30', [CONNECTED]: '1x30' },
    firing: { '30m': [] },
  },
  {
    name: 'watch is not ready, and recovers',
    series: { [READY]: '0x15 1x5' },
    firing: { '9m': [], '10m': ['{alertname="FlannelBigipNotReady",job="a"}'], '16m': [] },
  },
  {
    name: 'watch was never scraped',
    series: {},
    firing: { '9m': [], '10m': ['{alertname="FlannelBigipAbsent"}'] },
  },
  {
    name: 'the only instance stops, and returns',
    series: { [READY]: '1 stale _x14 1x5' },
    firing: { '10m': [], '11m': ['{alertname="FlannelBigipAbsent",job="a"}'], '16m': [] },
  },
  {
    name: 'one of two jobs stops',
    series: { [READY]: '1x30', 'flannel_bigip_ready{job="b",instance="b1"}': '1 stale' },
    firing: { '10m': [], '11m': ['{alertname="FlannelBigipAbsent",job="b"}'] },
  },
  {
    name: 'the pod is replaced',
    series: { [READY]: '1 stale', 'flannel_bigip_ready{job="a",instance="a2"}': '_x3 1x30' },
    firing: { '2m': [], '30m': [] },
  },
  {
    name: 'one of two releases is not ready',
    series: { ...HEALTHY_RELEASE, [podSeries('flannel_bigip_ready', 'west')]: '0x15' },
    firing: { '10m': [podAlert('FlannelBigipNotReady', 'west')] },
  },
  {
    name: 'one of two releases loses its pod',
    series: { ...HEALTHY_RELEASE, [podSeries('flannel_bigip_ready', 'west')]: '1 stale' },
    firing: { '11m': [podAlert('FlannelBigipAbsent', 'west')] },
  },
  {
    name: 'the container of one of two releases never starts',
    series: { ...HEALTHY_RELEASE, [podSeries('up', 'west')]: '0x1500' },
    firing: {
      '9m': [],
      '10m': [podAlert('FlannelBigipAbsent', 'west')],
      '25h': [podAlert('FlannelBigipAbsent', 'west')],
    },
  },
  {
    name: 'an old pod and an unrelated job in the namespace flannel-bigip are down',
    series: {
      ...HEALTHY_RELEASE,
      [podSeries('up', 'east', 'old')]: '0x15',
      'up{job="flannel-bigip/other",namespace="flannel-bigip"}': '0x15',
    },
    firing: { '15m': [] },
  },
  {
    name: 'a BIG-IP is disconnected, and recovers',
    series: { [READY]: '1x30', [CONNECTED]: '0x9 1x5' },
    firing: { '4m': [], '5m': ['{alertname="FlannelBigipDisconnected",job="a"}'], '10m': [] },
  },
  createTrafficScenario(
    'CisUnavailable',
    'flannel_bigip_cis_unavailable{job="a",instance="a1",deployment="kube-system/cis"}',
    5,
  ),
  createTrafficScenario('NodesUnreachable', unreachableNode('active'), 5),
  createTrafficScenario('NodesUnreachable', unreachableNode('standby'), 5),
  createTrafficScenario('NodePodsDown', nodeOutage('lost'), 1),
  createTrafficScenario('NodePodsDown', nodeOutage('warning'), 1),
  createTrafficScenario('PoolDown', poolSeries('pool_unserved', 'lost'), 1),
  createTrafficScenario('PoolDown', poolSeries('pool_unserved', 'at-risk'), 5),
  createTrafficScenario('PoolDown', poolSeries('pool_unserved', 'warning'), 5),
  createTrafficScenario('TrafficLost', poolSeries('pool_lost_members', 'lost'), 1),
  createTrafficScenario('TrafficLost', failedCheck('lost'), 5),
  createTrafficScenario('TrafficAtRisk', poolSeries('pool_lost_members', 'at-risk'), 15),
  createTrafficScenario('TrafficAtRisk', failedCheck('at-risk'), 15),
  createProblemScenario(
    'FlannelBigipPoolMembersStale',
    bigipSeries('pool_stale_members', ',pool="/k8s/web"'),
    1,
    10,
  ),
  createTrafficScenario(
    'NotReadyNodeSelected',
    bigipSeries('pool_selects_not_ready_node', ',pool="/k8s/web"'),
    5,
  ),
  createTrafficScenario('PoolsUnknown', bigipSeries('pools_hidden'), 15),
  createProblemScenario('FlannelBigipLeaseNotRestored', 'flannel_bigip_leases_left{job="a"}', 1, 2),
  createProblemScenario('FlannelBigipChangesWithheld', bigipSeries('withheld_changes'), 3, 15),
  createProblemScenario(
    'FlannelBigipClusterIdDiffers',
    'flannel_bigip_cluster_id_differs{job="a"}',
    1,
    15,
  ),
  createProblemScenario('FlannelBigipPruningBlocked', bigipSeries('pruning_blocked'), 1, 60),
  {
    name: 'the pools cannot be read, and later can',
    series: {
      [READY]: '1x30',
      [bigipSeries('pools_last_read_timestamp_seconds')]: '0x30',
      [bigipSeries('nodes_down')]: '_x20 0x10',
    },
    firing: { '14m': [], '15m': [jobAlert('FlannelBigipPoolsUnknown')], '21m': [] },
  },
];

it('the alert rules use only metrics and labels that watch exports', () => {
  const { registry } = createWatchMetrics();
  const listLabels = (metric: string) =>
    (registry.getSingleMetric(metric) as { labelNames?: string[] } | undefined)?.labelNames;

  for (const { alert, expr, annotations } of RULES) {
    const [firstMetric = '', ...otherMetrics] = expr.match(/flannel_bigip_\w+/g) ?? [];
    for (const metric of otherMetrics) expect(listLabels(metric), metric).toBeDefined();

    // An alert has the labels of the first metric in its expression.
    const templates = Object.values(annotations).join(' ');
    const usedLabels = templates.match(/(?<=\$labels\.)\w+/g) ?? [];
    expect(listLabels(firstMetric), alert).toBeDefined();
    expect([...TARGET_LABELS, ...(listLabels(firstMetric) ?? [])], alert).toEqual(
      expect.arrayContaining(usedLabels),
    );
  }
});

it('every alert names a command to run, and has an entry in the manual', () => {
  const troubleshooting = readFileSync('docs/troubleshooting.md', 'utf8');
  for (const { alert, annotations } of RULES) {
    expect(annotations['description'], alert).toMatch(/[Rr]un `(flannel-bigip|kubectl) /);
    expect(troubleshooting).toContain(`\n### ${alert}\n`);
  }
});

it('no alert refers to /readyz, which tells a remote client no cause', () => {
  for (const { alert, annotations } of RULES) {
    expect(annotations['description'], alert).not.toContain('/readyz');
  }
});

it('every alert fires in a scenario', () => {
  const firedAlerts = SCENARIOS.flatMap(({ firing }) => Object.values(firing).flat()).join();
  for (const { alert } of RULES) expect(firedAlerts).toContain(`"${alert}"`);
});

it('promtool accepts the alert rules', () => {
  const { status, output } = runPromtool('check', 'rules', '--lint-fatal', ALERT_RULE_FILE);
  expect(status, output).toBe(0);
});

it.each([
  ['warning', 'one member', { [poolSeries('pool_lost_members', 'lost')]: '1x30' }],
  ['critical', 'two members', { [poolSeries('pool_lost_members', 'lost')]: '2x30' }],
  [
    'critical',
    'one member of each of two pools',
    {
      [poolSeries('pool_lost_members', 'lost')]: '1x30',
      [poolSeries('pool_lost_members', 'lost', '/k8s/api')]: '1x30',
    },
  ],
])('raises a %s alert for the lost traffic of %s', (severity, _, lostMembers) => {
  const series = { [READY]: '1x30', ...lostMembers };
  const alerts = Object.keys(lostMembers).map(
    (name) => `{severity="${severity}",${/pool="[^"]*"/.exec(name)?.[0]}}`,
  );
  const { status, output } = testAlerts(
    [{ name: 'loss', series, firing: { '30m': alerts } }],
    ['severity', 'pool'],
  );
  expect(status, output).toBe(0);
});

it('tells apart two clusters whose series differ only in an external label', () => {
  const inBothClusters = (series: string) =>
    ['east', 'west'].map((cluster) => [series.replace('{', `{cluster="${cluster}",`), '1x30']);
  const series = Object.fromEntries(
    [
      READY,
      UNREACHABLE_COUNT,
      unreachableNode('active'),
      poolSeries('pool_lost_members', 'lost'),
    ].flatMap(inBothClusters),
  );
  const alerts = ['east', 'west'].flatMap((cluster) => [
    `{alertname="FlannelBigipNodesUnreachable",cluster="${cluster}",severity="critical"}`,
    `{alertname="FlannelBigipTrafficLost",cluster="${cluster}",severity="warning"}`,
  ]);
  const { status, output } = testAlerts(
    [{ name: 'two clusters', series, firing: { '30m': alerts } }],
    ['alertname', 'cluster', 'severity'],
  );
  expect(status, output).toBe(0);
});

it('each alert fires only while its problem persists', () => {
  const { status, output } = testAlerts(SCENARIOS, ['alertname', 'job', 'namespace']);
  expect(status, output).toBe(0);
});

it.each([
  {
    alertname: 'FlannelBigipPoolDown',
    metric: 'pool_unserved',
    summary: 'The pool /k8s/web serves no client.',
    effect: '/k8s/web (Service shop/web) serves no client on bigip-1.',
  },
  {
    alertname: 'FlannelBigipTrafficLost',
    metric: 'pool_lost_members',
    summary: 'The pool /k8s/web loses traffic.',
    effect: 'bigip-1 loses the traffic to 2 of the members of /k8s/web (Service shop/web).',
  },
])('$alertname keeps firing when its problem changes, and names the current one', (rule) => {
  const { alertname, metric, summary, effect } = rule;
  const series = poolSeries(metric, 'lost');
  const target = { job: 'a', instance: 'a1', bigip: 'bigip-1' };
  const expectAlert = (time: string, problem: string) => ({
    alertname,
    eval_time: time,
    exp_alerts: [
      {
        exp_labels: {
          ...target,
          pool: '/k8s/web',
          service: 'shop/web',
          state: 'lost',
          severity: 'critical',
        },
        exp_annotations: {
          summary,
          description: `${effect} The problem is ${problem}. Run \`flannel-bigip doctor trace /k8s/web\` to find the cause.`,
        },
      },
    ],
  });

  const { status, output } = runRuleTests([
    {
      interval: '1m',
      input_series: [
        { series, values: '2x2 stale' },
        { series: series.replace('no-path', 'stale'), values: '_x3 2x2' },
      ],
      alert_rule_test: [expectAlert('2m', 'no-path'), expectAlert('3m', 'stale')],
    },
  ]);
  expect(status, output).toBe(0);
});
