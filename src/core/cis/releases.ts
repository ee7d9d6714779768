/**
 * Describes how releases of Container Ingress Services (CIS) differ. The facts come from the CIS source code. See
 * docs/reference/vxlan.md.
 */

type Version = readonly [major: number, minor: number, patch: number];

/** Ignores a fourth number, as in 2.20.4.1. */
function parseCisVersion(text: string): Version | null {
  const match = /^v?(\d+)\.(\d+)(?:\.(\d+)(?:\.\d+)?)?$/.exec(text);
  return match && [Number(match[1]), Number(match[2]), Number(match[3] ?? 0)];
}

interface CisBehavior {
  /** CIS finds the MAC in `backend-data` by splitting at quotes instead of parsing JSON (up to 1.14.0, and 2.0.0 to 2.2.1). */
  readonly parsesMacByQuotes: boolean;
  /** CIS can change the MAC of an existing ARP entry (1.14.1, 1.14.2, and since 2.3.0). */
  readonly modifiesArpEntries: boolean;
  /** CIS ignores Nodes that have a NoExecute taint (1.9.1 to 2.14.0). */
  readonly ignoresTaintedNodes: boolean;
  /** CIS ignores Nodes that are not Ready (since 2.15.0). */
  readonly ignoresUnreadyNodes: boolean;
  /** With `--agent=cccl`, CIS writes nothing until it has computed a tunnel's FDB records (since 2.13.1). */
  readonly waitsForTunnel: boolean;
  /** Restarting CIS does not interrupt traffic (since 2.13.1). Earlier releases can delete their ARP entries at startup. */
  readonly restartsWithoutOutage: boolean;
  /** CIS sends its ARP entries only after AS3 has accepted a declaration (2.0.0 to 2.6.1). */
  readonly needsAcceptedDeclaration: boolean;
  /** CIS lists the Nodes at an interval, instead of watching them (up to 2.11.0). */
  readonly pollsNodes: boolean;
  /** CIS reads `ingressClassName` and IngressClasses (since 2.5.0). */
  readonly readsIngressClasses: boolean;
  /** An Ingress without a class always needs a default IngressClass (since 2.13.1). Earlier releases accept it through the v1beta1 API. */
  readonly needsIngressClass: boolean;
  /** CIS ignores a Service with another `loadBalancerClass` (since 2.18.0). */
  readonly readsLoadBalancerClass: boolean;
  /** `bigipRouteDomain` also applies in cluster mode with static routes (since 2.20.4). */
  readonly setsRouteDomainWithRoutes: boolean;
}

/** Returns the version-dependent behaviour of a CIS release, or null if the version is unknown or not a release number. */
export function getCisBehavior(version: string | null): CisBehavior | null {
  const release = parseCisVersion(version ?? '');
  if (release === null) return null;

  const isBefore = (...other: Version) => {
    const firstDifference = release.findIndex((part, index) => part !== other[index]);
    return firstDifference >= 0 && (release[firstDifference] ?? 0) < (other[firstDifference] ?? 0);
  };
  return {
    parsesMacByQuotes: isBefore(1, 14, 1) || (release[0] === 2 && isBefore(2, 2, 2)),
    modifiesArpEntries: release[0] === 1 ? !isBefore(1, 14, 1) : !isBefore(2, 3, 0),
    ignoresTaintedNodes: !isBefore(1, 9, 1) && isBefore(2, 15, 0),
    ignoresUnreadyNodes: !isBefore(2, 15, 0),
    waitsForTunnel: !isBefore(2, 13, 1),
    restartsWithoutOutage: !isBefore(2, 13, 1),
    needsAcceptedDeclaration: release[0] === 2 && isBefore(2, 7, 0),
    pollsNodes: isBefore(2, 11, 1),
    readsIngressClasses: !isBefore(2, 5, 0),
    needsIngressClass: !isBefore(2, 13, 1),
    readsLoadBalancerClass: !isBefore(2, 18, 0),
    setsRouteDomainWithRoutes: !isBefore(2, 20, 4),
  };
}
