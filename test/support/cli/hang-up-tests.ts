import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../bigip/device.ts';
import { holdNextRequest } from '../bigip/held-requests.ts';
import { BigIpSite, listWriteRequests } from '../bigip/site.ts';
import { useBigipSimulators } from '../bigip/use-simulators.ts';
import { waitUntil } from '../wait.ts';
import { openTerminalWithCommand } from './terminal.ts';

const APPLY = ['apply', '--only', 'bigip'];

/** Holds the first write of `apply` until `release` is called. */
function holdFirstWrite(bigip: BigIpSimulator) {
  return holdNextRequest(bigip, 'net/tunnels/vxlan', 'POST');
}

/** Sends SIGHUP, and waits until the kernel has delivered it or the process has ended, so that it is not merged with the next one. */
export async function sendHangUp(pid = Number.NaN): Promise<void> {
  const statusFile = `/proc/${pid}/status`;
  process.kill(pid, 'SIGHUP');
  await waitUntil(
    'SIGHUP to be delivered',
    () => !existsSync(statusFile) || /^ShdPnd:\s+0+$/m.test(readFileSync(statusFile, 'utf8')),
  );
}

/** Defines the tests of SIGHUP that the npm build and the executable must both pass. */
export function defineHangUpTests(command: readonly [string, ...string[]]): void {
  const startSimulator = useBigipSimulators();

  /** Starts a command in a terminal, below a shell that survives the terminal and records the exit status. */
  function openRecordedTerminal(bigip: BigIpSimulator, args: readonly string[]) {
    const { folder, env } = new BigIpSite([bigip]);
    const script = 'trap : HUP; sh -c "echo \\$\\$ >pid; exec \\"\\$@\\"" sh "$@"; echo $? >status';
    const words = ['exec', 'sh', '-c', script, 'sh', ...command, ...args];
    const terminal = openTerminalWithCommand(words, folder, { env });
    const read = (name: string) => readFileSync(path.join(folder, name), 'utf8');
    return {
      terminal,
      /** Closes the terminal. The shell and the kernel would each send one SIGHUP. */
      async hangUp() {
        await terminal.close();
        const pid = Number(read('pid'));
        for (const _ of ['shell', 'kernel']) {
          await sendHangUp(pid).catch((error) => {
            // The command may already have stopped.
            if (error.code !== 'ESRCH') throw error;
          });
        }
      },
      waitForStatus: async () => Number(await waitUntil('the exit status', () => read('status'))),
    };
  }

  describe('SIGHUP', () => {
    it('stops apply after the current write, even if it arrives twice', async () => {
      const bigip = await startSimulator();
      const write = holdFirstWrite(bigip);
      const running = new BigIpSite([bigip]).start([...APPLY, '--yes'], { command });
      await write.untilArrived();
      await sendHangUp(running.child.pid);
      await waitUntil('the signal to be heard', () => running.stderr().includes('Stopping'));
      await sendHangUp(running.child.pid);
      write.release();

      const result = await running.result;
      expect(result).toEndWith(130, { stderr: ['Interrupted. 1 of 4 changes was applied'] });
      expect(result.stdout + result.stderr).toContain('flannel-bigip restore');
      expect([...bigip.tokens]).toEqual([]);
    });

    it('stops apply after the current write if its terminal is closed', async () => {
      const bigip = await startSimulator();
      const write = holdFirstWrite(bigip);
      const { hangUp, waitForStatus } = openRecordedTerminal(bigip, [...APPLY, '--yes']);
      await write.untilArrived();
      await hangUp();
      write.release();

      expect(await waitForStatus()).toBe(130);
      expect(listWriteRequests(bigip)).toEqual(['POST net/tunnels/vxlan']);
      expect([...bigip.tokens]).toEqual([]);
    });

    it('logs out if the terminal is closed at the prompt', async () => {
      const bigip = await startSimulator();
      const { terminal, hangUp, waitForStatus } = openRecordedTerminal(bigip, APPLY);
      await terminal.waitForText('Apply these changes?');
      await hangUp();

      expect(await waitForStatus()).toBe(130);
      expect(listWriteRequests(bigip)).toEqual([]);
      expect([...bigip.tokens]).toEqual([]);
    });

    it('logs out if the terminal is closed during a read', async () => {
      const bigip = await startSimulator();
      const read = holdNextRequest(bigip, 'net/arp');
      const { hangUp, waitForStatus } = openRecordedTerminal(bigip, ['diff']);
      await read.untilArrived();
      await hangUp();

      expect(await waitForStatus()).toBe(130);
      expect([...bigip.tokens]).toEqual([]);
    });

    it('does not cut a logout short', async () => {
      const bigip = await startSimulator();
      const running = new BigIpSite([bigip]).start(['diff'], { command });
      let logouts = 0;
      // The first attempt is rejected, so only a process that is still running deletes its token.
      bigip.fail({ method: 'DELETE', path: 'authz/tokens', answer: '401-page' });
      bigip.before(async ({ method }) => {
        if (method === 'DELETE' && logouts++ === 0) await sendHangUp(running.child.pid);
      });
      await running.result;
      expect(logouts).toBe(2);
      expect([...bigip.tokens]).toEqual([]);
    });

    it.each([[[]], [['nohup']]])('reloads watch (started with %j)', async (prefix) => {
      const bigip = await startSimulator();
      const running = new BigIpSite([bigip]).start(['watch', '--dry-run'], {
        command: ['env', ...prefix, ...command],
      });
      await waitUntil('a connection', () => running.stderr().includes('Connected to bigip-1'));
      await sendHangUp(running.child.pid);
      await waitUntil('a reload', () => running.stderr().includes('Reloading'));
      running.child.kill('SIGTERM');
      expect(await running.result).toEndWith(0);
    });
  });
}
