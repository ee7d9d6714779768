/** Stops forwarding on one node and then on all, and records what `watch` reports at each stage. */
import type { LabBase } from './base.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { waitForStep } from './time-limits.ts';

const WATCH_URL = 'http://127.0.0.1:9100';

/** What the endpoints of `watch` show after two reads of the pools. */
interface OutageStage {
  readonly metrics: string;
  /** The state of each node in the diagram of the status page. */
  readonly diagram: Readonly<Record<string, string>>;
  readonly isReady: boolean;
  /** The time at which the stage ended, in ISO 8601 format. */
  readonly endedAt: string;
}

export interface OutageReport {
  readonly stages: Readonly<Record<'healthy' | 'oneNode' | 'allNodes' | 'recovered', OutageStage>>;
  /** The log of `watch`, as JSON lines. */
  readonly log: string;
}

export async function observeOutages(lab: LabBase): Promise<OutageReport> {
  const poolReadTimes: number[] = [];
  lab.device.before(({ path }) => {
    if (path.endsWith('/ltm/pool')) poolReadTimes.push(Date.now());
  });
  await lab.testFlows();
  const stopWatch = await lab.startWatch('--interval=5s', '--log-format=json');

  let previousDiagram = '';
  const stopForwardingOn = async (...nodeNames: string[]): Promise<OutageStage> => {
    for (const { spec } of lab.nodes) {
      const isForwarding = Number(!nodeNames.includes(spec.name));
      await runInNamespaceOrThrow(spec.name, `sysctl -qw net.ipv4.ip_forward=${isForwarding}`);
    }
    // Real pings decide the states of the monitors.
    await lab.testFlows();

    // Reads are counted instead of seconds, because a busy machine stretches the interval.
    poolReadTimes.length = 0;
    const metrics = await waitForStep('two reads of the pools', async () => {
      const text = await fetchText('/metrics');
      const lastReadAt = Number(/pools_last_read_timestamp_seconds\{.*\} (\S+)/.exec(text)?.[1]);
      return lastReadAt * 1000 >= (poolReadTimes[1] ?? Number.POSITIVE_INFINITY) && text;
    });
    const diagram = await waitForStep('the diagram to change', async () => {
      const states = parseNodeStates(await fetchText('/'));
      return JSON.stringify(states) !== previousDiagram && states;
    });
    previousDiagram = JSON.stringify(diagram);
    const { ok: isReady } = await fetch(`${WATCH_URL}/readyz`);
    return { metrics, diagram, isReady, endedAt: new Date().toISOString() };
  };

  const [first, second] = lab.nodes;
  const stages = {
    healthy: await stopForwardingOn(),
    oneNode: await stopForwardingOn(second.spec.name),
    allNodes: await stopForwardingOn(first.spec.name, second.spec.name),
    recovered: await stopForwardingOn(),
  };
  return { stages, log: (await stopWatch()).stderr };
}

async function fetchText(path: string): Promise<string> {
  return (await fetch(`${WATCH_URL}${path}`)).text();
}

function parseNodeStates(html: string): Record<string, string> {
  const tags = html.match(/<[^>]* data-node="[^>]*>/g) ?? [];
  const readAttribute = (tag: string, name: string) =>
    new RegExp(` data-${name}="([^"]*)"`).exec(tag)?.[1] ?? '';
  return Object.fromEntries(
    tags.map((tag) => [readAttribute(tag, 'node'), readAttribute(tag, 'state')]),
  );
}
