import { expect, it } from 'vitest';
import { findEnvironmentProxy } from '../../../../src/util/net/proxy-env.ts';

const PROXY = 'http://10.9.9.9:3128';

it.each([
  ['https://10.1.10.2:6443', { HTTPS_PROXY: PROXY }, PROXY],
  ['https://10.1.10.2:6443', { https_proxy: '10.9.9.9:3128' }, PROXY],
  ['https://10.1.10.2:6443', { HTTP_PROXY: PROXY, ALL_PROXY: PROXY }, null],
  ['http://10.1.10.2:8080', { HTTP_PROXY: PROXY }, PROXY],
  ['https://127.0.0.1:6443', { HTTPS_PROXY: PROXY }, null],
  ['https://[::1]:6443', { HTTPS_PROXY: PROXY }, null],
  ['https://localhost:6443', { HTTPS_PROXY: PROXY }, null],
])('the proxy to %s with %j is %s', (server, env, expected) => {
  expect(findEnvironmentProxy(server, env)).toBe(expected);
});

it('an explicitly requested proxy honors ALL_PROXY, and also applies to loopback addresses', () => {
  expect(findEnvironmentProxy('https://127.0.0.1:2379', { all_proxy: PROXY }, true)).toBe(PROXY);
});

it.each([
  ['10.1.10.2', '*', true],
  ['10.1.10.2', 'example.com, 10.0.0.0/8', true],
  ['10.1.10.2', '10.2.0.0/16', false],
  ['10.1.10.2', '10.1.10.2', true],
  ['10.1.10.2', '10.1.10.2:6443', true],
  ['10.1.10.2', '10.1.10.2:443', false],
  ['[fd00::2]', 'fd00::/64', true],
  ['10.1.10.2', '10.9.9.9 10.1.10.2', true],
  ['[fd00::2]', 'fd00::/8', true],
  ['[fd00::2]', 'fd00:0::2', true],
  ['[fd00::2]', 'fd00::3', false],
  ['[fd00::2]', '[fd00::2]', true],
  ['[fd00::2]', '[fd00::2]:6443', true],
  ['api.example.com', 'Example.com', true],
  ['api.example.com', '.example.com', true],
  ['example.com', '.example.com', false],
  ['example.com', '*.example.com', false],
  ['anexample.com', 'example.com', false],
  ['anexample.com', '*example.com', true],
])('%s with NO_PROXY=%s is reached directly: %s', (host, NO_PROXY, isDirect) => {
  const env = { HTTPS_PROXY: PROXY, NO_PROXY };
  expect(findEnvironmentProxy(`https://${host}:6443`, env) === null).toBe(isDirect);
});
