import {
  describeFullRange,
  listFullRanges,
  suggestMoreSubnets,
} from '../../../core/leases/free-subnets.ts';
import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';
import { stripRouteDomainAndMask } from '../../../core/model/bigip/addresses.ts';
import { isCisRoute, isFloating } from '../../../core/model/bigip/objects.ts';
import { managesNetworkConfig, selectsCluster } from '../../../core/site/site.ts';
import { formatUrlHost } from '../../../util/net/address.ts';
import type { Answers, InitFacts } from './answers.ts';
import { listPodRoutesViaNodes } from './existing/existing-path.ts';
import { findUnmanageableTunnelWarning } from './existing/existing-tunnels.ts';
import { listNodeLeases } from './node-addresses.ts';
import type { InitOptions } from './options.ts';
import { describePodCidrConflict } from './pod-cidr-conflict.ts';
import { isVxlanPortUnknown } from './questions/questions.ts';
import { parseDraftNetworkConfig, type SiteDraft } from './site-draft.ts';
import { listUnusedOptionWarnings } from './unused-options.ts';

const UNMANAGED_ANNOTATIONS_WARNING =
  "Node annotations for CIS are not managed, because the site file has no kubeconfig. CIS reaches no pod until the Nodes are annotated. When a node's VTEP MAC changes, such as after a reboot, the BIG-IP can no longer reach that node's pods. Pass --kubeconfig or set kubernetes.kubeconfig in the site file. If the cluster has no CIS, pass --without-cis.";

const ASSUMED_PORT_WARNING =
  "Assuming that flannel uses VXLAN port 8472, because its ConfigMap could not be read. The tunnel carries no traffic if the port differs (Talos uses 4789). Check Backend.Port in flannel's net-conf.json, then pass --port or set network.Backend.Port in the site file.";

const UNMANAGED_RANGE_WARNING = advise`etcd.manageConfig is false, so ${citeCommand('apply')} will not write the new allocation range to etcd. The BIG-IP gets no lease while the range in etcd includes its subnet. Change SubnetMin or SubnetMax in etcd, or set etcd.manageConfig: true in the site file.`;

/** Lists warnings about a new site file that is valid, but may not do what the user expects. */
export function listNewSiteWarnings(
  draft: SiteDraft,
  answers: Answers,
  facts: InitFacts,
  flags: InitOptions,
): readonly Advice[] {
  const tunnelBigips = draft.bigips.filter(({ mode }) => mode !== 'static-routes');
  const needsAnnotations = facts.cluster === null && tunnelBigips.some(({ cis }) => cis !== false);
  const hasKubeconfig = selectsCluster(draft.annotatedCluster);
  const isPortAssumed =
    tunnelBigips.length > 0 && isVxlanPortUnknown(facts) && !answers.get('port');
  const isRangeChanged =
    facts.existing !== undefined &&
    JSON.stringify(draft.network) !== JSON.stringify(facts.existing.network);

  return [
    ...listUnusedOptionWarnings(draft, facts, flags),
    ...(needsAnnotations && !hasKubeconfig ? [UNMANAGED_ANNOTATIONS_WARNING] : []),
    ...(isPortAssumed ? [ASSUMED_PORT_WARNING] : []),
    ...(isRangeChanged && !managesNetworkConfig(draft) ? [UNMANAGED_RANGE_WARNING] : []),
    ...tunnelBigips.flatMap((bigip) => describePodCidrConflict(bigip, facts) ?? []),
    ...listFullRangeWarnings(draft, facts),
    ...listCisRouteWarnings(draft, facts),
    ...listFloatingUrlWarnings(draft, facts),
    ...listUnmanageableTunnelWarnings(draft, answers, facts),
  ];
}

/** Covers the BIG-IPs that were imported from a lease. For the others, the prompt for the mode shows the warning. */
function listUnmanageableTunnelWarnings(
  { bigips }: SiteDraft,
  answers: Answers,
  facts: InitFacts,
): readonly string[] {
  return bigips.flatMap((_, index) => {
    const isNew = index >= (facts.existing?.bigips.length ?? 0);
    const isImported = isNew && !answers.has(`bigips.${index}.mode`);
    return isImported ? (findUnmanageableTunnelWarning(index, answers, facts) ?? []) : [];
  });
}

function listFullRangeWarnings(draft: SiteDraft, { etcdState }: InitFacts): readonly string[] {
  const config = parseDraftNetworkConfig(draft);
  if (etcdState === null || config === null) return [];
  const { leases } = etcdState;
  return listFullRanges(leases, config).map(
    (range) => `${describeFullRange(range)} ${suggestMoreSubnets(range, leases)}`,
  );
}

/** Warns about each management URL that is a floating self IP of an HA pair. Host names are not resolved. */
function listFloatingUrlWarnings({ bigips }: SiteDraft, facts: InitFacts): readonly string[] {
  return bigips.flatMap(({ name, management }) => {
    const url = management?.url ?? '';
    const device = facts.bigipsByUrl.get(url)?.device;
    if (!device || device.peers.length === 0) return [];

    const floatingHosts = device.selfIps
      .filter(isFloating)
      .map(({ address }) => formatUrlHost(stripRouteDomainAndMask(address)));
    if (!floatingHosts.includes(new URL(url).hostname)) return [];
    return `The URL of ${name}, ${url}, is a floating self IP. After a failover, flannel-bigip would change the HA peer instead of ${device.hostname}. Declare each unit with its own management address in management.url.`;
  });
}

/** Returns a warning if CIS already maintains the routes to the nodes, because `apply` would take those routes over. */
function listCisRouteWarnings({ bigips }: SiteDraft, facts: InitFacts): readonly Advice[] {
  const names = bigips.flatMap(({ name, mode, management }) => {
    const device = facts.bigipsByUrl.get(management?.url ?? '')?.device;
    if (mode !== 'static-routes' || !device) return [];
    return listPodRoutesViaNodes(device, listNodeLeases(facts)).some(isCisRoute) ? [name] : [];
  });
  if (names.length === 0) return [];

  return [
    advise`CIS already maintains the routes to this cluster's pods on ${names.join(', ')}. If you run ${citeCommand('apply')}, it takes these routes over, and ${citeCommand('watch')} must then run so that new nodes get routes. To leave the routes to CIS, run only ${citeCommand('doctor')}.`,
  ];
}
