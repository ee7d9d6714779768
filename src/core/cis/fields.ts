/** Reads fields of Kubernetes objects. A field of an unexpected type counts as absent, because CRDs differ and exports can be edited. */

import { isObject, ownValue } from '../../util/json-object.ts';
import type { Labels } from '../model/cis-resource.ts';

export function readField(object: unknown, ...keys: string[]): unknown {
  return keys.reduce((value, key) => (isObject(value) ? ownValue(value, key) : undefined), object);
}

/** An empty string counts as absent. */
export function readText(object: unknown, ...keys: string[]): string | undefined {
  const value = readField(object, ...keys);
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Reads a non-negative integer, which an annotation holds as a string. */
export function readInteger(object: unknown, ...keys: string[]): number | undefined {
  const value = readField(object, ...keys);
  const digits = typeof value === 'number' ? String(value) : value;
  return typeof digits === 'string' && /^\d+$/.test(digits) ? Number(digits) : undefined;
}

/** Reads a string such as `true` or `0`, in any of the spellings that Go accepts. */
export function readBoolean(object: unknown, ...keys: string[]): boolean | undefined {
  const text = readText(object, ...keys) ?? '';
  if (/^(?:1|t|true)$/i.test(text)) return true;
  return /^(?:0|f|false)$/i.test(text) ? false : undefined;
}

/** Reads the number or name of a port. */
export function readPort(object: unknown, ...keys: string[]): number | string | null {
  return readInteger(object, ...keys) || readText(object, ...keys) || null;
}

export function readList(object: unknown, ...keys: string[]): readonly unknown[] {
  const value = readField(object, ...keys);
  return Array.isArray(value) ? value.filter((item) => item !== null) : [];
}

export function readTexts(object: unknown, ...keys: string[]): string[] {
  return readList(object, ...keys).flatMap((item) => readText(item) ?? []);
}

export function readLabels(object: unknown, ...keys: string[]): Labels {
  const value = readField(object, ...keys);
  const entries = isObject(value) ? Object.entries(value) : [];
  return Object.fromEntries(
    entries.filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
  );
}
