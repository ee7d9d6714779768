import type { BuildOptions } from 'esbuild';

export function withBundle<Result>(
  inputOptions: BuildOptions,
  useBundle: (folder: string) => Result | Promise<Result>,
): Promise<Result>;
