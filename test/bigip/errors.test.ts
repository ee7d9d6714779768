import { createServer } from 'node:http';
import { describe, expect, it } from 'vitest';
import type { BigIpFault } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { applyBigipsOnly, readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { listenOnFreePort } from '../support/network/ports.ts';

const startSimulator = useBigipSimulators();
const BIGIP_ADDRESS = /(?<=[Tt]he BIG-IP) at 127\.0\.0\.1:\d+/g;

function stripAddress(stderr: string): string {
  return stderr.replace(BIGIP_ADDRESS, '');
}

const DIFF_BIGIPS = ['diff', '--only', 'bigip'];
/** The exit code of a successful `diff`, which finds drift on an unconfigured BIG-IP. */
const EXIT_DRIFT = 2;

async function runDiff(site: BigIpSite, ...args: string[]) {
  const { code, stderr } = await site.run([...DIFF_BIGIPS, ...args], {
    clock: new FastForwardClock(),
  });
  return { code, stderr: stripAddress(stderr) };
}

describe('a login', () => {
  it('uses a token, which is deleted, and sends the password only once', async () => {
    const bigip = await startSimulator();
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(EXIT_DRIFT);
    expect(bigip.issued.length).toBe(1);
    expect([...bigip.tokens]).toEqual([]);
    const auths = new Set(bigip.requests.slice(1).map(({ auth }) => auth));
    expect([...auths]).toEqual(['token']);
  });

  it.each([
    ['right', {}, 'because the password has expired. Change the password', 'BIGIP_USERNAME'],
    ['wrong', { BIGIP_PASSWORD: 'wrong' }, 'Check BIGIP_USERNAME', 'expired'],
  ])('is tried once with the %s password after it has expired', async (_, env, part, absent) => {
    const bigip = await startSimulator({ isPasswordExpired: true });
    const { code, stderr } = await new BigIpSite([bigip]).run(DIFF_BIGIPS, { env });
    expect([code, bigip.requests.length]).toEqual([1, 1]);
    expect(stderr).toContain(part);
    expect(stderr).not.toContain(absent);
  });

  it.each([
    [
      {},
      'rejected the user name or password. Check BIGIP_USERNAME and BIGIP_PASSWORD. The login is not retried, because repeated failures lock the user out.',
    ],
    // This release responds with an HTML page that gives no reason.
    [
      { version: '11.5.4', noTokens: true },
      'is still starting its REST service. Try again later, or increase --timeout.',
    ],
  ])(
    'is not retried after a rejection, which is reported in one line: %j',
    async (options, message) => {
      const bigip = await startSimulator(options);
      const env = { BIGIP_PASSWORD: 'wrong' };
      const result = await new BigIpSite([bigip]).run(DIFF_BIGIPS, {
        env,
        clock: new FastForwardClock(),
      });
      expect(result).toEndWith(1);
      expect(stripAddress(result.stderr)).toBe(`error: The BIG-IP ${message}\n`);
      expect(bigip.requests.filter(({ status }) => status === 401)).toHaveLength(1);
    },
  );

  it.each([
    ['the login', '/authn/login', 'POST /mgmt/shared/authn/login'],
    ['a request with a token', '/sys/version', 'GET /mgmt/tm/sys/version'],
  ])('names `sys httpd allow` if %s gets an HTML 403 page', async (_, path, operation) => {
    const bigip = await startSimulator();
    bigip.fail({ path, answer: '403-page' });
    expect(await runDiff(new BigIpSite([bigip]))).toEqual({
      code: 1,
      stderr: `error: The BIG-IP rejected ${operation} (HTTP 403). The BIG-IP's web server accepts only the client addresses in \`sys httpd allow\`. Check them with \`tmsh list sys httpd allow\`, and add the address from which flannel-bigip connects.\n`,
    });
  });

  it.each([
    ['init', '--yes', '--name', 'site-a', '--file', 'new.yaml'],
    ['doctor', '--only', 'bigip'],
  ])('names `sys httpd allow` in %s --bigip', async (...args) => {
    const bigip = await startSimulator();
    bigip.fail({ answer: '403-page', times: 99 });
    const setup = new ExistingSetup([bigip]);
    const { stdout, stderr } = await setup.run([...args, ...setup.flags]);
    expect(`${stdout}${stderr}`.replace(/\s+/g, ' ')).toContain('tmsh list sys httpd allow');
  });

  it('uses basic authentication on releases whose tokens are read-only', async () => {
    const unknownProvider: BigIpFault = { path: '/authn/login', answer: '401-provider', times: 9 };
    for (const [options, fault] of [
      [{ version: '11.6.5' }],
      [{ version: '11.6.0' }, unknownProvider],
      [{ version: '11.5.4', noTokens: true }],
    ] as const) {
      const bigip = await startSimulator(options);
      if (fault) bigip.fail(fault);
      expect(await applyBigipsOnly(new BigIpSite([bigip]))).toEndWith(0, { stderr: '' });
      expect([...bigip.tokens]).toEqual([]);
      const writes = bigip.requests.filter(({ path }) => path.includes('/tm/net/'));
      expect(new Set(writes.map(({ auth }) => auth))).toEqual(new Set(['basic']));
    }
  });

  it.each(['12.1.0', '15.1.5', '17.5.1'])('writes with a token on release %s', async (version) => {
    const bigip = await startSimulator({ version });
    const site = new BigIpSite([bigip]);
    expect(await applyBigipsOnly(site)).toEndWith(0, { stderr: '' });
    const writes = bigip.requests.filter(({ path }) => path.includes('/tm/net/'));
    expect(new Set(writes.map(({ auth }) => auth))).toEqual(new Set(['token']));
    expect((await site.run(['list', 'bigip-1'])).stdout).toContain(version);
  });

  it('takes its password from a file', async () => {
    const bigip = await startSimulator();
    const folder = temporaryFolder({ password: `${bigip.password}\n` });
    const args = [...DIFF_BIGIPS, '--bigip-password-file', `${folder}/password`];
    expect(await new BigIpSite([bigip]).run(args, { env: { BIGIP_PASSWORD: 'wrong' } })).toEndWith(
      EXIT_DRIFT,
    );
  });

  it.each([
    [
      'BIGIP_USERNAME',
      '',
      'No BIG-IP credentials are set. Set BIGIP_USERNAME. For the password, set BIGIP_PASSWORD',
    ],
    ['BIGIP_PASSWORD', '', 'No password is set for the BIG-IP user fluser. Set BIGIP_PASSWORD'],
    ['--bigip-password-file', '/none', 'The password file /none does not exist'],
    [
      '--bigip-password-file',
      '/dev/null',
      'The first line of the password file /dev/null is empty. Put the',
    ],
  ])('fails before connecting if credentials are missing: %s=%s', async (name, value, reason) => {
    const bigip = await startSimulator();
    const isFile = name.startsWith('--');
    const options = isFile ? {} : { env: { [name]: value } };
    const args = isFile ? [...DIFF_BIGIPS, name, value] : DIFF_BIGIPS;
    expect(await new BigIpSite([bigip]).run(args, options)).toEndWith(1, {
      stderr: [`error: ${reason}`],
    });
    expect(bigip.requests).toEqual([]);
  });

  it('reports the token limit without deleting tokens of other clients', async () => {
    const bigip = await startSimulator();
    bigip.addTokens(100);
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(1, {
      stderr: [
        'error: The BIG-IP has reached its limit of 100 active login tokens for this user. Wait 20 minutes for the tokens to expire, or delete all tokens, including those of other programs:',
        '  curl -u USER -X DELETE https://HOST/mgmt/shared/authz/tokens',
        'On BIG-IP 17.1.2, some tokens never expire (F5 bug ID1787517). To delete those, run this command in the shell of the BIG-IP:',
        '  find /run/pamcache -type f -mmin +120 -delete && bigstart restart restjavad\n',
      ].join('\n'),
    });
    expect(bigip.tokens.size).toBe(100);
  });

  it.each([
    ['401-dead-token', 1],
    ['401-page', 4],
  ] as const)('is repeated once when a token is rejected (%s, %i times)', async (answer, times) => {
    const bigip = await startSimulator();
    bigip.fail({ path: '/net/self', answer, times });
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(EXIT_DRIFT);
    expect(bigip.issued.length).toBe(2);
    bigip.fail({ path: '/net/self', answer, times: 9 });
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(1, {
      stderr:
        /^error: The BIG-IP accepted the login, but rejected the token for GET \/mgmt\/tm\/net\/self/,
    });
    expect(bigip.issued.length).toBe(4);
    expect([...bigip.tokens]).toEqual([]);
  });
});

describe('missing permissions', () => {
  it('to read the tunnel MAC cause an error only if the MAC is needed', async () => {
    const bigip = await startSimulator({ role: 'resource-admin' });
    configureVxlanManually(bigip);
    const declared = bigipSiteYaml([bigip], { vtepMAC: '00:0c:29:2e:db:2e' });
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': declared });
    expect(await site.run(['diff'])).toEndWith(EXIT_DRIFT);
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(0);
    const result = await new BigIpSite([bigip]).run(['diff']);
    expect(result.code).toBe(1);
    expect(stripAddress(result.stderr)).toContain(
      'rejected POST /mgmt/tm/util/bash (HTTP 400). Response: "bash" unexpected argument. Use an account with the Administrator role. Alternatively, set vtepMAC in the site file to the MAC address that this tmsh command shows:\n  show net tunnels tunnel fl-tunnel all-properties\nTo continue without bigip-1, pass --only etcd.',
    );
  });

  it('due to a disabled shell are reported before any write, with the name of the setting', async () => {
    const bigip = await startSimulator({ disableBash: true });
    const site = new BigIpSite([bigip]);
    const reason =
      'The sys db variable systemauth.disablebash is true, which disables the shell even for Administrators.';
    const fix =
      'Set systemauth.disablebash to false. Alternatively, run `flannel-bigip apply --only bigip` to create the tunnel. Then set vtepMAC in the site file to the MAC address that this tmsh command shows:';
    const command = '  show net tunnels tunnel fl-tunnel all-properties\n';
    expect(await site.run(['diff'])).toEndWith(2, {
      stdout: ['/Common/fl-tunnel', reason, fix, command],
    });
    const result = await site.run(['apply', '--yes']);
    expect(result).toEndWith(1, { stderr: [`${reason} ${fix}`, command] });
    expect(listWriteRequests(bigip)).toEqual([]);
    expect(readBigipLeaseValue(site)).toBeNull();
    // Follow the suggested fix.
    expect(await applyBigipsOnly(site)).toEndWith(0);
    const vtepMAC = bigip.macOf('/Common/fl-tunnel') ?? '';
    const siteWithMac = new BigIpSite([bigip], {
      'flannel-bigip.yaml': bigipSiteYaml([bigip], { vtepMAC }),
    });
    expect(await siteWithMac.run(['apply', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(siteWithMac)).toContain(vtepMAC);
  });

  it('for the shell do not prevent removing a lease that has no tunnel', async () => {
    const bigip = await startSimulator({ disableBash: true });
    const lease = { '10.244.100.0': '00:0c:29:2e:db:2e' };
    const site = new BigIpSite([bigip], { 'store.json': bigipStoreJson(lease) });
    expect(readBigipLeaseValue(site)).not.toBeNull();
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBeNull();
  });

  it('for the shell do not matter if the tunnel statistics include the MAC', async () => {
    const bigip = await startSimulator({ role: 'resource-admin', showsMac: true });
    const site = new BigIpSite([bigip]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toContain(bigip.macOf('/Common/fl-tunnel'));
  });

  it('are reported with the denied URL, and cause neither a retry nor another login', async () => {
    const bigip = await startSimulator({ role: 'none' });
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(1, {
      stderr: /does not allow GET \/mgmt\/tm\/sys\/version for this user's role/,
    });
    expect(bigip.requests.filter(({ method }) => method === 'GET')).toHaveLength(1);
    expect(bigip.issued).toHaveLength(1);
  });

  it('are reported with the required role', async () => {
    const bigip = await startSimulator({ role: 'manager' });
    const result = await applyBigipsOnly(new BigIpSite([bigip]));
    expect(result).toEndWith(1);
    expect(stripAddress(result.stderr)).toMatch(
      /^error: The BIG-IP does not allow POST \/mgmt\/tm\/net\/tunnels\/vxlan for this user's role\. Response: 01070822:3: Access Denied: .*\. Nothing was changed\. Use an account with the Resource Administrator role\. .*\n$/,
    );
    const none = await runDiff(new BigIpSite([await startSimulator({ role: 'none' })]));
    expect(none).toEqual({
      code: 1,
      stderr:
        "error: The BIG-IP does not allow GET /mgmt/tm/sys/version for this user's role. Use an account with the Auditor role on all partitions to read, or with the Resource Administrator role to make changes. On BIG-IP 13.0 or earlier, every request requires the Administrator role.\n",
    });
  });

  it('are not provoked by recreating a tunnel that is in a different route domain than publicIP', async () => {
    const bigip = await startSimulator();
    configureVxlanManually(bigip, { localAddress: '10.1.10.245%1' });
    bigip.put('auth/partition', { name: 'x' });
    const site = new BigIpSite([bigip]);
    const { stdout } = await site.run(['diff']);
    expect(stripAddress(stdout)).toContain('Set routeDomain: 0 under management for bigip-1');
    expect(stripAddress(stdout)).not.toContain('recreated');
  });
});

describe('a device that is not ready', () => {
  it('is retried after every kind of temporary error', async () => {
    const bigip = await startSimulator();
    const faults: BigIpFault[] = [
      { path: '/authn/login', answer: 'reset' },
      { path: '/authn/login', answer: '401-starting' },
      { path: '/sys/version', answer: '503-html' },
      { path: '/cm/device', answer: '503-json' },
      { path: '/net/tunnels', answer: '404-starting' },
      { path: '/net/arp', answer: '500-mcpd' },
      { path: '/sys/db', answer: '502-page' },
      { path: '/net/self', answer: '401-no-auth' },
      { path: '/net/route', answer: 'reset', times: 2 },
    ];
    for (const fault of faults) bigip.fail(fault);
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(EXIT_DRIFT, { stderr: '' });
    expect([...bigip.tokens]).toEqual([]);
  });

  it('gets a longer timeout while an AS3 task runs', async () => {
    const bigip = await startSimulator();
    // The pauses between the retries add up to 7 seconds.
    bigip.fail({ path: '/net/self', answer: '503-task', times: 6 });
    expect(await runDiff(new BigIpSite([bigip]), '--timeout', '5s')).toEndWith(EXIT_DRIFT);
    bigip.fail({ path: '/net/self', answer: '503-task', times: 99 });
    expect(await runDiff(new BigIpSite([bigip]), '--timeout', '2s')).toEndWith(1, {
      stderr:
        'error: The BIG-IP is busy with an AS3 task. Try again later, or increase --timeout.\n',
    });
  });

  it.each(['404-starting', '503-html', 'reset'] as const)(
    'is awaited for only --timeout if a list fails with %s',
    async (answer) => {
      const bigip = await startSimulator();
      bigip.fail({ path: '/net/self', answer, times: 1000 });
      const clock = new FastForwardClock();
      const site = new BigIpSite([bigip]);

      expect(await site.run([...DIFF_BIGIPS, '--timeout', '3'], { clock })).toEndWith(1);
      const waitedMs = clock.sleeps.reduce((sum, delayMs) => sum + delayMs, 0);
      expect(waitedMs).toBeGreaterThan(0);
      expect(waitedMs).toBeLessThanOrEqual(3_000);
    },
  );

  it('is reported with its last error once --timeout expires', async () => {
    const messages: Partial<Record<BigIpFault['answer'], string>> = {
      '503-html':
        'The BIG-IP is starting or busy (HTTP 503). Try again later, or increase --timeout.',
      '500-mcpd':
        'The BIG-IP lost the connection to its configuration daemon (mcpd). Try again later, or increase --timeout.',
      '502-page':
        'The BIG-IP got no response from its own REST service (HTTP 502). Try again later, or increase --timeout.',
      // This 404 must not be mistaken for a missing tunnel.
      '404-starting':
        'The BIG-IP is still starting its REST service. Try again later, or increase --timeout.',
      '401-no-auth':
        "The BIG-IP did not recognize the request's authentication header. Try again later, or increase --timeout.",
      reset:
        'Cannot connect to the BIG-IP: the server closed the connection. Make sure that the BIG-IP is running, and check any firewalls or proxies in between.',
      hang: 'The BIG-IP did not respond to GET /mgmt/tm/sys/db/iptunnel.configsync in time. Check whether the BIG-IP is overloaded, or increase --timeout.',
    };
    const answers = Object.keys(messages) as BigIpFault['answer'][];
    const results = answers.map(async (answer) => {
      const bigip = await startSimulator();
      // The clock skips the pauses between retries, but a request that hangs takes real time, and a list would take the longest.
      const path = answer === 'hang' ? '/sys/db' : '/net/tunnels/tunnel';
      bigip.fail({ path, answer, times: 1000 });
      const timeout = answer === 'hang' ? '1s' : '10s';
      const { code, stderr } = await runDiff(new BigIpSite([bigip]), '--timeout', timeout);
      return [answer, code, stderr];
    });
    expect(await Promise.all(results)).toEqual(
      answers.map((answer) => [answer, 1, `error: ${messages[answer]}\n`]),
    );
  });
});

it('reports a failure to connect if the login gets no response', async () => {
  const bigip = await startSimulator();
  bigip.fail({ answer: 'hang', times: 1000 });
  expect(await runDiff(new BigIpSite([bigip]), '--timeout', '200ms')).toEndWith(1, {
    stderr: /^error: Cannot connect to the BIG-IP: the request timed out\./,
  });
});

describe('a server that is not a BIG-IP', () => {
  it.each([
    [
      'redirect',
      /does not respond like an iControl REST endpoint\. The request \S+ \S+ was redirected\. Check the URL \(management\.url/,
    ],
    [
      'html-200',
      /does not respond like an iControl REST endpoint\. The response to \S+ \S+ is not JSON/,
    ],
  ] as const)('is recognised by its response (%s)', async (answer, message) => {
    const bigip = await startSimulator();
    bigip.fail({ answer, times: 100 });
    expect(await runDiff(new BigIpSite([bigip]))).toEndWith(1, { stderr: message });
  });

  it('is reported if it has no TLS, refuses the connection or cannot be resolved', async () => {
    const bigip = await startSimulator();
    const server = createServer((_, response) => response.end('hello'));
    const port = await listenOnFreePort(server);
    const readErrorFor = async (url: string) => {
      const text = bigipSiteYaml([bigip]).replace(bigip.url, url);
      return (await runDiff(new BigIpSite([bigip], { 'flannel-bigip.yaml': text }))).stderr;
    };
    expect(await readErrorFor(`https://127.0.0.1:${port}`)).toContain(
      'the server does not use TLS',
    );
    server.close();
    expect(await readErrorFor('https://127.0.0.1:1')).toContain(': the connection was refused');
    expect(await readErrorFor('https://bigip.invalid')).toContain(
      'the host name cannot be resolved',
    );
  });
});

describe('a certificate', () => {
  const diffWithTrust = async (
    options: Parameters<typeof startSimulator>[0],
    ...lines: string[]
  ) => {
    const bigip = await startSimulator(options);
    const ca = `      ca: ${bigip.ca}\n`;
    const trustSettings = lines.map((line) => `      ${fillPlaceholders(line, bigip)}\n`).join('');
    const text = bigipSiteYaml([bigip]).replace(ca, trustSettings);
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    const { code, stderr } = await runDiff(site);
    return { code, stderr: stripAddress(stderr), requests: bigip.requests.length };
  };
  const fillPlaceholders = (
    line: string,
    bigip: { ca: string; otherCa: string; fingerprint: string },
  ) =>
    line
      .replace('CA', bigip.ca)
      .replace('OTHER', bigip.otherCa)
      .replace('PRINT', bigip.fingerprint);

  it('is checked for its CA, host name and expiry before any request is sent', async () => {
    expect(await diffWithTrust({}, 'ca: CA')).toEndWith(EXIT_DRIFT, { stderr: '' });
    const unknown = 'its certificate is not signed by a trusted CA';
    expect(await diffWithTrust({})).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(unknown),
      requests: 0,
    });
    expect(await diffWithTrust({}, 'ca: OTHER')).toMatchObject({
      stderr: expect.stringContaining(unknown),
      requests: 0,
    });
    const names = 'its certificate is not valid for 127.0.0.1';
    expect(await diffWithTrust({ certificate: 'misnamed' }, 'ca: CA')).toMatchObject({
      stderr: expect.stringContaining(names),
      requests: 0,
    });
    const expired = 'its certificate has expired';
    expect(await diffWithTrust({ certificate: 'expired' }, 'ca: CA')).toMatchObject({
      stderr: expect.stringContaining(expired),
      requests: 0,
    });
  });

  it('can be trusted by fingerprint if it is for another name, as the error suggests', async () => {
    const misnamed = { certificate: 'misnamed' } as const;
    expect((await diffWithTrust(misnamed, 'ca: CA')).stderr).toContain(
      'fingerprint= instead of ca=',
    );
    expect(await diffWithTrust(misnamed, 'fingerprint: "PRINT"')).toEndWith(EXIT_DRIFT);
  });

  it('needs no CA if its fingerprint is configured, and must match that fingerprint', async () => {
    expect(await diffWithTrust({ selfSigned: true }, 'fingerprint: "PRINT"')).toEndWith(EXIT_DRIFT);
    expect(
      await diffWithTrust({ selfSigned: true }, 'fingerprint: "sha256 Fingerprint=PRINT"'),
    ).toEndWith(EXIT_DRIFT);
    const other = Array.from({ length: 32 }, () => 'AB').join(':');
    const refused = await diffWithTrust({}, `fingerprint: "${other}"`);
    expect(refused).toMatchObject({ code: 1, requests: 0 });
    expect(refused.stderr).toContain('does not match the configured fingerprint');
  });

  it('is not verified with --insecure, which prints a warning', async () => {
    const bigip = await startSimulator({ selfSigned: true });
    const text = bigipSiteYaml([bigip]).replace(/ {6}ca: .*\n/, '');
    const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    expect(await runDiff(site, '--insecure')).toEndWith(EXIT_DRIFT, {
      stderr: `warning: --insecure disables certificate verification for bigip-1. Any server that responds at ${bigip.url} will receive the password.\n`,
    });
  });

  it.each([
    ['is not there', '/none/ca.pem', /Cannot load the CA file \/none\/ca\.pem \(ENOENT\)/],
    [
      'is not a certificate',
      'FILE',
      /Cannot load the CA file \S+ \(\w+\)\. Name a CA certificate in PEM format \(management\.ca/,
    ],
  ])(
    'cannot be verified with a CA file that %s, and the error names the file',
    async (_, file, message) => {
      const bigip = await startSimulator();
      const folder = temporaryFolder({ 'ca.pem': 'none' });
      const text = bigipSiteYaml([bigip]).replace(
        bigip.ca,
        file.replace('FILE', `${folder}/ca.pem`),
      );
      const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
      expect(await runDiff(site)).toEndWith(1, { stderr: message });
    },
  );
});

describe('secrets', () => {
  it('never appear in the output, however a command fails', async () => {
    const faults: BigIpFault[] = [
      { path: '/net/self', answer: '401-dead-token', times: 3 },
      { path: '/net/self', answer: '503-html', times: 100 },
      { path: '/sys/db', answer: 'hang' },
      { path: '/net/self', answer: 'html-200' },
      { path: '/net/self', answer: 'role' },
      { path: '/authn/login', answer: '401-no-auth', times: 100 },
    ];
    for (const fault of faults) {
      const bigip = await startSimulator();
      bigip.fail(fault);
      const args = ['apply', '--only', 'bigip', '--yes', '--verbose', '--timeout', '300ms'];
      const { stdout, stderr } = await new BigIpSite([bigip]).run(args, {
        clock: new FastForwardClock(),
      });
      const basic = Buffer.from(`${bigip.user}:${bigip.password}`).toString('base64');
      expect(stderr).toContain('error: ');
      for (const secret of [bigip.password, basic, ...bigip.issued]) {
        expect(stdout + stderr).not.toContain(secret);
      }
    }
    const env = { BIGIP_PASSWORD: 'Wr0ng-secret' };
    const wrong = await new BigIpSite([await startSimulator()]).run([...DIFF_BIGIPS, '--verbose'], {
      env,
    });
    expect(wrong.stdout + wrong.stderr).not.toContain('Wr0ng-secret');
  });

  it('in a management URL are rejected and not printed', async () => {
    const bigip = await startSimulator();
    const url = bigip.url.replace('//', '//admin:geheim@');
    const text = bigipSiteYaml([bigip]).replace(bigip.url, url);
    expect(await runDiff(new BigIpSite([bigip], { 'flannel-bigip.yaml': text }))).toEndWith(3, {
      stderr: [
        'management URL must not contain credentials',
        expect.not.stringContaining('geheim'),
      ],
    });
  });
});
