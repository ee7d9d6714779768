// iControl REST has no conditional writes, so only a read immediately before each attempt protects the changes of other clients.
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { EXPECTED_VXLAN_OBJECTS, readVxlanObjects } from '../support/bigip/vxlan-site.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';

const startSimulator = useBigipSimulators();

const APPLY_BIGIPS = ['apply', '--only', 'bigip', '--yes'];
const FDB_RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';
const SELF_IP = 'net/self/~Common~overlay';

/** Runs another client's change once, when the first matching request has arrived and before the BIG-IP responds to it. */
function interfereOnce(bigip: BigIpSimulator, method: string, path: string, change: () => void) {
  bigip.before((request) => {
    if (request.method !== method || !request.path.endsWith(path)) return;
    bigip.before(null);
    change();
  });
}

function runWithoutDelays(site: BigIpSite, args: readonly string[]) {
  return site.run(args, { clock: new FastForwardClock() });
}

it('apply --replace keeps the FDB records that CIS writes to the new tunnel before the old ones are restored', async () => {
  const bigip = await startSimulator();
  const unchanged = { name: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151' };
  const moved = { name: '86:a8:e1:95:5e:cf', endpoint: '10.1.10.162' };
  const added = { name: 'c2:11:40:7b:03:9d', endpoint: '10.1.10.153' };
  const records = { [unchanged.name]: unchanged.endpoint, [moved.name]: '10.1.10.152' };
  configureVxlanManually(bigip, { key: 2, records });
  interfereOnce(bigip, 'POST', 'net/self', () => {
    for (const record of [moved, added]) bigip.put(FDB_RECORDS, record);
  });

  const args = ['apply', '--yes', '--replace'];
  expect(await runWithoutDelays(new BigIpSite([bigip]), args)).toEndWith(0);
  expect(bigip.list(FDB_RECORDS)).toMatchObject([unchanged, moved, added]);
});

describe.each([
  { method: 'PATCH', args: APPLY_BIGIPS },
  { method: 'DELETE', args: ['remove', 'bigip-1', '--yes'] },
])('a $method request whose reply is lost', ({ method, args }) => {
  const countAttempts = (bigip: BigIpSimulator) =>
    listWriteRequests(bigip).filter((request) => request === `${method} ${SELF_IP}`).length;

  async function startWithWrongNetmask(): Promise<BigIpSimulator> {
    const bigip = await startSimulator();
    configureVxlanManually(bigip, { address: '10.244.100.10/24' });
    return bigip;
  }

  it.each(['reset', '502-page', '500-mcpd', '500-timeout'] as const)(
    'is not repeated if another client has changed the object since (%s)',
    async (answer) => {
      const bigip = await startWithWrongNetmask();
      const selfIp = { name: 'overlay', address: '10.244.100.10/20', vlan: '/Common/fl-tunnel' };
      bigip.fail({ method, path: SELF_IP, answer });
      interfereOnce(bigip, method, SELF_IP, () =>
        bigip.put('net/self', { ...selfIp, partition: 'Common' }),
      );

      expect(await runWithoutDelays(new BigIpSite([bigip]), args)).toEndWith(1, {
        stderr: ['was not overwritten, because another client changed it'],
      });
      expect(bigip.list('net/self')).toContainEqual(expect.objectContaining(selfIp));
      expect(countAttempts(bigip)).toBe(1);
    },
  );

  it.each([
    ['is not repeated if the BIG-IP has applied it', true, 1],
    ['is repeated if the object is unchanged', false, 2],
  ])('%s', async (_, afterwards, attempts) => {
    const bigip = await startWithWrongNetmask();
    bigip.fail({ method, path: SELF_IP, answer: 'reset', afterwards });

    expect(await runWithoutDelays(new BigIpSite([bigip]), args)).toEndWith(0);
    expect(countAttempts(bigip)).toBe(attempts);
  });
});

it('apply reports a conflict, and stops, if another client deletes an object just before its update', async () => {
  const bigip = await startSimulator();
  configureVxlanManually(bigip, { address: '10.244.100.10/24' });
  interfereOnce(bigip, 'PATCH', SELF_IP, () => bigip.drop(SELF_IP));

  expect(await runWithoutDelays(new BigIpSite([bigip]), APPLY_BIGIPS)).toEndWith(1, {
    stderr: ['was not overwritten, because another client changed it', 'Nothing was changed.'],
  });
  expect(listWriteRequests(bigip)).toEqual([`PATCH ${SELF_IP}`]);
});

it('the next apply saves the configuration if the only write of a run was applied, but never confirmed', async () => {
  const bigip = await startSimulator();
  const site = new BigIpSite([bigip]);
  expect(await runWithoutDelays(site, APPLY_BIGIPS)).toEndWith(0);
  const selfIp = 'net/self/~Common~10.244.100.10';
  bigip.drop(selfIp);
  bigip.save();
  bigip.fail({ method: 'POST', path: 'net/self', answer: 'reset', afterwards: true });
  interfereOnce(bigip, 'POST', 'net/self', () =>
    bigip.fail({ method: 'GET', path: selfIp, answer: '503-html', times: 99 }),
  );
  expect(await runWithoutDelays(site, APPLY_BIGIPS)).toEndWith(1, {
    stderr: ['may or may not have been applied'],
  });

  expect(await runWithoutDelays(site, APPLY_BIGIPS)).toEndWith(0);
  bigip.reboot();
  expect(readVxlanObjects(bigip)).toEqual(EXPECTED_VXLAN_OBJECTS);
});
