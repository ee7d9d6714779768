import { parse, type Tags } from 'yaml';

/** The parts of a kubeconfig that kubectl reads and the client library does not. */
export interface KubeconfigDocument {
  readonly clusters?: readonly {
    readonly name: string;
    readonly cluster: {
      readonly extensions?: readonly { readonly name: string; readonly extension: unknown }[];
    };
  }[];
  readonly users?: readonly { readonly name: string; readonly user?: KubeconfigUser | null }[];
}

export interface KubeconfigUser {
  readonly tokenFile?: string;
  readonly 'as-uid'?: string;
  readonly 'as-groups'?: readonly string[];
  readonly 'as-user-extra'?: Readonly<Record<string, readonly string[]>>;
}

/** Parses a kubeconfig as kubectl does. The result has the declared shape only if the client library accepts it. */
export function parseKubeconfig(text: string): KubeconfigDocument {
  // Suppress parser warnings, because they quote lines that may contain a token.
  return parse(text, { merge: true, logLevel: 'error', customTags: omitExponents });
}

/** kubectl does not quote a name such as `12e4567`, which YAML would otherwise take for an infinite number. */
function omitExponents(tags: Tags): Tags {
  return tags.filter((tag) => typeof tag === 'string' || tag.format !== 'EXP');
}

/** Returns the credential plugin settings from a cluster's `extensions`, or undefined if it has none. */
export function findExecPluginConfig(
  { clusters }: KubeconfigDocument,
  clusterName: string,
): unknown {
  const extensions = clusters?.find(({ name }) => name === clusterName)?.cluster.extensions;
  return extensions?.find(({ name }) => name === 'client.authentication.k8s.io/exec')?.extension;
}

/** Builds a user's impersonation headers, except `Impersonate-User`, which the client library sends. */
export function buildImpersonationHeaders(user: KubeconfigUser): Record<string, string | string[]> {
  const extraHeaders = Object.entries(user['as-user-extra'] ?? {}).map(([key, values]) => [
    `Impersonate-Extra-${encodeURIComponent(key)}`,
    [...values],
  ]);
  return {
    ...(user['as-uid'] ? { 'Impersonate-Uid': user['as-uid'] } : {}),
    ...(user['as-groups'] ? { 'Impersonate-Group': [...user['as-groups']] } : {}),
    ...Object.fromEntries(extraHeaders),
  };
}
