// OpenSSL's default security level rejects RSA keys of 1024 bits, which old clusters may have.
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { getTestCertificates, LOOPBACK_HOSTS } from '../support/network/certificates.ts';
import { issueCertificate, locateKeyPair } from '../support/network/issue-certificate.ts';

const files = getTestCertificates();
const folder = temporaryFolder();
const shortKey = { issuer: locateKeyPair(path.dirname(files.ca), 'ca'), rsaKeyBits: 1024 };
const shortServer = issueCertificate(folder, 'server', { ...shortKey, hosts: LOOPBACK_HOSTS });
const shortClient = issueCertificate(folder, 'client', { ...shortKey, isClient: true });

describe.each([
  ['server', shortServer, files.client],
  ['client', files.server, shortClient],
])('a %s key of 1024 bits', (_, server, client) => {
  const etcd = useEtcd({ tls: files, server });

  it('is named as the cause, and works with the printed setting', async () => {
    const list = [
      ...['list', '--etcd-api', 'v3', '--endpoints', etcd.endpoints.join(',')],
      ...['--cacert', files.ca, '--cert', client.cert, '--key', client.key],
    ];
    const result = await runCli(list);
    expect(result).toEndWith(1, { stderr: ['too short', '2048 bits'] });

    const [, NODE_OPTIONS = ''] = /NODE_OPTIONS=(\S+)/.exec(result.stderr) ?? [];
    expect(await runCli(list, { env: { NODE_OPTIONS } })).toEndWith(0);
  });
});
