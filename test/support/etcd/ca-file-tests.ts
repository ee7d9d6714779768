import { appendFileSync, copyFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../cli/process.ts';
import { getTestCertificates, LOOPBACK_HOSTS } from '../network/certificates.ts';
import { type CertificateOptions, issueCertificate } from '../network/issue-certificate.ts';
import { startTunnelProxy } from '../network/proxy.ts';
import type { Etcd } from './server.ts';
import { useEtcd } from './use-etcd.ts';

type CliRunner = (args: string[], options: { env: Record<string, string> }) => Promise<unknown>;

function issueChain() {
  const folder = temporaryFolder();
  const issue = (name: string, options: CertificateOptions) =>
    issueCertificate(folder, name, options);
  const root = issue('root', { isCa: true });
  const intermediate = issue('intermediate', { issuer: root, isCa: true });
  const server = issue('server', { issuer: intermediate, hosts: LOOPBACK_HOSTS });
  const namesake = issue('namesake', {
    issuer: intermediate,
    hosts: LOOPBACK_HOSTS,
    subject: '/CN=server',
  });
  const otherIntermediate = issue('other-intermediate', { issuer: root, isCa: true });

  const fullChain = { cert: path.join(folder, 'chain.pem'), key: server.key };
  copyFileSync(server.cert, fullChain.cert);
  for (const { cert } of [intermediate, root]) appendFileSync(fullChain.cert, readFileSync(cert));
  return { root, intermediate, server, namesake, otherIntermediate, fullChain };
}

/** Defines the tests of what `--cacert` accepts. They run on both Node.js and Bun, whose TLS libraries differ. */
export function defineCaFileTests(run: CliRunner): void {
  const tls = getTestCertificates();
  const chain = issueChain();

  describe.each(['v2', 'v3'])('--cacert with the %s store', (api) => {
    const v2 = api === 'v2';
    const servers = {
      'only its certificate': useEtcd({ tls, v2, server: chain.server }),
      'the full chain': useEtcd({ tls, v2, server: chain.fullChain }),
    };
    const misnamed = useEtcd({ tls, v2, server: tls.misnamedServer });
    const expired = useEtcd({ tls, v2, server: tls.expiredServer });
    const list = ({ endpoints }: Etcd, ca: string, proxyUrl?: string) =>
      run(
        [
          ...['list', '--endpoints', ...endpoints, '--etcd-api', api, '--cacert', ca],
          ...['--cert', tls.client.cert, '--key', tls.client.key],
          ...(proxyUrl ? ['--use-env-proxy'] : []),
        ],
        { env: proxyUrl ? { https_proxy: proxyUrl, HTTPS_PROXY: proxyUrl } : {} },
      );

    describe.each(Object.entries(servers))('if etcd sends %s', (_, etcd) => {
      it.each(['server', 'intermediate'] as const)('accepts the %s certificate', async (name) => {
        expect(await list(etcd, chain[name].cert)).toEndWith(0);
      });

      it.each(['namesake', 'otherIntermediate'] as const)(
        'rejects a certificate outside the chain (%s), and names its file',
        async (name) => {
          const { cert } = chain[name];
          expect(await list(etcd, cert)).toEndWith(1, { stderr: [`${cert} does not verify`] });
        },
      );
    });

    it('accepts the server certificate through a proxy', async () => {
      const proxy = await startTunnelProxy();
      onTestFinished(proxy.stop);
      const etcd = servers['only its certificate'];
      expect(await list(etcd, chain.server.cert, proxy.url)).toEndWith(0);
      expect(proxy.tunnels).not.toEqual([]);
    });

    it('verifies the host name of a trusted server certificate', async () => {
      expect(await list(misnamed, tls.misnamedServer.cert)).toEndWith(1, {
        stderr: ['not valid for this host name'],
      });
    });

    it('rejects a trusted server certificate that has expired', async () => {
      expect(await list(expired, tls.expiredServer.cert)).toEndWith(1, { stderr: ['has expired'] });
    });
  });
}
