/**
 * Reads and parses `readings.json` from a support bundle. A small archive can unpack to gigabytes, so the bundle is read
 * twice: first against the input limits, without retaining anything, and only then into memory.
 */

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import path from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { ReadableStream, WritableStream } from 'node:stream/web';
import { createGunzip } from 'node:zlib';
import { createTarDecoder } from 'modern-tar';
import { nameCommand } from '../../../core/model/advice.ts';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { oversizedJsonError, rejectOversizedJson } from '../../../io/files/stored-json.ts';
import { decodeFileText, FileTooLargeError, NotTextError } from '../../../io/files/text-file.ts';
import { MIB } from '../../../util/input-limits.ts';
import { JsonStreamCheck } from '../../../util/json-stream-limits.ts';

/** The file in a support bundle that holds the observed state. `doctor --from` reruns its checks on this file. */
export const READINGS_FILE = 'readings.json';

/** The size limit of a bundle, both compressed and unpacked. Thousands of nodes need far less. */
const BUNDLE_FILE = { what: 'a support bundle', maxBytes: 512 * MIB };

/** A pipe cannot be read twice, so its content is held in memory. */
const PIPED_BUNDLE = { what: 'a support bundle from a pipe', maxBytes: 128 * MIB };

/** The size limit for everything in an archive but its files. Parsed tar headers take far more memory than their size. */
const MAX_TAR_OVERHEAD_MIB = 4;

/** A gzip file starts with these two bytes (RFC 1952). */
const GZIP_MAGIC = Buffer.from([0x1f, 0x8b]);

const UNPACKED_CHUNK_SIZE = 65_536;

const EXPECTED_FILE = `a file that was created by ${nameCommand('doctor bundle')}, or the ${READINGS_FILE} inside it`;

interface BundleSource {
  readonly isArchive: boolean;
  /** Reads the bundle from its beginning. */
  open(): Readable;
}

/** @throws CliError with exit 1 if the file cannot be read, or exit 3 if it is not a support bundle or exceeds an input limit */
export async function readReadingsJson(file: string, cwd: string): Promise<unknown> {
  const source = await openBundle(file, cwd).catch((cause: Error) => {
    if (cause instanceof CliError) throw cause;
    throw new CliError(`Cannot read ${file} (${cause.message}).`, {
      fix: `Pass a file that was created by ${nameCommand('doctor bundle')}.`,
      cause,
    });
  });

  try {
    const check = new JsonStreamCheck();
    for await (const chunk of streamReadings(source, file)) check.add(chunk);
    const excess = check.findExcess();
    if (excess !== null) throw oversizedJsonError(file, excess);

    const bytes = Buffer.concat(await collectChunks(streamReadings(source, file)));
    const text = source.isArchive ? bytes.toString('utf8') : decodeFileText(bytes, file);
    // The check of the bytes is only approximate for UTF-16.
    rejectOversizedJson(text, file);
    return JSON.parse(text);
  } catch (cause) {
    throw explainReadError(source, file, cause);
  }
}

export function invalidBundleError(file: string, reason: string, cause?: unknown): CliError {
  return new CliError(`${file} is not a valid support bundle: ${reason}.`, {
    exit: EXIT.invalid,
    fix: `Pass ${EXPECTED_FILE}.`,
    cause,
  });
}

function unknownFormatError(file: string): CliError {
  const reason = 'it is neither gzip-compressed nor JSON';
  return new CliError(`${file} is not a valid support bundle: ${reason}.`, {
    exit: EXIT.invalid,
    fix: `If it is a plain tar archive, compress it with \`gzip\`. Otherwise, pass ${EXPECTED_FILE}.`,
  });
}

async function openBundle(file: string, cwd: string): Promise<BundleSource> {
  const absolutePath = path.resolve(cwd, file);
  // A failure of `stat` is ignored because reading the file reports the same error.
  const stats = await stat(absolutePath).catch(() => null);
  if (!stats?.isFile()) {
    const chunks = await collectChunks(
      limitSize(createReadStream(absolutePath), file, PIPED_BUNDLE),
    );
    return { isArchive: startsLikeGzip(chunks), open: () => Readable.from(chunks) };
  }

  if (stats.size > BUNDLE_FILE.maxBytes) throw new FileTooLargeError(file, BUNDLE_FILE);
  const firstBytes = await collectChunks(
    createReadStream(absolutePath, { end: GZIP_MAGIC.length }),
  );
  return { isArchive: startsLikeGzip(firstBytes), open: () => createReadStream(absolutePath) };
}

function startsLikeGzip(chunks: readonly Uint8Array[]): boolean {
  return Buffer.concat(chunks, GZIP_MAGIC.length).equals(GZIP_MAGIC);
}

function streamReadings(source: BundleSource, file: string): AsyncIterable<Uint8Array> {
  if (!source.isArchive) return limitSize(source.open(), file, BUNDLE_FILE);
  // `pipeline` passes every error on to its last stream, whose reader then gets it.
  const gunzip = createGunzip({ chunkSize: UNPACKED_CHUNK_SIZE });
  const tar = pipeline(source.open(), gunzip, () => undefined);
  const limitedTar = limitSize(tar, `The unpacked content of ${file}`, BUNDLE_FILE);
  return extractReadings(limitedTar, file);
}

/** Yields the first `readings.json` in any folder. It reads the whole archive, so that damage after that file is reported too. */
async function* extractReadings(
  tar: AsyncIterable<Buffer>,
  file: string,
): AsyncGenerator<Uint8Array> {
  let overheadBytes = 0;
  async function* limitOverhead(): AsyncGenerator<Buffer> {
    for await (const chunk of tar) {
      overheadBytes += chunk.length;
      if (overheadBytes > MAX_TAR_OVERHEAD_MIB * MIB)
        throw invalidBundleError(
          file,
          `it has more than ${MAX_TAR_OVERHEAD_MIB} MiB of tar headers and padding`,
        );
      yield chunk;
    }
  }

  let isFound = false;
  const entries = ReadableStream.from(limitOverhead()).pipeThrough(createTarDecoder());
  for await (const { header, body } of entries) {
    overheadBytes -= header.size;
    const isReadings = header.type === 'file' && path.posix.basename(header.name) === READINGS_FILE;
    if (isReadings && !isFound) {
      isFound = true;
      yield* body;
    } else {
      // In modern-tar 0.8.7, `body.cancel()` can detach the body of a later entry, which then never ends.
      await body.pipeTo(new WritableStream());
    }
  }
  if (!isFound) throw invalidBundleError(file, `it does not contain ${READINGS_FILE}`);
}

async function* limitSize(
  chunks: AsyncIterable<Buffer>,
  name: string,
  limit: typeof BUNDLE_FILE,
): AsyncGenerator<Buffer> {
  let size = 0;
  for await (const chunk of chunks) {
    size += chunk.length;
    if (size > limit.maxBytes) throw new FileTooLargeError(name, limit);
    yield chunk;
  }
}

async function collectChunks(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const collected: Uint8Array[] = [];
  for await (const chunk of chunks) collected.push(chunk);
  return collected;
}

function explainReadError(source: BundleSource, file: string, cause: unknown): CliError {
  if (cause instanceof NotTextError || cause instanceof SyntaxError) {
    // The cause is not attached, because a `SyntaxError` quotes the file, which may hold a secret.
    return source.isArchive
      ? invalidBundleError(file, `its ${READINGS_FILE} is not valid JSON`)
      : unknownFormatError(file);
  }
  if (cause instanceof CliError) return cause;
  // V8 limits strings to just under 512 MiB.
  if ((cause as NodeJS.ErrnoException).code === 'ERR_STRING_TOO_LONG')
    return new FileTooLargeError(`The unpacked content of ${file}`, BUNDLE_FILE);
  return invalidBundleError(file, 'it cannot be unpacked', cause);
}
