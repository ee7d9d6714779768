/** Two pools have a pod on each of three nodes. The tests vary what the BIG-IP reports about the monitors of the pods on n2. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  buildForwardingRule,
  putMonitor,
  putPolicyRules,
  putPool,
  putVirtualServer,
} from '../support/bigip/applications.ts';
import { startBigIp } from '../support/bigip/device.ts';
import { connectCluster } from '../support/cis/recorded-site.ts';
import { locateCaseFile } from '../support/kubernetes/case-cluster.ts';
import { parseDoctorReport } from './doctor-report.ts';

const NODES = [1, 2, 3];
const POLICY = '/kubernetes/Shared/crd_10_99_1_1_80_policy';
const SEND = String.raw`GET /health HTTP/1.1\r\nHost: web.example.test\r\nConnection: close\r\n\r\n`;

interface Situation {
  readonly stateOnN2: 'up' | 'down' | 'inband-down' | 'fqdn-up';
  readonly recv?: string;
  readonly areMonitorsDenied?: boolean;
  /** The addresses that do not reply to pings. */
  readonly silent?: RegExp;
}

async function diagnose({ stateOnN2, recv, areMonitorsDenied, silent }: Situation) {
  const device = await startBigIp({
    underlay: '10.66.1.5/24',
    isAnswering: (address) => !silent?.test(address),
  });
  for (const node of NODES)
    device.put('net/route', {
      name: `k8s-n${node}-10.66.1.2${node}`,
      network: `10.244.${node}.0/24`,
      gw: `10.66.1.2${node}`,
    });

  const rules = ['web', 'cart'].map((name, index) => {
    const pool = `/kubernetes/Shared/${name}_80_shop_${name}_example_test`;
    const monitor = `/kubernetes/Shared/${name}_shop_http_80`;
    const members = NODES.map((node) => ({
      address: `10.244.${node}.1${index}`,
      port: 8080,
      state: node === 2 ? stateOnN2 : 'up',
      downReason: `${monitor}:  Response Code: 200 @2026/01/05 10:00:00.`,
    }));
    putMonitor(device, 'http', monitor, { send: SEND, ...(recv && { recv }) });
    putPool(device, pool, members, monitor);
    return buildForwardingRule(pool, {
      httpHost: true,
      host: true,
      request: true,
      equals: true,
      values: [`${name}.example.test`],
    });
  });
  putPolicyRules(device, POLICY, rules);
  putVirtualServer(device, '/kubernetes/Shared/crd_10_99_1_1_80', {
    destination: '10.99.1.1:80',
    policies: [POLICY],
  });
  if (areMonitorsDenied) device.fail({ path: 'ltm/monitor/', answer: 'role', times: 100 });

  const { items } = JSON.parse(readFileSync(locateCaseFile('old-status'), 'utf8'));
  const site = await connectCluster(device, items);
  onTestFinished(() => site.stop());
  const report = parseDoctorReport(await site.run('doctor', '-o', 'json'));
  const { stdout } = await site.run('doctor', '--verbose');
  return { site, report, text: stdout.replace(/\s+/g, ' ') };
}

describe('members that are down with status 200', () => {
  const N2 = /^10\.244\.2\.|^10\.66\.1\.22$/;
  const POD_NETWORK = /^10\.244\./;

  it.each<[string, Partial<Situation>]>([
    ['the monitors have no receive string', { silent: N2 }],
    ['the monitors have no receive string, and all pods ignore pings', { silent: POD_NETWORK }],
    ['only its pods ignore pings', { silent: N2, recv: 'ok' }],
    [
      'only its pods ignore pings, and the monitors are denied',
      { silent: N2, areMonitorsDenied: true },
    ],
  ])('do not verify their node if %s', async (_, situation) => {
    const { report, text } = await diagnose({ stateOnN2: 'down', ...situation });
    expect(report).toMatchObject({ code: 2, verdict: { traffic: 'lost' } });
    expect(text).toMatch(/(any pod|every pool member) on n2/);
    expect(text).not.toContain('3 verified by health monitor');
  });

  it.each<[string, Partial<Situation>]>([
    ['its pods reply to pings', { recv: 'ok' }],
    ['all pods and flannel interfaces ignore pings', { silent: POD_NETWORK, recv: 'ok' }],
    [
      'all pods ignore pings, and the monitors are denied',
      { silent: POD_NETWORK, areMonitorsDenied: true },
    ],
  ])('do not condemn their node if %s', async (_, situation) => {
    const { report, text } = await diagnose({ stateOnN2: 'down', ...situation });
    expect(report).toMatchObject({ code: 0, verdict: { traffic: 'verified' } });
    expect(text).toMatch(
      /receive string matches the response\. If it does, the status is from an earlier check/,
    );
  });
});

describe('the state of a member', () => {
  it('is quoted in a warning if it is unknown, and changes nothing else', async () => {
    const { report, text } = await diagnose({ stateOnN2: 'inband-down' });
    const healthy = await diagnose({ stateOnN2: 'fqdn-up' });

    expect(report).toMatchObject({ code: 0, pools: healthy.report.pools });
    expect(report.warnedIds).toContain('bigip-pools');
    expect(text).toContain('reports the state "inband-down" for 10.244.2.11, 10.244.2.10');
    expect(text).toContain('4 up, 2 in an unknown state');
    expect(text).not.toContain('serve all their members');
  });

  it.each([
    ['inband-down', '10.244.2.10:8080 (inband-down)'],
    ['up', '10.244.2.10:8080 (up)'],
  ] as const)('is printed by the trace if it is %s', async (stateOnN2, part) => {
    const { site } = await diagnose({ stateOnN2 });
    const { code, stdout } = await site.run('doctor', 'trace', 'shop/web');
    expect(code).toBe(0);
    expect(stdout).toContain(part);
  });

  it('is healthy if it is fqdn-up', async () => {
    const { report, text } = await diagnose({ stateOnN2: 'fqdn-up' });
    expect(report.code).toBe(0);
    expect(report.warnedIds).not.toContain('bigip-pools');
    expect(text).toContain('2 pools serve all their members');
  });
});

it.each([true, false])(
  'the kind of monitor is assumed only if the monitors are denied: %s',
  async (areMonitorsDenied) => {
    const { report, text } = await diagnose({ stateOnN2: 'up', areMonitorsDenied });
    expect(report).toMatchObject({ code: 0, verdict: { traffic: 'verified' } });
    expect(report.verdict.message.includes('The kind of monitor is assumed')).toBe(
      areMonitorsDenied,
    );
    expect(text.includes('are assumed to test the pods')).toBe(areMonitorsDenied);
  },
);
