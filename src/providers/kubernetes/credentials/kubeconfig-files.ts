import { existsSync } from 'node:fs';
import path from 'node:path';
import { KubeConfig } from '@kubernetes/client-node';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { readFileText } from '../../../io/files/text-file.ts';
import { findSpecialSpaceInYamlSyntax } from '../../../util/typographic.ts';
import {
  findExecPluginConfig,
  type KubeconfigDocument,
  type KubeconfigUser,
  parseKubeconfig,
} from './kubeconfig-document.ts';
import { splitKubeconfigPaths } from './kubeconfig-paths.ts';

/** One of the files that KUBECONFIG lists. */
export interface KubeconfigFile {
  readonly file: string;
  readonly config: KubeConfig;
  readonly document: KubeconfigDocument;
}

/** Details of the current context that the client library does not provide. */
interface ContextSources {
  /** The files that define the context, its cluster and its user, joined as in KUBECONFIG. */
  readonly file: string;
  /** The folder of the kubeconfig file that defines the user. The user's relative paths are resolved against it. */
  readonly folder: string;
  readonly userFields: KubeconfigUser;
  /** The credential plugin settings from the cluster's `extensions`. */
  readonly pluginConfig: unknown;
}

/**
 * Loads the files in a KUBECONFIG-style list. Like kubectl, it skips files that do not exist.
 *
 * @throws CliError with exit 1 if no file exists, or exit 3 if a file is not a valid kubeconfig
 */
export function loadKubeconfigFiles(list: string): KubeconfigFile[] {
  const files = splitKubeconfigPaths(list, '').filter((file) => existsSync(file));
  if (files.length > 0) return files.map(loadKubeconfigFile);
  throw new CliError(`The kubeconfig ${list} does not exist.`, {
    fix: 'Check the path, or pass --kubeconfig with another file.',
  });
}

/** Lists the distinct contexts of the files in a KUBECONFIG-style list. It throws like `loadKubeconfigFiles`. */
export function listContextNames(list: string): string[] {
  const contexts = loadKubeconfigFiles(list).flatMap(({ config }) => config.getContexts());
  return [...new Set(contexts.map(({ name }) => name))];
}

/** Merges the clusters, users and contexts of several kubeconfig files. If a name occurs twice, the first file wins. */
export function mergeKubeconfigFiles(
  files: readonly KubeconfigFile[],
): Parameters<KubeConfig['loadFromOptions']>[0] {
  return {
    clusters: files.flatMap(({ config }) => config.getClusters()),
    users: files.flatMap(({ config }) => config.getUsers()),
    contexts: files.flatMap(({ config }) => config.getContexts()),
    currentContext: files.map(({ config }) => config.getCurrentContext()).find(Boolean),
  };
}

/** Finds the files that define the current context, and the fields in them that the client library ignores. */
export function findContextSources(
  merged: KubeConfig,
  files: readonly KubeconfigFile[],
): ContextSources {
  const context = merged.getCurrentContext();
  const { cluster = '', user = '' } = merged.getContextObject(context) ?? {};
  const contextFile = files.find(({ config }) => config.getContextObject(context));
  const clusterFile = files.find(({ config }) => config.getCluster(cluster));
  const userFile = files.find(({ config }) => config.getUser(user));
  const usedFiles = [contextFile, clusterFile, userFile].filter((source) => source !== undefined);

  return {
    file: [...new Set(usedFiles.map(({ file }) => file))].join(path.delimiter),
    folder: path.dirname(userFile?.file ?? ''),
    userFields: userFile?.document.users?.find(({ name }) => name === user)?.user ?? {},
    pluginConfig: clusterFile && findExecPluginConfig(clusterFile.document, cluster),
  };
}

function loadKubeconfigFile(file: string): KubeconfigFile {
  const config = new KubeConfig();
  const text = readFileText(file, '');
  try {
    // The client library gets JSON, because its YAML parser ignores merge keys, and would silently lose merged credentials.
    const document = parseKubeconfig(text);
    config.loadFromString(JSON.stringify(document));
    config.makePathsAbsolute(path.dirname(file));
    return { file, config, document };
  } catch {
    // The parser's error may quote a key or a token, so it is hidden even from --verbose.
    const separator = findSpecialSpaceInYamlSyntax(text);
    const line = text.slice(0, separator?.index).split('\n').length;
    const detail = separator ? `: line ${line} contains a ${separator.name}` : '';
    throw new CliError(`${file} is not a valid kubeconfig${detail}.`, {
      exit: EXIT.invalid,
      fix: 'Run `kubectl config view --kubeconfig FILE` to see the error.',
    });
  }
}
