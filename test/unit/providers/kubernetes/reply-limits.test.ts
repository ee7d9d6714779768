import { Readable } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { KubernetesClient } from '../../../../src/providers/kubernetes/client.ts';
import type { LoadedKubeconfig } from '../../../../src/providers/kubernetes/credentials/kubeconfig.ts';
import { systemClock } from '../../../../src/system-clock.ts';

it.each([
  ['is nested more than 72 levels deep', '['.repeat(100)],
  ['has more than 1,000 pages', '{"metadata":{"continue":"next"},"items":[]}'],
])('rejects a reply from the API server that %s', async (reason, reply) => {
  const client = new KubernetesClient(
    { server: 'https://127.0.0.1:6443' } as LoadedKubeconfig,
    500,
    systemClock,
  );
  vi.spyOn(client.requests, 'send').mockImplementation(
    async () => Readable.from([Buffer.from(reply)]) as never,
  );
  await expect(client.listNodes()).rejects.toThrow(`the API server at 127.0.0.1:6443 ${reason}`);
});
