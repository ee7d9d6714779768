import { Socket } from 'node:net';
import { afterEach, expect, it, vi } from 'vitest';
import type { Runtime } from '../../src/io/output/runtime.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.doUnmock('../../src/cli/main.ts');
  vi.doUnmock('node:diagnostics_channel');
  vi.resetModules();
  process.exitCode = undefined;
});

/** Runs `start` with a command that opens a socket, and that returns while its logout is still pending. Returns that socket. */
async function runCommand(signalName: string | null): Promise<Socket> {
  const listeners = new Map<unknown, () => void>();
  vi.spyOn(process, 'on').mockImplementation((event, listener) => {
    listeners.set(event, listener);
    return process;
  });

  // A real subscription would outlive the test, and close the sockets of all later tests in this process.
  vi.doMock('node:diagnostics_channel', () => ({ subscribe: vi.fn() }));
  vi.resetModules();
  const { trackSocket } = await import('../../src/io/process/client-sockets.ts');
  const socket = new Socket();
  const main = async (_: string[], runtime: Runtime) => {
    trackSocket(socket);
    runtime.beforeExit(() => new Promise(() => undefined));
    listeners.get(signalName)?.();
    return 0;
  };
  vi.doMock('../../src/cli/main.ts', () => ({ main }));

  const { start } = await import('../../src/start.ts');
  await start();
  return socket;
}

it.each(['SIGINT', 'SIGTERM', 'SIGHUP'])(
  'leaves the sockets open for the logout after %s',
  async (signalName) => {
    expect((await runCommand(signalName)).destroyed).toBe(false);
  },
);

it('closes the sockets when a command ends without a signal', async () => {
  expect((await runCommand(null)).destroyed).toBe(true);
});
