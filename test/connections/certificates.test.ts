import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { defineCertificateTests } from '../support/connections/certificate-tests.ts';
import { useEtcdTargets, useKubernetesTarget } from '../support/connections/servers.ts';
import { getTestCertificates } from '../support/network/certificates.ts';

defineCertificateTests(runCliFast, runCli);

describe('with --use-openssl-ca in NODE_OPTIONS', () => {
  const { ca, server } = getTestCertificates();
  const targets = {
    ...useEtcdTargets(runCli, server),
    Kubernetes: useKubernetesTarget(runCli, server),
  };
  const NODE_OPTIONS = '--use-openssl-ca';

  it.each(Object.entries(targets))(
    '%s is verified with the CAs that Node.js loads',
    async (_, target) => {
      const SSL_CERT_DIR = temporaryFolder({ 'ca.pem': readFileSync(ca, 'utf8') });
      execFileSync('openssl', ['rehash', SSL_CERT_DIR]);

      expect(await target.connect({ env: { NODE_OPTIONS, SSL_CERT_DIR } })).toEndWith(0);
      expect(await target.connect({ env: { NODE_OPTIONS, NODE_EXTRA_CA_CERTS: ca } })).toEndWith(0);
      expect(await target.connect({ env: { NODE_OPTIONS } })).toEndWith(1, {
        stderr: /not signed by a trusted CA/,
      });
    },
  );
});
