import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import type { SubnetSource } from '../../../../src/core/cni/driver.ts';
import { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import type { LoadedKubeconfig } from '../../../../src/providers/kubernetes/credentials/kubeconfig.ts';
import { findSubnetSource } from '../../../../src/providers/kubernetes/pod-subnets.ts';
import { HttpStatusError } from '../../../../src/providers/kubernetes/transport.ts';
import type { Clock } from '../../../../src/util/clock.ts';
import { FakeClock } from '../../../support/fake-clock.ts';
import { FastForwardClock } from '../../../support/fast-forward-clock.ts';

const createClient = (clock: Clock = new FastForwardClock()) =>
  new KubernetesClient({ server: 'https://10.1.10.2' } as LoadedKubeconfig, 500, clock);

it('retries of a request share one deadline', async () => {
  const client = createClient();
  const limits = vi.spyOn(client.clock, 'timeoutSignal');
  vi.spyOn(client.requests, 'send').mockImplementation(async ({ signal }) => {
    signal(false);
    throw new HttpStatusError(503, {}, '');
  });
  await expect(client.getNode('node-11')).rejects.toThrow('HTTP 503');
  const timeouts = limits.mock.calls.map(([time]) => time);
  expect(timeouts.length).toBeGreaterThan(1);
  expect(timeouts).toEqual([...new Set(timeouts)].toSorted((a, b) => b - a));
});

it('the timeout of a request restarts after a new login', async () => {
  const clock = new FakeClock();
  const client = createClient(clock);
  const limits = vi.spyOn(clock, 'timeoutSignal');
  vi.spyOn(client.requests, 'send').mockImplementation(async ({ signal }) => {
    signal(false);
    await clock.advance(60_000);
    signal(true);
    throw new HttpStatusError(403, {}, '');
  });
  await expect(client.getNode('node-11')).rejects.toThrow();
  expect(limits.mock.calls).toEqual([[500], [500]]);
});

it('reads Calico blocks from the CRDs if the Calico API server is down', async () => {
  const client = createClient();
  const send = vi.spyOn(client.requests, 'send').mockImplementation(async ({ path }) => {
    if (path === '/apis/projectcalico.org/v3') {
      throw new HttpStatusError(503, {}, 'service unavailable\n');
    }
    const text = JSON.stringify({ resources: [{ name: 'blockaffinities' }] });
    return Readable.from([Buffer.from(text)]) as never;
  });
  const path = '/apis/crd.projectcalico.org/v1/blockaffinities';
  await expect(
    client.discoverCollectionPath(findSubnetSource('calico') as SubnetSource),
  ).resolves.toBe(path);
  expect(send).toHaveBeenCalledTimes(2);
});
