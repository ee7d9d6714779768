// `doctor trace --probe` sends real packets to HAProxy, which takes the place of the virtual servers.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBunBinary } from '../../scripts/release/bun.mjs';
import type { ProbeScenarioResults } from './probe-scenarios.ts';
import { getApplicationAddress } from './probe-site.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'flannel-bigip-probe-'));
let results: ProbeScenarioResults;

beforeAll(async () => {
  const script = path.join(import.meta.dirname, 'probe-scenarios.ts');
  const command = [process.execPath, script, process.cwd(), folder, ensureBunBinary()];
  const namespaceFlags = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const env = { ...process.env, TMPDIR: folder };

  const args = [...namespaceFlags, ...command];
  const { stdout } = await promisify(execFile)('unshare', args, { env });
  results = JSON.parse(stdout);
});

afterAll(() => rmSync(folder, { recursive: true, force: true }));

const maskTimes = (text: string) => text.replace(/median \d+ ms/g, 'median N ms');

/** Returns the exit status, and the hop of the probe without its label. */
function summarize(name: keyof ProbeScenarioResults): [number, string] {
  const { code, stdout, stderr } = results[name];
  const [, marker, text] = /^ {2}(.) Request +(.*)/m.exec(stdout) ?? [];
  return [code, text === undefined ? `${stdout}${stderr}` : maskTimes(`${marker} ${text}`)];
}

const ALL_ANSWERED = '4 of 4 answered: HTTP 200, median N ms';
const TWO_READINGS =
  'The TLS handshake completed. Either the application is broken, or it is behind TLS passthrough and speaks a protocol other than HTTP';
const ASKED = 'The server asked for a client certificate, and none was sent';

it.each([
  ['HTTP', 'http'],
  ['TLS, with the host as Host and SNI', 'tls'],
  ['IPv6', 'ipv6'],
  ['an endless body', 'endlessBody'],
] as const)('gets answers with %s', (_, name) => {
  expect(summarize(name)).toEqual([0, `✓ ${ALL_ANSWERED}`]);
});

it.each(['http2', 'bunHttp2'] as const)('repeats the requests over HTTP/2: %s', (name) => {
  expect(summarize(name)).toEqual([0, '✓ 4 of 4 answered over HTTP/2: HTTP 200, median N ms']);
});

it.each([
  ['one dead member', 'deadMember', '2 of 4 answered: HTTP 200, median N ms. 2 were reset'],
  ['a reset', 'reset', '0 of 4 answered. 4 were reset'],
  [
    'one dead member, on Bun',
    'bunDeadMember',
    '2 of 4 answered: HTTP 200, median N ms. 2 were reset',
  ],
  ['a reset after the TLS handshake', 'tlsReset', `0 of 4 answered. 4 were reset. ${TWO_READINGS}`],
  ['a hang, after --timeout', 'hang', '0 of 4 answered. 4 got no answer'],
] as const)('fails with %s', (_, name, text) => {
  expect(summarize(name)).toEqual([2, `✗ ${text}`]);
});

it.each([
  ['expired', 'The certificate has expired'],
  ['mismatched', 'The certificate is not valid for mismatched.example.test'],
  ['untrusted', 'This host does not trust the certificate (DEPTH_ZERO_SELF_SIGNED_CERT)'],
] as const)('only warns if the certificate is %s', (name, text) => {
  expect(summarize(name)).toEqual([0, `! ${ALL_ANSWERED}. ${text}`]);
});

it.each([
  'mutualTls12',
  'mutualTls13',
  'optionalMutual',
  'bunMutualTls12',
  'bunMutualTls13',
] as const)('only warns about a failure after a request for a client certificate: %s', (name) => {
  expect(summarize(name)).toEqual([0, expect.stringMatching(`^! 0 of 4 answered.*${ASKED}$`)]);
});

it('blames nothing if no connection opens', () => {
  const { code, stdout } = results.closed;
  expect(code).toBe(2);
  expect(stdout.match(/✗.*/g)).toEqual([
    expect.stringContaining('No connection opened (ECONNREFUSED)'),
  ]);
  expect(stdout).toMatch(/TLS +Not checked/);
  expect(stdout).toMatch(/opened\. This host may be unable to reach the address\.\n$/);
});

describe('an HTTPS virtual server without a TLS profile', () => {
  it('passes without --probe, with TLS as not checked', () => {
    const { code, stdout } = results.noProfileWithoutProbe;
    expect(code).toBe(0);
    expect(stdout).toMatch(/TLS +Not checked/);
    expect(stdout).toContain('add --probe or run:\n  curl --resolve no-profile.example.test:443:');
  });

  it('fails with --probe', () => {
    expect(summarize('noProfile')).toEqual([
      2,
      expect.stringMatching(/^✗ 0 of 4 answered\. 4 failed in the TLS handshake/),
    ]);
    expect(results.noProfile.stdout).not.toMatch(/TLS +Not checked/);
  });
});

describe('an ingress controller that routes by Host', () => {
  it('answers for the host of its Ingress', () => {
    expect(summarize('gateway')).toEqual([0, expect.stringMatching(/^✓ .*answered: HTTP 200/)]);
    expect(results.gateway.stdout).toContain('Ingress/shop/front');
  });

  it('fails the trace if it cannot connect to a ready pod', () => {
    expect(summarize('gatewayRefusingPod')).toEqual([2, expect.stringContaining('HTTP 503')]);
  });

  it('only causes a warning if it gets no host', () => {
    expect(summarize('gatewayWithoutHost')).toEqual([
      0,
      expect.stringMatching(/^! .*HTTP 404.*is to be expected/),
    ]);
  });
});

describe('a gateway to which the BIG-IP sends no server name', () => {
  it('causes a warning that offers --address if no host is known', () => {
    const offer = `trace https://HOST/ with --address ${getApplicationAddress('bridge')}`;
    expect(summarize('bridgeWithoutHost')).toEqual([
      0,
      expect.stringMatching(`^! 0 of 2 answered. 2 were reset.*${offer}$`),
    ]);
  });

  it('fails the trace of a URL with --address', () => {
    expect(summarize('bridge')).toEqual([2, expect.stringMatching(/^✗ 0 of 2 answered/)]);
  });
});

describe('on Bun, which runs the standalone executable', () => {
  it.each(['bunTls', 'bunEndlessBody'] as const)(
    'gets answers, and ignores the proxy variables: %s',
    (name) => {
      expect(summarize(name)).toEqual([0, `✓ ${ALL_ANSWERED}`]);
    },
  );

  it('says that it cannot see a request for an optional client certificate', () => {
    expect(summarize('bunOptionalMutual')).toEqual([
      2,
      expect.stringContaining('4 were reset. This executable cannot tell whether the server asked'),
    ]);
  });
});

it('prints the example in the manual', () => {
  const { stdout } = results.deadMember;
  const [example = 'no probe'] = /^From this host.*/ms.exec(stdout) ?? [];
  expect(maskTimes(readFileSync('docs/reference/trace.md', 'utf8'))).toContain(maskTimes(example));
});
