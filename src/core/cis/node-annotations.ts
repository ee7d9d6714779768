/** Tells whether Container Ingress Services (CIS) can write the ARP entries for a Node's pods from the Node's annotations. */

import { oncePerObject } from '../../util/once-per-object.ts';
import {
  BACKEND_DATA,
  PUBLIC_IP,
  parseVtepMacAsJson,
  parseVtepMacByQuotes,
  readMacLikeCis,
} from '../flannel/annotations.ts';
import type { KubeNode } from '../model/kube-node.ts';

/** CIS needs a MAC in `backend-data`, and any value in `public-ip` (`vxlanMgr.go`). */
export const isAnnotatedForCis = oncePerObject(({ annotations }: KubeNode): boolean => {
  return Boolean(readMacLikeCis(annotations)) && annotations[PUBLIC_IP] !== undefined;
});

/** Returns whether a release that splits `backend-data` at its quotes would take another value for the Node's MAC. */
export function isMacMisreadByOldCis({ annotations }: KubeNode): boolean {
  const backendData = annotations[BACKEND_DATA] ?? '';
  const mac = parseVtepMacAsJson(backendData);
  return mac !== null && parseVtepMacByQuotes(backendData) !== mac;
}
