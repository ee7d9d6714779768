import { describe, expect, it, onTestFinished } from 'vitest';
import { startCli } from '../../cli/process.ts';
import { type NamespaceHost, requireNamespaces, startHost } from '../../network/host.ts';
import { DEFAULT_SITE_YAML } from '../../sites.ts';
import { waitUntil } from '../../wait.ts';
import type { Form } from './world.ts';

const PAGE_PATHS = ['/', '/?', '/?paused', '/?any=thing'];
const REMOTE_HOSTS = ['10.1.10.151', '[2001:db8::151]', '[::ffff:10.1.10.151]'];
const LOOPBACK_HOSTS = ['127.0.0.1', '127.0.0.2', '[::1]', '[::ffff:127.0.0.1]'];

/** Moves the other end of `eth0` into the network namespace `client`, which then is another host on that network. */
const CLIENT_SETUP = `
  mount -t tmpfs tmpfs /run
  ip netns add client
  ip link set peer0 netns client
  ip -n client link set peer0 up
  ip -n client addr add 10.1.10.152/24 dev peer0
  ip -n client addr add 2001:db8::152/64 dev peer0 nodad
  ip addr add 2001:db8::151/64 dev eth0 nodad`;

/** Prints the status and the body for each URL, as JSON. The first argument is the source address, and may be empty. */
const REQUEST_SCRIPT = `
  const [localAddress, ...urls] = process.argv.slice(1);
  const get = (url) => new Promise((resolve) => http.get(url, { localAddress, agent: false }, async (response) =>
    resolve(response.statusCode + ' ' + (await response.toArray()).join(''))));
  Promise.all(urls.map(get)).then((responses) => console.log(JSON.stringify(responses)));`;

const listUrls = (hosts: readonly string[], paths: readonly string[]) =>
  hosts.flatMap((host) => paths.map((path) => `http://${host}:9100${path}`));

function requestLocally(host: NamespaceHost, urls: readonly string[], source = ''): string[] {
  return JSON.parse(host.exec(process.execPath, '-e', REQUEST_SCRIPT, source, ...urls));
}

function requestRemotely(host: NamespaceHost, urls: readonly string[]): string[] {
  const node = [process.execPath, '-e', REQUEST_SCRIPT, ''];
  return JSON.parse(host.ip('netns', 'exec', 'client', ...node, ...urls));
}

function expectEach(responses: readonly string[], pattern: RegExp): void {
  expect(responses).not.toEqual([]);
  for (const response of responses) expect(response).toMatch(pattern);
}

/** Defines the tests of which clients can read the status page of `watch`. */
export function defineStatusPageTests({ command }: Form): void {
  async function startWatchOnHost(listen: string, ...flags: string[]): Promise<NamespaceHost> {
    const host = await startHost({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
    host.exec('sh', '-ec', CLIENT_SETUP);
    const args = ['watch', '--dry-run', '--endpoints', 'file:store.json', '--listen', listen];
    const watch = startCli([...args, ...flags], {
      cwd: host.folder,
      command: [...host.commandPrefix, ...command],
    });
    onTestFinished(() => void watch.child.kill('SIGKILL'));
    await waitUntil('watch to listen', () => watch.stderr().includes('Serving the status page'));
    return host;
  }

  const PAGE = /^200 <!doctype html>/i;
  const FORBIDDEN = /^403 [^<]*kubectl port-forward[^<]*--listen[^<]*$/;
  /** The store of these tests is empty, so `watch` is not ready. */
  const CAUSE = /^503 .*network config/s;

  describe('the status page', requireNamespaces(), () => {
    it('is served only on loopback if --listen names no host', async () => {
      const host = await startWatchOnHost(':9100');
      expectEach(requestRemotely(host, listUrls(REMOTE_HOSTS, PAGE_PATHS)), FORBIDDEN);
      expectEach(requestRemotely(host, listUrls(REMOTE_HOSTS, ['//', '/index.html'])), /^404 not/);
      expectEach(requestLocally(host, listUrls(LOOPBACK_HOSTS, PAGE_PATHS)), PAGE);

      // A sidecar proxy can forward another pod's request from a loopback address to the pod's IP.
      expectEach(requestLocally(host, listUrls(['10.1.10.151'], ['/']), '127.0.0.6'), FORBIDDEN);
    });

    it('leaves the probes and the metrics open to other hosts', async () => {
      const host = await startWatchOnHost(':9100');
      const request = (...paths: string[]) => requestRemotely(host, listUrls(REMOTE_HOSTS, paths));
      expectEach(request('/healthz'), /^200 ok/);
      expectEach(request('/readyz', '/readyz?paused=ok'), /^(200|503) /);
      expectEach(request('/metrics'), /^200 .*flannel_bigip_ready/s);
    });

    it('tells other hosts whether watch is ready, but not the cause', async () => {
      const host = await startWatchOnHost(':9100');
      const readLocally = () => requestLocally(host, listUrls(['127.0.0.1'], ['/readyz']));
      await waitUntil('the cause on loopback', () => CAUSE.test(readLocally().join()));

      const urls = listUrls(REMOTE_HOSTS, ['/readyz', '/readyz?paused=ok']);
      const viaSidecar = requestLocally(host, listUrls(['10.1.10.151'], ['/readyz']), '127.0.0.6');
      for (const response of [...requestRemotely(host, urls), ...viaSidecar]) {
        expect(response).toMatch(/^503 .*log/);
        expect(response).not.toMatch(CAUSE);
      }
    });

    it('tells other hosts no details if the probe succeeds', async () => {
      const host = await startWatchOnHost(':9100', '--pause', 'paused');
      host.exec('touch', 'paused');
      const paths = ['/readyz?paused=ok'];
      const readLocally = () => requestLocally(host, listUrls(['127.0.0.1'], paths));
      await waitUntil('the pause on loopback', () => /^200 .*paused/s.test(readLocally().join()));
      expectEach(requestRemotely(host, listUrls(REMOTE_HOSTS, paths)), /^200 ok\n$/);
    });

    it('tells other hosts the cause if --listen names a host', async () => {
      const host = await startWatchOnHost('0.0.0.0:9100');
      const read = () => requestRemotely(host, listUrls(['10.1.10.151'], ['/readyz']));
      await waitUntil('the cause', () => CAUSE.test(read().join()));
    });

    it.each([
      ['10.1.10.151:9100', ['10.1.10.151']],
      ['0.0.0.0:9100', ['10.1.10.151']],
      ['[::]:9100', REMOTE_HOSTS],
    ])('is served to other hosts with --listen %s', async (listen, hosts) => {
      const host = await startWatchOnHost(listen);
      expectEach(requestRemotely(host, listUrls(hosts, PAGE_PATHS)), PAGE);
    });
  });
}
