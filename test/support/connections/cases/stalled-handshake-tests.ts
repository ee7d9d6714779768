// A handshake stalls if a peer accepts the TCP connection and then sends nothing. dropped-packet-tests.ts covers the step before that.

import { readFileSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type CliProcess, startCli, temporaryFolder } from '../../cli/process.ts';
import { writeKubeconfig } from '../../kubernetes/kubeconfig.ts';
import { readNextChunk, startProxy } from '../../network/proxy.ts';
import { DEFAULT_SITE_YAML, storeWith } from '../../sites.ts';
import { waitUntil } from '../../wait.ts';
import { certificates, type Form } from './world.ts';

const TUNNEL_OPENED = 'HTTP/1.1 200 Connection established\r\n\r\n';
/** The replies of a SOCKS5 proxy (RFC 1928) that needs no login, and has connected to the server. */
const SOCKS_CONNECTED = [Buffer.of(5, 0), Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)];

interface Stall {
  readonly handshake: string;
  /** Absent if the client connects directly. */
  readonly proxyScheme?: string;
  /** What the peer responds before it stalls. */
  readonly replies: readonly (string | Buffer)[];
}

const HTTP_STALLS: readonly Stall[] = [
  { handshake: 'TLS without a proxy', replies: [] },
  { handshake: 'TLS through an HTTP proxy', proxyScheme: 'http', replies: [TUNNEL_OPENED] },
  { handshake: 'CONNECT with an HTTP proxy', proxyScheme: 'http', replies: [] },
];

const KUBERNETES_STALLS: readonly Stall[] = [
  ...HTTP_STALLS,
  { handshake: 'TLS with an HTTPS proxy', proxyScheme: 'https', replies: [] },
  { handshake: 'TLS through a SOCKS proxy', proxyScheme: 'socks5', replies: SOCKS_CONNECTED },
  { handshake: 'SOCKS with a proxy', proxyScheme: 'socks5', replies: [] },
];

/** Starts a peer that acts as both the server and its proxy. */
async function startStallingPeer({ proxyScheme, replies }: Stall) {
  let hasStalled = false;
  const { host, stop } = await startProxy(async (client: Socket) => {
    for (const reply of replies) {
      await readNextChunk(client);
      client.write(reply);
    }
    await readNextChunk(client);
    hasStalled = true;
    return new Promise<never>(() => {});
  });
  onTestFinished(stop);
  return {
    serverUrl: `https://${host}`,
    proxyUrl: proxyScheme && `${proxyScheme}://${host}`,
    hasStalled: () => hasStalled,
  };
}

type Peer = Awaited<ReturnType<typeof startStallingPeer>>;

function connectToKubernetes({ serverUrl, proxyUrl }: Peer) {
  const file = writeKubeconfig(serverUrl, certificates, 'admin', { token: 'secret' });
  const kubeconfig = JSON.parse(readFileSync(file, 'utf8'));
  kubeconfig.clusters[0].cluster['proxy-url'] = proxyUrl;
  writeFileSync(file, JSON.stringify(kubeconfig));
  return { flags: ['--kubeconfig', file, '--endpoints', 'file:store.json'], env: {} };
}

function connectToEtcd({ serverUrl, proxyUrl }: Peer) {
  const flags = ['--etcd-api', 'v2', '--endpoints', serverUrl];
  if (proxyUrl === undefined) return { flags, env: {} };
  return {
    flags: [...flags, '--use-env-proxy'],
    env: { https_proxy: proxyUrl, HTTPS_PROXY: proxyUrl },
  };
}

async function waitForExit({ child, result }: CliProcess) {
  await waitUntil('the process to exit', () => child.exitCode !== null);
  return result;
}

/** Defines the tests that no command waits longer than it was told for a handshake of undici. */
export function defineStalledHandshakeTests({ command }: Form): void {
  describe.each([
    ['an API server', KUBERNETES_STALLS, connectToKubernetes],
    ["etcd's v2 API", HTTP_STALLS, connectToEtcd],
  ])('a stalled handshake on the path to %s', (_, stalls, connect) => {
    function start(args: readonly string[], peer: Peer) {
      const { flags, env } = connect(peer);
      const files = { 'flannel-bigip.yaml': DEFAULT_SITE_YAML, 'store.json': storeWith({}) };
      const cli = startCli([...args, ...flags], { command, cwd: temporaryFolder(files), env });
      onTestFinished(() => void cli.child.kill('SIGKILL'));
      return cli;
    }

    it.each(stalls)('fails diff after --timeout: $handshake', async (stall) => {
      const diff = start(['diff', '--timeout', '500ms'], await startStallingPeer(stall));
      expect(await waitForExit(diff)).toEndWith(1, { stderr: ['timed out'] });
    });

    it.each(stalls)('does not delay the exit of watch: $handshake', async (stall) => {
      const peer = await startStallingPeer(stall);
      const watch = start(['watch', '--dry-run', '--timeout', '1h'], peer);
      await waitUntil('the handshake', peer.hasStalled);
      watch.child.kill('SIGTERM');
      expect(await waitForExit(watch)).toEndWith(0);
    });
  });
}
