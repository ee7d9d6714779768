import { expect, it } from 'vitest';
import { modelSiteTraffic } from '../../../../../../src/commands/doctor/pure/site-traffic.ts';
import { diagnoseSite, trafficOf } from '../observations.ts';

const diagnosis = diagnoseSite();
const leases = trafficOf(diagnosis).cluster.allLeases;
const trafficBeforePings = modelSiteTraffic({ ...diagnosis, pings: new Map() }, leases);

it('reuses the evaluated pools if only pings were added', () => {
  const trafficByBigip = modelSiteTraffic({ ...diagnosis, trafficBeforePings }, leases);
  expect(trafficOf({ trafficByBigip }).pools).toBe(trafficBeforePings.get('bigip-1')?.pools);
});

it('evaluates the pools again if the site was adjusted after the pings', () => {
  const site = { ...diagnosis.site, ignorePools: ['/k8s/web'] };
  const trafficByBigip = modelSiteTraffic({ ...diagnosis, site, trafficBeforePings }, leases);
  expect(trafficOf({ trafficByBigip }).pools).toMatchObject([{ isIgnored: true }]);
});
