// Validates the structure of a site file against its JSON Schema, and translates the validator's
// errors into findings with readable messages and fixes.

import type { ErrorObject } from 'ajv';
import { SITE_KEYS } from '../../generated/site-keys.ts';
import { validateSite } from '../../generated/site-validator.js';
import { maskPasswordInAddress } from '../../util/redact.ts';
import { didYouMean, findClosestWord } from '../../util/suggest.ts';
import {
  findLastEntry,
  followPointer,
  formatPointerSegment,
  type ObjectEntry,
  type SourceNode,
} from '../../util/syntax/ast.ts';
import { type FileFinding, fileError } from '../model/finding.ts';

/** For each pattern in the schema, what a value must satisfy, such as "not be empty". */
const PATTERN_DESCRIPTIONS: Readonly<Record<string, string>> = {
  '^\\S(.*\\S)?$': 'not be empty, and must not start or end with whitespace',
  '^\\S+$': 'not be empty or contain whitespace',
  '^[^:]+$': 'not be empty or contain a colon',
  '^v?[0-9]+\\.[0-9]+(\\.[0-9]+){0,2}$': 'be a version such as 2.20.1',
};

const TYPE_DESCRIPTIONS: Readonly<Record<string, string>> = {
  object: 'a mapping of keys to values',
  array: 'a list',
  'object,array': 'a flannel network config (a mapping), or a list of CIDRs if cni is set',
  string: 'a string',
  integer: 'an integer',
  boolean: 'true or false',
};

/**
 * Reports duplicate keys and schema violations in a site file.
 *
 * @param document the plain value of `root`
 */
export function checkSiteSchema(root: SourceNode, document: unknown): FileFinding[] {
  const duplicates = findDuplicateKeys(root, '');
  if (validateSite(document)) return duplicates;

  const errors = (validateSite.errors ?? [])
    // Skip errors under `network`. `checkNetworkConfig` validates that section, and unlike the schema ignores case as flannel
    // does.
    .filter((error) => !error.instancePath.startsWith('/network/'))
    .filter((error) => error.instancePath !== '/network' || error.keyword === 'type')
    // The schema's `if` and `else` produce errors that only repeat other errors.
    .filter(({ keyword }) => keyword !== 'if')
    .filter(({ keyword, schemaPath }) => keyword !== 'type' || !schemaPath.startsWith('#/else/'));
  return [...duplicates, ...errors.map((error) => translateSchemaError(error, root))];
}

/** Finds duplicate keys everywhere except in the network config, which has its own rule for them. */
function findDuplicateKeys(node: SourceNode, path: string): FileFinding[] {
  if (node.kind === 'array') {
    return node.items.flatMap((item, index) => findDuplicateKeys(item, `${path}/${index}`));
  }
  if (node.kind !== 'object' || path === '/network') return [];

  const seenKeys = new Set<string>();
  return node.entries.flatMap((entry) => {
    const entryPath = `${path}${formatPointerSegment(entry.key)}`;
    const findings = seenKeys.has(entry.key) ? [reportDuplicateKey(entry, entryPath)] : [];
    seenKeys.add(entry.key);
    return [...findings, ...findDuplicateKeys(entry.value, entryPath)];
  });
}

function reportDuplicateKey({ key, keySpan: span }: ObjectEntry, path: string): FileFinding {
  const message = `Duplicate key ${JSON.stringify(key)}.`;
  return { ...fileError('duplicate-key', path, message, 'Remove one of the duplicates.'), span };
}

function translateSchemaError(error: ErrorObject, root: SourceNode): FileFinding {
  const path = error.instancePath;
  const location = describeLocation(path, root);
  const subject = path === '' ? 'The site file' : location;
  const { params } = error as { params: Record<string, unknown> };
  const must = (requirement: string, fix?: string) =>
    fileError('wrong-value', path, `${subject} must ${requirement}.`, fix);

  switch (error.keyword) {
    case 'required': {
      const key = String(params['missingProperty']);
      const message = `Missing required key "${key}" in ${location}.`;
      return { ...fileError('missing-key', path, message), missingKey: key };
    }
    case 'dependentRequired': {
      const { property, missingProperty: key } = params;
      const message = `${subject} sets ${property}, which also requires ${key}.`;
      const fix = `Add ${key}, or remove ${property}.`;
      return { ...fileError('missing-key', path, message, fix), missingKey: String(key) };
    }
    case 'additionalProperties':
      return reportUnknownKey(String(params['additionalProperty']), path, root);
    case 'type': {
      const type = String(params['type']);
      const message = `${subject} must be ${TYPE_DESCRIPTIONS[type] ?? type}.`;
      const needsQuotes = type === 'string' && followPointer(root, path).node.kind === 'number';
      const fix = needsQuotes ? 'Put the value in quotes.' : undefined;
      return fileError('wrong-type', path, message, fix);
    }
    case 'const': {
      const allowed = String(params['allowedValue']);
      return must(`be ${allowed}`, suggestAllowedValue(path, root, [allowed]));
    }
    case 'enum': {
      const allowed = params['allowedValues'] as string[];
      return must(`be one of ${allowed.join(', ')}`, suggestAllowedValue(path, root, allowed));
    }
    case 'minimum':
      return must(`be at least ${params['limit']}`);
    case 'maximum':
      return must(`be at most ${params['limit']}`);
    case 'minItems':
      return must('not be empty');
  }

  // The remaining errors are about strings that are empty or do not match a pattern.
  if (/\/management\/(partition|tunnel|profile)$/.test(path)) {
    const fix = 'Use a plain name without a partition path, such as fl-tunnel.';
    return must('contain only letters, digits, dots, dashes and underscores', fix);
  }
  if (path.endsWith('/place')) {
    return must('be a JSON pointer', 'Use a path such as /network/Backend/Port.');
  }
  return must(PATTERN_DESCRIPTIONS[String(params['pattern'])] ?? 'not be empty');
}

/** Formats a JSON pointer for messages: `/bigips/0/management` becomes `bigip-1.management`. */
function describeLocation(path: string, root: SourceNode): string {
  if (path === '') return 'the site file';
  const [, section, index, ...rest] = path.split('/');
  const name = findLastEntry(followPointer(root, `/${section}/${index}`).node, 'name')?.value;
  const isNamedBigip = section === 'bigips' && index !== undefined && name?.kind === 'string';
  const segments = isNamedBigip ? [String(name.value), ...rest] : path.slice(1).split('/');
  return segments.join('.');
}

function reportUnknownKey(key: string, parentPath: string, root: SourceNode): FileFinding {
  const knownKeys = SITE_KEYS[parentPath.replace(/\/\d+/g, '')] ?? [];
  const resemblesInsecure =
    parentPath.endsWith('/management') &&
    findClosestWord(key, [...knownKeys, 'insecure']) === 'insecure';
  const fix = resemblesInsecure
    ? "Set fingerprint to the SHA-256 fingerprint of the BIG-IP's certificate, or pass --insecure."
    : (didYouMean(key, knownKeys) ?? `Use one of these keys: ${knownKeys.join(', ')}.`);

  const maskedKey = maskPasswordInAddress(key);
  const message = `Unknown key ${JSON.stringify(maskedKey)} in ${describeLocation(parentPath, root)}.`;
  const span = findLastEntry(followPointer(root, parentPath).node, key)?.keySpan;
  return {
    ...fileError('unknown-key', `${parentPath}${formatPointerSegment(maskedKey)}`, message, fix),
    intendedKey: findClosestWord(key, knownKeys),
    ...(span ? { span } : {}),
  };
}

/** Suggests the allowed value that is closest to the misspelled value at a JSON pointer. */
function suggestAllowedValue(path: string, root: SourceNode, allowed: readonly string[]) {
  const { node } = followPointer(root, path);
  return node.kind === 'string' ? didYouMean(String(node.value), allowed) : undefined;
}
