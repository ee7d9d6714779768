import { formatPointerSegment, type SourceNode } from '../../../util/syntax/ast.ts';
import { decodeConfig } from '../../flannel/config-fields.ts';
import { foldKey } from '../../flannel/go-decode.ts';
import { type FileFinding, fileWarning } from '../../model/finding.ts';

/**
 * The flannel settings that have no effect with `--kube-subnet-mgr`. `flag` is the kube-controller-manager flag to use instead.
 * `kubernetesDefault` is the default of that flag; a setting with this value gets no warning.
 */
const ALLOCATION_SETTINGS = [
  { field: 'SubnetMin', flag: '--cluster-cidr' },
  { field: 'SubnetMax', flag: '--cluster-cidr' },
  { field: 'SubnetLen', flag: '--node-cidr-mask-size', kubernetesDefault: 24n },
  { field: 'IPv6SubnetMin', flag: '--cluster-cidr' },
  { field: 'IPv6SubnetMax', flag: '--cluster-cidr' },
  { field: 'IPv6SubnetLen', flag: '--node-cidr-mask-size-ipv6', kubernetesDefault: 64n },
] as const;

/** Warns about allocation settings in the network config of a flannel that runs with `--kube-subnet-mgr`. */
export function checkUnusedAllocationKeys(root: SourceNode): FileFinding[] {
  const decoded = decodeConfig(root);
  if (decoded === null) return [];

  return ALLOCATION_SETTINGS.flatMap((setting) => {
    const assignment = decoded[setting.field].at(-1);
    // Skip a setting that is null or 0, which flannel treats as unset, or that is invalid, which another rule reports.
    if (assignment?.value === undefined || assignment.value === 0n) return [];
    if ('kubernetesDefault' in setting && assignment.value === setting.kubernetesDefault) return [];

    const { key } = assignment.entry;
    const message = `${key} does not affect the nodes' subnets. With --kube-subnet-mgr, flannel uses the podCIDR that Kubernetes allocates to each Node.`;
    const fix = `Remove ${key}. To control the subnets of new Nodes, set ${setting.flag} on kube-controller-manager.`;
    return [fileWarning('key-unread', formatPointerSegment(key), message, fix)];
  });
}

/** Returns whether a finding warns that `SubnetMin`, `SubnetMax` or `SubnetLen` has no effect with `--kube-subnet-mgr`. */
export function isUnusedAllocationKeyWarning({ rule, path }: FileFinding): boolean {
  const key = foldKey(path.slice(1));
  return rule === 'key-unread' && ALLOCATION_SETTINGS.some(({ field }) => foldKey(field) === key);
}
