import {
  describeJsonExcess,
  getMaxJsonValues,
  MAX_DATA_DEPTH,
  MAX_KEYS_PER_SHAPE,
  MAX_OBJECT_SHAPES,
} from './input-limits.ts';

const [QUOTE, BACKSLASH, COMMA, COLON, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] =
  Buffer.from('"\\,:{}[]');

const FNV_PRIME = 16_777_619;

/** Applies the limits of `checkJsonData` to JSON that arrives in chunks, so that it can be rejected before it is in memory. */
export class JsonStreamCheck {
  #size = 0;
  #values = 0;
  #isTooDeep = false;
  #isInString = false;
  #isEscaped = false;
  #previousByte = 0;
  /** The hash of the most recent string, which is a key if a colon follows. */
  #stringHash = 0;
  readonly #openCollections: { hash: number; keys: number }[] = [];
  readonly #shapeHashes = new Set<number>();

  add(chunk: Uint8Array): void {
    this.#size += chunk.length;
    for (let offset = 0; offset < chunk.length && !this.#isTooDeep; offset++) {
      const byte = chunk[offset] ?? 0;
      // In UTF-16, a zero byte accompanies each ASCII character.
      if (byte === 0) continue;
      if (this.#isInString) this.addStringByte(byte);
      else this.addSyntaxByte(byte);
      this.#previousByte = byte;
    }
  }

  /** Returns the reason to reject the complete input, as a phrase without a subject, or null if it is safe. */
  findExcess(): string | null {
    if (this.#isTooDeep) return describeJsonExcess('depth', this.#size);
    if (this.#values > getMaxJsonValues(this.#size))
      return describeJsonExcess('values', this.#size);
    const hasTooManyShapes = this.#shapeHashes.size > MAX_OBJECT_SHAPES;
    return hasTooManyShapes ? describeJsonExcess('shapes', this.#size) : null;
  }

  private addStringByte(byte: number): void {
    this.#isInString = byte !== QUOTE || this.#isEscaped;
    this.#isEscaped = byte === BACKSLASH && !this.#isEscaped;
    this.#stringHash = Math.imul(this.#stringHash ^ byte, FNV_PRIME);
  }

  private addSyntaxByte(byte: number): void {
    if (byte === QUOTE) {
      this.#isInString = true;
      this.#stringHash = 0;
    } else if (byte === COMMA) {
      this.#values++;
    } else if (byte === COLON) {
      this.addKey();
    } else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) {
      this.#values++;
      this.#isTooDeep = this.#openCollections.push({ hash: 0, keys: 0 }) > MAX_DATA_DEPTH;
    } else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) {
      const isEmpty = this.#previousByte === OPEN_BRACE || this.#previousByte === OPEN_BRACKET;
      if (isEmpty) this.#values--;
      this.#openCollections.pop();
    }
  }

  private addKey(): void {
    const object = this.#openCollections.at(-1);
    if (object === undefined || ++object.keys > MAX_KEYS_PER_SHAPE) return;
    object.hash = Math.imul(object.hash ^ this.#stringHash, FNV_PRIME);
    if (this.#shapeHashes.size <= MAX_OBJECT_SHAPES) this.#shapeHashes.add(object.hash);
  }
}
