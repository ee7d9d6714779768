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

/** The image's entrypoint limits V8's young generation with this option. It has no effect once Node.js has started. */
const SMALL_YOUNG_GENERATION_OPTION = '--max-semi-space-size=4';

/**
 * Makes V8 collect garbage earlier, which halves the memory use of a long-running process. With a small young generation, slow growth of
 * the heap is enough. Otherwise it takes `--optimize-for-size`, which needs twice as much CPU time for each change. Bun needs an
 * environment variable instead (see deploy/flannel-bigip-watch.service).
 */
export function optimizeForLowMemory(): void {
  if (BUN_VERSION !== undefined) return;
  const hasSmallYoungGeneration = process.execArgv.includes(SMALL_YOUNG_GENERATION_OPTION);
  const flag = hasSmallYoungGeneration ? '--heap-growing-percent=15' : '--optimize-for-size';
  // A static import of node:v8 would slow down the start of every command.
  process.getBuiltinModule('node:v8').setFlagsFromString(flag);
}
