/** flannel, including Canal. Its leases and network config are handled in `src/core/flannel/`. */
import { FLANNEL_ANNOTATION_PREFIX } from '../flannel/annotations.ts';
import type { CniDriver } from './driver.ts';

export const flannel: CniDriver = {
  resolveNode: (node) => node,
  // This is not true of flannel on etcd, which allocates subnets itself. `usesPodCidr` in leases/leases.ts handles that case.
  usesNodePodCidr: true,

  conditionReason: /^FlannelIs/i,
  hasAnnotated: (annotations) =>
    Object.keys(annotations).some((key) => key.startsWith(FLANNEL_ANNOTATION_PREFIX)),
  detectionSummary: 'The CNI plugin is flannel, which stores its leases in Kubernetes',
};
