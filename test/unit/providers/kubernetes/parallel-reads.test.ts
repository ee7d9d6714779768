import { EventEmitter, once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import { KubernetesProvider } from '../../../../src/providers/kubernetes/provider.ts';

it.each([
  ['readClusterDetails', (provider: KubernetesProvider) => provider.readClusterDetails([])],
  ['readCniEvidence', (provider: KubernetesProvider) => provider.readCniEvidence()],
])(
  '%s leaves no rejection unhandled if the pods fail before another read ends',
  async (_, read) => {
    const onUnhandledRejection = vi.fn();
    process.on('unhandledRejection', onUnhandledRejection);
    onTestFinished(() => void process.off('unhandledRejection', onUnhandledRejection));

    const error = new TypeError('Unexpected reply');
    const podRequests = new EventEmitter();
    const slowRead = once(podRequests, 'request').then(() => setImmediate(new Map()));
    const failToReadPods = () => {
      podRequests.emit('request');
      return Promise.reject(error);
    };
    const provider = new KubernetesProvider({ pods: 'all', hasBigips: false } as never);
    vi.spyOn(provider, 'client').mockResolvedValue({
      listNodes: async () => [],
      readNetworkConfig: () => slowRead,
      readAssignmentsByCni: () => slowRead,
      listServicePods: failToReadPods,
      sampleServicePods: failToReadPods,
      listServices: async () => [],
    } as unknown as KubernetesClient);

    await expect(read(provider)).rejects.toBe(error);
    await slowRead;

    expect(onUnhandledRejection).not.toHaveBeenCalled();
  },
);
