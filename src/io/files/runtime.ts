import { realpathSync } from 'node:fs';

/** The version of Bun, which runs the standalone executable. Undefined under Node.js. */
export const BUN_VERSION: string | undefined = process.versions['bun'];

export const JS_RUNTIME_VERSION: string =
  BUN_VERSION === undefined ? `node ${process.versions.node}` : `bun ${BUN_VERSION}`;

/** Returns the command that starts this installation of flannel-bigip, without any arguments. */
export function currentExecutableCommand(): string[] {
  if (BUN_VERSION !== undefined) return [process.execPath];
  return [process.execPath, realpathSync(process.argv[1] ?? '')];
}

/**
 * Makes V8 collect garbage earlier. In a long-running process this halves the memory use, and doubles the CPU time
 * for handling each change. It has no effect under Bun, which needs an environment variable instead (see
 * deploy/flannel-bigip-watch.service).
 */
export function optimizeForLowMemory(): void {
  if (BUN_VERSION !== undefined) return;
  // A static import of node:v8 would slow down the start of every command.
  process.getBuiltinModule('node:v8').setFlagsFromString('--optimize-for-size');
}

/**
 * Makes Node.js 20 wait about 15 times as long before it optimizes a function. On a large site, `doctor` runs hundreds of loops only once,
 * and compiling them takes more CPU time than it saves. V8's flags change between releases, so other runtimes retain their defaults.
 */
export function optimizeForShortRun(): void {
  if (BUN_VERSION !== undefined || !process.versions.node.startsWith('20.')) return;
  process.getBuiltinModule('node:v8').setFlagsFromString('--interrupt-budget=1000000');
}
