// Finds the cluster and the user of one context. As in kubectl, the first entry with a name wins, even if it is incomplete, and
// the entries that the context does not need are never checked.

import path from 'node:path';
import { type Cluster, KubeConfig, type User } from '@kubernetes/client-node';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import {
  buildImpersonationHeaders,
  type ClusterEntry,
  type ContextEntry,
  findExecPluginConfig,
  type UserEntry,
} from './kubeconfig-document.ts';
import {
  invalidKubeconfigError,
  type KubeconfigFile,
  listContextNames,
} from './kubeconfig-files.ts';

/** What a context says about its cluster and its user. */
export interface ContextSettings extends UserSettings {
  /** The name of the context. */
  readonly context: string;
  readonly cluster: Cluster;
  /** The files that define the context, its cluster and its user, joined as in KUBECONFIG. */
  readonly file: string;
  /** The credential plugin settings from the cluster's `extensions`. */
  readonly pluginConfig?: unknown;
}

interface UserSettings {
  readonly user: User;
  /** The folder of the kubeconfig file that defines the user. The user's relative paths are resolved against it. */
  readonly folder: string;
  readonly tokenFile?: string | undefined;
  /** The impersonation headers that the client library does not send. */
  readonly headers: Readonly<Record<string, string | string[]>>;
}

/** A context may have no user, for example if it connects through `kubectl proxy`. */
const NO_USER: UserSettings = { user: { name: '' }, folder: '.', headers: {} };

/** An entry of a kubeconfig, with the file that defines it. */
type Located<Entry> = Entry & { readonly file: string };

const SELECT_CONTEXT_FIX = 'Set current-context in the kubeconfig, or pass --context.';
const SERVER_FIX = "Set `server` to the API server's URL, such as https://10.1.10.151:6443.";

/**
 * Reads the settings of a context.
 *
 * @param requestedName the name of the context; if undefined, the current context is used
 * @param server overrides the API server's URL
 * @throws CliError (exit 3) if the context or its cluster is missing or incomplete
 */
export function readContextSettings(
  files: readonly KubeconfigFile[],
  requestedName: string | undefined,
  server: string | undefined,
): ContextSettings {
  const contextEntry = findContext(files, requestedName);
  const clusterEntry = findCluster(files, contextEntry);
  const userEntry = findUser(files, contextEntry);
  const usedFiles = [contextEntry, clusterEntry, userEntry].flatMap((entry) => entry?.file ?? []);

  return {
    context: contextEntry.name,
    cluster: convertCluster(clusterEntry, server ?? readServer(clusterEntry)),
    ...(userEntry ? convertUser(userEntry) : NO_USER),
    file: [...new Set(usedFiles)].join(path.delimiter),
    pluginConfig: findExecPluginConfig(clusterEntry),
  };
}

function findEntry<List extends 'contexts' | 'clusters' | 'users'>(
  files: readonly KubeconfigFile[],
  list: List,
  name: string,
): Located<KubeconfigFile[List][number]> | null {
  for (const { file, [list]: entries } of files) {
    const entry = entries.find((candidate) => candidate.name === name);
    if (entry) return { ...entry, file };
  }
  return null;
}

function findContext(
  files: readonly KubeconfigFile[],
  requestedName: string | undefined,
): Located<ContextEntry> {
  if (listContextNames(files).length === 0) {
    const list = files.map(({ file }) => file).join(path.delimiter);
    const message = `The kubeconfig does not select a cluster, because ${list} has no context.`;
    throw entryError(message, 'Pass --kubeconfig with another file.');
  }

  const name = requestedName ?? files.map(({ currentContext }) => currentContext).find(Boolean);
  if (!name) throw entryError('The kubeconfig does not select a cluster.', SELECT_CONTEXT_FIX);

  const entry = findEntry(files, 'contexts', name);
  if (entry) return entry;
  const message = `The kubeconfig's current context ${JSON.stringify(name)} is not defined.`;
  throw entryError(message, SELECT_CONTEXT_FIX);
}

function findCluster(
  files: readonly KubeconfigFile[],
  contextEntry: Located<ContextEntry>,
): Located<ClusterEntry> {
  const context = `The context ${describeEntry(contextEntry)}`;
  const fix = "Set the context's `cluster` to the name of a cluster in the kubeconfig.";
  const name = contextEntry.context?.cluster;
  if (!name) throw entryError(`${context} has no cluster.`, fix);

  const entry = findEntry(files, 'clusters', name);
  if (entry) return entry;
  throw entryError(
    `${context} has the cluster ${JSON.stringify(name)}, which is not defined.`,
    fix,
  );
}

/** As in kubectl, a context may name an undefined user, which a server without a login accepts. */
function findUser(
  files: readonly KubeconfigFile[],
  contextEntry: Located<ContextEntry>,
): Located<UserEntry> | null {
  const name = contextEntry.context?.user;
  if (!name) return null;

  const entry = findEntry(files, 'users', name);
  const faultyFile = files.find(({ hasUnnamedUser }) => hasUnnamedUser);
  if (entry || faultyFile === undefined) return entry;
  throw entryError(
    `The context ${describeEntry(contextEntry)} has the user ${JSON.stringify(name)}, which is not defined.`,
    `A user in ${faultyFile.file} has no name. Give that user a name, or remove it.`,
  );
}

function readServer(entry: Located<ClusterEntry>): string {
  const cluster = `cluster ${describeEntry(entry)}`;
  const server = entry.cluster?.server;
  if (!server) throw entryError(`The ${cluster} has no server.`, SERVER_FIX);
  assertServerUrl(server, `The server of the ${cluster}`);
  return server;
}

/**
 * Requires a URL with a scheme, whereas kubectl would fall back on plain HTTP. The error omits the value, which may contain a password.
 *
 * @param setting the subject of the error message
 */
export function assertServerUrl(server: unknown, setting: string): asserts server is string {
  if (typeof server !== 'string' || !/^https?:\/\//i.test(server))
    throw entryError(`${setting} does not start with https://.`, SERVER_FIX);
  if (!URL.canParse(server)) throw entryError(`${setting} is not a valid URL.`, SERVER_FIX);
}

function describeEntry({ name, file }: Located<{ readonly name: string }>): string {
  return `${JSON.stringify(name)} in ${file}`;
}

function entryError(message: string, fix: string): CliError {
  return new CliError(message, { exit: EXIT.invalid, fix });
}

function convertCluster({ name, cluster, file }: Located<ClusterEntry>, server: string): Cluster {
  try {
    const clusters = [{ name, cluster: { ...cluster, server } }];
    return loadIntoLibrary({ clusters }, file).getCluster(name) as Cluster;
  } catch {
    // A field has the wrong type.
    throw invalidKubeconfigError(file);
  }
}

function convertUser(entry: Located<UserEntry>): UserSettings {
  const { name, user: fields, file } = entry;
  const folder = path.dirname(file);
  try {
    return {
      user: loadIntoLibrary({ users: [{ name, user: fields }] }, file).getUser(name) as User,
      folder,
      tokenFile: fields?.tokenFile ? path.resolve(folder, fields.tokenFile) : undefined,
      headers: buildImpersonationHeaders(fields ?? {}),
    };
  } catch (error) {
    // Either a field has the wrong type, or the client library has failed to read the file in `token-file`.
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw invalidKubeconfigError(file);
    const message = `The token-file of the user ${describeEntry(entry)} cannot be read.`;
    throw entryError(message, 'Check the path and the file permissions.');
  }
}

/** Lets the client library read part of a kubeconfig. It gets JSON, because its YAML parser would silently lose merged credentials. */
function loadIntoLibrary(part: object, file: string): KubeConfig {
  const config = new KubeConfig();
  config.loadFromString(JSON.stringify(part));
  config.makePathsAbsolute(path.dirname(file));
  return config;
}
