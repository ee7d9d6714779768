import { readFileSync } from 'node:fs';
import {
  Client,
  credentials,
  type handleUnaryCall,
  Server,
  ServerCredentials,
} from '@grpc/grpc-js';
import { beforeAll, describe, expect, it } from 'vitest';
import { useEtcd } from '../etcd/use-etcd.ts';
import { getTestCertificates } from '../network/certificates.ts';
import type { CliRunner } from './servers.ts';

/** Forwards etcd's reads, and speaks only gRPC, like the client port of an etcd with `--listen-client-http-urls`. */
async function startGrpcFront(etcdUrl: string, usesTls: boolean) {
  const keepBytes = (bytes: Buffer) => bytes;
  const etcd = new Client(new URL(etcdUrl).host, credentials.createInsecure(), {
    'grpc.enable_http_proxy': 0,
  });
  const server = new Server();
  for (const path of ['/etcdserverpb.KV/Range', '/etcdserverpb.KV/Txn']) {
    const forward: handleUnaryCall<Buffer, Buffer> = ({ request }, respond) =>
      etcd.makeUnaryRequest(path, keepBytes, keepBytes, request, respond);
    server.register(path, forward, keepBytes, keepBytes, 'unary');
  }

  const { cert, key } = getTestCertificates().server;
  const serverCredentials = usesTls
    ? ServerCredentials.createSsl(null, [
        { cert_chain: readFileSync(cert), private_key: readFileSync(key) },
      ])
    : ServerCredentials.createInsecure();
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', serverCredentials, (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  const stop = () => {
    server.forceShutdown();
    etcd.close();
  };
  return { endpoint: `${usesTls ? 'https' : 'http'}://127.0.0.1:${port}`, stop };
}

export function defineGrpcPortTests(run: CliRunner): void {
  describe.each([false, true])('an etcd port that serves only gRPC (TLS: %s)', (usesTls) => {
    const etcd = useEtcd();
    let endpoint = '';
    beforeAll(async () => {
      etcd.etcdctl(3, 'put', '/coreos.com/network/config', '{"Network":"10.244.0.0/16"}');
      const front = await startGrpcFront(etcd.endpoints[0] ?? '', usesTls);
      endpoint = front.endpoint;
      return front.stop;
    });
    const list = (api: string, url = endpoint) =>
      run(
        [
          'list',
          '--endpoints',
          url,
          '--etcd-api',
          api,
          ...(usesTls ? ['--cacert', getTestCertificates().ca] : []),
        ],
        {},
      );

    it.each(['auto', 'v2'])('fails with %s, and says that v3 responded', async (api) => {
      const result = await list(api);
      expect(result).toEndWith(1, {
        stderr: ['responded to the v3 API', '--listen-client-http-urls', '--etcd-api v3'],
      });
      expect(result.stderr).not.toMatch(/TLS|firewall/);
    });

    it('works with v3', async () => {
      expect(await list('v3')).toEndWith(0);
    });

    it('is not blamed if the endpoint has the wrong scheme', async () => {
      const result = await list('auto', endpoint.replace(/^https?/, usesTls ? 'http' : 'https'));
      expect(result).toEndWith(1, { stderr: ['TLS'] });
      expect(result.stderr).not.toContain('--etcd-api v3');
    });

    it('is not blamed if etcd merely has no v2 API', async () => {
      expect(await run(['list', '--endpoints', ...etcd.endpoints], {})).toEndWith(0);
    });
  });
}
