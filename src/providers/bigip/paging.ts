/**
 * iControl REST pages a collection by position, and has no snapshots. If another client deletes an
 * object between two requests, the later objects move forward, and one of them would be skipped.
 * Each page therefore starts with an object that has already been read. If a page starts with any other object, some may have
 * been skipped, so the page is discarded, and reading resumes at an earlier position.
 */

import { EXIT } from '../../core/model/errors.ts';
import { MAX_PAGES, TooManyPagesError } from '../../util/bounded-reply.ts';
import type { Clock } from '../../util/clock.ts';
import { DeviceError, explainDeviceConnectionError } from './errors.ts';
import { getCollectionItems, getStringField } from './objects.ts';
import type { RestObject } from './reply.ts';
import { stripQuery } from './urls.ts';

const PAGE_SIZE = 500;

/** The page size for a collection that is read with its subcollections, such as the members of pools, and the largest after a timeout. */
const SMALL_PAGE_SIZE = 100;

/** After timeouts, the page size shrinks towards the 10 to 30 objects that F5's own tools request. */
const MIN_PAGE_SIZE = 10;

/** A page that takes longer than this keeps a reduced page size from growing. */
const SLOW_PAGE_MS = 2_000;

/** After this long without a slow page, each read doubles a reduced page size. Otherwise, one stall would slow `watch` until it restarts. */
const PAGE_GROWTH_DELAY_MS = 900_000;

/** After a timeout, an optional collection is not requested for this long, so that it does not delay every poll of `watch`. */
const OPTIONAL_READ_PAUSE_MS = 300_000;

/** Reading a collection fails after this many consecutive pages that add no new object or return to the first page. */
const MAX_PAGES_WITHOUT_PROGRESS = 10;

/** Thrown if the request for a page of a collection timed out, so that the caller can request a smaller page. */
export class PageTimeoutError extends Error {}

/** Thrown if a BIG-IP returns fewer objects than it counts. `objects` holds those that it did return. */
export class TruncatedListError extends DeviceError {
  readonly objects: readonly RestObject[];

  constructor(deviceUrl: string, path: string, objects: readonly RestObject[]) {
    const message = `The BIG-IP at ${new URL(deviceUrl).host} returned fewer objects for GET ${stripQuery(path)} than it counts in totalItems.`;
    super('truncated-list', message, {
      fix: 'Check that the account has access to all partitions, and look for errors in /var/log/restjavad.0.log on the BIG-IP.',
    });
    this.objects = objects;
  }
}

export interface PageOptions {
  /** If true, a timeout throws `PageTimeoutError`, so that the caller can ask for a smaller page. */
  readonly canRequestSmallerPage?: boolean;
  /** If true, the caller can do without the reply, so a failed request is not repeated. */
  readonly isOptional?: boolean;
}

/**
 * Reads one page of an iControl REST collection. Returns null if the collection does not exist.
 *
 * @throws PageTimeoutError after a timeout, if `canRequestSmallerPage` is true
 */
type PageRequest = (path: string, options: PageOptions) => Promise<RestObject | null>;

interface Page {
  readonly objects: readonly RestObject[];
  readonly isLast: boolean;
  /** True if the page is not full, although `totalItems` counts further objects. */
  readonly isTruncated: boolean;
}

/** Reads the collections of one BIG-IP, and remembers how many objects per page it can return without a timeout. */
export class CollectionReader {
  private readonly deviceUrl: string;
  private readonly clock: Clock;
  private readonly requestPage: PageRequest;
  /** The page size of each collection that has had a timeout. */
  readonly #reducedPageSizes = new Map<string, number>();
  /** The monotonic time at which a page of each collection was last slow or timed out. */
  readonly #lastSlowPageAt = new Map<string, number>();
  /** The reads in progress, oldest first. */
  readonly #pendingReads = new Set<{ readonly path: string }>();
  /** The monotonic time until which each optional collection is not requested. */
  readonly #pausedUntil = new Map<string, number>();

  constructor(deviceUrl: string, clock: Clock, requestPage: PageRequest) {
    this.deviceUrl = deviceUrl;
    this.clock = clock;
    this.requestPage = requestPage;
  }

  /** The collection whose read has been in progress for the longest time, or null if none is being read. */
  get longestPendingPath(): string | null {
    const [oldestRead] = this.#pendingReads;
    return oldestRead?.path ?? null;
  }

  /**
   * Returns every object that exists throughout the read. An object that is created or deleted in
   * the meantime may or may not be included.
   *
   * @throws DeviceError if the list might be incomplete
   */
  async readAll(path: string, isOptional = false): Promise<RestObject[]> {
    this.growPageSizeIfFast(path);
    const read = { path };
    this.#pendingReads.add(read);
    try {
      return await this.readPages(path, isOptional);
    } catch (error) {
      // `$select` only shortens the reply. Optional collections are too large to read without it.
      const pathWithoutSelect = path.replace(/[?&]\$select=[^&]*$/, '');
      const isRejected = error instanceof DeviceError && error.kind === 'refused';
      if (!isRejected || isOptional || pathWithoutSelect === path) throw error;
      return await this.readPages(pathWithoutSelect, isOptional);
    } finally {
      this.#pendingReads.delete(read);
    }
  }

  private async readPages(path: string, isOptional: boolean): Promise<RestObject[]> {
    const objectsByPath = new Map<string, RestObject>();
    let offset = 0;
    let pagesWithoutProgress = 0;

    for (let pageCount = 0; pageCount < MAX_PAGES; pageCount++) {
      const { objects, isLast, isTruncated } = await this.readPage(path, offset, {
        isRetry: pagesWithoutProgress > 0,
        isOptional,
      });
      const isContiguous = offset === 0 || startsWithAlreadyReadObject(objects, objectsByPath);
      const previousObjectCount = objectsByPath.size;
      const isRestart = offset === 0 && previousObjectCount > 0;

      if (isContiguous) {
        for (const object of objects) objectsByPath.set(getFullPathOrName(object), object);
        if (isLast) return [...objectsByPath.values()];
        offset += Math.max(objects.length - 1, 0);
      } else {
        // Deletions have shifted the list by an unknown amount, so lower the offset by twice as much on each attempt.
        const step = Math.ceil(this.getPageSize(path) / 4) * 2 ** pagesWithoutProgress;
        offset = Math.max(offset - step, 0);
      }

      const hasProgressed = objectsByPath.size > previousObjectCount && !isRestart;
      pagesWithoutProgress = hasProgressed ? 0 : pagesWithoutProgress + 1;
      if (pagesWithoutProgress === MAX_PAGES_WITHOUT_PROGRESS)
        throw this.incompleteListError(path, isTruncated, objectsByPath);
    }
    throw explainDeviceConnectionError(this.deviceUrl, new TooManyPagesError());
  }

  /** Reads a collection that the caller can do without. Returns null after the first failure. */
  async readAllIfAvailable(path: string): Promise<RestObject[] | null> {
    const pausedUntil = this.#pausedUntil.get(path);
    if (pausedUntil !== undefined && this.clock.monotonicMs() < pausedUntil) return null;

    try {
      return await this.readAll(path, true);
    } catch (error) {
      if (!(error instanceof DeviceError) || error.exit === EXIT.interrupted) throw error;
      if (error.kind === 'timeout') {
        this.reducePageSize(path, this.getPageSize(path));
        this.#pausedUntil.set(path, this.clock.monotonicMs() + OPTIONAL_READ_PAUSE_MS);
      }
      return null;
    }
  }

  /**
   * Reads the page at an offset. After a timeout, a smaller page is requested, unless the collection is optional.
   *
   * @param isRetry if true, the page size is reduced by one. Some collections ignore paging. If such a collection had
   *   exactly one page of objects, every reply would look like a full page, and the read would never end.
   */
  private async readPage(
    path: string,
    offset: number,
    { isRetry, isOptional }: { readonly isRetry: boolean; readonly isOptional: boolean },
  ): Promise<Page> {
    for (;;) {
      const pageSize = this.getPageSize(path);
      const limit = isRetry ? pageSize - 1 : pageSize;
      const query = `${path.includes('?') ? '&' : '?'}$top=${limit}&$skip=${offset}`;
      const canRequestSmallerPage = !isOptional && pageSize > MIN_PAGE_SIZE;
      const startedAt = this.clock.monotonicMs();
      try {
        const reply = await this.requestPage(`${path}${query}`, {
          canRequestSmallerPage,
          isOptional,
        });
        const endedAt = this.clock.monotonicMs();
        if (endedAt - startedAt > SLOW_PAGE_MS) this.#lastSlowPageAt.set(path, endedAt);
        return parsePage(reply, offset, limit);
      } catch (error) {
        if (!(error instanceof PageTimeoutError)) throw error;
        this.reducePageSize(path, pageSize);
      }
    }
  }

  private getPageSize(path: string): number {
    return this.#reducedPageSizes.get(path) ?? getInitialPageSize(path);
  }

  private growPageSizeIfFast(path: string): void {
    const reducedSize = this.#reducedPageSizes.get(path);
    const fastForMs = this.clock.monotonicMs() - (this.#lastSlowPageAt.get(path) ?? 0);
    if (reducedSize === undefined || fastForMs < PAGE_GROWTH_DELAY_MS) return;
    this.#reducedPageSizes.set(path, Math.min(reducedSize * 2, getInitialPageSize(path)));
  }

  private reducePageSize(path: string, failedSize: number): void {
    this.#lastSlowPageAt.set(path, this.clock.monotonicMs());
    const halvedSize = Math.max(Math.floor(failedSize / 2), MIN_PAGE_SIZE);
    // A concurrent read may already have chosen an even smaller page size.
    this.#reducedPageSizes.set(path, Math.min(this.getPageSize(path), halvedSize, SMALL_PAGE_SIZE));
  }

  private incompleteListError(
    path: string,
    isTruncated: boolean,
    objectsByPath: ReadonlyMap<string, RestObject>,
  ): DeviceError {
    if (isTruncated)
      return new TruncatedListError(this.deviceUrl, path, [...objectsByPath.values()]);

    const collection = stripQuery(path);
    const message = `Cannot read a complete list of ${collection} from the BIG-IP at ${new URL(this.deviceUrl).host}, because the list kept changing while it was read page by page.`;
    return new DeviceError('incomplete-list', message, {
      fix: 'Another client may be changing many objects. Run the command again when it has finished.',
    });
  }
}

function parsePage(reply: RestObject | null, offset: number, limit: number): Page {
  const objects = getCollectionItems(reply);
  const isFull = objects.length === limit;
  const isTruncated = !isFull && offset + objects.length < Number(reply?.['totalItems'] ?? 0);
  return { objects, isLast: !isFull && !isTruncated, isTruncated };
}

function getInitialPageSize(path: string): number {
  return path.includes('expandSubcollections=true') ? SMALL_PAGE_SIZE : PAGE_SIZE;
}

function startsWithAlreadyReadObject(
  [first]: readonly RestObject[],
  objectsByPath: ReadonlyMap<string, RestObject>,
): boolean {
  return first !== undefined && objectsByPath.has(getFullPathOrName(first));
}

function getFullPathOrName(object: RestObject): string {
  return getStringField(object, 'fullPath') || getStringField(object, 'name');
}
