import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { TlsFiles } from '../../src/providers/etcd/connection.ts';
import { openStore } from '../../src/providers/etcd/open-store.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestConnection, trustedTls } from '../support/etcd/connection.ts';
import type { Etcd } from '../support/etcd/server.ts';
import { captureStoreError } from '../support/etcd/store-error.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { encryptKey, getTestCertificates } from '../support/network/certificates.ts';
import { startProxy } from '../support/network/proxy.ts';

const files = getTestCertificates();
const trusted = trustedTls(files);
afterEach(() => {
  vi.unstubAllEnvs();
});

function getHost(etcd: Etcd): string {
  return new URL(etcd.endpoints[0] ?? '').host;
}

describe.each(['v2', 'v3'] as const)('opening the %s store', (api) => {
  const v2 = api === 'v2';
  const good = useEtcd({ tls: files, v2 });
  const misnamed = useEtcd({ tls: files, server: files.misnamedServer, v2 });
  const expired = useEtcd({ tls: files, server: files.expiredServer, v2 });
  const plain = useEtcd({ v2 });
  const open = (endpoint: string, tls: TlsFiles) =>
    captureStoreError(openStore(createEtcdTestConnection([endpoint], { tls }), api));

  it.each(['127.0.0.1', 'localhost'])('works over mutual TLS to %s', async (host) => {
    const endpoint = `https://${getHost(good).replace('127.0.0.1', host)}`;
    const { store, snapshot } = await openStore(
      createEtcdTestConnection([endpoint], { tls: trusted }),
      api,
    );
    store.close();
    expect({ config: snapshot.config, leases: snapshot.leases }).toEqual({
      config: null,
      leases: [],
    });
  });

  it.each([
    { what: 'another CA', ca: () => files.otherCa },
    { what: "no CA but the system's", ca: () => undefined },
    { what: 'the check switched off for Node', ca: () => files.otherCa, unchecked: '0' },
  ])('with $what does not trust etcd', async ({ ca, unchecked }) => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', unchecked);
    const { cert, key } = files.client;
    const given = ca();
    const fix = given
      ? `The CA file ${given} does not verify etcd's certificate. Use the file that flanneld has in --etcd-cafile.`
      : "Pass etcd's CA certificate with --cacert. Without that flag, only the system's CAs are trusted.";
    expect(
      await open(`https://${getHost(good)}`, { cert, key, ...(given ? { ca: given } : {}) }),
    ).toBe(
      `tls-untrusted: Cannot connect to etcd at ${getHost(good)}: its certificate is not signed by a trusted CA. ${fix}`,
    );
  });

  it.each(['127.0.0.1', 'localhost'])(
    'rejects a certificate that is not valid for %s',
    async (name) => {
      const host = getHost(misnamed).replace('127.0.0.1', name);
      expect(await open(`https://${host}`, trusted)).toBe(
        `tls-name: Cannot connect to etcd at ${host}: its certificate is not valid for ${name}. The certificate lists IP:127.0.0.9, DNS:elsewhere. Connect with a name that the certificate lists, or add the name that you used to the certificate's subject alternative names.`,
      );
    },
  );

  it('rejects an expired server certificate', async () => {
    expect(await open(`https://${getHost(expired)}`, trusted)).toBe(
      `tls-expired: Cannot connect to etcd at ${getHost(expired)}: its certificate has expired. Renew the server's certificate.`,
    );
  });

  it.each([
    {
      what: 'no client certificate',
      client: () => ({}),
      fix: 'Pass a client certificate with --cert and --key.',
    },
    {
      what: 'a client certificate of another CA',
      client: () => files.untrustedClient,
      fix: `etcd rejected ${files.untrustedClient.cert}. Use a valid client certificate from a CA in etcd's --trusted-ca-file.`,
    },
  ])('with $what is refused', async ({ client, fix }) => {
    expect(await open(`https://${getHost(good)}`, { ca: files.ca, ...client() })).toBe(
      `tls-client-certificate: Cannot connect to etcd at ${getHost(good)}: the server requires a client certificate from a CA that it trusts. ${fix}`,
    );
  });

  it('with an expired client certificate names the file and the expiry date', async () => {
    const { cert } = files.expiredClient;
    const day = new Date(new X509Certificate(readFileSync(cert)).validTo)
      .toISOString()
      .slice(0, 10);
    expect(await open(`https://${getHost(good)}`, { ca: files.ca, ...files.expiredClient })).toBe(
      `tls-client-certificate: The client certificate ${cert} expired on ${day}. Renew the client certificate.`,
    );
  });

  it('over http to an etcd with TLS suggests the correct scheme', async () => {
    expect(await open(`http://${getHost(good)}`, trusted)).toBe(
      `tls-mismatch: Cannot connect to etcd at ${getHost(good)}: the server requires TLS. Use https:// in the address.`,
    );
  });

  it('over https to an etcd without TLS suggests the correct scheme', async () => {
    expect(await open(`https://${getHost(plain)}`, trusted)).toBe(
      `tls-mismatch: Cannot connect to etcd at ${getHost(plain)}: the server does not use TLS. Check the port, or use http:// in the address.`,
    );
  });

  it('over http ignores the TLS files', async () => {
    const tls = { ca: '/nowhere/ca.pem', cert: '/nowhere/client.pem' };
    const { store } = await openStore(createEtcdTestConnection(plain.endpoints, { tls }), api);
    store.close();
    expect(store.api).toBe(api);
  });

  it("leaves a write's outcome open if its member goes away, and another has a TLS fault", async () => {
    const proxy = await startProxy(`https://${getHost(good)}`);
    const endpoints = [`https://${proxy.host}`, ...expired.endpoints];
    const connection = createEtcdTestConnection(endpoints, { tls: trusted });
    const { store } = await openStore(connection, api);
    onTestFinished(() => store.close());
    await proxy.stop();

    const absent = { liveValue: null, revision: null, configRevision: null };
    const write = store.write({ key: `${connection.prefix}/config`, value: '{}', ...absent });
    await expect(write).rejects.toMatchObject({
      transient: true,
      message: expect.stringContaining('its certificate has expired'),
    });
  });

  describe('with TLS files that cannot be used', () => {
    const openGood = (changes: TlsFiles) =>
      open(`https://${getHost(good)}`, { ...trusted, ...changes });

    it('names a key that does not belong to the certificate', async () => {
      const { cert } = files.client;
      const { key } = files.server;
      expect(await openGood({ key })).toBe(
        `tls-file: The client certificate ${cert} and the key ${key} do not match. Pass the private key that belongs to the certificate.`,
      );
    });

    it('names an encrypted key', async () => {
      const key = encryptKey(files.client.key);
      expect(await openGood({ key })).toBe(
        `tls-file: The client key ${key} is encrypted. Use a key without a passphrase, and make it readable only by this user.`,
      );
    });

    it('names a path that is not a file', async () => {
      const folder = temporaryFolder();
      expect(await openGood({ ca: folder })).toBe(
        `tls-file: The CA file ${folder} cannot be read. Check the path and the file permissions.`,
      );
    });

    it.each([
      { part: 'ca', what: 'CA' },
      { part: 'cert', what: 'client certificate' },
      { part: 'key', what: 'client key' },
    ])('names a $what file that is missing, or is no PEM file', async ({ part, what }) => {
      expect(await openGood({ [part]: '/nowhere/file.pem' })).toBe(
        `tls-file: The ${what} file /nowhere/file.pem does not exist. Check the path.`,
      );
      const file = `${temporaryFolder({ 'file.pem': 'not a certificate' })}/file.pem`;
      expect(await openGood({ [part]: file })).toBe(
        `tls-file: The ${what} file ${file} is not in PEM format. Use a PEM file, which starts with "-----BEGIN".`,
      );
    });

    it.each([
      { given: 'certificate', missing: 'key' },
      { given: 'key', missing: 'certificate' },
    ])('asks for the $missing when only the $given is given', async ({ given }) => {
      const { cert, key } = files.client;
      const half = given === 'key' ? { key } : { cert };
      const missing = given === 'key' ? 'certificate' : 'key';
      expect(await open(`https://${getHost(good)}`, { ca: files.ca, ...half })).toBe(
        `tls-file: A client ${given} was specified without its ${missing}. Pass both --cert and --key.`,
      );
    });

    it.each([
      { part: 'ca', what: 'CA' },
      { part: 'cert', what: 'client certificate' },
    ])('names a damaged $what', async ({ part, what }) => {
      const damaged = '-----BEGIN CERTIFICATE-----\nQUJD\n-----END CERTIFICATE-----\n';
      const file = `${temporaryFolder({ 'file.pem': damaged })}/file.pem`;
      const text = await openGood({ [part]: file });
      expect(text).toBe(
        part === 'ca'
          ? `tls-file: The ${what} file ${file} does not contain a valid certificate. Use a certificate in PEM format.`
          : `tls-file: The client certificate ${file} and the key ${files.client.key} cannot be loaded. Use a certificate and its key in PEM format.`,
      );
    });
  });
});
