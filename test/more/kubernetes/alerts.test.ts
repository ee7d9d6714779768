import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { BigIpSite } from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { useWatch } from '../../support/cli/watch.ts';
import { startApiServer } from '../../support/kubernetes/api-server.ts';
import { nodeObject } from '../../support/kubernetes/nodes.ts';
import { sliceOf } from '../../support/kubernetes/slices.ts';
import { freePorts } from '../../support/network/ports.ts';
import {
  ALERT_RULE_FILE,
  type AlertScenario,
  runPromtool,
  testAlerts,
} from '../../support/promtool.ts';
import { siteFileHeader } from '../../support/sites.ts';
import { waitUntil } from '../../support/wait.ts';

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
const NOT_REACHED = 'flannel_bigip_nodes_not_reached{job="a",instance="a1",bigip="bigip-1"}';

const bigipSeries = (metric: string, labels = '') =>
  `flannel_bigip_${metric}{job="a",instance="a1",bigip="bigip-1"${labels}}`;
const POOL_DOWN = bigipSeries('pool_down', ',pool="/k8s/web"');
const DOWN_MEMBERS = bigipSeries('pool_members', ',pool="/k8s/web",state="down"');
const jobAlert = (name: string) => `{alertname="${name}",job="a"}`;

/** Creates a scenario in which a series has a value for some minutes, and an alert must fire from `firesAfter` minutes on. */
function createProblemScenario(
  alert: string,
  series: string,
  value: number,
  firesAfter: number,
): AlertScenario {
  return {
    name: `${series} is ${value}, and recovers`,
    series: { [READY]: '1x90', [series]: `${value}x${firesAfter + 2} 0x5` },
    firing: {
      [`${firesAfter - 1}m`]: [],
      [`${firesAfter}m`]: [jobAlert(alert)],
      [`${firesAfter + 3}m`]: [],
    },
  };
}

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
    series: { [READY]: '1x30', [CONNECTED]: '1x30', [NOT_REACHED]: '0x30' },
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
  {
    name: 'a node is unreachable, and recovers',
    series: { [READY]: '1x30', [NOT_REACHED]: '1x9 0x5' },
    firing: { '4m': [], '5m': ['{alertname="FlannelBigipNodesUnreachable",job="a"}'], '10m': [] },
  },
  createProblemScenario(
    'FlannelBigipNodePodsDown',
    bigipSeries('node_down_members', ',node="n"'),
    2,
    1,
  ),
  createProblemScenario(
    'FlannelBigipNodePodsDown',
    bigipSeries('node_down_members', ',node="n"'),
    1,
    1,
  ),
  {
    name: 'a pool is down, and recovers',
    series: { [READY]: '1x30', [POOL_DOWN]: '1x3 0x5', [DOWN_MEMBERS]: '2x3 0x5' },
    firing: { '0m': [], '1m': [jobAlert('FlannelBigipPoolDown')], '4m': [] },
  },
  createProblemScenario(
    'FlannelBigipPoolMembersStale',
    bigipSeries('pool_stale_members', ',pool="/k8s/web"'),
    1,
    10,
  ),
  createProblemScenario('FlannelBigipChangesWithheld', bigipSeries('withheld_changes'), 3, 15),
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

const startDevice = useBigipSimulators();
const startWatch = useWatch();

/** Runs `watch` on a site with one node and one BIG-IP, and returns its metrics once the node's pod counts as down. */
async function scrapeWatch(): Promise<string> {
  const podCIDR = '10.244.151.0/24';
  const api = await startApiServer([{ ...nodeObject(151), spec: { podCIDR } }]);
  onTestFinished(() => api.stop());
  api.lists.set('/apis/discovery.k8s.io/v1/endpointslices', [
    sliceOf('web', { '10.244.151.5': 'node-151' }),
  ]);
  const device = await startDevice();
  device.put('ltm/pool', { name: 'web', members: [{ address: '10.244.151.5', state: 'down' }] });
  const site = new BigIpSite([device], {
    'flannel-bigip.yaml': `${siteFileHeader('site-b')}cni: pod-cidr
kubernetes: { kubeconfig: "${api.kubeconfig('admin')}" }
network: { Network: 10.244.0.0/16 }
bigips:
  - name: bigip-1
    mode: static-routes
    publicIP: 10.1.10.245
    management: { url: "${device.url}", ca: "${device.ca}" }
`,
  });

  const [port] = await freePorts(1);
  const watch = startWatch(
    ['watch', '--listen', `127.0.0.1:${port}`, '--interval=5s', '--prune-after=1h'],
    {
      cwd: site.folder,
      env: site.env,
    },
  );
  await waitUntil('the first read of the pools', () => watch.stderr().includes('are down'));
  // On a busy machine, the first read takes seconds, and the next one is due 20 times as late.
  watch.clock.advance(600_000);
  return waitUntil('the second read and the route', async () => {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    const hasSeries = (name: string) => metrics.includes(`flannel_bigip_${name}{`);
    return hasSeries('node_down_members') && hasSeries('nodes_not_reached') && metrics;
  });
}

it('the alert rules use only metrics and labels that watch exports', async () => {
  const samples = (await scrapeWatch()).split('\n');

  for (const { alert, expr, annotations } of RULES) {
    const metrics = expr.match(/flannel_bigip_\w+/g) ?? [];
    const templates = Object.values(annotations).join(' ');
    const labels = (templates.match(/(?<=\$labels\.)\w+/g) ?? []).filter(
      (label) => !TARGET_LABELS.includes(label),
    );

    expect(metrics, alert).not.toEqual([]);
    for (const metric of metrics) {
      const sample = samples.find((line) => line.split(/[{ ]/)[0] === metric);
      expect(sample, metric).toBeDefined();
      for (const label of labels) expect(sample).toMatch(new RegExp(`[{,]${label}="`));
    }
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
  ['on a node', { [bigipSeries('node_down_members', ',node="n"')]: '1x30' }],
  ['of a pool', { [POOL_DOWN]: '1x30', [DOWN_MEMBERS]: '1x30' }],
])('only warns if the one monitored member %s is down', (_, outageSeries) => {
  const series = { [READY]: '1x30', ...outageSeries };
  const scenario = { name: 'one member', series, firing: { '30m': ['{severity="warning"}'] } };
  const { status, output } = testAlerts([scenario], ['severity']);
  expect(status, output).toBe(0);
});

it('each alert fires only while its problem persists', () => {
  const { status, output } = testAlerts(SCENARIOS, ['alertname', 'job', 'namespace']);
  expect(status, output).toBe(0);
});
