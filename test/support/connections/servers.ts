/** Starts each kind of server with a given certificate, and runs a command that connects to it. */

import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { beforeAll } from 'vitest';
import { startBigIp } from '../bigip/device.ts';
import { type CliResult, type CliRunOptions, temporaryFolder } from '../cli/process.ts';
import { useEtcd } from '../etcd/use-etcd.ts';
import { startApiServer } from '../kubernetes/api-server.ts';
import { getTestCertificates, type KeyPair } from '../network/certificates.ts';
import { listenOnFreePort } from '../network/ports.ts';
import { DEFAULT_SITE_YAML } from '../sites.ts';

export type CliRunner = (args: string[], options: CliRunOptions) => Promise<CliResult>;

interface ClientSettings {
  readonly ca?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** etcd and Kubernetes only. */
  readonly proxyUrl?: string;
  /** Kubernetes only. */
  readonly serverName?: string;
  /** Kubernetes only. It replaces 127.0.0.1 in the server's URL. */
  readonly host?: string;
  /** BIG-IP only. */
  readonly fingerprint?: string;
}

interface TlsTarget {
  /** The exit status of a command that has connected. */
  readonly successCode: number;
  connect(settings: ClientSettings): Promise<CliResult>;
}

/** What a server has received. */
interface Received {
  text: string;
  serverNames: string[];
}

export function useEtcdTargets(
  run: CliRunner,
  server: KeyPair,
): Record<'etcd v2' | 'etcd v3', TlsTarget> {
  const certificates = getTestCertificates();
  const etcd = useEtcd({ tls: certificates, v2: true, server });
  const createTarget = (api: string): TlsTarget => ({
    successCode: 0,
    connect: ({ ca, env, proxyUrl }) =>
      run(
        [
          ...['list', '--endpoints', ...etcd.endpoints, '--etcd-api', api],
          ...['--cert', certificates.client.cert, '--key', certificates.client.key],
          ...(ca ? ['--cacert', ca] : []),
          ...(proxyUrl ? ['--use-env-proxy'] : []),
        ],
        { env: { ...env, ...(proxyUrl && { https_proxy: proxyUrl, HTTPS_PROXY: proxyUrl }) } },
      ),
  });
  return { 'etcd v2': createTarget('v2'), 'etcd v3': createTarget('v3') };
}

export function useKubernetesTarget(
  run: CliRunner,
  server: KeyPair,
): TlsTarget & { received: Received } {
  const front = useTlsFront(server, startApiServer);
  return {
    successCode: 0,
    received: front.received,
    connect({ ca, env, proxyUrl, serverName, host = '127.0.0.1' }) {
      const kubeconfig = JSON.parse(readFileSync(front.upstream.kubeconfig('reader'), 'utf8'));
      kubeconfig.clusters[0].cluster = {
        server: `https://${host}:${front.port}`,
        'certificate-authority': ca,
        'tls-server-name': serverName,
        'proxy-url': proxyUrl,
      };
      const cwd = temporaryFolder({ kubeconfig: JSON.stringify(kubeconfig) });
      const args = ['remove', '--only', 'nodes', '--kubeconfig', 'kubeconfig'];
      return run(args, { cwd, env: { ...env, ETCDCTL_ENDPOINTS: 'file:store.json' } });
    },
  };
}

export function useBigipTarget(
  run: CliRunner,
  server: KeyPair,
): TlsTarget & { received: Received; getUrl(): string } {
  const front = useTlsFront(server, startBigIp);
  const getUrl = () => `https://127.0.0.1:${front.port}`;
  return {
    getUrl,
    // An unconfigured BIG-IP differs from the site file.
    successCode: 2,
    received: front.received,
    connect({ ca, env, fingerprint }) {
      const management = JSON.stringify({ url: getUrl(), ca, fingerprint });
      const site = `${DEFAULT_SITE_YAML}    management: ${management}\n`;
      const { user, password } = front.upstream;
      return run(['diff', '--only', 'bigip'], {
        cwd: temporaryFolder({ 'flannel-bigip.yaml': site }),
        env: {
          ...env,
          BIGIP_USERNAME: user,
          BIGIP_PASSWORD: password,
          ETCDCTL_ENDPOINTS: 'file:store.json',
        },
      });
    },
  };
}

/** Presents a certificate, and forwards each connection to a simulated server. */
function useTlsFront<Upstream extends { readonly url: string; stop(): Promise<void> }>(
  { cert, key }: KeyPair,
  startUpstream: () => Promise<Upstream>,
) {
  const received: Received = { text: '', serverNames: [] };
  const front = { port: 0, upstream: {} as Upstream, received };
  beforeAll(async () => {
    front.upstream = await startUpstream();
    const port = Number(new URL(front.upstream.url).port);
    const ca = readFileSync(getTestCertificates().ca);
    const server = tls.createServer(
      { cert: readFileSync(cert), key: readFileSync(key) },
      (client) => {
        const upstream = tls.connect({ host: '127.0.0.1', port, ca });
        if (client.servername) received.serverNames.push(client.servername);
        client.on('data', (chunk) => {
          received.text += chunk;
        });
        client.on('error', () => upstream.destroy()).pipe(upstream);
        upstream.on('error', () => client.destroy()).pipe(client);
      },
    );
    front.port = await listenOnFreePort(server);
    return () => {
      server.close();
      return front.upstream.stop();
    };
  });
  return front;
}
