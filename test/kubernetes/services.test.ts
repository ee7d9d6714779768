import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import {
  createFailedReading,
  createReading,
  explainFailedReading,
  NOT_REQUESTED,
} from '../../src/core/model/reading.ts';
import { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
import { KubernetesProvider } from '../../src/providers/kubernetes/provider.ts';
import { SERVICES_PATH } from '../../src/providers/kubernetes/services.ts';
import { systemClock } from '../../src/system-clock.ts';
import { FakeClock } from '../support/fake-clock.ts';
import { type ApiServer, startApiServer } from '../support/kubernetes/api-server.ts';
import { serviceOf } from '../support/kubernetes/services.ts';
import { waitUntil } from '../support/wait.ts';

let api: ApiServer;

beforeEach(async () => {
  api = await startApiServer();
  api.lists.set(ENDPOINT_SLICES_PATH, []);
  api.lists.set(SERVICES_PATH, [serviceOf('web')]);
});
afterEach(() => api.stop());

function createProvider(pods: 'all' | 'sample' = 'all', clock = systemClock): KubernetesProvider {
  return new KubernetesProvider({
    ...{ kubeconfig: api.kubeconfig('admin'), env: {}, stderr: process.stderr, lendTerminal: null },
    ...{ timeout: 10_000, clock, pods },
  });
}

describe.each(['readServiceSlices', 'readClusterDetails'] as const)('%s', (method) => {
  it('returns the Services of every page', async () => {
    const services = Array.from({ length: 300 }, (_, index) => serviceOf(`web-${index}`));
    api.lists.set(SERVICES_PATH, services);
    expect((await createProvider()[method]([])).services).toMatchObject({ value: { length: 300 } });
  });

  it.each([
    [403, 'no permission to list services', { state: 'denied' }],
    [501, '501', { state: 'failed', isTemporary: true }],
  ])(
    'gives the reason, and still succeeds, if Services fail with HTTP %i',
    async (status, reason, outcome) => {
      api.listFailures.set(SERVICES_PATH, status);
      expect(await createProvider()[method]([])).toEqual({
        pods: createReading([]),
        orphanedPods: [],
        duplicateIpPods: [],
        serviceSlices: createReading([]),
        services: { ...outcome, why: expect.stringContaining(reason) },
        ...(method === 'readClusterDetails' && { waysOut: NOT_REQUESTED }),
      });
    },
  );

  it('gives the reason if the list of Services is malformed', async () => {
    api.lists.set(SERVICES_PATH, [{ spec: { ports: 80 } }]);
    const { services } = await createProvider()[method]([]);
    expect(services).toEqual(
      createFailedReading('the API server did not return a valid list of Services'),
    );
  });

  it('returns the Services although the EndpointSlices are forbidden', async () => {
    api.listFailures.set(ENDPOINT_SLICES_PATH, 403);
    expect((await createProvider()[method]([])).services).toMatchObject({
      value: [{ name: 'shop/web' }],
    });
  });
});

it('a sample of the pods comes without Services', async () => {
  expect(await createProvider('sample').readClusterDetails([])).toEqual({
    pods: createReading([]),
    waysOut: NOT_REQUESTED,
  });
});

it('does not wait for the retry of a failed read once its requests are aborted', async () => {
  api.listFailures.set(SERVICES_PATH, 500);
  const clock = new FakeClock();
  const sleep = vi.spyOn(clock, 'sleep');
  const provider = createProvider('all', clock);
  const read = provider.readServices();
  await waitUntil('the wait for a retry', () => sleep.mock.calls.length > 0);

  await provider.abortRequests();

  expect(explainFailedReading((await read).services)).toContain('500');
});
