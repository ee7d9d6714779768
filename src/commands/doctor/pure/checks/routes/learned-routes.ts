// A BIG-IP does not list its learned routes, so pods that a network policy isolates look like pods without a route.

import { joinAdvice } from '../../../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../../../core/model/bigip/addresses.ts';
import type { SubnetPath } from '../../../../../core/traffic/paths/paths.ts';
import { describePolicyCauses } from '../../causes/silence-advice.ts';
import { describeSilentPod } from '../../causes/silent-targets.ts';
import type { ProblemDetails } from '../../findings.ts';
import { adviseOnDynamicRouting } from '../../paths/owner-fixes.ts';
import type { PathAnalysis } from '../../paths/path-analysis.ts';
import { formatPathDestinations, listPathNodes } from '../../paths/pod-paths.ts';

/** Gives both readings for silent pods on a BIG-IP that seems to learn its routes. Returns null for any other missing paths. */
export function describeLearnedRoutes(
  lostPaths: readonly SubnetPath[],
  { bigip, owner, paths, traffic }: PathAnalysis,
): ProblemDetails | null {
  const silentPaths = lostPaths.filter(
    ({ evidence }) => evidence.monitor === 'down' || evidence.unansweredPing !== null,
  );
  if (bigip.mode !== 'static-routes' || owner === 'flannel-bigip' || owner === 'cis') return null;
  if (silentPaths.length === 0 || !lostPaths.every(({ mayBeLearned }) => mayBeLearned)) return null;

  const targets = silentPaths.flatMap(({ node, members }) =>
    members.map(({ address }) =>
      describeSilentPod(stripRouteDomainAndMask(address), node, traffic),
    ),
  );
  const mayUseRouter = paths.some(({ widerRoute }) => widerRoute);
  return {
    message: `${bigip.name} cannot reach the pods on ${formatPathDestinations(lostPaths)}. It reaches pods on other nodes without a static route to their subnets, so ${mayUseRouter ? 'the BIG-IP or its router' : 'it'} probably learns the routes. Either a route has not been learned, or the routes exist and a network policy or a firewall drops the packets.`,
    subjects: [bigip.name],
    impact: [{ what: 'missing-paths', nodes: listPathNodes(lostPaths) }],
    advice: joinAdvice(
      [
        ...describePolicyCauses({ traffic, targets, servingPool: undefined }),
        ...(mayUseRouter ? ['Check that the router has a route to these subnets.'] : []),
        adviseOnDynamicRouting(bigip),
      ],
      '\n',
    ),
  };
}
