import { Composer, type Document, type Tags } from 'yaml';
import { isObject } from '../../../util/json-object.ts';
import { type SyntaxProblem, TOO_MANY_VALUES } from '../../../util/syntax/ast.ts';
import {
  hasTooManyYamlTokens,
  parseTokensWithDepthLimit,
  YamlProblemError,
} from '../../../util/syntax/yaml-limits.ts';

const TOO_MANY_ALIASES: SyntaxProblem = {
  span: { start: 0, end: 1 },
  message: 'Its YAML aliases repeat a value too often.',
  fix: 'Replace the aliases with their values.',
  isLimit: true,
};

/** A kubeconfig's named entries, with the fields that flannel-bigip reads itself. Any entry may be incomplete. */
export interface KubeconfigDocument {
  readonly currentContext: string | null | undefined;
  readonly contexts: readonly ContextEntry[];
  readonly clusters: readonly ClusterEntry[];
  readonly users: readonly UserEntry[];
  /** True if `users` omits an entry, which a context may have been meant to use. */
  readonly hasUnnamedUser: boolean;
}

export interface ContextEntry {
  readonly name: string;
  readonly context?: { readonly cluster?: string; readonly user?: string } | null;
}

export interface ClusterEntry {
  readonly name: string;
  readonly cluster?: { readonly server?: unknown; readonly extensions?: unknown } | null;
}

export interface UserEntry {
  readonly name: string;
  readonly user?: KubeconfigUser | null;
}

interface KubeconfigUser {
  readonly tokenFile?: string;
  readonly 'as-uid'?: string;
  readonly 'as-groups'?: readonly string[];
  readonly 'as-user-extra'?: Readonly<Record<string, readonly string[] | null>>;
}

/**
 * Parses a kubeconfig as kubectl does: only the first document counts, it may be empty, and the last of two equal keys wins.
 *
 * @throws YamlProblemError if the text exceeds a limit. Any other error means that it is invalid, and may quote a secret.
 */
export function parseKubeconfig(text: string): KubeconfigDocument {
  if (hasTooManyYamlTokens(text)) throw new YamlProblemError(TOO_MANY_VALUES);

  const composer = new Composer({
    merge: true,
    uniqueKeys: false,
    customTags: omitExponents,
    // Suppress the library's warnings, because they quote text that may contain a token.
    logLevel: 'error',
  });
  const [document] = composer.compose(parseTokensWithDepthLimit(text), true, text.length);
  const root = (document && resolveDocument(document)) ?? {};
  if (!isObject(root)) throw new TypeError('A kubeconfig must be a mapping.');

  const users = root['users'];
  return {
    currentContext: root['current-context'] as KubeconfigDocument['currentContext'],
    contexts: listNamedEntries(root['contexts']),
    clusters: listNamedEntries(root['clusters']),
    users: listNamedEntries(users),
    hasUnnamedUser: Array.isArray(users) && users.some((entry) => !entry?.name),
  };
}

/** Converts a document into plain values. The library limits how often its aliases repeat a value. */
function resolveDocument(document: Document.Parsed): unknown {
  const [syntaxError] = document.errors;
  if (syntaxError) throw syntaxError;

  try {
    return document.toJS();
  } catch (error) {
    const isLimit = error instanceof ReferenceError && error.message.startsWith('Excessive alias');
    throw isLimit ? new YamlProblemError(TOO_MANY_ALIASES) : error;
  }
}

/** Omits the entries without a name, because nothing can select them. */
function listNamedEntries<Entry extends { readonly name: string }>(list: unknown): Entry[] {
  return Array.isArray(list) ? list.filter((entry) => entry?.name) : [];
}

/** kubectl does not quote a name such as `12e4567`, which YAML would otherwise take for an infinite number. */
function omitExponents(tags: Tags): Tags {
  return tags.filter((tag) => typeof tag === 'string' || tag.format !== 'EXP');
}

/** Returns the credential plugin settings from a cluster's `extensions`, or undefined if it has none. */
export function findExecPluginConfig({ cluster }: ClusterEntry): unknown {
  const extensions = listNamedEntries<{ name: string; extension: unknown }>(cluster?.extensions);
  return extensions.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension;
}

/** Builds a user's impersonation headers, except `Impersonate-User`, which the client library sends. */
export function buildImpersonationHeaders(user: KubeconfigUser): Record<string, string | string[]> {
  const extraHeaders = Object.entries(user['as-user-extra'] ?? {}).map(([key, values]) => [
    `Impersonate-Extra-${encodeURIComponent(key)}`,
    [...(values ?? [])],
  ]);
  return {
    ...(user['as-uid'] ? { 'Impersonate-Uid': user['as-uid'] } : {}),
    ...(user['as-groups'] ? { 'Impersonate-Group': [...user['as-groups']] } : {}),
    ...Object.fromEntries(extraHeaders),
  };
}
