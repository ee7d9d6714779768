import { formatKubectlKind } from '../../../../core/cis/registry.ts';
import { listNamespaceLabelKeys } from '../../../../core/cis/watchers.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import type { CisResources, UnreadKind } from '../../../../core/model/cis-resource.ts';
import { quoteShellWord } from '../../../../util/shell-quote.ts';

/** Says how a service account, such as that of the Helm chart, gets the reads that it was denied. Other users need their own binding. */
export function suggestGrantingReads(
  unread: readonly UnreadKind[],
  { namespace, ingressClasses, namespaceLabels }: CisResources,
  deployments: readonly CisDeployment[],
): string | undefined {
  const account = unread[0]?.serviceAccount;
  if (account === undefined || namespace !== undefined) return undefined;

  const needsClasses = unread.some(({ kind }) => kind === 'Ingress') && !ingressClasses;
  const needsNamespaces = listNamespaceLabelKeys(deployments).length > 0 && !namespaceLabels;
  const resources = [
    ...unread.map(({ kind }) => formatKubectlKind(kind)),
    ...(needsClasses ? ['ingressclasses.networking.k8s.io'] : []),
    ...(needsNamespaces ? ['namespaces'] : []),
  ];
  const role = quoteShellWord(`${account.replace(':', '-')}-cis-reader`);
  const revealsKeys = unread.some(({ kind }) => kind === 'Route');
  return [
    'To let the service account list them, a cluster administrator can run:',
    `  kubectl create clusterrole ${role} --verb=list --resource=${resources.join(',')}`,
    `  kubectl create clusterrolebinding ${role} --clusterrole=${role} --serviceaccount=${quoteShellWord(account)}`,
    ...(revealsKeys ? ['The account can then read the private keys in all Routes.'] : []),
  ].join('\n');
}
