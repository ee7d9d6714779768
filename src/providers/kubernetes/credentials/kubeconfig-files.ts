import { existsSync } from 'node:fs';
import { CliError, EXIT } from '../../../core/model/errors.ts';
import { readFileText } from '../../../io/files/text-file.ts';
import { YamlProblemError } from '../../../util/syntax/yaml-limits.ts';
import { findSpecialSpaceInYamlSyntax } from '../../../util/typographic.ts';
import { type KubeconfigDocument, parseKubeconfig } from './kubeconfig-document.ts';
import { splitKubeconfigPaths } from './kubeconfig-paths.ts';

/** One of the files that KUBECONFIG lists. */
export interface KubeconfigFile extends KubeconfigDocument {
  readonly file: string;
}

/**
 * Loads the files in a KUBECONFIG-style list. Like kubectl, it skips files that do not exist.
 *
 * @throws CliError with exit 1 if no file exists, or exit 3 if a file cannot be parsed
 */
export function loadKubeconfigFiles(list: string): KubeconfigFile[] {
  const files = splitKubeconfigPaths(list, '').filter((file) => existsSync(file));
  if (files.length > 0) return files.map(loadKubeconfigFile);
  throw new CliError(`The kubeconfig ${list} does not exist.`, {
    fix: 'Check the path, or pass --kubeconfig with another file.',
  });
}

/** Lists the distinct contexts of some files. An incomplete context counts, so that no other one is taken for the only context. */
export function listContextNames(files: readonly KubeconfigFile[]): string[] {
  return [...new Set(files.flatMap(({ contexts }) => contexts.map(({ name }) => name)))];
}

function loadKubeconfigFile(file: string): KubeconfigFile {
  const text = readFileText(file, '');
  try {
    return { file, ...parseKubeconfig(text) };
  } catch (error) {
    if (error instanceof YamlProblemError) {
      const { message, fix = 'Check that this is the right file.' } = error.problem;
      throw new CliError(`The kubeconfig ${file} exceeds a limit. ${message}`, {
        exit: EXIT.invalid,
        fix,
      });
    }

    const separator = findSpecialSpaceInYamlSyntax(text);
    const line = text.slice(0, separator?.index).split('\n').length;
    throw invalidKubeconfigError(
      file,
      separator ? `: line ${line} contains a ${separator.name}` : '',
    );
  }
}

/** Builds the error for a file that cannot be parsed. It has no cause, because a parser's error may quote a key or a token. */
export function invalidKubeconfigError(file: string, detail = ''): CliError {
  return new CliError(`${file} is not a valid kubeconfig${detail}.`, {
    exit: EXIT.invalid,
    fix: 'Run `kubectl config view --kubeconfig FILE` to see the error.',
  });
}
