import type { SiteDocument } from '../../../generated/documents.ts';
import { formatPointerSegment, type SourceNode } from '../../../util/syntax/ast.ts';
import { foldKey } from '../../flannel/go-decode.ts';
import { asSiteEdit } from '../../model/advice.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';
import { suggestStaticRoutesEdit } from '../snippets.ts';

/** Matches flannel's subnet allocation settings. They have no effect if kube-controller-manager allocates the subnets. */
const ALLOCATION_KEY = /^(ipv6)?subnet(len|min|max)$/;

/**
 * Reports site file settings that do not fit where the pod subnets are stored. An example is an
 * `etcd` section for a cluster that stores them in Kubernetes.
 */
export function checkSettingsMatchSubnetManager(
  { subnetManager, cni = 'flannel', etcd, kubernetes, bigips }: Partial<SiteDocument>,
  network: SourceNode,
): FileFinding[] {
  const usesEtcd = cni === 'flannel' && subnetManager !== 'kubernetes';
  if (usesEtcd) {
    if (kubernetes?.nodeList === undefined) return [];
    const message =
      'kubernetes.nodeList is ignored. It applies only with subnetManager: kubernetes, or if cni is set.';
    return [createIgnoredKeyWarning('/kubernetes/nodeList', message)];
  }

  const findings = cni === 'flannel' ? [] : checkFlannelOnlySettings(cni, subnetManager, bigips);
  if (etcd !== undefined) {
    findings.push(
      createIgnoredKeyWarning(
        '/etcd',
        `The etcd section is ignored, because ${cni} stores its pod subnets in Kubernetes.`,
      ),
    );
  }
  if (kubernetes?.nodeList !== undefined && kubernetes.kubeconfig !== undefined) {
    findings.push(
      createIgnoredKeyWarning(
        '/kubernetes/kubeconfig',
        'kubernetes.kubeconfig is ignored, because kubernetes.nodeList is set.',
      ),
    );
  }
  const networkEntries = network.kind === 'object' ? network.entries : [];
  for (const { key } of networkEntries) {
    if (!ALLOCATION_KEY.test(foldKey(key))) continue;
    const message = `${key} is ignored, because Kubernetes allocates the pod subnets for ${cni}.`;
    findings.push(createIgnoredKeyWarning(`/network${formatPointerSegment(key)}`, message));
  }
  return findings;
}

function createIgnoredKeyWarning(path: string, message: string): FileFinding {
  return fileWarning(
    'key-unread',
    path,
    message,
    asSiteEdit('Remove the ignored setting from the site file.'),
  );
}

/** Rejects `subnetManager` and VXLAN mode, which do not work with any CNI plugin except flannel. */
function checkFlannelOnlySettings(
  cni: string,
  subnetManager: SiteDocument['subnetManager'],
  bigips: SiteDocument['bigips'] = [],
): FileFinding[] {
  const findings: FileFinding[] = [];
  if (subnetManager !== undefined) {
    const message = `subnetManager applies only to flannel, but cni is ${cni}.`;
    findings.push(
      fileError('wrong-value', '/subnetManager', message, 'Remove either subnetManager or cni.'),
    );
  }

  // The document may violate the schema, so the types cannot be trusted here.
  if (!Array.isArray(bigips)) return findings;
  for (const [index, bigip] of bigips.entries()) {
    if (typeof bigip?.name !== 'string' || bigip.mode === 'static-routes') continue;
    const message = `${bigip.name} uses mode vxlan, which requires flannel. Nodes that run ${cni} would not send traffic to its tunnel.`;
    findings.push(
      fileError('wrong-value', `/bigips/${index}`, message, suggestStaticRoutesEdit([bigip])),
    );
  }
  return findings;
}
