/**
 * Extracts one file from a tar archive without holding the archive in memory. An archive is a series of entries. Each has a
 * header block, and content that is padded to whole blocks.
 */

import path from 'node:path';

const BLOCK_SIZE = 512;

/** The content of these entries holds the long name of the next entry, in the formats of GNU tar and of POSIX. */
const LONG_NAME_TYPES = ['L', 'x'];
const MAX_LONG_NAME_ENTRY_SIZE = 65_536;

export class MissingTarEntryError extends Error {}

/**
 * Yields the content of the first file with this name, in any folder. It reads the whole archive, so that the source can
 * report damage after the file.
 *
 * @throws MissingTarEntryError if the archive has no such file
 */
export async function* extractTarFile(
  archive: AsyncIterable<Buffer>,
  fileName: string,
): AsyncGenerator<Buffer> {
  const reader = new ChunkReader(archive[Symbol.asyncIterator]());
  try {
    const size = await seekFile(reader, fileName);
    if (size !== null) yield* reader.stream(size);
    await reader.skip(Number.POSITIVE_INFINITY);
    if (size === null) throw new MissingTarEntryError();
  } finally {
    await reader.close();
  }
}

/** Advances to the content of a file, and returns its size. Returns null at the end of the archive, or if a header is invalid. */
async function seekFile(reader: ChunkReader, fileName: string): Promise<number | null> {
  let longName: string | undefined;
  for (;;) {
    const header = await reader.read(BLOCK_SIZE);
    const name = longName ?? readTextField(header, 0, 100);
    const size = Number.parseInt(readTextField(header, 124, 136), 8);
    if (header.length < BLOCK_SIZE || !(size >= 0)) return null;

    const type = readTextField(header, 156, 157);
    const paddedSize = Math.ceil(size / BLOCK_SIZE) * BLOCK_SIZE;
    longName = undefined;
    if (LONG_NAME_TYPES.includes(type) && size <= MAX_LONG_NAME_ENTRY_SIZE) {
      const text = readTextField(await reader.read(paddedSize), 0, size);
      longName = type === 'L' ? text : /^\d+ path=(.*)$/m.exec(text)?.[1];
    } else if (['', '0'].includes(type) && path.posix.basename(name) === fileName) {
      return size;
    } else {
      await reader.skip(paddedSize);
    }
  }
}

function readTextField(block: Buffer, start: number, end: number): string {
  return block.toString('utf8', start, end).split('\0', 1)[0] ?? '';
}

/** Reads given numbers of bytes from a stream of chunks. Each method stops early at the end of the stream. */
class ChunkReader {
  #unread: Buffer = Buffer.alloc(0);

  constructor(private readonly chunks: AsyncIterator<Buffer>) {}

  async *stream(size: number): AsyncGenerator<Buffer> {
    for (let remaining = size; remaining > 0; ) {
      if (this.#unread.length === 0) {
        const next = await this.chunks.next();
        if (next.done) return;
        this.#unread = next.value;
      }
      const part = this.#unread.subarray(0, remaining);
      this.#unread = this.#unread.subarray(part.length);
      remaining -= part.length;
      yield part;
    }
  }

  async read(size: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for await (const part of this.stream(size)) parts.push(part);
    return Buffer.concat(parts);
  }

  async skip(size: number): Promise<void> {
    for await (const _ of this.stream(size));
  }

  async close(): Promise<void> {
    await this.chunks.return?.();
  }
}
