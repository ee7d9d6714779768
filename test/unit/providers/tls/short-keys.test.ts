import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { buildTlsOptions } from '../../../../src/providers/tls/client-options.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';
import { issueCertificate, type KeyPair } from '../../../support/network/issue-certificate.ts';
import { listenOnFreePort } from '../../../support/network/ports.ts';

const readPair = ({ cert, key }: KeyPair) => ({ cert: readFileSync(cert), key: readFileSync(key) });

/** Connects with RSA keys of these lengths, and returns whether the server has accepted the client's certificate. */
async function connectWithKeys(serverBits: number, clientBits: number): Promise<boolean> {
  const folder = temporaryFolder();
  const issuer = issueCertificate(folder, 'ca', { isCa: true });
  const ca = readFileSync(issuer.cert);
  const issue = (name: string, options: Parameters<typeof issueCertificate>[2]) =>
    readPair(issueCertificate(folder, name, { issuer, ...options }));

  const server = tls.createServer({
    ...issue('server', { hosts: ['127.0.0.1'], rsaKeyBits: serverBits }),
    ca,
    requestCert: true,
    ciphers: 'DEFAULT:@SECLEVEL=0',
  });
  const port = await listenOnFreePort(server);
  onTestFinished(() => void server.close());

  const client = issue('client', { isClient: true, rsaKeyBits: clientBits });
  const socket = tls.connect({ host: '127.0.0.1', port, ...buildTlsOptions({ ca, ...client }) });
  onTestFinished(() => void socket.destroy());
  const [[serverSocket]] = await Promise.all([
    once(server, 'secureConnection'),
    once(socket, 'secureConnect'),
  ]);
  serverSocket.destroy();
  return serverSocket.authorized;
}

it('accepts RSA keys of 1024 bits, as kubectl and etcdctl do', async () => {
  expect(await connectWithKeys(1024, 1024)).toBe(true);
});

it('rejects a server with a shorter key', async () => {
  await expect(connectWithKeys(768, 2048)).rejects.toThrow(/key too (weak|small)/);
});
