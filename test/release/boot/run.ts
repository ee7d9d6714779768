import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { ShellResult } from '../../lab/shell.ts';

/** Runs a program, and returns its exit status and output. */
export function runProgram([program = '', ...args]: readonly string[]): Promise<ShellResult> {
  return new Promise((resolve) => {
    const child = execFile(program, args, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
      resolve({ code, stdout, stderr });
    });
    child.stdin?.end();
  });
}

/** Runs a program that must succeed, and returns its stdout. */
export async function runProgramOrThrow(command: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(command);
  if (code !== 0) throw new Error(`${command.join(' ')} exited with ${code}: ${stderr}${stdout}`);
  return stdout.trim();
}

/** Starts a server that the kernel kills if the test's process dies. */
export function startServer(command: readonly string[], log: number): ChildProcess {
  return spawn('setpriv', ['--pdeathsig', 'KILL', ...command], { stdio: ['ignore', log, log] });
}

export async function stopServer(server: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (server.kill(signal)) await once(server, 'exit');
}
