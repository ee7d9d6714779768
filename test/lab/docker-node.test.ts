import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import type { followGuideOnDockerNode } from './docker-node.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

const FORWARDING_FIX = 'iptables -A FORWARD -s 10.244.0.0/16 -d 10.244.0.0/16 -j ACCEPT';

let results: Awaited<ReturnType<typeof followGuideOnDockerNode>>;

beforeAll(async () => {
  const args = ['scripts/test/lab.mjs', '--docker'];
  results = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}, LAB_TIMEOUT_MS);

it('add ends with the ping from the BIG-IP, and then the ping from the node', () => {
  expect(results.add).toEndWith(0);
  expect(results.add?.stdout).toMatch(/run util ping .*doctor ping POD-IP --bigip.*ping SELF-IP/s);
});

it.each([
  ['masqueraded', true],
  ['exempted', true],
  ['masqueradedAndDropped', false],
  ['dropped', false],
  ['repaired', true],
  ['reset', false],
  ['repairedReset', true],
  ['brokenTunnel', false],
] as const)("the guide's first test agrees with a TCP connection: %s", (name, canConnect) => {
  expect(results[name].canConnect).toBe(canConnect);
  expect(results[name].fromBigip).toEndWith(canConnect ? 0 : 2);
});

it.each(['masqueraded', 'brokenTunnel'] as const)(
  'the ping from the node names the masquerading first, and keeps the other causes: %s',
  (name) => {
    const { fromNode } = results[name];
    expect(fromNode).toEndWith(2, {
      stdout: [
        'proves nothing about clients',
        'run util ping -c 3 POD-IP',
        'wrong MAC',
        '0 warnings',
      ],
    });
    expect(fromNode?.stdout).toMatch(/Possible causes:\s+- This node masquerades/);
  },
);

it.each(['exempted', 'repaired'] as const)(
  'the ping from a healthy node succeeds, and says what it did not test: %s',
  (name) => {
    expect(results[name].fromNode).toEndWith(0, {
      stdout: ['from pod 10.244.10.2: 3/3 replies', 'not tested', '0 warnings'],
    });
  },
);

it.each([
  ['dropped', 0],
  ['masqueradedAndDropped', 2],
] as const)(
  'the ping from the node warns about FORWARD, and keeps its status: %s',
  (name, code) => {
    expect(results[name].fromNode).toEndWith(code, { stdout: ['1 warning', FORWARDING_FIX] });
  },
);

it('the ping from the BIG-IP reports the observed drop only once', () => {
  expect(results.dropped.fromBigip).toEndWith(2, {
    stdout: ['1 failure, 0 warnings', FORWARDING_FIX],
  });
});

it("a successful ping to another node's pod still warns about this node's FORWARD", () => {
  expect(results.toOtherNode).toEndWith(0, {
    stdout: ['0 failures, 1 warning', 'even if pings succeed', FORWARDING_FIX],
  });
});

it('both pings give the same fix if one rule rejects TCP, and a later one rejects pings', () => {
  for (const result of [results.reset.fromBigip, results.reset.fromNode]) {
    const positions = new Set(result?.stdout.match(/iptables -I FORWARD \d+/g));
    expect([...positions]).toEqual(['iptables -I FORWARD 7']);
  }
});

it('both pings succeed, but warn, if the firewall forwards nothing else', () => {
  const { canConnect, fromBigip, fromNode } = results.onlyPings;
  expect(canConnect).toBe(false);
  for (const result of [fromBigip, fromNode])
    expect(result).toEndWith(0, { stdout: ['Rule 8 of FORWARD blocks', 'iptables -I FORWARD 8'] });
});

it("doctor warns if Docker ignores the node's subnet, and the ping names that first", () => {
  const { doctor, ping } = results.withoutBip;
  expect(doctor).toEndWith(0, { stdout: ['Warning: linux-bridge', '--bip=10.244.10.1/24'] });
  expect(ping).toEndWith(2, { stdout: ['Warning: linux-bridge', 'wrong MAC'] });
  expect(ping?.stdout).toMatch(/Possible causes:\s+- Docker runs containers on docker0/);
});

it('doctor does not warn about a plain Docker container beside a pod of Canal', () => {
  expect(results.withoutBip.besideCanal).toEndWith(0, { stdout: ['0 warnings'] });
});
