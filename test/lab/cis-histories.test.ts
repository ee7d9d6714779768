import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import type { runCisHistories } from './cis-histories.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

const [OLD_CIS, NEW_CIS] = ['1.14.0', '2.16.1'];

const results: Record<string, Awaited<ReturnType<typeof runCisHistories>>> = {};

beforeAll(async () => {
  const runLab = async (version: string) => {
    const args = ['scripts/test/lab.mjs', '--cis', version];
    results[version] = JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
  };
  await Promise.all([OLD_CIS, NEW_CIS].map(runLab));
}, LAB_TIMEOUT_MS);

describe.each([OLD_CIS, NEW_CIS])('with CIS %s', (version) => {
  it('the printed advice leaves no node unreachable, in any order of the setup', () => {
    const history = { order: expect.any(String), afterSetup: [], afterJoin: [], afterReboot: [] };
    expect(results[version]?.histories).toEqual(Array(6).fill(history));
  });

  it.each([
    ['join', 'node-153', 'missing an ARP entry that maps 10.244.30.2'],
    ['reboot', 'node-151', 'the entry has 5a:7d:2e:91:0c:44'],
  ] as const)('doctor ping repairs the ARP entry after a %s', (event, node, cause) => {
    expect(results[version]?.missedAdvice[event]).toEqual({
      before: [node],
      report: expect.stringContaining(cause),
      after: [],
    });
  });
});

it('only the old CIS needs its stale entry deleted', () => {
  const command = 'tmsh delete net arp /Common/k8s-10.244.10.2';
  expect(results[OLD_CIS]?.missedAdvice.reboot.report).toContain(command);
  expect(results[NEW_CIS]?.missedAdvice.reboot.report).not.toContain('tmsh delete');
});

const WAIT = expect.stringContaining('doctor --wait 1m');
const RESTART = expect.stringContaining('rollout restart');

it('a CIS that polls late is waited for, and not restarted', () => {
  expect(results[OLD_CIS]?.latePoll).toEqual({ commands: [WAIT], unreachable: [] });
});

it('a CIS that polls late is restarted at once if a pool member has a stale ARP entry', () => {
  expect(results[OLD_CIS]?.rebootBeforePoll).toEqual({
    before: ['node-151'],
    commands: [RESTART],
    after: [],
  });
});

it.each([
  [OLD_CIS, [WAIT, RESTART]],
  [NEW_CIS, [RESTART]],
])('a CIS %s that hangs is restarted', (version, commands) => {
  expect(results[version]?.hang).toEqual({ commands, unreachable: [] });
});
