import { readFileSync } from 'node:fs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { optimizeForLowMemory } from '../../../../src/io/process/runtime.ts';

describe('optimizeForLowMemory', () => {
  const { execArgv } = process;
  afterEach(() => {
    process.execArgv = execArgv;
    vi.restoreAllMocks();
  });

  function listFlagsSetWith(nodeOptions: string[]) {
    const setFlags = vi.spyOn(process.getBuiltinModule('node:v8'), 'setFlagsFromString');
    setFlags.mockImplementation(() => {});
    process.execArgv = nodeOptions;
    optimizeForLowMemory();
    return setFlags.mock.calls.flat();
  }

  it("only slows the growth of the heap if the image's entrypoint has started Node.js", () => {
    const dockerfile = readFileSync('deploy/Dockerfile', 'utf8');
    const entrypoint: string[] = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(dockerfile)?.[1] ?? '');
    expect(listFlagsSetWith(entrypoint.slice(1, -1))).toEqual(['--heap-growing-percent=15']);
  });

  it.each([[[]], [['--max-semi-space-size=64']]])(
    'optimizes for size with the Node.js options %j',
    (nodeOptions) => {
      expect(listFlagsSetWith(nodeOptions)).toEqual(['--optimize-for-size']);
    },
  );
});
