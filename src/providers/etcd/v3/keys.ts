import type { StoredKey } from '../../../core/flannel/snapshot.ts';

interface V3KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly mod_revision: string;
  readonly lease: string;
}

/**
 * The response to a transaction of range requests. Omitted fields are null, although the library's types do not say
 * so.
 */
interface TxnResponse {
  readonly header: { readonly revision: string; readonly cluster_id: string } | null;
  readonly responses:
    | readonly ({
        readonly response_range: {
          readonly kvs: readonly V3KeyValue[] | null;
          /** The total number of keys in the range, including those that a revision filter excluded. */
          readonly count?: string;
        } | null;
      } | null)[]
    | null;
}

/** Thrown for a response that etcd would never send, which indicates a different gRPC server. */
export class UnexpectedResponseError extends Error {}

function toStoredKey(kv: V3KeyValue): StoredKey {
  const key = String(kv.key);
  const value = String(kv.value);
  const revision = kv.mod_revision;
  return kv.lease === '0'
    ? { key, value, revision, expires: false, ttl: null }
    : { key, value, revision, expires: true, ttl: null, leaseId: kv.lease };
}

/**
 * Returns the header of an etcd v3 response.
 *
 * @throws UnexpectedResponseError if it is missing
 */
export function requireResponseHeader<H>({ header }: { readonly header: H | null }): H {
  if (header === null) throw new UnexpectedResponseError('the response has no header');
  return header;
}

/**
 * Returns the keys that each range request in an etcd transaction found.
 *
 * @throws UnexpectedResponseError if a result is not a range
 */
export function parseRangeResponses({ responses }: Pick<TxnResponse, 'responses'>): StoredKey[][] {
  return (responses ?? []).map((rangeResponse) => {
    const range = rangeResponse?.response_range ?? null;
    if (range === null) throw new UnexpectedResponseError('the response has no keys');
    return (range.kvs ?? []).map(toStoredKey);
  });
}

/**
 * Parses the response to the etcd transaction that reads flannel's network config and leases.
 *
 * @throws UnexpectedResponseError if the response does not match that request
 */
export function parseSnapshotResponse(response: TxnResponse) {
  const { revision, cluster_id } = requireResponseHeader(response);
  const ranges = parseRangeResponses(response);
  if (ranges.length !== 2)
    throw new UnexpectedResponseError('the response does not match the request');
  const [config = [], leases = []] = ranges;
  return {
    revision,
    clusterId: BigInt.asUintN(64, BigInt(cluster_id)).toString(16),
    config: config[0] ?? null,
    leases,
    count: Number(response.responses?.[1]?.response_range?.count),
  };
}

/**
 * Applies updated and new keys to an earlier list of keys. Deleted keys remain in the result, so the caller must compare its
 * length with etcd's key count to detect deletions.
 */
export function mergeChangedKeys(
  previous: readonly StoredKey[],
  changed: readonly StoredKey[],
): readonly StoredKey[] {
  const unmerged = new Map(changed.map((stored) => [stored.key, stored]));
  const updated = previous.map((stored) => {
    const replacement = unmerged.get(stored.key);
    unmerged.delete(stored.key);
    return replacement ?? stored;
  });
  if (unmerged.size === 0) return updated;
  return [...updated, ...unmerged.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

/** Returns the etcd `range_end` that selects all keys in a folder: the folder's name with its last byte incremented. */
export function folderRangeEnd(folder: string): Buffer {
  const end = Buffer.from(folder);
  end[end.length - 1] = (end[end.length - 1] ?? 0) + 1;
  return end;
}
