/** Tests the alerts about a BIG-IP's lease. They are apart from lease-evidence.test.ts, because `npm test` must not need promtool. */
import { describe, expect, it } from 'vitest';
import {
  IP,
  LEASE_STORES,
  OLD_MAC,
  PEER_MAC,
  useLeasedSites,
} from '../support/bigip/leased-site.ts';
import { holdScrapedSamples, testAlerts } from '../support/promtool.ts';

const LEASE_ALERT = '{alertname="FlannelBigipLeaseNotRestored",severity="warning"}';
const NOT_READY_ALERT = '{alertname="FlannelBigipNotReady",severity="warning"}';
const AT_RISK_ALERT = '{alertname="FlannelBigipTrafficAtRisk",severity="warning"}';
const LOST_ALERT = '{alertname="FlannelBigipTrafficLost",severity="critical"}';

const { useSite } = useLeasedSites();

describe.each(LEASE_STORES)('with leases in %s, the alerts', (store) => {
  const world = useSite(store);
  const { expectWithheld, setUp, start, untilReady, writeLease, writeSite } = world;

  async function expectAlerts(firing: Record<string, string[]>): Promise<void> {
    const series = holdScrapedSamples(await world.watch.fetchMetrics());
    const scenario = { name: store, series, firing };
    const { status, output } = testAlerts([scenario], ['alertname', 'severity']);
    expect(status, output).toBe(0);
  }

  it.each([
    ['an old MAC in the lease', () => writeLease(IP, OLD_MAC)],
    ['a typo in vtepMAC', async () => writeSite([{ vtepMAC: PEER_MAC }])],
  ])('warn after two minutes about %s', async (_, makeMistake) => {
    await setUp([{}]);
    await makeMistake();
    await start();
    await expectWithheld();
    await world.watch.until('a failed check', async () =>
      (await world.watch.fetchMetrics()).includes('flannel_bigip_check_failed{'),
    );

    // With leases in Kubernetes, the failed check of the BIG-IP's Node counts as lost traffic.
    const checkAlert = store === 'etcd' ? AT_RISK_ALERT : LOST_ALERT;
    const laterAlerts = [LEASE_ALERT, NOT_READY_ALERT, checkAlert];
    await expectAlerts({ '1m': [], '2m': [LEASE_ALERT], '30m': laterAlerts });
  });

  it('are silent while the lease is correct', async () => {
    await setUp([{}]);
    await start().then(untilReady);
    await world.watch.untilLogged('In sync');
    await expectAlerts({ '30m': [] });
  });
});
