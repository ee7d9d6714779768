import type { NetworkConfig } from '../../flannel/network-config.ts';
import { type FileFinding, fileError } from '../../model/finding.ts';
import type { LocatedTunnelBigip } from '../site.ts';
import { suggestStaticRoutesEdit } from '../snippets.ts';

/** Matches a valid name for a Kubernetes Node (RFC 1123). */
const NODE_NAME = /^(?=.{1,63}$)[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/;

/**
 * Checks that each BIG-IP in VXLAN mode can be represented by a Node object, which is required if
 * flannel stores its leases in Kubernetes.
 */
export function checkBigipsCanBeNodes(
  bigips: readonly LocatedTunnelBigip[],
  { ipv6 }: NetworkConfig,
): FileFinding[] {
  return bigips.flatMap(({ bigip: { name, entry }, path }) => {
    const findings: FileFinding[] = [];
    if (!NODE_NAME.test(name)) {
      const message = `${name} is not a valid Kubernetes Node name. Each BIG-IP in VXLAN mode is represented by a Node with its name.`;
      const fix = 'Use only lower-case letters, digits, dots and hyphens.';
      findings.push(fileError('wrong-value', `${path}/name`, message, fix));
    }
    if (ipv6 !== null) {
      const message = `${name} cannot use VXLAN mode, because the pod network is dual-stack. When flannel stores its leases in Kubernetes, VXLAN mode supports only IPv4 pod networks.`;
      const fix = suggestStaticRoutesEdit([entry], true);
      findings.push(fileError('family-mismatch', `${path}/mode`, message, fix));
    }
    return findings;
  });
}
