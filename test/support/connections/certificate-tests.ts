import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { PROGRAM, VERSION } from '../../../src/util/project.ts';
import { temporaryFolder } from '../cli/process.ts';
import { type KeyPair, LOOPBACK_HOSTS, WRONG_HOSTS } from '../network/certificates.ts';
import { type CertificateOptions, issueCertificate } from '../network/issue-certificate.ts';
import { startTunnelProxy } from '../network/proxy.ts';
import { type CliRunner, useBigipTarget, useEtcdTargets, useKubernetesTarget } from './servers.ts';

/** A name with a terminal escape sequence, a line break, and the texts of other errors. */
const ODD_NAME = '\u001b[2J\nno leader, self-signed certificate %s';
const MANY_HOSTS = [
  ODD_NAME,
  'x'.repeat(250),
  ...Array.from({ length: 298 }, (_, index) => `etcd-${index}.example.test`),
];

function issueCertificates() {
  const folder = temporaryFolder();
  const issue = (name: string, options: CertificateOptions) =>
    issueCertificate(folder, name, options);
  const issueServer = (name: string, issuer: KeyPair, options: CertificateOptions = {}) =>
    issue(name, { issuer, hosts: LOOPBACK_HOSTS, ...options });
  const sendWithChain = (name: string, server: KeyPair, ...issuers: KeyPair[]): KeyPair => {
    const cert = path.join(folder, `${name}-chain.pem`);
    writeFileSync(cert, Buffer.concat([server, ...issuers].map((pair) => readFileSync(pair.cert))));
    return { cert, key: server.key };
  };

  const root = issue('root', { isCa: true });
  const intermediate = issue('intermediate', { issuer: root, isCa: true });
  const expiredCa = issue('expired-ca', { issuer: root, isCa: true, isExpired: true });
  const server = issueServer('server', intermediate);
  return {
    root,
    intermediate,
    expiredCa,
    otherIntermediate: issue('other-intermediate', { issuer: root, isCa: true }),
    server,
    fullChain: sendWithChain('full', server, intermediate, root),
    sibling: issueServer('sibling', intermediate, { subject: '/CN=server' }),
    misnamed: issueServer('misnamed', intermediate, { hosts: WRONG_HOSTS }),
    expired: issueServer('expired', intermediate, { isExpired: true }),
    signedByExpiredCa: issueServer('signed-by-expired', expiredCa),
    signedByServer: sendWithChain('signed-by-server', issueServer('child', server), server),
    commonNameOnly: issue('common-name-only', { issuer: intermediate, subject: '/CN=127.0.0.1' }),
    oddCommonName: issue('odd-common-name', {
      issuer: intermediate,
      subject: `/CN=${ODD_NAME}\u202e`,
    }),
    nameless: issue('nameless', { issuer: intermediate, subject: '/O=example' }),
    manyNames: issueServer('many-names', intermediate, { hosts: MANY_HOSTS }),
    manyNamesAndOurs: issueServer('many-names-and-ours', intermediate, {
      hosts: [...MANY_HOSTS, ...LOOPBACK_HOSTS],
    }),
    clientOnly: issueServer('client-only', intermediate, { isClient: true }),
  };
}

type CertificateName = keyof ReturnType<typeof issueCertificates>;

const ACCEPTED = null;
const UNTRUSTED = /not signed by a trusted CA/;
const WRONG_NAME =
  /not valid for 127\.0\.0\.1\. The certificate lists IP:127\.0\.0\.9, DNS:elsewhere\./;
const COMMON_NAME_ONLY =
  /not valid for 127\.0\.0\.1\. The certificate has only the common name "127\.0\.0\.1", and no/;
const ODD_COMMON_NAME =
  /common name "\\u001b\[2J\\nno leader, self-signed certificate %s\\u202e", and no/;
const NO_NAMES = /not valid for 127\.0\.0\.1\. The certificate lists no DNS name or IP address\./;
const MANY_NAMES =
  /lists DNS:"\\u001b\[2J\\u000ano leader.* %s", DNS:x{96}\.{3}, DNS:etcd-0\..*etcd-17\.example\.test and 280 more\./;
const EXPIRED = /has expired/;
/** flannel-bigip has no explanation of its own for these failures, so it quotes the TLS library. */
const WRONG_PURPOSE = /failed with ".*purpose/i;
const ISSUER_IS_NO_CA = /failed with ".*(CA|purpose)|not signed by a trusted CA/;

/** For each certificate that a server presents, the configured CAs with the expected error. */
const CASES: readonly [CertificateName, readonly [ca: CertificateName, error: RegExp | null][]][] =
  [
    [
      'server',
      [
        ['server', ACCEPTED],
        ['intermediate', ACCEPTED],
        ['root', UNTRUSTED],
        ['sibling', UNTRUSTED],
        ['otherIntermediate', UNTRUSTED],
      ],
    ],
    [
      'fullChain',
      [
        ['server', ACCEPTED],
        ['intermediate', ACCEPTED],
        ['root', ACCEPTED],
        ['sibling', UNTRUSTED],
        ['otherIntermediate', UNTRUSTED],
      ],
    ],
    [
      'misnamed',
      [
        ['misnamed', WRONG_NAME],
        ['intermediate', WRONG_NAME],
      ],
    ],
    [
      'expired',
      [
        ['expired', EXPIRED],
        ['intermediate', EXPIRED],
      ],
    ],
    ['signedByExpiredCa', [['expiredCa', EXPIRED]]],
    ['signedByServer', [['server', ISSUER_IS_NO_CA]]],
    ['commonNameOnly', [['intermediate', COMMON_NAME_ONLY]]],
    ['oddCommonName', [['intermediate', ODD_COMMON_NAME]]],
    ['nameless', [['intermediate', NO_NAMES]]],
    ['manyNames', [['intermediate', MANY_NAMES]]],
    ['manyNamesAndOurs', [['intermediate', ACCEPTED]]],
    ['clientOnly', [['intermediate', WRONG_PURPOSE]]],
  ];

/**
 * Defines the tests of which server certificates are accepted. They run on both Node.js and Bun, whose TLS libraries differ.
 *
 * @param runProcess starts a process, for the tests that set the environment of the TLS library
 */
export function defineCertificateTests(run: CliRunner, runProcess: CliRunner = run): void {
  const certificates = issueCertificates();
  const useTargets = (runner: CliRunner, server: KeyPair) => ({
    ...useEtcdTargets(runner, server),
    Kubernetes: useKubernetesTarget(runner, server),
    'BIG-IP': useBigipTarget(runner, server),
  });

  describe.each(CASES)('a server that presents the certificate "%s"', (presented, cases) => {
    describe.each(Object.entries(useTargets(run, certificates[presented])))('%s', (_, target) => {
      for (const [ca, error] of cases) {
        it(`is ${error ? 'rejected' : 'accepted'} with "${ca}" as the CA`, async () => {
          const result = await target.connect({ ca: certificates[ca].cert });
          if (error) expect(result).toEndWith(1, { stderr: error });
          else expect(result).toEndWith(target.successCode);
        });
      }
    });
  });

  describe('without a configured CA', () => {
    const targets = useTargets(runProcess, certificates.fullChain);
    const { root, otherIntermediate } = certificates;

    it.each(Object.entries(targets))("%s is verified with the system's CAs", async (_, target) => {
      expect(await target.connect({})).toEndWith(1, { stderr: UNTRUSTED });
      expect(await target.connect({ env: { SSL_CERT_FILE: root.cert } })).toEndWith(
        target.successCode,
      );
    });

    it.each(['etcd v3', 'Kubernetes'] as const)(
      '%s is also verified with NODE_EXTRA_CA_CERTS',
      async (name) => {
        const env = { SSL_CERT_FILE: otherIntermediate.cert, NODE_EXTRA_CA_CERTS: root.cert };
        expect(await targets[name].connect({ env })).toEndWith(0);
      },
    );

    it.each(Object.entries(targets))(
      "%s is not verified with the system's CAs once a CA is set",
      async (_, target) => {
        const settings = { ca: otherIntermediate.cert, env: { SSL_CERT_FILE: root.cert } };
        expect(await target.connect(settings)).toEndWith(1, { stderr: UNTRUSTED });
      },
    );
  });

  describe('through a proxy', () => {
    const { server, sibling } = certificates;
    const targets = {
      ...useEtcdTargets(run, server),
      Kubernetes: useKubernetesTarget(run, server),
    };

    it.each(Object.entries(targets))(
      '%s is accepted with its own certificate as the CA, but not with a sibling',
      async (_, target) => {
        const { url: proxyUrl, tunnels, stop } = await startTunnelProxy();
        onTestFinished(stop);
        expect(await target.connect({ ca: server.cert, proxyUrl })).toEndWith(0);
        expect(tunnels).not.toEqual([]);
        expect(await target.connect({ ca: sibling.cert, proxyUrl })).toEndWith(1, {
          stderr: UNTRUSTED,
        });
      },
    );
  });

  describe('tls-server-name', () => {
    const ca = certificates.intermediate.cert;
    const misnamed = useKubernetesTarget(runProcess, certificates.misnamed);
    const valid = useKubernetesTarget(runProcess, certificates.server);

    describe.each(WRONG_HOSTS)('%s', (serverName) => {
      const mismatch = `not valid for ${serverName}. The certificate lists IP:127.0.0.1, DNS:localhost.`;

      it.each(['127.0.0.1', 'localhost'])(
        'is verified instead of the host %s, and sent unless it is an IP address',
        async (host) => {
          misnamed.received.serverNames = [];
          expect(await misnamed.connect({ ca, host, serverName })).toEndWith(0);
          expect([...new Set(misnamed.received.serverNames)]).toEqual(
            serverName === 'elsewhere' ? [serverName] : [],
          );
          expect(await valid.connect({ ca, host, serverName })).toEndWith(1, {
            stderr: [mismatch],
          });
        },
      );

      it('is verified through a proxy', async () => {
        const { url: proxyUrl, stop } = await startTunnelProxy();
        onTestFinished(stop);
        expect(await misnamed.connect({ ca, proxyUrl, serverName })).toEndWith(0);
        expect(await valid.connect({ ca, proxyUrl, serverName })).toEndWith(1, {
          stderr: [mismatch],
        });
      });
    });
  });

  describe('a BIG-IP', () => {
    const bigip = useBigipTarget(run, certificates.server);
    const readFingerprint = ({ cert }: KeyPair) =>
      new X509Certificate(readFileSync(cert)).fingerprint256;

    it("receives nothing if the fingerprint is a sibling certificate's", async () => {
      bigip.received.text = '';
      expect(await bigip.connect({ fingerprint: readFingerprint(certificates.sibling) })).toEndWith(
        1,
        { stderr: ['does not match the configured fingerprint'] },
      );
      expect(bigip.received.text).toBe('');
    });

    it("receives the program's name and version with every request", async () => {
      bigip.received.text = '';
      expect(await bigip.connect({ fingerprint: readFingerprint(certificates.server) })).toEndWith(
        2,
      );
      const requestLines = bigip.received.text.match(/ HTTP\/1\.1\r$/gm) ?? ['no request'];
      expect(bigip.received.text.match(/(?<=^user-agent: ).*/gim)).toEqual(
        requestLines.map(() => `${PROGRAM}/${VERSION}`),
      );
    });
  });
}
