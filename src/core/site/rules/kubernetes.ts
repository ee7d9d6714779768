import type { SiteDocument } from '../../../generated/documents.ts';
import { isObject } from '../../../util/json-object.ts';
import { parseAddress } from '../../../util/net/address.ts';
import { formatPointerSegment } from '../../../util/syntax/ast.ts';
import { type FileFinding, fileError } from '../../model/finding.ts';
import { parseLabelSelector } from '../label-selector.ts';

/**
 * Checks the values in the site file's `kubernetes` section that the schema cannot validate. Values
 * of the wrong type are skipped, because the schema reports them.
 *
 * @param hasLeasesInKubernetes if false, node addresses must be IPv4, because leases in etcd are matched by IPv4 address
 */
export function checkKubernetesSection(
  section: SiteDocument['kubernetes'],
  hasLeasesInKubernetes: boolean,
): FileFinding[] {
  const { ignoreNodes, nodes } = section ?? {};
  const findings: FileFinding[] = [];
  const reportInvalid = (path: string, message: string, fix: string) =>
    findings.push(fileError('wrong-value', `/kubernetes/${path}`, message, fix));

  if (typeof ignoreNodes === 'string' && parseLabelSelector(ignoreNodes) === null) {
    reportInvalid(
      'ignoreNodes',
      'kubernetes.ignoreNodes is not a valid label selector.',
      'Write the label selector as you would for `kubectl get nodes -l`.',
    );
  }

  const allowedFamilies: readonly unknown[] = hasLeasesInKubernetes ? [4, 6] : [4];
  for (const [name, address] of isObject(nodes) ? Object.entries(nodes) : []) {
    if (typeof address !== 'string' || allowedFamilies.includes(parseAddress(address)?.family))
      continue;
    const message = `The value for ${name} in kubernetes.nodes is not an ${hasLeasesInKubernetes ? 'IP' : 'IPv4'} address.`;
    reportInvalid(`nodes${formatPointerSegment(name)}`, message, "Use the node's IP address.");
  }
  return findings;
}
