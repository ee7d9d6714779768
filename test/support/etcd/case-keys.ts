import { readFileSync } from 'node:fs';
import { locateCaseFile } from '../kubernetes/case-cluster.ts';
import type { Keyspace } from './test-client.ts';

/** Reads a file in test/data/cases that maps etcd keys to a `value` and a `ttl`. Keys with no `ttl`, or 0, never expire. */
export function readCaseKeys(name: string): Keyspace {
  const keys: Record<string, { value: object; ttl?: number }> = JSON.parse(
    readFileSync(locateCaseFile(name), 'utf8'),
  );
  return Object.fromEntries(
    Object.entries(keys).map(([key, { value, ttl = 0 }]) => [
      key,
      { value: JSON.stringify(value), expires: ttl > 0 },
    ]),
  );
}
