/** Words the message and the advice for members whose counters grow in one direction only. */

import {
  parseRouteDomain,
  stripRouteDomainAndMask,
} from '../../../../../core/model/bigip/addresses.ts';
import { isFloating } from '../../../../../core/model/bigip/objects.ts';
import { createSourceAddressLookup } from '../../../../../core/plan/bigip/takeovers.ts';
import type { Application } from '../../../../../core/traffic/applications.ts';
import { provesPort } from '../../../../../core/traffic/member-state.ts';
import { usesSnat } from '../../../../../core/traffic/pools/pool-usage.ts';
import type { Member, Pool } from '../../../../../core/traffic/pools/pools.ts';
import { getResolver } from '../../../../../core/traffic/routing/resolver.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { CheckDetails } from '../../findings.ts';
import { listDistinctNodes } from '../../report/application-wording.ts';
import { formatPoolsOfMembers } from './pool-members.ts';

export function describeUnansweredClients(
  applications: readonly Application[],
  members: readonly Member[],
  traffic: Traffic,
  adviseOnOutdated: () => string,
): Required<Pick<CheckDetails, 'message' | 'advice'>> {
  const addresses = truncatedList([...new Set(members.map(({ address }) => address))]);
  const symptom = `${traffic.bigip.name} sends client packets to ${addresses} in ${formatPoolsOfMembers(members)}, but gets none back.`;

  const onLostNodes = members.filter(
    ({ node }) => traffic.cluster.isNodeReady(node ?? '') === false,
  );
  if (onLostNodes.length > 0) {
    return {
      message: `${symptom} These nodes are NotReady: ${truncatedList(listDistinctNodes(onLostNodes, traffic))}.`,
      advice:
        'Restore the nodes, or remove their members from the pool. A health monitor would make the BIG-IP skip such members.',
    };
  }

  if (members.every(({ endpoint }) => endpoint === 'not-ready')) {
    return {
      message: `${symptom} Their pods are not ready.`,
      advice: adviseOnOutdated(),
    };
  }

  const pools = applications.map(({ pool }) => pool);
  const isLossProven = applications.some(({ loss }) => loss !== null);
  const caution = isLossProven ? '' : 'Change nothing unless requests fail. ';
  if (pools.some((pool) => usesSnat(pool, 'none'))) {
    return {
      message: `${symptom} The virtual server has no SNAT, so the nodes must route the replies through the BIG-IP.`,
      advice: `${caution}Enable SNAT automap on the virtual server, or in the CIS resource that declares it. To keep the client addresses, make the nodes route them through the BIG-IP.`,
    };
  }

  const source = describeSource(pools, members, traffic);
  const monitorNote = members.every(provesPort) ? ' The monitors of these members are up.' : '';
  return {
    message: `${symptom}${monitorNote} The packets come from ${source}.`,
    advice: `${caution}A network policy or a firewall on ${truncatedList(listDistinctNodes(members, traffic))} may drop the packets. Allow their source address there, and check that the nodes route it back to the BIG-IP.`,
  };
}

/** SNAT automap prefers a floating self IP, while monitors and pings use the unit's own. */
function describeSource(
  pools: readonly Pool[],
  [member]: readonly Member[],
  { device }: Traffic,
): string {
  if (pools.some((pool) => usesSnat(pool, 'pool')))
    return 'a SNAT pool, whose addresses the monitors and pings do not test';

  const entry = member && getResolver(device).resolveAddress(member.address)?.entry;
  if (!entry || !pools.some((pool) => usesSnat(pool, 'automap')))
    return "the virtual server's SNAT address or the clients' own";

  const listSources = createSourceAddressLookup(device, parseRouteDomain(member.address));
  const sources = listSources(entry, member.address.includes(':') ? 6 : 4);
  const floatingSources = device.selfIps
    .filter(isFloating)
    .map(({ address }) => stripRouteDomainAndMask(address))
    .filter((address) => sources.includes(address));
  return floatingSources.length > 0
    ? `the floating self IP ${floatingSources.join(' or ')}, which the monitors and pings do not test`
    : `the self IP ${sources.join(' or ')}`.trimEnd();
}
