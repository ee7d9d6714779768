import { stripRouteDomainAndMask } from '../../../../../core/model/bigip/addresses.ts';
import { createSourceAddressLookup } from '../../../../../core/plan/bigip/takeovers.ts';
import { resolveDeviceNames } from '../../../../../core/site/route-domain.ts';
import { findCniTunnel } from '../../../../../core/traffic/paths/untested-paths.ts';
import type { Traffic } from '../../../../../core/traffic/traffic.ts';
import { parseAddress } from '../../../../../util/net/address.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import { selectVirtualServersOfMembers } from './snat.ts';

/**
 * Describes the self IPs and SNAT pool addresses that pods see as the source of the BIG-IP's traffic, with a NetworkPolicy rule that allows them.
 *
 * @param vlans the VLANs through which the BIG-IP reaches the nodes
 */
export function describeSourceAddresses(traffic: Traffic, vlans: readonly string[]): string {
  const cniTunnel = findCniTunnel(traffic.paths, traffic);
  const sourceVlans = cniTunnel === null ? vlans : [cniTunnel];
  const directSources = traffic.device.selfIps
    .filter(({ vlan }) => sourceVlans.includes(vlan))
    .map(({ address }) => stripRouteDomainAndMask(address));
  const otherSources = listWiderRouteSources(traffic).filter(
    (address) => !directSources.includes(address),
  );

  const { snatAddresses, virtualsWithoutSnat } = findClientSources(traffic);

  const ipBlocks = [...new Set([...otherSources, ...directSources, ...snatAddresses])]
    .map((address) => `{ ipBlock: { cidr: "${address}/${address.includes(':') ? 128 : 32}" } }`)
    .join(', ');
  const directText = directSources.join(' and ');
  const sources =
    otherSources.length === 0
      ? directText
      : `${otherSources.join(' and ')} while the BIG-IP uses an existing, less specific route. With per-node routes, the source is ${directText}`;
  const snatNote =
    snatAddresses.length > 0
      ? ` Virtual servers with a SNAT pool use ${truncatedList(snatAddresses)}.`
      : '';
  const clientNote =
    virtualsWithoutSnat.length > 0
      ? `. Also allow the clients of these virtual servers, which have no SNAT: ${truncatedList(virtualsWithoutSnat)}`
      : '';
  // An empty `from` list would admit every source.
  if (ipBlocks === '')
    return 'no self IP faces the nodes, so the source address that pods see is unknown';
  return `pods see traffic from ${sources}.${snatNote} To allow it in a NetworkPolicy, use \`from: [${ipBlocks}]\`${clientNote}`;
}

/** Finds the sources of client traffic for this cluster's virtual servers that do not use SNAT automap. */
function findClientSources({ device, clusterMembers }: Traffic): {
  readonly snatAddresses: readonly string[];
  readonly virtualsWithoutSnat: readonly string[];
} {
  const { otherVirtuals, snatPools } = device;
  const virtuals = selectVirtualServersOfMembers(otherVirtuals ?? [], clusterMembers, device);
  const usedPaths = new Set(virtuals.map(({ snatPool }) => snatPool));

  // An old support bundle does not say which virtual server uses a SNAT pool, so every SNAT pool counts.
  const usedPools = snatPools.filter(
    ({ path }) => otherVirtuals === undefined || usedPaths.has(path),
  );
  const addresses = usedPools.flatMap((pool) => pool.addresses.map(stripRouteDomainAndMask));
  return {
    snatAddresses: [...new Set(addresses)].filter((address) => parseAddress(address) !== null),
    virtualsWithoutSnat: virtuals
      .filter(({ snatPool }) => snatPool === null)
      .map(({ path }) => path),
  };
}

/** Lists the self IPs that the BIG-IP uses as the source when it reaches pods through a less specific route, such as the default route. */
function listWiderRouteSources({ bigip, device, paths }: Traffic): readonly string[] {
  const listSources = createSourceAddressLookup(device, resolveDeviceNames(bigip).routeDomain);
  const sources = paths.flatMap(({ widerRoute, subnet }) =>
    widerRoute ? listSources({ kind: 'route', object: widerRoute }, subnet.family) : [],
  );
  return [...new Set(sources)];
}
