import { fstatSync, writeSync } from 'node:fs';
import { Writable } from 'node:stream';

/**
 * Returns the stream to use for stdout or stderr, and reports every write to it that fails.
 *
 * If a file has room for only a part of a write, Node.js drops the rest without an error. Output to a file therefore gets its own stream,
 * which writes the rest too, and so learns that the disk is full. It stays open after an error, so that a log continues once there is room.
 */
export function openStandardStream(
  stream: Writable & { readonly fd: number },
  onError: (error: NodeJS.ErrnoException) => void,
): Writable {
  const { fd } = stream;
  stream.on('error', onError);
  if (!fstatSync(fd).isFile()) return stream;

  const fileStream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      try {
        for (let offset = 0; offset < chunk.length;) offset += writeSync(fd, chunk, offset);
      } catch (error) {
        onError(error as NodeJS.ErrnoException);
      }
      done();
    },
  });
  return Object.assign(fileStream, { fd });
}
