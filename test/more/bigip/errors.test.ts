import { createServer } from 'node:http';
import { describe, expect, it } from 'vitest';
import type { BigIpFault } from '../../support/bigip/device.ts';
import { configureVxlanManually } from '../../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  listWriteRequests,
} from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { applyBigipsOnly, readBigipLeaseValue } from '../../support/bigip/vxlan-site.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import { FastForwardClock } from '../../support/fast-forward-clock.ts';
import { listenOnFreePort } from '../../support/network/ports.ts';

const device = useBigipSimulators();
const AT = /(?<=[Tt]he BIG-IP) at 127\.0\.0\.1:\d+/g;

function plain(stderr: string): string {
  return stderr.replace(AT, '');
}

const LOOK = ['diff', '--only', 'bigip'];
/** The exit code of a look that succeeds: a bare BIG-IP has everything still to be made. */
const SEEN = 2;

async function look(site: BigIpSite, ...args: string[]) {
  const { code, stderr } = await site.run([...LOOK, ...args], { clock: new FastForwardClock() });
  return { code, stderr: plain(stderr) };
}

describe('a login', () => {
  it('uses a token, which is deleted, and sends the password only once', async () => {
    const one = await device();
    expect(await look(new BigIpSite([one]))).toEndWith(SEEN);
    expect(one.issued.length).toBe(1);
    expect([...one.tokens]).toEqual([]);
    const auths = new Set(one.requests.slice(1).map(({ auth }) => auth));
    expect([...auths]).toEqual(['token']);
  });

  it.each([
    [
      {},
      'rejected the user name or password. Check BIGIP_USERNAME and BIGIP_PASSWORD. The login is not retried, because repeated failures lock the user out.',
    ],
    // It answers with a page, which says nothing.
    [
      { version: '11.5.4', noTokens: true },
      'is still starting its REST service. Try again later, or increase --timeout.',
    ],
  ])(
    'is not retried after a rejection, which is reported in one line: %j',
    async (options, message) => {
      const one = await device(options);
      const env = { BIGIP_PASSWORD: 'wrong' };
      const result = await new BigIpSite([one]).run([...LOOK, '--timeout', '1s'], {
        env,
        clock: new FastForwardClock(),
      });
      expect(result).toEndWith(1);
      expect(plain(result.stderr)).toBe(`error: The BIG-IP ${message}\n`);
      expect(one.requests.filter(({ status }) => status === 401)).toHaveLength(1);
    },
  );

  it('uses basic authentication on releases whose tokens are read-only', async () => {
    const unnamed: BigIpFault = { path: '/authn/login', answer: '401-provider', times: 9 };
    for (const [options, fault] of [
      [{ version: '11.6.5' }],
      [{ version: '11.6.0' }, unnamed],
      [{ version: '11.5.4', noTokens: true }],
    ] as const) {
      const one = await device(options);
      if (fault) one.fail(fault);
      expect(await applyBigipsOnly(new BigIpSite([one]))).toEndWith(0, { stderr: '' });
      expect([...one.tokens]).toEqual([]);
      const writes = one.requests.filter(({ path }) => path.includes('/tm/net/'));
      expect(new Set(writes.map(({ auth }) => auth))).toEqual(new Set(['basic']));
    }
  });

  it('takes its password from a file', async () => {
    const one = await device();
    const folder = temporaryFolder({ password: `${one.password}\n` });
    const args = [...LOOK, '--bigip-password-file', `${folder}/password`];
    expect(await new BigIpSite([one]).run(args, { env: { BIGIP_PASSWORD: 'wrong' } })).toEndWith(
      SEEN,
    );
  });

  it.each([
    [
      'BIGIP_USERNAME',
      '',
      'No BIG-IP credentials are set. Set BIGIP_USERNAME, and either set BIGIP_PASSWORD',
    ],
    ['BIGIP_PASSWORD', '', 'No password is set for the BIG-IP user fluser. Set BIGIP_PASSWORD'],
    ['--bigip-password-file', '/none', 'The password file /none does not exist'],
    ['--bigip-password-file', '/dev/null', 'The password file /dev/null is empty. Put the'],
  ])('fails before connecting if credentials are missing: %s=%s', async (name, value, why) => {
    const one = await device();
    const isFile = name.startsWith('--');
    const options = isFile ? {} : { env: { [name]: value } };
    const args = isFile ? [...LOOK, name, value] : LOOK;
    expect(await new BigIpSite([one]).run(args, options)).toEndWith(1, {
      stderr: [`error: ${why}`],
    });
    expect(one.requests).toEqual([]);
  });

  it('reports the token limit without deleting tokens of other clients', async () => {
    const one = await device();
    one.addTokens(100);
    expect(await look(new BigIpSite([one]))).toEndWith(1, {
      stderr: [
        'error: The BIG-IP has reached its limit of 100 active login tokens for this user. Wait 20 minutes for the tokens to expire, or delete all tokens, including those of other programs:',
        '  curl -u USER -X DELETE https://HOST/mgmt/shared/authz/tokens',
        'On BIG-IP 17.1.2, some tokens never expire (F5 bug ID1787517). To delete those, run this command in the shell of the BIG-IP:',
        '  find /run/pamcache -type f -mmin +120 -delete && bigstart restart restjavad\n',
      ].join('\n'),
    });
    expect(one.tokens.size).toBe(100);
  });

  it.each(['401-dead-token', '401-page'] as const)(
    'is repeated once when a token is rejected (%s)',
    async (answer) => {
      const one = await device();
      one.fail({ path: '/net/self', answer });
      expect(await look(new BigIpSite([one]))).toEndWith(SEEN);
      expect(one.issued.length).toBe(2);
      one.fail({ path: '/net/self', answer, times: 9 });
      expect(await look(new BigIpSite([one]))).toEndWith(1, {
        stderr:
          /^error: The BIG-IP accepted the login, but rejected the token for GET \/mgmt\/tm\/net\/self/,
      });
      expect(one.issued.length).toBe(4);
      expect([...one.tokens]).toEqual([]);
    },
  );
});

describe('missing permissions', () => {
  it('to read the tunnel MAC cause an error only if the MAC is needed', async () => {
    const one = await device({ role: 'resource-admin' });
    configureVxlanManually(one);
    const declared = bigipSiteYaml([one], { vtepMAC: '00:0c:29:2e:db:2e' });
    const site = new BigIpSite([one], { 'flannel-bigip.yaml': declared });
    expect(await site.run(['diff'])).toEndWith(SEEN);
    expect(await look(new BigIpSite([one]))).toEndWith(0);
    const result = await new BigIpSite([one]).run(['diff']);
    expect(result.code).toBe(1);
    expect(plain(result.stderr)).toContain(
      'rejected POST /mgmt/tm/util/bash (HTTP 400). Response: "bash" unexpected argument. Use an account with the Administrator role. Alternatively, set vtepMAC in the site file to the MAC address that this tmsh command shows:\n  show net tunnels tunnel fl-tunnel all-properties\nTo continue without bigip-1, pass --only etcd.',
    );
  });

  it('due to a disabled shell are reported before any write, with the name of the setting', async () => {
    const one = await device({ disableBash: true });
    const site = new BigIpSite([one]);
    const why =
      'The sys db variable systemauth.disablebash is true, which disables the shell even for Administrators.';
    const fix =
      'Set systemauth.disablebash to false. Alternatively, run `flannel-bigip apply --only bigip` to create the tunnel. Then set vtepMAC in the site file to the MAC address that this tmsh command shows:';
    const command = '  show net tunnels tunnel fl-tunnel all-properties\n';
    expect(await site.run(['diff'])).toEndWith(2, {
      stdout: ['/Common/fl-tunnel', why, fix, command],
    });
    const result = await site.run(['apply', '--yes']);
    expect(result).toEndWith(1, { stderr: [`${why} ${fix}`, command] });
    expect(listWriteRequests(one)).toEqual([]);
    expect(readBigipLeaseValue(site)).toBeNull();
    // As it says.
    expect(await applyBigipsOnly(site)).toEndWith(0);
    const vtepMAC = one.macOf('/Common/fl-tunnel') ?? '';
    const told = new BigIpSite([one], { 'flannel-bigip.yaml': bigipSiteYaml([one], { vtepMAC }) });
    expect(await told.run(['apply', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(told)).toContain(vtepMAC);
  });

  it('for the shell do not prevent removing a lease that has no tunnel', async () => {
    const one = await device({ disableBash: true });
    const lease = { '10.244.100.0': '00:0c:29:2e:db:2e' };
    const site = new BigIpSite([one], { 'store.json': bigipStoreJson(lease) });
    expect(readBigipLeaseValue(site)).not.toBeNull();
    expect(await site.run(['remove', 'bigip-1', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toBeNull();
  });

  it('for the shell do not matter if the tunnel statistics include the MAC', async () => {
    const one = await device({ role: 'resource-admin', showsMac: true });
    const site = new BigIpSite([one]);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(readBigipLeaseValue(site)).toContain(one.macOf('/Common/fl-tunnel'));
  });

  it('are reported with the required role', async () => {
    const one = await device({ role: 'manager' });
    const result = await applyBigipsOnly(new BigIpSite([one]));
    expect(result).toEndWith(1);
    expect(plain(result.stderr)).toMatch(
      /^error: The BIG-IP does not allow POST \/mgmt\/tm\/net\/tunnels\/vxlan for this user's role\. Response: 01070822:3: Access Denied: .*\. Nothing was changed\. Use an account with the Resource Administrator role\. .*\n$/,
    );
    const none = await look(new BigIpSite([await device({ role: 'none' })]));
    expect(none).toEqual({
      code: 1,
      stderr:
        "error: The BIG-IP does not allow this user to access iControl REST. Use an account with the Resource Administrator role. Reading a tunnel's MAC address requires the Administrator role. On BIG-IP 13.0 or earlier, every request requires the Administrator role.\n",
    });
  });

  it('are not provoked by recreating a tunnel that is in a different route domain than publicIP', async () => {
    const one = await device();
    configureVxlanManually(one, { localAddress: '10.1.10.245%1' });
    one.put('auth/partition', { name: 'x' });
    const site = new BigIpSite([one]);
    const { stdout } = await site.run(['diff']);
    expect(plain(stdout)).toContain('Set routeDomain: 0 under management for bigip-1');
    expect(plain(stdout)).not.toContain('recreated');
  });
});

describe('a device that is not ready', () => {
  it('is retried after every kind of temporary error', async () => {
    const one = await device();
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
    for (const fault of faults) one.fail(fault);
    expect(await look(new BigIpSite([one]))).toEndWith(SEEN, { stderr: '' });
    expect([...one.tokens]).toEqual([]);
  });

  it('gets a longer timeout while an AS3 task runs', async () => {
    const one = await device();
    // Pauses of 0.2, 0.4 and 0.8 seconds.
    one.fail({ path: '/net/self', answer: '503-task', times: 3 });
    expect(await look(new BigIpSite([one]), '--timeout', '500ms')).toEndWith(SEEN);
    one.fail({ path: '/net/self', answer: '503-task', times: 99 });
    expect(await look(new BigIpSite([one]), '--timeout', '100ms')).toEndWith(1, {
      stderr:
        'error: The BIG-IP is busy with an AS3 task. Try again later, or increase --timeout.\n',
    });
  });

  it('is reported with its last error once --timeout expires', async () => {
    const messages: Partial<Record<BigIpFault['answer'], string>> = {
      '503-html':
        'The BIG-IP is starting or busy (HTTP 503). Try again later, or increase --timeout.',
      '500-mcpd':
        'The BIG-IP lost the connection to its configuration daemon (mcpd). Try again later, or increase --timeout.',
      '502-page':
        'The BIG-IP got no response from its own REST service (HTTP 502). Try again later, or increase --timeout.',
      // It is not taken for one without a tunnel.
      '404-starting':
        'The BIG-IP is still starting its REST service. Try again later, or increase --timeout.',
      '401-no-auth':
        "The BIG-IP did not recognize the request's authentication header. Try again later, or increase --timeout.",
      reset:
        'Cannot connect to the BIG-IP: the server closed the connection. Make sure that the BIG-IP is running, and check any firewalls or proxies in between.',
      hang: 'Cannot connect to the BIG-IP: the request timed out. Check management.url in the site file and any firewalls, or increase --timeout.',
    };
    const answers = Object.keys(messages) as BigIpFault['answer'][];
    const told = answers.map(async (answer) => {
      const one = await device();
      one.fail({ path: '/net/tunnels/tunnel', answer, times: 1000 });
      const { code, stderr } = await look(new BigIpSite([one]), '--timeout', '1s');
      return [answer, code, stderr];
    });
    expect(await Promise.all(told)).toEqual(
      answers.map((answer) => [answer, 1, `error: ${messages[answer]}\n`]),
    );
  });
});

describe('a server that is not a BIG-IP', () => {
  it.each([
    [
      'redirect',
      /does not respond like an iControl REST endpoint\. The request \S+ \S+ was redirected\. Check management\.url/,
    ],
    [
      'html-200',
      /does not respond like an iControl REST endpoint\. The response to \S+ \S+ is not JSON/,
    ],
  ] as const)('is recognised by its response (%s)', async (answer, message) => {
    const one = await device();
    one.fail({ answer, times: 100 });
    expect(await look(new BigIpSite([one]))).toEndWith(1, { stderr: message });
  });

  it('is reported if it has no TLS, refuses the connection or cannot be resolved', async () => {
    const one = await device();
    const server = createServer((_, response) => response.end('hello'));
    const port = await listenOnFreePort(server);
    const told = async (url: string) => {
      const text = bigipSiteYaml([one]).replace(one.url, url);
      return (await look(new BigIpSite([one], { 'flannel-bigip.yaml': text }))).stderr;
    };
    expect(await told(`https://127.0.0.1:${port}`)).toContain('the server does not use TLS');
    server.close();
    expect(await told('https://127.0.0.1:1')).toContain(': the connection was refused');
    expect(await told('https://bigip.invalid')).toContain('the host name cannot be resolved');
  });
});

describe('a certificate', () => {
  const told = async (options: Parameters<typeof device>[0], ...lines: string[]) => {
    const one = await device(options);
    const ca = `      ca: ${one.ca}\n`;
    const wanted = lines.map((line) => `      ${fill(line, one)}\n`).join('');
    const text = bigipSiteYaml([one]).replace(ca, wanted);
    const site = new BigIpSite([one], { 'flannel-bigip.yaml': text });
    const { code, stderr } = await look(site);
    return { code, stderr: plain(stderr), requests: one.requests.length };
  };
  const fill = (line: string, one: { ca: string; otherCa: string; fingerprint: string }) =>
    line.replace('CA', one.ca).replace('OTHER', one.otherCa).replace('PRINT', one.fingerprint);

  it('is checked for its CA, host name and expiry before any request is sent', async () => {
    expect(await told({}, 'ca: CA')).toEndWith(SEEN, { stderr: '' });
    const unknown = 'its certificate is not signed by a trusted CA';
    expect(await told({})).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(unknown),
      requests: 0,
    });
    expect(await told({}, 'ca: OTHER')).toMatchObject({
      stderr: expect.stringContaining(unknown),
      requests: 0,
    });
    const names = 'its certificate is not valid for this host name';
    expect(await told({ certificate: 'misnamed' }, 'ca: CA')).toMatchObject({
      stderr: expect.stringContaining(names),
      requests: 0,
    });
    const expired = 'its certificate has expired';
    expect(await told({ certificate: 'expired' }, 'ca: CA')).toMatchObject({
      stderr: expect.stringContaining(expired),
      requests: 0,
    });
  });

  it('needs no CA if its fingerprint is configured, and must match that fingerprint', async () => {
    expect(await told({ selfSigned: true }, 'fingerprint: "PRINT"')).toEndWith(SEEN);
    expect(await told({ selfSigned: true }, 'fingerprint: "sha256 Fingerprint=PRINT"')).toEndWith(
      SEEN,
    );
    const other = Array.from({ length: 32 }, () => 'AB').join(':');
    const refused = await told({}, `fingerprint: "${other}"`);
    expect(refused).toMatchObject({ code: 1, requests: 0 });
    expect(refused.stderr).toContain('does not match the configured fingerprint');
  });

  it('is not verified with --insecure, which prints a warning', async () => {
    const one = await device({ selfSigned: true });
    const text = bigipSiteYaml([one]).replace(/ {6}ca: .*\n/, '');
    const site = new BigIpSite([one], { 'flannel-bigip.yaml': text });
    expect(await look(site, '--insecure')).toEndWith(SEEN, {
      stderr: `warning: --insecure disables certificate verification for bigip-1. Any server that responds at ${one.url} will receive the password.\n`,
    });
  });

  it.each([
    ['is not there', '/none/ca.pem', /Cannot load the CA file \/none\/ca\.pem \(ENOENT\)/],
    [
      'is not a certificate',
      'FILE',
      /Cannot load the CA file \S+ \(\w+\)\. Set management\.ca in the site file to a CA certificate in PEM format/,
    ],
  ])(
    'cannot be verified with a CA file that %s, and the error names the file',
    async (_, file, message) => {
      const one = await device();
      const folder = temporaryFolder({ 'ca.pem': 'none' });
      const text = bigipSiteYaml([one]).replace(one.ca, file.replace('FILE', `${folder}/ca.pem`));
      const site = new BigIpSite([one], { 'flannel-bigip.yaml': text });
      expect(await look(site)).toEndWith(1, { stderr: message });
    },
  );
});

describe('secrets', () => {
  it('never appear in the output, however a command fails', async () => {
    const faults: BigIpFault[] = [
      { path: '/net/self', answer: '401-dead-token', times: 3 },
      { path: '/net/self', answer: '503-html', times: 100 },
      { path: '/net/self', answer: 'hang' },
      { path: '/net/self', answer: 'html-200' },
      { path: '/net/self', answer: 'role' },
      { path: '/authn/login', answer: '401-no-auth', times: 100 },
    ];
    for (const fault of faults) {
      const one = await device();
      one.fail(fault);
      const args = ['apply', '--only', 'bigip', '--yes', '--verbose', '--timeout', '300ms'];
      const { stdout, stderr } = await new BigIpSite([one]).run(args, {
        clock: new FastForwardClock(),
      });
      const basic = Buffer.from(`${one.user}:${one.password}`).toString('base64');
      expect(stderr).toContain('error: ');
      for (const secret of [one.password, basic, ...one.issued]) {
        expect(stdout + stderr).not.toContain(secret);
      }
    }
    const env = { BIGIP_PASSWORD: 'Wr0ng-secret' };
    const wrong = await new BigIpSite([await device()]).run([...LOOK, '--verbose'], { env });
    expect(wrong.stdout + wrong.stderr).not.toContain('Wr0ng-secret');
  });

  it('in a management URL are rejected and not printed', async () => {
    const one = await device();
    const url = one.url.replace('//', '//admin:geheim@');
    const text = bigipSiteYaml([one]).replace(one.url, url);
    expect(await look(new BigIpSite([one], { 'flannel-bigip.yaml': text }))).toEndWith(3, {
      stderr: [
        'management URL must not contain credentials',
        expect.not.stringContaining('geheim'),
      ],
    });
  });
});
