import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { rootCertificates } from 'node:tls';
import type { TestProject } from 'vitest/node';

declare module 'vitest' {
  interface ProvidedContext {
    /** The variables that npm needs to trust the user's registry. */
    registryEnvironment: Record<string, string | undefined>;
  }
}

/** Reduces the CPU time of the thousands of short-lived processes that the tests start. */
export function tuneChildEnvironment(project: TestProject): void {
  // Node.js parses these certificates at every start, which can take a quarter of a command's time.
  // The servers of the tests have their own CA, so only the tests that install packages need them.
  const { NODE_EXTRA_CA_CERTS, SSL_CERT_FILE } = process.env;
  project.provide('registryEnvironment', { NODE_EXTRA_CA_CERTS, SSL_CERT_FILE });
  delete process.env['NODE_EXTRA_CA_CERTS'];

  // Likewise, flannel-bigip parses the system's whole bundle for each BIG-IP that has no CA file. One public CA stands in for it.
  const caFile = path.join(tmpdir(), 'system-ca.pem');
  writeFileSync(caFile, rootCertificates[0] ?? '');
  process.env['SSL_CERT_FILE'] = caFile;

  // etcd, Kubernetes, Helm and esbuild are written in Go. They use more memory and collect it less often.
  process.env['GOGC'] ??= '400';
}
