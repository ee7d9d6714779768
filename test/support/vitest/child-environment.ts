import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  interface ProvidedContext {
    /** The variables that npm needs to trust the user's registry. */
    registryEnvironment: Record<string, string>;
  }
}

/** Reduces the CPU time of the thousands of short-lived processes that the tests start. */
export function tuneChildEnvironment(project: TestProject): void {
  // Node.js parses these certificates at every start, which can take a quarter of a command's time.
  // The servers of the tests have their own CA, so only the tests that install packages need them.
  const { NODE_EXTRA_CA_CERTS } = process.env;
  project.provide('registryEnvironment', NODE_EXTRA_CA_CERTS ? { NODE_EXTRA_CA_CERTS } : {});
  delete process.env['NODE_EXTRA_CA_CERTS'];

  // etcd, Kubernetes, Helm and esbuild are written in Go. They use more memory and collect it less often.
  process.env['GOGC'] ??= '400';
}
