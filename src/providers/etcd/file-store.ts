import { existsSync, realpathSync } from 'node:fs';
import path from 'node:path';
import {
  configKey,
  type Snapshot,
  type StoredKey,
  subnetsFolder,
} from '../../core/flannel/snapshot.ts';
import { CliError, fileAccessError } from '../../core/model/errors.ts';
import type { GuardedWrite, KeyStore, KeyWriteResult } from '../../core/model/key-store.ts';
import { writeAtomic } from '../../io/files/atomic-file.ts';
import { ensureFolder } from '../../io/files/state-folder.ts';
import { FileTooLargeError, NotTextError, readFileText } from '../../io/files/text-file.ts';
import type { Clock } from '../../util/clock.ts';
import { checkJsonData, findExceededLineLimit } from '../../util/input-limits.ts';
import { isObject } from '../../util/json-object.ts';
import { quoteShellWord } from '../../util/shell-quote.ts';
import { parseJsonValues } from '../../util/syntax/json.ts';
import { type EtcdDump, extractDumpText, findFolderWithOmittedLeases, NOT_A_DUMP } from './dump.ts';
import { StoreError } from './errors.ts';
import { withFileLock } from './file-lock.ts';
import { readJsonDumps } from './json-dump.ts';
import { findNetworkConfigKeys } from './store.ts';
import { readTextDump } from './text-dump.ts';

interface StoreDocument {
  readonly flannelBigipStore: 1;
  /** A counter that every write increments. */
  readonly revision: number;
  readonly keys: Readonly<Record<string, FileKey>>;
}

interface FileKey {
  readonly value: string;
  /** The store's revision when the key was last written. */
  readonly revision: number;
  /** The expiry time in ISO 8601 format. Absent if the key never expires. */
  readonly expires?: string;
}

/**
 * How to read an etcd dump, or the JSON file that replaces etcd. The size limit leaves ample room for a dump that
 * includes Kubernetes' keys. Line endings are preserved because a key may end in a carriage return.
 */
const STORE_OR_DUMP_FILE = {
  what: 'a store file or an etcd dump',
  maxBytes: 256 * 1024 * 1024,
  isVerbatim: true,
};

const DUMP_FLANNEL_ONLY_FIX =
  "Dump only flannel's keys, with `etcdctl get --prefix PREFIX -w json`.";

const EMPTY_STORE: StoreDocument = { flannelBigipStore: 1, revision: 0, keys: {} };

/** A `KeyStore` backed by a file: either flannel-bigip's own JSON format, or an etcd dump, which is read-only. */
export class FileStore implements KeyStore {
  readonly prefix: string;
  readonly timeout: number;
  readonly clock: Clock;
  readonly api = 'file';
  readonly description: string;
  settle = 0;
  readonly #path: string;
  #dump: EtcdDump | null = null;

  constructor(file: string, prefix: string, timeout: number, clock: Clock) {
    this.prefix = prefix;
    this.timeout = timeout;
    this.clock = clock;
    this.#path = resolveSymlinks(path.resolve(file));
    const missingNote = existsSync(this.#path) ? '' : ' (does not exist yet)';
    this.description = `file ${file}${missingNote}`;
  }

  get readOnly(): string | null {
    return this.#dump && `${this.#path} is an etcd ${this.#dump.api} dump, which is read-only.`;
  }

  async read(): Promise<Snapshot> {
    const content = await this.load();
    const isStore = 'flannelBigipStore' in content;
    const keys = isStore ? listUnexpiredKeys(content, this.clock.now()) : content.keys;
    // The v2 store treats keys as paths, so the prefix always has a leading slash there.
    const isV2 = !isStore && content.api === 'v2';
    const prefix = isV2 ? this.prefix.replace(/^(?=[^/])/, '/') : this.prefix;

    const folder = subnetsFolder(prefix);
    const unlistedFolder = isStore ? undefined : findFolderWithOmittedLeases(folder, content);
    if (unlistedFolder !== undefined) {
      throw new StoreError(
        'bad-store',
        `${this.#path} does not include the keys in ${unlistedFolder}, because the dump is not recursive.`,
        {
          fix: `Create a recursive dump:\n  curl ${quoteShellWord(`http://127.0.0.1:2379/v2/keys${encodeURI(prefix)}?recursive=true`)}`,
        },
      );
    }
    return {
      api: isStore ? 'file' : content.api,
      prefix,
      revision: String(content.revision),
      clusterId: null,
      config: keys.find((entry) => entry.key === configKey(prefix)) ?? null,
      leases: keys.filter((entry) => entry.key.startsWith(folder)),
    };
  }

  async write(change: GuardedWrite, signal?: AbortSignal): Promise<KeyWriteResult> {
    if (signal?.aborted) return { outcome: 'aborted' };
    this.ensureParentFolder();
    return withFileLock(this.#path, this.timeout, this.clock, async () => {
      const content = await this.load();
      if (!('flannelBigipStore' in content)) {
        throw new StoreError('read-only', this.readOnly ?? '', {
          fix: 'Connect to the etcd cluster that the dump came from.',
        });
      }

      const currentRevisions = new Map(
        listUnexpiredKeys(content, this.clock.now()).map((entry) => [entry.key, entry.revision]),
      );
      const expectedRevisions = new Map([
        [configKey(this.prefix), change.configRevision],
        // If the changed key is the network config itself, this Map entry replaces the previous one.
        [change.key, change.revision],
      ]);
      for (const [key, expectedRevision] of expectedRevisions) {
        const revision = currentRevisions.get(key) ?? null;
        if (revision !== expectedRevision) return { outcome: 'stale', key, revision };
      }

      const revision = content.revision + 1;
      const keys: Record<string, FileKey> = { ...content.keys };
      if (change.value === null) delete keys[change.key];
      else
        keys[change.key] = {
          value: change.value,
          revision,
          ...buildExpiry(change.ttl, this.clock.now()),
        };
      await this.save({ ...content, revision, keys });
      return { outcome: 'done', revision: String(revision) };
    });
  }

  async readKeys(keyPath: string): Promise<readonly StoredKey[]> {
    const isFolder = keyPath.endsWith('/');
    const keys = await this.loadKeys();
    return keys.filter(({ key }) => (isFolder ? key.startsWith(keyPath) : key === keyPath));
  }

  async listNetworkConfigKeys(): Promise<readonly string[]> {
    return findNetworkConfigKeys(await this.loadKeys(), this.api);
  }

  close(): void {}

  private async loadKeys(): Promise<readonly StoredKey[]> {
    const content = await this.load();
    const isStore = 'flannelBigipStore' in content;
    return isStore ? listUnexpiredKeys(content, this.clock.now()) : content.keys;
  }

  private ensureParentFolder(): void {
    try {
      ensureFolder(path.dirname(this.#path), 0o777);
    } catch (cause) {
      throw this.accessError('write', cause);
    }
  }

  private accessError(action: 'read' | 'write', cause: unknown): StoreError {
    const permissionsFix = 'Check the path and the file permissions.';
    const { message, fix } = fileAccessError(
      `Cannot ${action} ${this.#path}`,
      cause,
      permissionsFix,
    );
    return new StoreError('bad-store', message, { fix, cause });
  }

  private async load(): Promise<StoreDocument | EtcdDump> {
    let text: string;
    try {
      text = readFileText(this.#path, '/', STORE_OR_DUMP_FILE).replace(/^\ufeff/, '');
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const { cause, message, fix } = error;
      if (error instanceof FileTooLargeError) {
        throw new StoreError('bad-store', message, { fix: DUMP_FLANNEL_ONLY_FIX });
      }
      // A binary file is probably an etcd snapshot, or a dump that includes Kubernetes objects.
      if (error instanceof NotTextError) {
        throw new StoreError('bad-store', message, { fix: NOT_A_DUMP.fix });
      }
      if (cause === undefined) throw new StoreError('bad-store', message, { fix });
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return EMPTY_STORE;
      throw this.accessError('read', cause);
    }
    const content = this.parse(text);
    this.#dump = 'flannelBigipStore' in content ? null : content;
    return content;
  }

  private parse(text: string): StoreDocument | EtcdDump {
    this.throwIfLimitExceeded(findExceededLineLimit(text));
    const dumpText = extractDumpText(text);
    if (/^\s*[{[]/.test(dumpText)) this.throwIfLimitExceeded(checkJsonData(dumpText));

    const documents = parseJsonValues(dumpText);
    const [firstDocument] = documents ?? [];
    if (documents?.length === 1 && isStoreDocument(firstDocument)) return firstDocument;
    const dump = documents === null ? readTextDump(dumpText) : readJsonDumps(documents);
    if ('keys' in dump) return dump;
    throw new StoreError('bad-store', `${this.#path} ${dump.reason}.`, { fix: dump.fix });
  }

  private throwIfLimitExceeded(reason: string | null): void {
    if (reason === null) return;
    throw new StoreError('bad-store', `${this.#path} ${reason}.`, { fix: DUMP_FLANNEL_ONLY_FIX });
  }

  private async save(document: StoreDocument): Promise<void> {
    try {
      await writeAtomic(this.#path, `${JSON.stringify(document, null, 2)}\n`);
    } catch (cause) {
      throw this.accessError('write', cause);
    }
  }
}

function buildExpiry(ttl: number | null | undefined, now: Date): { expires?: string } {
  return ttl ? { expires: new Date(now.getTime() + ttl * 1000).toISOString() } : {};
}

/**
 * Resolves symlinks as far as the path exists. The file lock is keyed by path, so each file needs one canonical
 * path.
 */
function resolveSymlinks(file: string): string {
  if (existsSync(file)) return realpathSync(file);
  const folder = path.dirname(file);
  return existsSync(folder) ? path.join(realpathSync(folder), path.basename(file)) : file;
}

function isStoreDocument(document: unknown): document is StoreDocument {
  if (!isObject(document)) return false;
  const { flannelBigipStore, revision, keys } = document;
  if (flannelBigipStore !== 1 || !isRevision(revision) || !isObject(keys)) return false;
  return Object.values(keys).every(isValidKeyEntry);
}

function isValidKeyEntry(entry: unknown): boolean {
  const key = entry as Partial<FileKey> | null;
  if (typeof key?.value !== 'string' || !isRevision(key.revision)) return false;
  const { expires } = key;
  return (
    expires === undefined || (typeof expires === 'string' && !Number.isNaN(Date.parse(expires)))
  );
}

function isRevision(value: unknown): boolean {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function listUnexpiredKeys(document: StoreDocument, now: Date): StoredKey[] {
  return Object.entries(document.keys)
    .map(([key, { value, revision, expires }]) => ({
      key,
      value,
      revision: String(revision),
      expires: expires !== undefined,
      ttl: expires === undefined ? null : Math.ceil((Date.parse(expires) - now.getTime()) / 1000),
    }))
    .filter((entry) => entry.ttl === null || entry.ttl > 0);
}
