/** A broken path is not a failure if no pool uses it. For example, NodePort pools need no route to pods. A waiver downgrades such failures. */

import type { RuleId } from '../model/finding.ts';
import { hasOnlyNodeMembers } from '../traffic/pools.ts';
import type { Traffic } from '../traffic/traffic.ts';
import { withFullStop } from '../util/wording.ts';
import type { CheckId, CheckReviser, Observations } from './check.ts';
import { reachesEveryNode } from './paths/pod-paths.ts';
import type { SiteTraffic } from './site-traffic.ts';

/** These checks matter only if traffic goes through the VXLAN tunnel. */
const TUNNEL_CHECKS: readonly CheckId[] = [
  'etcd-bigip-lease',
  'bigip-tunnel',
  'nodes-annotations',
  'bigip-fdb',
  'bigip-arp',
  'packets',
];

/** These checks matter only if pools send traffic to pod addresses. */
const POD_PATH_CHECKS: readonly CheckId[] = [
  ...TUNNEL_CHECKS,
  'bigip-self-ip',
  'nodes-lease',
  'bigip-routes',
  'bigip-way-back',
  'bigip-to-pods',
];

/**
 * A violation of these rules also breaks traffic between nodes, which NodePort Services need. It stays a failure even if no pool uses pod
 * addresses.
 */
export const RULES_BREAKING_NODE_PORTS: readonly RuleId[] = [
  'public-ip-shared',
  'vtep-mac-shared',
  'node-address-in-network',
];

interface Waiver {
  readonly ids: readonly CheckId[];
  /** Says why the checks do not matter, as a clause that follows "because". */
  readonly reason: string;
}

/**
 * Creates a function that turns a failed check into a warning if none of the affected BIG-IPs uses the broken path. Without a site file,
 * the user has not asked for that path, so the result is hidden instead.
 */
export function createUnusedPathDowngrader(
  observations: Observations,
  trafficByBigip: SiteTraffic,
): CheckReviser {
  const { site, isSiteDerived } = observations;
  const waiverByBigip = new Map(
    site.bigips.map(({ name }) => [name, findWaiverForUnusedPath(trafficByBigip.get(name))]),
  );

  return (check) => {
    const { id, status, subjects, message, rule } = check;
    if (id === 'nodes-lease' && rule && RULES_BREAKING_NODE_PORTS.includes(rule)) return check;

    const namedBigips = subjects.filter((name) => waiverByBigip.has(name));
    const bigipNames = namedBigips.length > 0 ? namedBigips : [...waiverByBigip.keys()];
    const waivers = bigipNames.map((name) => waiverByBigip.get(name));
    const [waiver] = waivers;
    if (!waiver || !waivers.every((candidate) => candidate?.ids.includes(id))) return check;

    if (isSiteDerived) {
      return {
        id,
        status: 'skip',
        subjects,
        message: `Not needed, because ${waiver.reason}`,
        isNotApplicable: true,
      };
    }
    if (check.outcome === 'fail') return { ...check, outcome: 'warn', traffic: undefined };
    if (status !== 'fail') return { ...check, traffic: undefined };
    const note = `No traffic is lost, because ${waiver.reason}.`;
    return {
      ...check,
      status: 'warn',
      message: `${withFullStop(message)} ${note}`,
      traffic: undefined,
    };
  };
}

function findWaiverForUnusedPath(traffic: Traffic | undefined): Waiver | null {
  if (traffic === undefined) return null;
  if (hasOnlyNodeMembers(traffic.clusterMembers)) {
    return { ids: POD_PATH_CHECKS, reason: 'the pools hold only node addresses' };
  }

  const bypassesTunnel =
    reachesEveryNode(traffic) && !traffic.paths.some(({ usesTunnel }) => usesTunnel);
  return traffic.bigip.mode === 'vxlan' && bypassesTunnel
    ? { ids: TUNNEL_CHECKS, reason: 'the pods are reached without the tunnel' }
    : null;
}
