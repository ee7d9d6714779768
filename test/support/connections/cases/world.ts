// The certificates and servers of the connection cases.

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { KeyUsageFlags } from '@peculiar/asn1-x509';
import { beforeAll } from 'vitest';
import { temporaryFolder } from '../../cli/process.ts';
import { type EtcdOptions, startEtcd } from '../../etcd/server.ts';
import { getTestCertificates, LOOPBACK_HOSTS } from '../../network/certificates.ts';
import { startDroppingPort } from '../../network/dropping-port.ts';
import { startHaproxy } from '../../network/haproxy.ts';
import {
  type CertificateOptions,
  issueCertificate,
  locateKeyPair,
} from '../../network/issue-certificate.ts';
import { listenOnFreePort, reservePort } from '../../network/ports.ts';
import { startProxy } from '../../network/proxy.ts';
import { CONFIG_VALUE, ETCD_PREFIX } from '../../sites.ts';

/** One of the two forms in which users install flannel-bigip. */
export interface Form {
  readonly command: readonly [string, ...string[]];
  readonly isExecutable: boolean;
}

function issueCertificates() {
  const common = getTestCertificates();
  const folder = temporaryFolder();
  const issuer = locateKeyPair(path.dirname(common.ca), 'ca');
  const issue = (name: string, options: CertificateOptions) =>
    issueCertificate(folder, name, { issuer, ...options });
  const write = (name: string, content: Buffer) => {
    writeFileSync(path.join(folder, name), content);
    return path.join(folder, name);
  };
  const concatenate = (name: string, ...files: string[]) =>
    write(name, Buffer.concat(files.map((file) => readFileSync(file))));

  const intermediate = issue('intermediate', { isCa: true });
  const indirectClient = issue('indirect-client', { issuer: intermediate, isClient: true });
  const rsaServer = { hosts: LOOPBACK_HOSTS, rsaKeyBits: 2048 };
  const encipherment = KeyUsageFlags.keyEncipherment | KeyUsageFlags.dataEncipherment;
  return {
    ...common,
    rsaClient: issue('rsa-client', { isClient: true, rsaKeyBits: 2048 }),
    chainedClient: {
      cert: concatenate('chain.pem', indirectClient.cert, intermediate.cert),
      key: indirectClient.key,
    },
    twoCas: concatenate('two-cas.pem', common.otherCa, common.ca),
    derCa: write('ca.der', new X509Certificate(readFileSync(common.ca)).raw),
    nonSigningServer: issue('non-signing', { ...rsaServer, keyUsage: encipherment }),
    signingServer: issue('signing', {
      ...rsaServer,
      keyUsage: encipherment | KeyUsageFlags.digitalSignature,
    }),
  };
}

export const certificates = issueCertificates();

type Stop = () => unknown;

async function startServers(stops: Stop[]) {
  const startMember = async (options: EtcdOptions) => {
    const etcd = await startEtcd({ v2: true, ...options });
    stops.push(etcd.stop);
    etcd.etcdctl(3, 'put', `${ETCD_PREFIX}/config`, CONFIG_VALUE);
    return new URL(etcd.endpoints[0] ?? '').host;
  };
  const tls = certificates;
  const [plain, tls13, tls12, nonSigning] = await Promise.all([
    startMember({}),
    startMember({ tls }),
    startMember({ tls, hasOnlyTls12: true }),
    startMember({ tls, server: certificates.nonSigningServer }),
  ]);

  const webServer = http.createServer((_, response) => response.end());
  const web = `127.0.0.1:${await listenOnFreePort(webServer)}`;
  const dropping = await startDroppingPort();
  const haproxy = await startHaproxy(plain, certificates.server);
  stops.push(() => webServer.close(), dropping.stop, haproxy.stop);

  type ProxySettings = NonNullable<Parameters<typeof startProxy>[1]>['tls'];
  const startTlsProxy = async (settings: Partial<ProxySettings>, upstream = plain) => {
    const proxyTls = { ...certificates.server, ...settings };
    const proxy = await startProxy(`http://${upstream}`, { tls: proxyTls });
    stops.push(proxy.stop);
    return proxy.host;
  };
  const clientAuth = { requestCert: true, ca: readFileSync(certificates.ca) };
  return {
    plain,
    tls13,
    tls12,
    nonSigning,
    dropping: dropping.host,
    haproxy: haproxy.tlsHost,
    plainHaproxy: haproxy.host,
    closed: `127.0.0.1:${await reservePort()}`,
    withoutClientAuth: await startTlsProxy({}),
    signing: await startTlsProxy(certificates.signingServer),
    expired: await startTlsProxy(certificates.expiredServer),
    misnamed: await startTlsProxy(certificates.misnamedServer),
    withoutAlpn: await startTlsProxy({ ALPNProtocols: [] }),
    http1WithoutAlpn: await startTlsProxy({ ALPNProtocols: [] }, web),
    http1Only: await startTlsProxy({ ALPNProtocols: ['http/1.1'] }),
    openSsl13: await startTlsProxy(clientAuth),
    openSsl12: await startTlsProxy({ ...clientAuth, maxVersion: 'TLSv1.2' }),
    tls11: await startTlsProxy({ minVersion: 'TLSv1', maxVersion: 'TLSv1.1' }),
  };
}

/**
 * The `HOST:PORT` of each server. `plain`, `tls13`, `tls12` and `nonSigning` are real etcd servers, and the last three require a client
 * certificate. The other servers with TLS are proxies. `haproxy` and `plainHaproxy` are a real HAProxy in front of `plain`.
 */
export type Hosts = Awaited<ReturnType<typeof startServers>>;

/** Starts the servers before the tests of the current `describe` block, and stops them afterwards. */
export function useServers(): Hosts {
  const hosts = {} as Hosts;
  beforeAll(async () => {
    const stops: Stop[] = [];
    Object.assign(hosts, await startServers(stops));
    return () => Promise.all(stops.map((stop) => stop()));
  });
  return hosts;
}

/** Replaces the server's name in each of some endpoints, as in `https://tls13,http://plain`, with its address. */
export function resolveEndpoints(endpoints: string, hosts: Hosts): string {
  return endpoints.replaceAll(/\w+(?=,|$)/g, (name) => hosts[name as keyof Hosts]);
}
