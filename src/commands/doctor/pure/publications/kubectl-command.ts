import { extractNamespace, stripNamespace } from '../../../../core/cis/publication.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';

/** Formats a kubectl command for the namespace of `NAMESPACE/NAME`, on an indented line of its own. */
export function formatNamespaceCommand(qualifiedName: string, ...words: string[]): string {
  const quotedWords = [extractNamespace(qualifiedName), ...words].map(quoteShellWord);
  return `\n  kubectl -n ${quotedWords.join(' ')}`;
}

/** Formats a kubectl command for one object, on an indented line of its own. */
export function formatObjectCommand(
  verb: string,
  kind: string,
  qualifiedName: string,
  ...words: string[]
): string {
  const name = stripNamespace(qualifiedName);
  return formatNamespaceCommand(qualifiedName, verb, `${kind}/${name}`, ...words);
}
