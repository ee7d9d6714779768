import { beforeEach, describe, expect, it } from 'vitest';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import type { Clock } from '../../src/util/clock.ts';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { SkippingClock } from '../support/skipping-clock.ts';
import { waitUntil } from '../support/wait.ts';

const startSimulator = useBigipSimulators();
const startWatch = useWatch();

const TOKEN_RENEWAL_MS = 16 * 60_000;

let clock: Clock & { advance(durationMs: number): void };
beforeEach(() => {
  clock = new FastForwardClock();
});

const startBigip = (tokenDelay = 1_000) =>
  startSimulator({ tokenDelay, now: () => clock.monotonicMs() });

function createClient({ url, ca, user, password }: BigIpSimulator): DeviceClient {
  const trust = { ca, fingerprint: null, insecure: false };
  return new DeviceClient({ url, ...trust, user, password, timeout: 5_000, clock });
}

const listRejectedMethods = ({ requests }: BigIpSimulator) =>
  requests.filter(({ status }) => status === 401).map(({ method }) => method);

describe('on a BIG-IP that rejects a token during its first second', () => {
  it('doctor reads the BIG-IP with one login, and leaves no token behind', async () => {
    const bigip = await startBigip();
    configureVxlanManually(bigip);
    const { stdout } = await new BigIpSite([bigip]).run(['doctor', '--only', 'bigip'], { clock });

    expect(stdout).not.toContain('rejected');
    expect(listRejectedMethods(bigip)).toContain('GET');
    expect(bigip.requests).toContainEqual(
      expect.objectContaining({ path: '/mgmt/tm/ltm/virtual', status: 200 }),
    );
    expect(bigip.issued).toHaveLength(1);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('a wrong password costs one login', async () => {
    const bigip = await startBigip();
    const options = { clock, env: { BIGIP_PASSWORD: 'wrong' } };
    expect(await new BigIpSite([bigip]).run(['diff', '--only', 'bigip'], options)).toEndWith(1);
    expect(bigip.requests.map(({ path }) => path)).toEqual(['/mgmt/shared/authn/login']);
  });

  it('a token that was never accepted is still deleted', async () => {
    const bigip = await startBigip();
    bigip.fail({ path: '/sys/version', answer: 'redirect' });
    const client = createClient(bigip);
    await expect(client.open()).rejects.toMatchObject({ kind: 'not-a-bigip' });
    await client.close();

    expect(listRejectedMethods(bigip)).toContain('DELETE');
    expect([...bigip.tokens]).toEqual([]);
  });

  it('watch renews its token without an error, and deletes the previous one', async () => {
    const bigip = await startBigip();
    configureVxlanManually(bigip);
    const site = new BigIpSite([bigip]);
    const args = ['watch', '--only', 'bigip', '--dry-run'];
    const running = startWatch(args, { cwd: site.folder, env: site.env });
    clock = running.clock;
    const countReads = () =>
      bigip.requests.filter(({ path }) => path.includes('declarative-onboarding')).length;
    // If the clock skipped ahead during a read, the next read would not become due.
    await running.clock.advanceUntil('the end of the first read', () =>
      running.stderr().includes('In sync'),
    );

    running.clock.advance(TOKEN_RENEWAL_MS);
    await running.clock.advanceUntil('the renewal', () => {
      return bigip.issued.length > 1 && bigip.tokens.size === 1 && countReads() > 1;
    });
    expect(listRejectedMethods(bigip)).toContain('DELETE');

    await running.stop();
    expect(running.stderr()).not.toContain('rejected');
    expect(bigip.issued).toHaveLength(2);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('a logout during a renewal deletes both tokens', async () => {
    const skippingClock = new SkippingClock();
    clock = skippingClock;
    const bigip = await startBigip();
    const client = createClient(bigip);
    let isOpen = false;
    void client.open().then(() => {
      isOpen = true;
    });
    await skippingClock.advanceUntil('the login', () => isOpen);

    skippingClock.advance(TOKEN_RENEWAL_MS);
    skippingClock.suspendSleeps();
    const renewal = client.open();
    await waitUntil('a rejected deletion', () => listRejectedMethods(bigip).includes('DELETE'));
    const logout = client.close();
    await skippingClock.advanceUntil('the deletions', () => bigip.tokens.size === 0);
    await Promise.all([renewal, logout]);

    expect(bigip.issued).toHaveLength(2);
  });
});
