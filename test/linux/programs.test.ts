import { describe, expect, it, vi } from 'vitest';
import { runBridge, runIp } from '../../src/providers/host/ip.ts';
import { readDropRules } from '../../src/providers/host/packet-filter.ts';

describe('ip, bridge and iptables', () => {
  const runPrograms = async () => [await runIp('-V'), await runBridge('-V'), await readDropRules()];

  it.each([
    ['of a regular Debian user', '/usr/local/bin:/usr/bin:/bin:/usr/local/games:/usr/games'],
    ['that lists no existing directory', '/nonexistent'],
    ['that is empty', ''],
  ])('are found with a PATH %s', async (_, path) => {
    const expected = await runPrograms();
    vi.stubEnv('PATH', path);
    const actual = await runPrograms();
    vi.unstubAllEnvs();

    expect(actual).toEqual(expected);
  });
});
