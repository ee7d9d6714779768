import { expect, it } from 'vitest';
import { explainDeviceConnectionError } from '../../../../src/providers/bigip/errors.ts';

it.each([
  ['https://192.0.2.5', 'ECONNREFUSED', true],
  ['https://[2001:db8::5]:443', 'ECONNREFUSED', true],
  ['https://192.0.2.5:8443', 'ECONNREFUSED', false],
  ['https://192.0.2.5:4443', 'ECONNREFUSED', false],
  ['https://192.0.2.5', 'EHOSTUNREACH', false],
  ['https://lb.example.test', 'ENOTFOUND', false],
])('suggests port 8443 only if port 443 refuses: %s, %s', (url, code, isSuggested) => {
  const { fix } = explainDeviceConnectionError(url, Object.assign(new Error('connect'), { code }));
  expect(String(fix).includes('listens on port 8443')).toBe(isSuggested);
});
