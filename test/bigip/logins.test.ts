import { beforeEach, describe, expect, it } from 'vitest';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { LoginHistory } from '../../src/providers/bigip/login-history.ts';
import type { BigIpFault, BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';

const startSimulator = useBigipSimulators();
let clock: FastForwardClock;
beforeEach(() => {
  clock = new FastForwardClock();
});

const WRONG_PASSWORD: BigIpFault = { path: '/authn/login', answer: '401-refused' };

function createClient(
  { url, ca, user, password }: BigIpSimulator,
  logins: LoginHistory,
): DeviceClient {
  const trust = { ca, fingerprint: null, insecure: false };
  return new DeviceClient({ url, ...trust, user, password, timeout: 5_000, clock }, logins);
}

/** Logs in and out as a command does. Returns `ok`, or the fix of the error. */
async function tryLogin(bigip: BigIpSimulator, logins: LoginHistory): Promise<string> {
  const client = createClient(bigip, logins);
  try {
    await client.open();
    return 'ok';
  } catch (error) {
    return String((error as { fix?: string }).fix);
  } finally {
    await client.close();
  }
}

function advanceMinutes(minutes: number): void {
  clock.advance(minutes * 60_000);
}

describe('a login that a BIG-IP rejects', () => {
  it.each<[string, Parameters<typeof startSimulator>[0], BigIpFault]>([
    ['for a token', {}, WRONG_PASSWORD],
    [
      'by the password alone',
      { version: '11.5.4', noTokens: true },
      { path: '/sys/version', answer: '401-page' },
    ],
  ])(
    'is retried by watch after a minute, then hourly, if it succeeded before: %s',
    async (_, options, fault) => {
      const bigip = await startSimulator(options);
      const logins = new LoginHistory(clock, true);
      expect(await tryLogin(bigip, logins)).toBe('ok');
      const tryLoginAfter = (minutes: number) => {
        advanceMinutes(minutes);
        return tryLogin(bigip, logins);
      };

      bigip.fail({ ...fault, times: 2 });
      expect(await tryLoginAfter(0)).toContain('retried in a minute');
      expect(await tryLoginAfter(0.5)).toContain('retried in a minute');
      expect(await tryLoginAfter(0.5)).toContain('now retried every hour');
      expect(await tryLoginAfter(59)).toContain('now retried every hour');
      expect(await tryLoginAfter(1)).toBe('ok');

      bigip.fail(fault);
      expect(await tryLoginAfter(0)).toContain('retried in a minute');
      expect(await tryLoginAfter(1)).toBe('ok');
    },
  );

  it('is not retried if it never succeeded, or outside watch', async () => {
    const bigip = await startSimulator();
    const [service, command] = [new LoginHistory(clock, true), new LoginHistory(clock)];
    expect(await tryLogin(bigip, command)).toBe('ok');
    bigip.fail({ ...WRONG_PASSWORD, times: 2 });
    const refused = expect.stringContaining('The login is not retried');
    const reload = expect.stringContaining('`watch` rereads a password file');
    expect([await tryLogin(bigip, service), await tryLogin(bigip, command)]).toEqual([
      reload,
      refused,
    ]);
    advanceMinutes(60);
    expect([await tryLogin(bigip, service), await tryLogin(bigip, command)]).toEqual([
      refused,
      refused,
    ]);
    service.clearRejections();
    expect(await tryLogin(bigip, service)).toBe('ok');
  });
});

it('logs in a remote user once a starting BIG-IP is ready, although basic authentication was rejected', async () => {
  const bigip = await startSimulator();
  bigip.fail({ path: '/authn/login', answer: '404-starting', times: 2 });
  bigip.fail({ path: '/sys/version', answer: '401-page' });
  expect(await tryLogin(bigip, new LoginHistory(clock))).toBe('ok');
  expect(bigip.requests.filter(({ auth }) => auth === 'basic')).toHaveLength(1);
});

it('logs in only once when the token of concurrent requests is invalidated', async () => {
  const bigip = await startSimulator();
  const client = createClient(bigip, new LoginHistory(clock));
  await client.open();
  bigip.reboot();
  const paths = ['net/self', 'net/route', 'net/arp'];
  const replies = await Promise.all(paths.map((path) => client.get(`/mgmt/tm/${path}`)));
  expect(replies.map((body) => Array.isArray(body?.['items']))).toEqual([true, true, true]);
  expect(bigip.issued).toHaveLength(2);
  await client.close();
  expect(bigip.tokens.size).toBe(0);
});

it('uses a token for most of its 20 minutes, and renews it before it expires', async () => {
  const bigip = await startSimulator();
  const client = createClient(bigip, new LoginHistory(clock));
  const issued: number[] = [];
  for (const minutes of [0, 14, 2, 14]) {
    advanceMinutes(minutes);
    await client.open();
    issued.push(bigip.issued.length);
  }
  expect(issued).toEqual([1, 1, 2, 2]);
  expect([...bigip.tokens]).toEqual(bigip.issued.slice(1));
  await client.close();
  expect(bigip.tokens.size).toBe(0);
});

it.each([
  [1, 2, 0],
  [9, 4, 1],
])(
  'retries the deletion of a token for two seconds if the BIG-IP rejects it %i times',
  async (times, deletions, remainingTokens) => {
    const bigip = await startSimulator();
    bigip.fail({ method: 'DELETE', answer: '401-page', times });
    expect(await tryLogin(bigip, new LoginHistory(clock))).toBe('ok');
    expect(bigip.requests.filter(({ method }) => method === 'DELETE')).toHaveLength(deletions);
    expect(bigip.tokens.size).toBe(remainingTokens);
  },
);

it('retries after a minute if concurrent requests with basic authentication were rejected', async () => {
  const bigip = await startSimulator({ version: '11.5.4', noTokens: true });
  const logins = new LoginHistory(clock, true);
  const client = createClient(bigip, logins);
  await client.open();
  const paths = ['net/self', 'net/route', 'net/arp'];
  bigip.fail({ path: '/tm/net/', answer: '401-page', times: paths.length });
  await Promise.allSettled(paths.map((path) => client.get(`/mgmt/tm/${path}`)));
  await client.close();

  expect(await tryLogin(bigip, logins)).toContain('retried in a minute');
  advanceMinutes(1);
  expect(await tryLogin(bigip, logins)).toBe('ok');
});
