import { truncateSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { readPasswordFile } from '../../../../src/io/files/password-file.ts';
import {
  readFileText,
  readTextInput,
  VERBATIM_CONFIG_FILE,
} from '../../../../src/io/files/text-file.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';

const TEXT = 'name: Zürich\nb: “2”\n';
const little = (text: string) => Buffer.from(text, 'utf16le');
const big = (text: string) => little(text).swap16();

function folderWith(bytes: Buffer | string): string {
  const cwd = temporaryFolder();
  writeFileSync(path.join(cwd, 'file'), bytes);
  return cwd;
}

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte-order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16, little endian', little(`\ufeff${TEXT}`)],
  ['UTF-16, big endian', big(`\ufeff${TEXT}`)],
  ['lines that end with CR LF', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['lines that end with CR', Buffer.from(TEXT.replaceAll('\n', '\r'))],
])('a file is read as the text that was saved: %s', async (_, bytes) => {
  const cwd = folderWith(bytes);
  expect(await readTextInput('file', { cwd, stdin: Readable.from([]) })).toBe(TEXT);
  expect(await readTextInput('-', { cwd, stdin: Readable.from([bytes]) })).toBe(TEXT);
});

it.each([
  ['UTF-8', Buffer.from('a\r\n'), 'a\r\n'],
  ['UTF-8 with a mark', Buffer.from('\ufeffa\r\n'), '\ufeffa\r\n'],
  ['UTF-16', little('\ufeffa\r\n'), '\ufeffa\r\n'],
])('a verbatim config retains its line endings and byte-order mark: %s', (_, bytes, text) => {
  expect(readFileText('file', folderWith(bytes), VERBATIM_CONFIG_FILE)).toBe(text);
});

it.each([
  ['UTF-8', Buffer.from('# Z\ufffdrich\n')],
  ['UTF-16', little('\ufeff# Z\ufffdrich\n')],
])('a file may contain the replacement character: %s', (_, bytes) => {
  expect(readFileText('file', folderWith(bytes))).toBe('# Z\ufffdrich\n');
});

it('a certificate file may end with a zero byte', () => {
  const text = '-----END CERTIFICATE-----\n\0';
  expect(readFileText('file', folderWith(text))).toBe(text);
});

it.each([
  [
    'a legacy code page',
    Buffer.from('a: 1\nb: Zürich\n', 'latin1'),
    'line 2 contains an invalid byte',
  ],
  ['half a character', little('\ufeffa\nb').subarray(0, 7), 'line 2 contains an invalid byte'],
  ['UTF-16, little endian, without a mark', little('a\nb\n'), 'line 1 contains an invalid byte'],
  ['UTF-16, big endian, without a mark', big('a\nb\n'), 'line 1 contains an invalid byte'],
  ['UTF-32', Buffer.from('fffe000061000000', 'hex'), 'line 1 contains an invalid byte'],
])('a file in another encoding is rejected with the line number: %s', (_, bytes, reason) => {
  expect(() => readFileText('file', folderWith(bytes))).toThrow(
    `file is not UTF-8 text: ${reason}`,
  );
});

it('a file that is too large is rejected before it is read', () => {
  const cwd = folderWith('');
  // More than memory holds.
  truncateSync(path.join(cwd, 'file'), 2 ** 42);
  expect(() => readFileText('file', cwd)).toThrow('file is larger than 4 MiB');
});

it.each([
  ['without a line end', 'pass word ', 'pass word '],
  ['as Windows ends lines', 'secret\r\n', 'secret'],
  ['with more lines', 'secret\nuser: fluser\n', 'secret'],
  ['with a byte-order mark', '\ufeffsecret\n', 'secret'],
  ['as PowerShell writes it', little('\ufeffsecret\r\n'), 'secret'],
])('a password is the first line of its file: %s', (_, content, password) => {
  expect(readPasswordFile('file', folderWith(content))).toBe(password);
});

it.each([
  ['nothing', ''],
  ['a byte-order mark', '\ufeff'],
  ['an empty first line', '\r\nsecret\r\n'],
])('a password file is rejected if it begins with %s', (_, content) => {
  expect(() => readPasswordFile('file', folderWith(content))).toThrow(
    'The first line of the password file file is empty',
  );
});
