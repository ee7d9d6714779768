import { beforeEach, describe, expect, it } from 'vitest';
import { DeviceClient } from '../../../src/providers/bigip/client.ts';
import { LoginHistory } from '../../../src/providers/bigip/login-history.ts';
import type { BigIpFault, BigIpSimulator } from '../../support/bigip/device.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { FastForwardClock } from '../../support/fast-forward-clock.ts';

const device = useBigipSimulators();
let clock: FastForwardClock;
beforeEach(() => {
  clock = new FastForwardClock();
});

const WRONG: BigIpFault = { path: '/authn/login', answer: '401-refused' };

function clientOf({ url, ca, user, password }: BigIpSimulator, logins: LoginHistory): DeviceClient {
  const trust = { ca, fingerprint: null, insecure: false };
  return new DeviceClient({ url, ...trust, user, password, timeout: 5_000, clock }, logins);
}

/** Connects as a command does. */
async function look(one: BigIpSimulator, logins: LoginHistory): Promise<string> {
  const client = clientOf(one, logins);
  try {
    await client.open();
    return 'ok';
  } catch (error) {
    return String((error as { fix?: string }).fix);
  } finally {
    await client.close();
  }
}

function later(minutes: number): void {
  clock.advance(minutes * 60_000);
}

describe('a login that a BIG-IP rejects', () => {
  it.each<[string, Parameters<typeof device>[0], BigIpFault]>([
    ['for a token', {}, WRONG],
    [
      'by the password alone',
      { version: '11.5.4', noTokens: true },
      { path: '/sys/version', answer: '401-page' },
    ],
  ])('is retried by watch after an hour if it succeeded before: %s', async (_, options, fault) => {
    const one = await device(options);
    const logins = new LoginHistory(clock, true);
    expect(await look(one, logins)).toBe('ok');
    one.fail(fault);
    const refused = expect.stringMatching(
      /If you change the credentials, restart `watch`\. .* so it is retried every hour/,
    );
    expect(await look(one, logins)).toEqual(refused);
    expect(await look(one, logins)).toEqual(refused);
    later(60);
    expect(await look(one, logins)).toBe('ok');
  });

  it('is not retried if it never succeeded, or outside watch', async () => {
    const one = await device();
    const [service, command] = [new LoginHistory(clock, true), new LoginHistory(clock)];
    expect(await look(one, command)).toBe('ok');
    one.fail({ ...WRONG, times: 2 });
    const refused = expect.stringContaining('The login is not retried');
    const restart = expect.stringContaining('Then restart `watch`.');
    expect([await look(one, service), await look(one, command)]).toEqual([restart, refused]);
    later(60);
    expect([await look(one, service), await look(one, command)]).toEqual([refused, refused]);
    service.clearRejections();
    expect(await look(one, service)).toBe('ok');
  });
});

it('logs in a remote user once a starting BIG-IP is ready, although basic authentication was rejected', async () => {
  const one = await device();
  one.fail({ path: '/authn/login', answer: '404-starting', times: 2 });
  one.fail({ path: '/sys/version', answer: '401-page' });
  expect(await look(one, new LoginHistory(clock))).toBe('ok');
  expect(one.requests.filter(({ auth }) => auth === 'basic')).toHaveLength(1);
});

it('logs in only once when the token of concurrent requests is invalidated', async () => {
  const one = await device();
  const client = clientOf(one, new LoginHistory(clock));
  await client.open();
  one.reboot();
  const paths = ['net/self', 'net/route', 'net/arp'];
  const found = await Promise.all(paths.map((path) => client.get(`/mgmt/tm/${path}`)));
  expect(found.map((body) => Array.isArray(body?.['items']))).toEqual([true, true, true]);
  expect(one.issued).toHaveLength(2);
  await client.close();
  expect(one.tokens.size).toBe(0);
});

it('uses a token for most of its 20 minutes, and renews it before it expires', async () => {
  const one = await device();
  const client = clientOf(one, new LoginHistory(clock));
  const issued: number[] = [];
  for (const minutes of [0, 14, 2, 14]) {
    later(minutes);
    await client.open();
    issued.push(one.issued.length);
  }
  expect(issued).toEqual([1, 1, 2, 2]);
  expect([...one.tokens]).toEqual(one.issued.slice(1));
  await client.close();
  expect(one.tokens.size).toBe(0);
});

it.each([
  [1, 0],
  [9, 1],
])(
  'retries the deletion of a token once if the BIG-IP rejects it %i times',
  async (times, left) => {
    const one = await device();
    one.fail({ method: 'DELETE', answer: '401-page', times });
    expect(await look(one, new LoginHistory(clock))).toBe('ok');
    expect(one.requests.filter(({ method }) => method === 'DELETE')).toHaveLength(2);
    expect(one.tokens.size).toBe(left);
  },
);
