import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { holdScrapedSamples, testAlerts } from '../support/promtool.ts';
import type { OutageReport } from './outages.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

const IN_SYNC = 'In sync with the site file';

const nodeAlert = (node: string) => `{alertname="FlannelBigipNodePodsDown",node="${node}"}`;
const nodeSample = (node: string) =>
  `flannel_bigip_node_down_members{bigip="bigip-1",node="${node}"} 1`;

const EXPECTED_STAGES = [
  { stage: 'healthy', downNodes: [], messages: [IN_SYNC], alerts: [] },
  {
    stage: 'oneNode',
    downNodes: ['node-152'],
    messages: ['All monitored pool members on node-152 are down'],
    alerts: [nodeAlert('node-152')],
  },
  {
    stage: 'allNodes',
    downNodes: ['node-151', 'node-152'],
    messages: [
      'All monitored pool members on node-151 are down',
      'No members of /Common/web can serve clients',
    ],
    alerts: [
      nodeAlert('node-151'),
      nodeAlert('node-152'),
      '{alertname="FlannelBigipPoolDown",pool="/Common/web"}',
    ],
  },
  {
    stage: 'recovered',
    downNodes: [],
    messages: [
      'Recovered: pool members on node-151, node-152 are up again',
      'Recovered: members of /Common/web can serve clients again',
      IN_SYNC,
    ],
    alerts: [],
  },
] as const;

let report: OutageReport;
beforeAll(async () => {
  const args = ['scripts/test/lab.mjs', '--mode', 'static-routes', '--outages'];
  report = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}, LAB_TIMEOUT_MS);

/** Lists the messages about pools and the sync status that `watch` logged between two times. */
function listMessages(from: string, until: string): string[] {
  const records: { time: string; msg: string }[] = report.log
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  return records
    .filter(({ time, msg }) => time > from && time <= until && /members|In sync/.test(msg))
    .map(({ msg }) => msg);
}

describe.each(EXPECTED_STAGES)('two reads after the stage $stage began', (expected) => {
  const { stage } = expected;
  const downNodes: readonly string[] = expected.downNodes;

  it('the log names what has changed', () => {
    const previous = EXPECTED_STAGES[EXPECTED_STAGES.indexOf(expected) - 1];
    const startedAt = previous ? report.stages[previous.stage].endedAt : '';
    expect(listMessages(startedAt, report.stages[stage].endedAt)).toEqual(expected.messages);
  });

  it('the metrics name the nodes that are down, and watch is ready', () => {
    const { metrics, isReady } = report.stages[stage];
    const nodeSamples = metrics.match(/^flannel_bigip_node_down_members.*/gm) ?? [];
    expect(nodeSamples.toSorted()).toEqual(downNodes.map(nodeSample));
    expect(metrics).toContain(`flannel_bigip_nodes_down{bigip="bigip-1"} ${downNodes.length}\n`);
    expect(isReady).toBe(true);
  });

  it('the scraped metrics fire the alerts for those nodes, and no others', () => {
    const series = holdScrapedSamples(report.stages[stage].metrics);
    const firing = { '1m': expected.alerts, '30m': expected.alerts };
    const labels = ['alertname', 'node', 'pool'];
    const { status, output } = testAlerts([{ name: stage, series, firing }], labels);
    expect(status, output).toBe(0);
  });

  it('the diagram shows the state of each node', () => {
    const getState = (node: string) => (downNodes.includes(node) ? 'down' : 'verified');
    expect(report.stages[stage].diagram).toEqual({
      'node-151': getState('node-151'),
      'node-152': getState('node-152'),
    });
  });
});
