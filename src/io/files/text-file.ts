/**
 * Reads text that users supply. It may come from a file, a pipe or standard input, with any line endings. It is UTF-8,
 * unless its byte order mark (BOM) says UTF-16, as in the files that Windows PowerShell writes.
 */

import { constants, createReadStream, openSync, readFileSync, type Stats, statSync } from 'node:fs';
import { Socket } from 'node:net';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { getBOMEncoding, legacyHookDecode, TextDecoder } from '@exodus/bytes/encoding-lite.js';
import { CliError, EXIT } from '../../core/model/errors.ts';
import { MAX_CONFIG_MIB } from '../../util/syntax/ast.ts';
import { BUN_VERSION } from '../process/runtime.ts';

/** Describes the kind of file that a caller expects, and how to read it. */
interface FileExpectations {
  /** The kind of file as it appears in error messages, e.g. `a config file`. */
  readonly what: string;
  readonly maxBytes: number;
  /** True to keep CRLF line endings and the BOM, so that validation can report a BOM, which flannel rejects. */
  readonly isVerbatim?: boolean;
}

const CONFIG_FILE: FileExpectations = {
  what: 'a config file',
  maxBytes: MAX_CONFIG_MIB * 1024 * 1024,
};

/**
 * Options for reading a config file without normalizing its text, so that it can be validated or
 * written back exactly.
 */
export const VERBATIM_CONFIG_FILE: FileExpectations = { ...CONFIG_FILE, isVerbatim: true };

/** Options for reading backups and saved plans. The size limit is large enough for a backup of any cluster. */
export const BACKUP_OR_PLAN_FILE: FileExpectations = {
  what: 'a backup or a plan',
  maxBytes: 256 * 1024 * 1024,
};

export interface FileReadRuntime {
  /** The folder against which relative paths are resolved. */
  readonly cwd: string;
  readonly stdin: Readable;
}

/**
 * Reads the text of a file, pipe or device, or of standard input if `file` is `-`. Reading a stream stops at the
 * size limit, and can be interrupted with Ctrl-C.
 *
 * @throws CliError (exit 3) if the input does not exist, cannot be read or is too large
 */
export async function readTextInput(
  file: string,
  runtime: FileReadRuntime,
  expected = CONFIG_FILE,
): Promise<string> {
  if (file === '-') return readStream(runtime.stdin, 'Standard input', expected);

  const { cwd } = runtime;
  const absolutePath = path.resolve(cwd, file);
  const stats = statIfExists(absolutePath, file);
  if (!isStream(stats)) return readFileText(file, cwd, expected);
  const stream = stats.isFIFO() ? await openPipe(absolutePath) : createReadStream(absolutePath);
  return readStream(stream, file, expected);
}

function isStream(stats: Stats | undefined): stats is Stats {
  return stats !== undefined && !stats.isFile() && !stats.isDirectory();
}

function statIfExists(absolutePath: string, file: string) {
  try {
    return statSync(absolutePath, { throwIfNoEntry: false });
  } catch (cause) {
    throw unreadableFileError(file, cause);
  }
}

/**
 * Opens a named pipe in non-blocking mode. Otherwise a thread would wait for a writer and keep Node.js running after Ctrl-C. Bun
 * does not have that problem, and cannot read a pipe through a socket, so it uses a plain file stream.
 */
async function openPipe(absolutePath: string): Promise<Readable> {
  if (BUN_VERSION !== undefined) return createReadStream(absolutePath);
  const fd = openSync(absolutePath, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, readable: true, writable: false });
}

async function readStream(
  stream: Readable,
  name: string,
  expected: FileExpectations,
): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(Buffer.from(chunk));
      size += chunk.length;
      if (size > expected.maxBytes) throw new FileTooLargeError(name, expected);
    }
  } catch (error) {
    throw error instanceof CliError ? error : unreadableFileError(name, error);
  }
  return decodeFileText(Buffer.concat(chunks), name, expected);
}

/**
 * Reads the text of a regular file synchronously.
 *
 * @throws CliError (exit 3) if the file does not exist, cannot be read, is too large or is not text
 */
export function readFileText(file: string, cwd: string, expected = CONFIG_FILE): string {
  const absolutePath = path.resolve(cwd, file);
  let bytes: Buffer;
  try {
    if (statSync(absolutePath).size > expected.maxBytes)
      throw new FileTooLargeError(file, expected);
    bytes = readFileSync(absolutePath);
  } catch (cause) {
    throw cause instanceof CliError ? cause : unreadableFileError(file, cause);
  }
  return decodeFileText(bytes, file, expected);
}

/** Thrown for a file that is neither UTF-8 nor UTF-16 with a BOM. */
export class NotTextError extends CliError {
  /** A best-effort decoding of the file, with invalid bytes replaced. */
  readonly legible: string;

  constructor(name: string, bytes: Buffer) {
    const text = legacyHookDecode(bytes);
    const line = text.slice(0, text.search(/[\0\ufffd]/)).split('\n').length;
    const detail = `line ${line} contains an invalid byte`;
    super(`${name} is not UTF-8 text: ${detail}.`, {
      exit: EXIT.invalid,
      fix: 'Save the file as UTF-8.',
    });
    // UTF-16 without a BOM has a zero byte next to each ASCII character.
    this.legible = text.replaceAll('\0', '');
  }
}

export class FileTooLargeError extends CliError {
  constructor(name: string, { what, maxBytes }: FileExpectations) {
    const mebibytes = Math.floor(maxBytes / 1024 / 1024);
    const message = `${name} is larger than ${mebibytes} MiB, which is the size limit for ${what}.`;
    super(message, { exit: EXIT.invalid });
  }
}

/**
 * Decodes the UTF-8 or UTF-16 content of a file. Unless `isVerbatim` is set, it removes the byte-order mark and
 * converts CRLF to LF.
 *
 * @param name the file name for error messages
 * @throws NotTextError if the content has another encoding
 */
export function decodeFileText(
  bytes: Buffer,
  name: string,
  { isVerbatim = false }: Pick<FileExpectations, 'isVerbatim'> = {},
): string {
  const text = decodeUnicode(bytes);
  // UTF-32, and UTF-16 without a BOM, can decode without an error. A zero then appears among the first two characters.
  if (text === null || text.slice(0, 2).includes('\0')) throw new NotTextError(name, bytes);

  // Convert CR-only line endings even in verbatim mode. Replacing one character with another preserves all offsets.
  const withLineFeeds = text.includes('\n') ? text : text.replaceAll('\r', '\n');
  return isVerbatim ? withLineFeeds : withLineFeeds.replace(/^\ufeff/, '').replaceAll('\r\n', '\n');
}

/** Returns the text with its BOM, or null if a byte is invalid. `legacyHookDecode` would silently replace such a byte. */
function decodeUnicode(bytes: Buffer): string | null {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

const REASON_BY_ERROR_CODE: Readonly<Record<string, string>> = {
  ENOENT: 'does not exist',
  ENOTDIR: 'does not exist',
  EISDIR: 'is a folder',
  EACCES: 'cannot be read: permission denied',
  ELOOP: 'is a circular symbolic link',
  ENAMETOOLONG: 'has a name that is too long',
};

function unreadableFileError(name: string, cause: unknown): CliError {
  const { code } = cause as NodeJS.ErrnoException;
  const reason = REASON_BY_ERROR_CODE[code ?? ''] ?? 'cannot be read';
  return new CliError(`${name} ${reason}.`, { exit: EXIT.invalid, cause });
}
