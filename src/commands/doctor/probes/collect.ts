import path from 'node:path';
import { effectiveVxlanPort } from '../../../core/flannel/compare-config.ts';
import { isPrefixUnused } from '../../../core/leases/etcd/other-prefixes.ts';
import { storesSubnetsInKubernetes } from '../../../core/leases/leases.ts';
import { treatPodIpsAsNodeSubnets } from '../../../core/leases/pod-addresses.ts';
import type { Advice } from '../../../core/model/advice.ts';
import { usageError } from '../../../core/model/errors.ts';
import { NOT_REQUESTED } from '../../../core/model/reading.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import {
  isUnallocatedSubnet,
  resolveAllocatedSubnets,
} from '../../../core/site/allocated-subnet.ts';
import { type BigIp, type Site, vxlanBigips } from '../../../core/site/site.ts';
import { findMissingAccess } from '../../../engine/missing-access.ts';
import {
  addClusterChecks,
  EXCLUDED_PROVIDER,
  getKubernetesProvider,
  getRequiredProvider,
  NO_PROVIDERS,
  openForReading,
  type ProviderAccess,
  type ProviderSet,
  withProviders,
} from '../../../engine/providers.ts';
import { readLeftoverUnit } from '../../../providers/host/processes.ts';
import { HostProvider } from '../../../providers/host/provider.ts';
import type { TraceTarget } from '../../../providers/host/trace.ts';
import { addressToString } from '../../../util/net/address.ts';
import { isHealthy, type Observations } from '../pure/check.ts';
import {
  isProviderNeededForChecks,
  selectsCisChecks,
  selectsHostChecks,
  selectsOnlyEtcdAndNodes,
} from '../pure/check-selection.ts';
import { diagnoseDerivedSite } from '../pure/derived/diagnose-derived.ts';
import { diagnoseFromLeases } from '../pure/derived/diagnose-leases.ts';
import { addEtcdFlags, type Diagnosis, diagnose } from '../pure/diagnose.ts';
import { findAccessErrors } from '../pure/missing-access.ts';
import { hasLostRequestedPing } from '../pure/ping.ts';
import { describePassedRun, offerProbe, pointToBrokenApplication } from '../pure/probe-offer.ts';
import {
  areExpectedLeasesMissing,
  skipHostUnlessNode,
  skipHostWithUnknownOutput,
} from '../pure/scope.ts';
import { parseWebTarget } from '../pure/trace/web-target.ts';
import { readCisDeployments, readCisResources, readWebRoutes } from './cis.ts';
import type { ProbeContext } from './context.ts';
import { pingPodsFromBigips } from './ping-pods.ts';
import { diagnoseUntilHealthy } from './recheck.ts';
import { readNeededSchemes } from './server-schemes.ts';

interface DoctorFlags {
  /** The value of `--only`: a comma-separated list of systems (such as `etcd`), BIG-IP names and check ids. */
  readonly only?: string | undefined;
  readonly cisVersion?: string | undefined;
  readonly subnetFile?: string | undefined;
  /** True if this host is a flannel node. By default, that is inferred from `--only` and from the state of the host. */
  readonly onNode?: boolean | undefined;
  /** The support bundle to create. It stores the report, so the logs of CIS are then not read. */
  readonly archive?: string | undefined;
  readonly ignore?: readonly string[] | undefined;
  /** The argument of `doctor trace`. */
  readonly target?: string | undefined;
  /** The value of `doctor trace --address`. */
  readonly address?: string | undefined;
  readonly probe?: boolean | undefined;
}

interface ProbeOptions {
  /** Sets how long to repeat the checks while any of them fails, in milliseconds. */
  readonly limit?: number;
  /** Sets the length of the whole wait, if `limit` covers only its last part. */
  readonly totalWaitMs?: number;
  /** Replaces the default ping destinations, which are the BIG-IPs in VXLAN mode. The BIG-IPs also ping any pods in this list. */
  readonly targets?: readonly TraceTarget[];
  /** Sets the number of packets in each ping. */
  readonly count?: number;
}

/** Reads the site's systems, sends test pings, and runs the checks of `doctor`. With a time limit, it retries until no check fails. */
export async function diagnoseLive(
  flags: DoctorFlags,
  context: ProbeContext,
  { limit: timeLimitMs = 0, totalWaitMs, ...pingOptions }: ProbeOptions = {},
): Promise<Diagnosis<Advice>> {
  const { site, findings, derivation, runtime } = context;
  const isSelected = context.selectChecks(flags.only);
  const isNodeAccordingToUser =
    flags.onNode ?? selectsHostChecks(flags.only?.split(',') ?? [], site);
  if (isNodeAccordingToUser && site.cni !== 'flannel') {
    throw usageError(
      `The host checks support only flannel nodes, but site ${site.name} uses ${site.cni}.`,
    );
  }

  const cisVersion = flags.cisVersion ?? site.kubernetes.cisVersion ?? null;
  const derivesSiteFromLeases =
    !context.hasSiteFile && !derivation && selectsOnlyEtcdAndNodes(flags.only);
  // Only the Nodes tell a node's reservation from a BIG-IP's lease, so `--only etcd` reads them too if there is a kubeconfig.
  const isRead = derivesSiteFromLeases ? context.selectChecks('etcd,nodes') : isSelected;
  const fullAccess = await openDoctorProviders(context, isRead, flags, pingOptions);
  // A silent API server or a login plugin must not delay a ping that succeeds. A derived site has read the Nodes already.
  const areNodesDeferred = !derivation && areNodesOnlyForAdvice(fullAccess);
  const access = areNodesDeferred ? { ...fullAccess, nodes: EXCLUDED_PROVIDER } : fullAccess;
  const checksCis = selectsCisChecks(isSelected);
  const checksPodAddresses = isSelected('nodes') || isSelected('nodes-lease');
  const trace =
    flags.target === undefined ? null : { target: flags.target.trim(), address: flags.address };
  const needsWebRoutes = trace
    ? parseWebTarget(trace.target) !== null
    : flags.archive !== undefined;
  const requestedPodIPs = pingOptions.targets
    ?.filter(({ publicIP }) => publicIP === null)
    .map(({ selfIP }) => selfIP);

  // `doctor ping`, `trace` and `bundle` work with whatever they can read.
  const isSubcommand = Boolean(pingOptions.targets || trace || flags.archive !== undefined);
  const missingAccess = isSubcommand ? new Map() : findMissingAccess(access);
  const request = {
    hasOnlyFlag: flags.only !== undefined,
    hasBigipFlag: derivation !== undefined,
    isSelected,
  };

  const observe = async (providers: ProviderSet): Promise<Observations> => {
    const withSlices = await addServicesAndSlices(providers, await providers.read(), checksCis);
    const state = checksPodAddresses ? await addPods(providers, withSlices) : withSlices;
    const placedState = derivation?.unroutable ? treatPodIpsAsNodeSubnets(state) : state;
    const kubeContext = getKubernetesProvider(providers.access)?.context;
    const scopedState = skipHostUnlessNode(placedState, site, isNodeAccordingToUser);
    const observed = {
      // `doctor ping` needs the error, because it has to fail without the host.
      ...(pingOptions.targets ? scopedState : skipHostWithUnknownOutput(scopedState)),
      ...(kubeContext ? { kubeContext } : {}),
      ...(await observeLeftoverUnit(state)),
      webRoutes: needsWebRoutes ? await readWebRoutes(providers, state) : NOT_REQUESTED,
    };

    // The resources also show who owns a pool. `doctor ping`, which passes its own targets, does not check pools.
    const needsResources = checksCis || (hasReadBigip(observed) && !pingOptions.targets);
    const cisDeployments = await readCisDeployments(providers, observed);
    const cisResources = needsResources
      ? await readCisResources(providers, observed, cisDeployments)
      : undefined;

    const readings = { site, observed, cisDeployments, cisResources, ignoredNames: flags.ignore };
    const pingOutcome = await pingPodsFromBigips(providers, readings, requestedPodIPs, trace);
    const isOnNode = scopedState.host.state !== 'skipped';
    return {
      ...readings,
      ...pingOutcome,
      accessErrors: findAccessErrors(missingAccess, observed, { ...request, isOnNode }),
      requestedPodIPs,
      findings,
      cisVersion,
      kubectlTarget: runtime.kubectl?.getTarget(),
      isWatchPaused: context.isWatchPaused(),
      takenAt: runtime.clock.now().toISOString(),
    };
  };

  const observeWithDeferredNodes = async (providers: ProviderSet): Promise<Observations> => {
    const observations = await observe(providers);
    if (!areNodesDeferred || !hasLostRequestedPing(observations)) return observations;
    const clusterAccess = addClusterChecks({ ...NO_PROVIDERS, nodes: fullAccess.nodes }, site);
    return withProviders(clusterAccess, runtime, (cluster) =>
      addCluster(observations, cluster, providers.access),
    );
  };

  const extent = { kind: context.hasSiteFile ? 'site' : 'host' } as const;
  const runChecks = (observations: Observations): Diagnosis<Advice> => {
    if (derivation) return diagnoseDerivedSite(observations, derivation, isSelected);
    if (derivesSiteFromLeases) return diagnoseFromLeases(observations, isSelected);
    const diagnosis = diagnose(observations, { extent, isSelected });
    if (!isHealthy(diagnosis.checks)) return diagnosis;
    const probeOffer = offerProbe(diagnosis);
    const nextStep =
      pointToBrokenApplication(diagnosis) ?? (probeOffer && describePassedRun(probeOffer));
    return nextStep ? { ...diagnosis, nextStep } : diagnosis;
  };
  return withProviders(access, runtime, async (providers) => {
    const diagnosis = await diagnoseUntilHealthy(providers, {
      observe: () => observeWithDeferredNodes(providers),
      runChecks: (observations) => addEtcdFlags(runChecks(observations), context.etcdFlags ?? {}),
      timeLimitMs,
      totalWaitMs,
      mayReadCisLogs: checksCis && flags.archive === undefined,
    });
    if (!flags.probe || trace === null) return diagnosis;
    const serverSchemes = await readNeededSchemes(providers, diagnosis, trace);
    return { ...diagnosis, serverSchemes };
  });
}

function areNodesOnlyForAdvice({ nodes }: ProviderAccess): boolean {
  return !('skipped' in nodes) && nodes.role !== 'look' && nodes.isOnlyForAdvice === true;
}

/** Reads the Nodes, the endpoints and the CIS Deployments, and adds them to observations that were made without Kubernetes. */
async function addCluster(
  earlier: Observations,
  providers: ProviderSet,
  earlierAccess: ProviderAccess,
): Promise<Observations> {
  const { etcd, bigips, host } = earlier.observed;
  const clusterState = await providers.read();
  const state = await providers.markOutdatedLeases(
    { ...clusterState, etcd, bigips, host },
    earlierAccess.etcd.provider,
  );
  const observed = await addServicesAndSlices(providers, state, false);
  return {
    ...earlier,
    observed,
    cisDeployments: await readCisDeployments(providers, observed),
    kubectlTarget: providers.runtime.kubectl?.getTarget(),
  };
}

function hasReadBigip({ bigips }: ObservedState): boolean {
  return bigips.values().some(({ state }) => state === 'read');
}

/** Adds the Services and EndpointSlices if they were not read along with the Nodes, as on a site with leases in etcd. */
async function addServicesAndSlices(
  providers: ProviderSet,
  observed: ObservedState,
  checksCis: boolean,
): Promise<ObservedState> {
  const kubernetes = getRequiredProvider(providers.access.nodes);
  const areSlicesRequested = observed.serviceSlices.state !== 'not-requested';
  if (areSlicesRequested || observed.nodes.state !== 'read' || kubernetes === null) return observed;
  if (kubernetes.isFile) return { ...observed, ...(await kubernetes.readExportedSlices()) };

  const hasPoolsToCompare = hasReadBigip(observed);
  if (!hasPoolsToCompare && !checksCis) return observed;
  const read = hasPoolsToCompare
    ? kubernetes.readServiceSlices(observed.nodes.value)
    : kubernetes.readServices();
  return { ...observed, ...(await providers.waitWithProgress(kubernetes, read)) };
}

/** Adds the pods of Services if no other check has needed them, as with leases in etcd and no BIG-IP. A failed read adds nothing. */
async function addPods(providers: ProviderSet, observed: ObservedState): Promise<ObservedState> {
  const { nodes, serviceSlices } = observed;
  const kubernetes = getKubernetesProvider(providers.access);
  if (serviceSlices.state !== 'not-requested' || nodes.state !== 'read' || !kubernetes)
    return observed;

  const read = kubernetes.readEndpointSlices(nodes.value);
  const { pods, duplicateIpPods = [] } = await providers.waitWithProgress(kubernetes, read);
  return pods ? { ...observed, pods, duplicateIpPods } : observed;
}

/**
 * Returns the site with the subnets that Kubernetes has allocated to its BIG-IPs, so that their self
 * IPs are known and can be pinged. BIG-IPs that have no subnet yet are omitted.
 */
export async function resolveBigipSubnets({ site, readNodes }: ProbeContext): Promise<Site> {
  const hasNoSubnet = (bigip: BigIp) =>
    bigip.mode === 'vxlan' && isUnallocatedSubnet(bigip.ipv4.subnet);
  if (!site.bigips.some(hasNoSubnet)) return site;

  const resolvedSite = resolveAllocatedSubnets(site, await readNodes());
  return { ...resolvedSite, bigips: resolvedSite.bigips.filter((bigip) => !hasNoSubnet(bigip)) };
}

export async function openDoctorProviders(
  context: ProbeContext,
  isSelected: ProviderFilter,
  flags: DoctorFlags,
  pingOptions: Pick<ProbeOptions, 'targets' | 'count'>,
): Promise<ProviderAccess> {
  // The default ping targets are the BIG-IPs' self IPs, which depend on their subnets. A caller that passes targets has looked those up already.
  const site = pingOptions.targets ? context.site : await resolveBigipSubnets(context);
  const { config } = site.network;
  const traceOptions = {
    targets: vxlanBigips(site).flatMap(({ ipv4: { selfIP, publicIP } }) =>
      selfIP ? [{ selfIP: addressToString(selfIP), publicIP: addressToString(publicIP) }] : [],
    ),
    port: effectiveVxlanPort(config),
    vni: config.vxlan.vni,
    subnetLength: config.ipv4?.subnetLen ?? 0,
    ...pingOptions,
  };
  const subnetFile = flags.subnetFile && path.resolve(context.runtime.cwd, flags.subnetFile);
  const host = openForReading(new HostProvider(context.runtime.clock, traceOptions, subnetFile));

  const isNeeded = (providerName: string) => isProviderNeededForChecks(providerName, isSelected);
  const access = await context.openProviders(flags.only, isNeeded, {
    etcd: {
      readOtherStore: () => true,
      searchNetworks: (keys) =>
        isPrefixUnused(keys) || areExpectedLeasesMissing(keys, context.site),
      readTtls: false,
      isInspectOnly: true,
      apiIfEmpty: 'v3',
    },
    host: isNeeded('host') ? host : EXCLUDED_PROVIDER,
    pods: 'all',
    isMacOptional: true,
  });

  // With leases in etcd, `doctor ping` can send its pings without the Nodes.
  const needsNodes = pingOptions.targets === undefined || storesSubnetsInKubernetes(site);
  if (needsNodes || 'skipped' in access.nodes) return access;
  return { ...access, nodes: { ...access.nodes, isOnlyForAdvice: true } };
}

/** The checks of etcd and the Nodes also restart flanneld in their fixes, so the unit is read even if the host is not checked. */
async function observeLeftoverUnit({ etcd }: ObservedState) {
  const leftoverUnit = etcd.state === 'skipped' ? null : await readLeftoverUnit();
  return leftoverUnit ? { leftoverUnit } : {};
}
