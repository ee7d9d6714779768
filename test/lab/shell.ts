import { execFile } from 'node:child_process';
import { STEP_TIMEOUT_MS } from './time-limits.ts';

/** The exit code and output of a shell command. */
export interface ShellResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a shell command in a network namespace, or in the lab's own namespace if that is null. */
export function runInNamespace(
  namespace: string | null,
  command: string,
  env: Readonly<Record<string, string>> = {},
): Promise<ShellResult> {
  const namespacePrefix = namespace === null ? [] : ['ip', 'netns', 'exec', namespace];
  const [program = 'sh', ...args] = [...namespacePrefix, 'sh', '-c', command];
  return new Promise((resolve) => {
    const options = {
      env: { ...process.env, ...env },
      timeout: STEP_TIMEOUT_MS,
      cwd: env['LAB'] ?? '/',
    };
    execFile(program, args, options, (error, stdout, stderr) => {
      const code = error === null ? 0 : typeof error.code === 'number' ? error.code : 1;
      const timeoutNote = error?.killed
        ? `The command was killed after ${STEP_TIMEOUT_MS} ms.\n`
        : '';
      resolve({ code, stdout, stderr: `${stderr}${timeoutNote}` });
    });
  });
}

/** Runs a shell command that can fail only if the lab has a bug. Returns its stdout, or throws. */
export async function runInNamespaceOrThrow(
  namespace: string | null,
  command: string,
): Promise<string> {
  const { code, stdout, stderr } = await runInNamespace(namespace, `set -e; ${command}`);
  if (code !== 0) throw new Error(`${namespace ?? 'lab'}: ${command}: ${stderr || stdout}`);
  return stdout;
}
