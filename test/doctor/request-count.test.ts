import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { connectThroughTunnel, PODS, putPool, serveCluster } from '../support/existing-setup.ts';

const startBigip = useBigipSimulators();

const listRequests = ({ requests }: BigIpSimulator) =>
  requests
    .filter(({ path }) => !path.includes('/util/ping'))
    .map(({ method, path }) => `${method} ${path.replace(/^\/mgmt\/\w+\/|(?<=tokens)\/.*/g, '')}`);

it('doctor --bigip logs in once, and requests only what static routes need', async () => {
  const bigip = await startBigip();
  putPool(bigip, 'web', Object.keys(PODS), 'up');
  const { setup } = await serveCluster([bigip]);
  await setup.doctor();

  expect(listRequests(bigip).toSorted()).toEqual([
    'DELETE authz/tokens',
    'GET auth/partition',
    `GET auth/user/${bigip.user}`,
    'GET cm/device',
    'GET declarative-onboarding/info',
    'GET ltm/policy',
    'GET ltm/pool',
    'GET ltm/pool/~Common~web/members/stats',
    'GET ltm/virtual',
    'GET net/arp',
    'GET net/route',
    'GET net/route-domain',
    'GET net/self',
    'GET net/tunnels/tunnel',
    'GET sys/version',
    'POST authn/login',
  ]);
});

it('doctor --bigip repeats no request in VXLAN mode', async () => {
  const bigip = await startBigip({ macDelay: 0 });
  expect(await connectThroughTunnel(bigip).doctor()).toEndWith(0);

  const requests = listRequests(bigip);
  expect(requests).toContain('POST util/bash');
  expect(requests).toEqual([...new Set(requests)]);
});

it.each([
  ['the BIG-IP is not checked', ['--only', 'etcd']],
  ['a flag is invalid', ['--only', 'no-such-check']],
])('doctor --bigip logs out if %s', async (_, args) => {
  const bigip = await startBigip();
  await connectThroughTunnel(bigip).doctor(args);
  expect([bigip.issued.length, bigip.tokens.size]).toEqual([1, 0]);
});
