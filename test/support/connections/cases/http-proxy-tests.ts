import http from 'node:http';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli, temporaryFolder } from '../../cli/process.ts';
import { startEtcdGrpcProxy } from '../../etcd/etcd-grpc-proxy.ts';
import { startEtcd } from '../../etcd/server.ts';
import { createEtcdTestClient } from '../../etcd/test-client.ts';
import { startHaproxy } from '../../network/haproxy.ts';
import { listenOnFreePort } from '../../network/ports.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, nodeLease } from '../../sites.ts';
import { skipWithoutV2Store } from '../../vitest/required-programs.ts';
import { certificates, type Form } from './world.ts';

const NODE_KEY = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const BIGIP_KEY = `${ETCD_PREFIX}/subnets/10.244.100.0-24`;

/** Defines the tests of the store that commands choose if an endpoint serves only one of etcd's APIs. */
export function defineHttpProxyTests({ command }: Form): void {
  /** Starts etcd with both stores behind HAProxy. */
  async function startSite(nodesApi: 'v2' | 'v3') {
    const etcd = await startEtcd({ v2: true });
    onTestFinished(etcd.stop);
    const [member = ''] = etcd.endpoints;
    const haproxy = await startHaproxy(new URL(member).host, certificates.server);
    onTestFinished(haproxy.stop);

    const stores = { v2: createEtcdTestClient(etcd, 'v2'), v3: createEtcdTestClient(etcd, 'v3') };
    const nodeValue = nodeLease('10.1.10.151', '3a:00:00:00:00:01');
    await stores[nodesApi].put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
    await stores[nodesApi].put(NODE_KEY, nodeValue, 3600);

    const apply = (endpoints: string, ...flags: string[]) =>
      runCli(['apply', '--yes', '--endpoints', endpoints, '--cacert', certificates.ca, ...flags], {
        command,
        cwd: temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML }),
      });
    return { ...stores, apply, member, nodeValue, proxy: `https://${haproxy.tlsHost}` };
  }

  describe('apply behind HAProxy in mode http', skipWithoutV2Store(), () => {
    it('writes to v3 through the member that follows the proxy', async () => {
      const { apply, proxy, member, v2, v3 } = await startSite('v3');
      expect(await apply(`${proxy},${member}`)).toEndWith(0);
      expect(await v2.keys()).toEqual({});
      expect(await v3.keys()).toHaveProperty([BIGIP_KEY]);
    });

    it('writes nothing through the proxy alone, until --etcd-api selects v2', async () => {
      const { apply, proxy, v2, v3 } = await startSite('v3');
      expect(await apply(proxy)).toEndWith(1, { stderr: ['--etcd-api'] });
      expect(await v2.keys()).toEqual({});
      expect(await v3.keys()).not.toHaveProperty([BIGIP_KEY]);

      expect(await apply(proxy, '--etcd-api', 'v2')).toEndWith(0);
      expect(await v2.keys()).toHaveProperty([BIGIP_KEY]);
    });

    it('does not take a config and a lease without TTL for a v2 store in use', async () => {
      const { apply, proxy, nodeValue, v2 } = await startSite('v3');
      await v2.put(`${ETCD_PREFIX}/config`, CONFIG_VALUE);
      await v2.put(NODE_KEY, nodeValue);
      expect(await apply(proxy)).toEndWith(1, { stderr: ['--etcd-api'] });
      expect(await v2.keys()).not.toHaveProperty([BIGIP_KEY]);
    });

    it('writes nothing through the proxy alone if both stores have node leases', async () => {
      const { apply, proxy, member, v2, v3 } = await startSite('v2');
      const migrate = ['migrate', '--from', 'v2', '--to', 'v3', '--yes', '--endpoints', member];
      expect(await runCli(migrate, { command })).toEndWith(0);

      expect(await apply(proxy)).toEndWith(1, { stderr: ['Both', '--etcd-api'] });
      expect(await v2.keys()).not.toHaveProperty([BIGIP_KEY]);
      expect(await v3.keys()).not.toHaveProperty([BIGIP_KEY]);

      expect(await apply(proxy, '--etcd-api', 'v2')).toEndWith(0);
      expect(await v2.keys()).toHaveProperty([BIGIP_KEY]);
    });

    it.each(['alone', 'with a member'])(
      "writes to v2 if it has the nodes' leases: %s",
      async (kind) => {
        const { apply, proxy, member, v2, v3 } = await startSite('v2');
        expect(await apply(kind === 'alone' ? proxy : `${proxy},${member}`)).toEndWith(0);
        expect(await v2.keys()).toHaveProperty([BIGIP_KEY]);
        expect(await v3.keys()).toEqual({});
      },
    );
  });

  describe('apply with etcd grpc-proxy as the first endpoint', skipWithoutV2Store(), () => {
    it.each(['auto', 'v2'])('writes to v2 through the member with --etcd-api %s', async (api) => {
      const { apply, member, v2, v3 } = await startSite('v2');
      const grpcProxy = await startEtcdGrpcProxy(member);
      expect(await apply(`${grpcProxy},${member}`, '--etcd-api', api)).toEndWith(0);
      expect(await v2.keys()).toHaveProperty([BIGIP_KEY]);
      expect(await v3.keys()).toEqual({});
    });
  });

  describe('list at a server with only an empty v2 store', () => {
    it.each([
      ['{"etcdserver":"2.3.8","etcdcluster":"2.3.0"}', 0],
      ['etcd 2.0.13', 0],
      ['{"releaseVersion":"2.0.3","internalVersion":"2"}', 0],
      ['{"etcdserver":"3.2.26","etcdcluster":"3.2.0"}', 1],
      ['<html>Not found</html>', 1],
    ])('exits for the version %s with status %i', async (version, status) => {
      const server = http.createServer(({ url }, response) =>
        response.end(url === '/version' ? version : '{"errorCode":100}'),
      );
      const endpoint = `http://127.0.0.1:${await listenOnFreePort(server)}`;
      onTestFinished(() => void server.close());

      const output = status === 0 ? { stdout: ['etcd v2 at'] } : { stderr: ['--etcd-api'] };
      expect(await runCli(['list', '--endpoints', endpoint], { command })).toEndWith(
        status,
        output,
      );
    });
  });
}
