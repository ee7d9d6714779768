import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { cleanEnvironment } from '../etcd/server.ts';
import { SHORT_PROCESS_OPTIONS } from '../node-options.ts';

/** The CLI's entry point, which the installed `flannel-bigip` symlink points to. */
export const EXECUTABLE = path.resolve('bin/flannel-bigip.js');

/** The command that starts the CLI. Append the CLI's arguments to it. */
export const CLI_COMMAND: readonly [string, ...string[]] = [process.execPath, EXECUTABLE];

/** The command that starts the CLI, quoted for a shell. */
export const QUOTED_CLI_COMMAND = CLI_COMMAND.map((word) => `"${word}"`).join(' ');

/** Like `CLI_COMMAND`, with the options that make a short run cheaper. */
export const TUNED_CLI_COMMAND = [process.execPath, ...SHORT_PROCESS_OPTIONS, EXECUTABLE] as const;

export interface CliResult {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CliRunOptions {
  /** A command to run instead of the CLI's default command. */
  readonly command?: readonly [string, ...string[]];
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  /** Receives the output on file descriptor 3. The descriptor is open only if this is set. */
  readonly report?: (text: string) => void;
}

/** A running CLI process and its eventual result. */
export interface CliProcess {
  readonly child: ChildProcess;
  readonly result: Promise<CliResult>;
  /** Returns the output on stderr so far. */
  stderr(): string;
}

/** Starts the CLI with a clean environment, by default in a new temporary folder. */
export function startCli(args: readonly string[], options: CliRunOptions = {}): CliProcess {
  const cwd = options.cwd ?? temporaryFolder();
  const [program, ...programArgs] = options.command ?? TUNED_CLI_COMMAND;
  const child = spawn(program, [...programArgs, ...args], {
    cwd,
    env: { ...cleanEnvironment(), XDG_STATE_HOME: path.join(cwd, 'state'), ...options.env },
    stdio: ['pipe', 'pipe', 'pipe', ...(options.report ? (['pipe'] as const) : [])],
  }) as ChildProcessWithoutNullStreams;
  child.stdio[3]?.on('data', (chunk) => options.report?.(String(chunk)));
  const stdoutChunks: Buffer[] = [];
  const stderrChunks: Buffer[] = [];
  child.stdout.on('data', (chunk) => stdoutChunks.push(chunk));
  child.stderr.on('data', (chunk) => stderrChunks.push(chunk));
  child.stdin.on('error', () => undefined);
  child.stdin.end(options.input ?? '');
  const result = new Promise<CliResult>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) =>
      resolve({
        code,
        signal,
        stdout: Buffer.concat(stdoutChunks).toString('utf8'),
        stderr: Buffer.concat(stderrChunks).toString('utf8'),
      }),
    );
  });
  return { child, result, stderr: () => Buffer.concat(stderrChunks).toString('utf8') };
}

/** Starts to capture stdout. The returned function gives the complete lines so far. */
export function captureStdoutLines({ child }: CliProcess): () => string[] {
  let text = '';
  child.stdout?.on('data', (chunk) => {
    text += chunk;
  });
  return () => text.split('\n').slice(0, -1);
}

/** Runs the CLI in a child process and waits for it to exit. */
export function runCli(args: readonly string[], options: CliRunOptions = {}): Promise<CliResult> {
  return startCli(args, options).result;
}

/** Creates a temporary folder with the given files (name to content) and returns its path. */
export function temporaryFolder(files: Readonly<Record<string, string>> = {}): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'test-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
  return folder;
}
