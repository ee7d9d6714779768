import { extractNamespace, stripNamespace } from '../../../../core/cis/publication.ts';
import { addKubectlTarget } from '../../../../core/model/kubectl-target.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';
import type { Observations } from '../check.ts';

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

/** Formats the command that lists a Service's pods. Without its selector, the command describes the Service, which shows the selector. */
export function formatPodsCommand(service: string, { cluster }: Traffic): string {
  const selector = cluster.getServiceDirectory().get(service)?.selector;
  return selector
    ? formatNamespaceCommand(service, 'get', 'pods', '-l', selector)
    : formatNamespaceCommand(service, 'describe', 'service', stripNamespace(service));
}

/** Makes each kubectl command in the text use the kubeconfig and the context that the user has chosen. */
export function addKubectlFlags(
  text: string,
  { kubectlTarget, site, isSiteDerived }: Observations,
): string {
  // A derived site names the kubeconfig's current context, which kubectl uses anyway.
  const siteContext = isSiteDerived ? undefined : site.kubernetes.context;
  return addKubectlTarget(text, kubectlTarget ?? { context: siteContext });
}
