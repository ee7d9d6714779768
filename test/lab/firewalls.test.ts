import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import type { testStockFirewalls } from './firewalls.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

const NO_PROBLEM = '0 failures, 0 warnings';
const CONDITION = "only if a client's request fails";
const REMAINING_CAUSE = "this node's firewall must forward new connections from flannel.1";

let results: Awaited<ReturnType<typeof testStockFirewalls>>;

beforeAll(async () => {
  const args = ['scripts/test/lab.mjs', '--firewalls'];
  results = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}, LAB_TIMEOUT_MS);

it.each([
  ['rhel', 0, ['1 warning', 'Rule 6 of FORWARD blocks', 'iptables -I FORWARD 6']],
  ['firewalld06', 0, ['1 warning', 'Rule 9 of FORWARD blocks', 'iptables -I FORWARD 9']],
  ['docker28', 0, ['1 warning', 'Docker 28', 'iptables -I DOCKER-USER']],
  [
    'firewalldWithCni',
    2,
    ['--zone=trusted --add-source=10.244.0.0/16', "all of this node's ports"],
  ],
])('the printed commands restore TCP behind %s', (name, code, stdout) => {
  const { canConnect, report, afterFix } = results[name] ?? {};
  expect(report).toEndWith(code, { stdout });
  expect(report?.stdout).not.toMatch(/wrong MAC|such as a NetworkPolicy/);
  expect([canConnect, afterFix?.canConnect]).toEqual([false, true]);
  expect(afterFix?.report).toEndWith(0, { stdout: [NO_PROBLEM] });
});

it.each(['rhelUnchanged', 'firewalldWithDocker', 'firewalldUnchanged'])(
  "the manual's commands restore TCP behind %s",
  (name) => {
    expect(results[name]).toMatchObject({ canConnect: false, afterFix: { canConnect: true } });
  },
);

it.each([
  'rhelWithoutReject',
  'firewalld06Trusted',
  'firewalldWithCniTrusted',
  'firewalldWithDockerTrusted',
])('the healthy firewall %s gets no warning', (name) => {
  expect(results[name]?.canConnect).toBe(true);
  expect(results[name]?.report).toEndWith(0, { stdout: [NO_PROBLEM] });
});

it("Docker's drop in the raw table needs both the printed rule and the printed setting", () => {
  const { canConnect, report, afterFix, withDirectRouting } = results['dockerWithRawDrop'] ?? {};
  expect(report).toEndWith(2, { stdout: ['Docker 28.2', 'iptables-legacy -I DOCKER-USER'] });
  expect(report?.stdout).not.toContain('such as a NetworkPolicy');
  expect([canConnect, afterFix?.canConnect]).toEqual([false, false]);
  expect(afterFix?.report).toEndWith(2, { stdout: ['"allow-direct-routing": true'] });
  expect(withDirectRouting?.canConnect).toBe(true);
  expect(withDirectRouting?.report).toEndWith(0, { stdout: [NO_PROBLEM] });
});

it.each([
  ['untrackedPods', 0, 'iptables-legacy -I FORWARD 1'],
  ['noForwardedPings', 2, 'nft insert rule inet site forward'],
])('TCP works behind %s, so a condition precedes the fix', (name, code, command) => {
  const { canConnect, report } = results[name] ?? {};
  expect(canConnect).toBe(true);
  expect(report).toEndWith(code, { stdout: [command] });
  expect(report?.stdout.split(command)[0]).toContain(CONDITION);
});

it('a drop that cannot be seen stays a success, which says what remains', () => {
  expect(results['firewalldWithDocker']?.report).toEndWith(0, {
    stdout: [NO_PROBLEM, REMAINING_CAUSE],
  });
});

it("masqueraded pings behind a closed port name the masquerading, and then this node's INPUT chain", () => {
  const report = results['rhelUnchanged']?.report;
  expect(report).toEndWith(2);
  expect(report?.stdout).toMatch(/causes:\s+- This node masquerades.*own firewall.*INPUT/s);
});
