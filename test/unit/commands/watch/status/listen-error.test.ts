import net from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { serveStatusEndpoints } from '../../../../../src/commands/watch/status/health.ts';
import { createWatchMetrics } from '../../../../../src/commands/watch/status/metrics.ts';
import { listenOnFreePort } from '../../../../support/network/ports.ts';

it('explains how to change the address if the port is in use', async () => {
  const otherServer = net.createServer();
  onTestFinished(() => void otherServer.close());
  const address = `127.0.0.1:${await listenOnFreePort(otherServer)}`;

  const getReadiness = () => ({ isReady: true, notes: [] });
  const serving = serveStatusEndpoints(
    address,
    createWatchMetrics(),
    getReadiness,
    () => '',
    new AbortController().signal,
  );

  await expect(serving).rejects.toMatchObject({
    exit: 1,
    message: expect.stringContaining(`${address} (EADDRINUSE). Another process`),
    fix: expect.stringMatching(
      /--listen, in the form HOST:PORT\. .* FLANNEL_BIGIP_LISTEN in \/etc\/default\/flannel-bigip/,
    ),
  });
});
