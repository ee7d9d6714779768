import { AKS_LABEL } from '../../../../core/cluster/clouds.ts';
import { MANAGED_ANNOTATIONS } from '../../../../core/flannel/annotations.ts';
import { decodeSnapshot, type Snapshot } from '../../../../core/flannel/snapshot.ts';
import { isVirtualKubeletNode } from '../../../../core/leases/from-nodes.ts';
import { explainUnreadPools } from '../../../../core/model/bigip/restricted-access.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import type { CisResources } from '../../../../core/model/cis-resource.ts';
import { CliError } from '../../../../core/model/errors.ts';
import type { Finding } from '../../../../core/model/finding.ts';
import type { HostState } from '../../../../core/model/host.ts';
import type { TlsFault } from '../../../../core/model/key-store.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import type {
  ExternalGateways,
  IngressPolicies,
  Pod,
  ServiceSlice,
} from '../../../../core/model/pod.ts';
import {
  createDeniedReading,
  createFailedReading,
  createReading,
  explainFailedReading,
  getReadValue,
  isFromExport,
  listReadItems,
  NOT_REQUESTED,
  type Reading,
  type RequestedReading,
} from '../../../../core/model/reading.ts';
import type { KubeService } from '../../../../core/model/service.ts';
import {
  type BigipPingResults,
  type NetworkConfigLocation,
  NO_OPTIONAL_READINGS,
  type ObservedBigip,
  type ObservedState,
  type OptionalReadings,
  type ReadResult,
} from '../../../../core/model/state.ts';
import type { WebRoutes } from '../../../../core/model/web-route.ts';
import {
  HOSTNAME_LABEL,
  listCisNodeSelectors,
} from '../../../../core/plan/nodes/cis-node-selector.ts';
import { listSelectorKeys } from '../../../../core/site/label-selector.ts';
import { redactSecrets } from '../../../../util/redact.ts';
import type { CheckId, Observations } from '../check.ts';
import type { Derivation } from '../derived/derivation.ts';
import { stripLabelsForBundle } from './bundle-labels.ts';

export const BUNDLE_KIND = 'Readings';
export const BUNDLE_VERSION = 'flannel-bigip/v1';

/** The site file and observed state in a support bundle, as plain data. `doctor --from` runs its checks on this record. */
export interface SupportBundleRecord {
  readonly apiVersion: typeof BUNDLE_VERSION;
  readonly kind: typeof BUNDLE_KIND;
  /** Holds the text of the site file. */
  readonly site: string;
  /** Set if `doctor --bigip` ran without a site file. Bundles from flannel-bigip 0.5 and earlier omit this field. */
  readonly derivation?: Derivation;
  /** The time of the observations, in ISO 8601 format. */
  readonly takenAt: string;
  readonly cisVersion: string | null;
  readonly etcd: RecordedResult<{
    readonly keys: Snapshot;
    /**
     * etcd keeps separate data for its v2 and v3 APIs. This field holds flannel's keys from the API
     * that was not selected, or null if they were not read.
     */
    readonly other: Snapshot | null;
    /** Lists where etcd holds flannel network configs. Bundles from flannel-bigip 0.2 and earlier omit this field. */
    readonly networks?: readonly NetworkConfigLocation[];
    /** Bundles from flannel-bigip 0.16 and earlier omit this field. */
    readonly tlsFaults?: readonly TlsFault[] | undefined;
  }>;
  readonly bigips: readonly (readonly [name: string, RecordedResult<RecordedBigip>])[];
  readonly pings: readonly (readonly [name: string, pings: RecordedPings])[];
  readonly nodes: RecordedResult<readonly KubeNode[]>;
  /** Holds the pods of Services, or the reason why they were not read. Bundles from flannel-bigip 0.3 and earlier omit this field. */
  readonly pods?: readonly Pod[] | string;
  /** Lists the pods whose Node object does not exist. Bundles from flannel-bigip 0.5 and earlier omit this field. */
  readonly orphanedPods?: readonly Pod[];
  /** Lists the pods that share an IP in Docker's default network. Bundles from flannel-bigip 0.13.2 and earlier omit this field. */
  readonly duplicateIpPods?: readonly Pod[];
  /** Holds the EndpointSlices, or the reason why they were not read. Bundles from flannel-bigip 0.4 and earlier omit this field. */
  readonly serviceSlices?: readonly ServiceSlice[] | string;
  /** Holds the Services, or the reason why they were not read. Bundles from flannel-bigip 0.6 and earlier omit this field. */
  readonly services?: readonly KubeService[] | string;
  /** Present if the EndpointSlices come from `--node-list`. */
  readonly areSlicesFromExport?: true;
  readonly areServicesDenied?: true;
  /** Holds the resources that CIS may publish, if they were read. Bundles from flannel-bigip 0.7 and earlier omit this field. */
  readonly cisResources?: CisResources;
  /** Names the NetworkPolicies that restrict ingress, if they were read. Bundles from flannel-bigip 0.9 and earlier omit this field. */
  readonly ingressPolicies?: readonly IngressPolicies[] | string;
  /** Holds the Ingresses and HTTPRoutes, if the cluster was read. Bundles from flannel-bigip 0.9 and earlier omit this field. */
  readonly webRoutes?: WebRoutes | string;
  /** Holds the OVN-Kubernetes external gateways, or the reason why they were not read. */
  readonly waysOut?: ExternalGateways | string;
  /** Holds the network config from flannel's ConfigMap, if it was read. Bundles from flannel-bigip 0.4 and earlier omit this field. */
  readonly flannelConfig?: string;
  /** Names the kubeconfig's context. Bundles from flannel-bigip 0.6 and earlier omit this field. */
  readonly kubeContext?: string;
  /** Holds the cluster's ID, if it was read. Bundles from flannel-bigip 0.7 and earlier omit this field. */
  readonly kubernetesClusterId?: string;
  /** Holds the warning that the cluster may be unsupported. Bundles from flannel-bigip 0.5 and earlier omit this field. */
  readonly clusterWarning?: Finding;
  /** Holds the CIS Deployments and their arguments, or the reason why they were not read. */
  readonly cisCalls: readonly CisDeployment[] | string;
  /** Bundles from flannel-bigip 0.13 and earlier omit this field. */
  readonly leftoverUnit?: ObservedState['leftoverUnit'];
  /** Bundles from flannel-bigip 0.16.0 and earlier omit this field. */
  readonly leftoverLeases?: ObservedState['leftoverLeases'];
  /** Bundles from flannel-bigip 0.17 and earlier omit this field. */
  readonly supersededLeases?: ObservedState['supersededLeases'];
  readonly host: RecordedResult<HostState>;
  /** Lists the checks that cannot pass, because flannel-bigip 0.1 wrote the bundle and did not record all the data that they need. */
  readonly unread?: readonly CheckId[];
}

type RecordedBigip = Omit<ObservedBigip, 'unreadPools'> & { readonly poolsUnknownBecause?: string };

type RecordedPings = BigipPingResults & { readonly hasOnboarding?: boolean };

/** A `ReadResult` as a support bundle stores it. `at` describes the source, and `why` is the error message or the reason for skipping. */
export type RecordedResult<T> =
  | { readonly state: 'read'; readonly at: string; readonly value: T }
  | { readonly state: 'failed'; readonly at: string; readonly why: string; readonly fix?: string }
  | { readonly state: 'skipped'; readonly why: string };

/**
 * Converts observations to the record of a support bundle. The record is safe to share, because it
 * omits secrets and data that `doctor` does not use.
 *
 * @param secrets values to redact wherever they occur, such as the passwords of this run
 */
export function createBundleRecord(
  siteText: string,
  observations: Observations,
  secrets: readonly string[],
  derivation?: Derivation,
): SupportBundleRecord {
  const { site, observed, pings, takenAt, cisVersion, cisDeployments } = observations;
  const labelKeys = listUsedLabelKeys(site, cisDeployments);
  const { services, cisResources } = stripLabelsForBundle(observations);
  const flannelConfig = getReadValue(observed.flannelConfig);
  const record: SupportBundleRecord = {
    apiVersion: BUNDLE_VERSION,
    kind: BUNDLE_KIND,
    site: siteText,
    ...(derivation ? { derivation } : {}),
    takenAt,
    cisVersion,
    etcd: encodeReadResult(observed.etcd, ({ keys, other, networks, tlsFaults }) => ({
      keys: keys.snapshot,
      other: other?.snapshot ?? null,
      networks,
      tlsFaults,
    })),
    bigips: [...observed.bigips].map(([name, result]) => [
      name,
      encodeReadResult(result, encodeBigip),
    ]),
    pings: [...pings],
    cisCalls: cisDeployments.state === 'read' ? cisDeployments.value : cisDeployments.why,
    nodes: encodeReadResult(observed.nodes, (nodes) =>
      nodes.map((node) => stripUnrelatedMetadata(node, labelKeys)),
    ),
    ...encodeReading('pods', observed.pods),
    ...(observed.orphanedPods?.length ? { orphanedPods: observed.orphanedPods } : {}),
    ...(observed.duplicateIpPods?.length ? { duplicateIpPods: observed.duplicateIpPods } : {}),
    ...encodeReading('serviceSlices', observed.serviceSlices),
    ...(isFromExport(observed.serviceSlices) ? { areSlicesFromExport: true } : {}),
    ...(services.state === 'denied' ? { areServicesDenied: true } : {}),
    ...encodeReading('services', services),
    ...(cisResources ? { cisResources } : {}),
    ...encodeReading('ingressPolicies', observed.ingressPolicies),
    ...encodeReading('webRoutes', observed.webRoutes),
    ...encodeReading('waysOut', observed.waysOut),
    ...(flannelConfig ? { flannelConfig } : {}),
    ...(observed.kubeContext ? { kubeContext: observed.kubeContext } : {}),
    ...(observed.kubernetesClusterId ? { kubernetesClusterId: observed.kubernetesClusterId } : {}),
    ...(observed.clusterWarning ? { clusterWarning: observed.clusterWarning } : {}),
    ...(observed.leftoverUnit ? { leftoverUnit: observed.leftoverUnit } : {}),
    ...(observed.leftoverLeases ? { leftoverLeases: observed.leftoverLeases } : {}),
    ...(observed.supersededLeases ? { supersededLeases: observed.supersededLeases } : {}),
    host: encodeHost(observed.host),
  };
  return redactSecrets(record, secrets) as SupportBundleRecord;
}

/** A bundle stores a reading as its value, as the reason why it has none, or not at all if it was not requested. */
function encodeReading<Field extends keyof OptionalReadings, T extends object>(
  field: Field,
  reading: Reading<T>,
): Partial<Record<Field, T | string>> {
  const stored = getReadValue(reading) ?? explainFailedReading(reading);
  return stored === null ? {} : ({ [field]: stored } as Record<Field, T | string>);
}

export function decodeReading<T extends object>(stored: T | string): RequestedReading<T> {
  return typeof stored === 'string' ? createFailedReading(stored) : createReading(stored);
}

function decodeOptionalReading<T extends object>(stored: T | string | undefined): Reading<T> {
  return stored === undefined ? NOT_REQUESTED : decodeReading(stored);
}

function encodeBigip({ unreadPools, ...bigip }: ObservedBigip): RecordedBigip {
  return unreadPools ? { ...bigip, poolsUnknownBecause: explainUnreadPools(unreadPools) } : bigip;
}

function encodeHost(result: ObservedState['host']): RecordedResult<HostState> {
  if (result.state === 'skipped') return result;
  return encodeReadResult(result, (host) => ({
    ...host,
    subnetEnv: keepFlannelVariables(host.subnetEnv),
  }));
}

function encodeReadResult<T, Encoded>(
  result: ReadResult<T>,
  encode: (value: T) => Encoded,
): RecordedResult<Encoded> {
  if (result.state === 'read') {
    const { address: _, ...storedFields } = result;
    return { ...storedFields, value: encode(result.value) };
  }
  if (result.state !== 'failed') return { state: 'skipped', why: result.why };

  const { message, fix } = result.why;
  return {
    state: 'failed',
    at: result.at,
    why: message,
    ...(fix === undefined ? {} : { fix: fix.toString() }),
  };
}

/** Lists the Node labels that a bundle must keep: the label of AKS, and those in `ignoreNodes` or in a node selector of CIS. */
function listUsedLabelKeys(
  { kubernetes: { ignoreNodes } }: Observations['site'],
  cisDeployments: Observations['cisDeployments'],
): readonly string[] {
  const cisSelectors = listCisNodeSelectors(listReadItems(cisDeployments));
  return [
    AKS_LABEL,
    ...[...cisSelectors, ignoreNodes ?? ''].flatMap(listSelectorKeys),
    ...(cisSelectors.length > 0 ? [HOSTNAME_LABEL] : []),
  ];
}

/** Removes the labels of a Node that no check uses, and every annotation except those of flannel. */
function stripUnrelatedMetadata(node: KubeNode, labelKeys: readonly string[]): KubeNode {
  const labels = Object.entries(node.labels).filter(
    ([key, value]) => labelKeys.includes(key) || isVirtualKubeletNode({ labels: { [key]: value } }),
  );
  const flannelAnnotations = MANAGED_ANNOTATIONS.flatMap((name) => {
    const value = node.annotations[name];
    return value === undefined ? [] : [[name, value]];
  });
  return {
    ...node,
    labels: Object.fromEntries(labels),
    annotations: Object.fromEntries(flannelAnnotations),
  };
}

function keepFlannelVariables(file: HostState['subnetEnv']): HostState['subnetEnv'] {
  const lines = file.text?.split('\n').filter((line) => /^(FLANNEL_|DOCKER_OPT_BIP=)/.test(line));
  return lines === undefined ? file : { ...file, text: `${lines.join('\n')}\n` };
}

/** Rebuilds the observed state from a support bundle. The record is not validated, so a corrupt one can throw any error. */
export function decodeObservedState(record: SupportBundleRecord): ObservedState {
  const { etcd, bigips, pings, nodes, host, unread } = record;
  const pingsByBigip = new Map(pings);
  return {
    unread,
    etcd: decodeReadResult(etcd, ({ keys, other, networks = [], tlsFaults }) => ({
      keys: decodeSnapshot(keys),
      other: other && decodeSnapshot(other),
      ttls: new Map(),
      otherTtls: new Map(),
      networks,
      tlsFaults,
    })),
    bigips: new Map(
      bigips.map(([name, result]) => [
        name,
        decodeReadResult(result, (bigip) => decodeBigip(bigip, pingsByBigip.get(name))),
      ]),
    ),
    nodes: decodeReadResult(nodes, (storedNodes) => storedNodes.map(addMissingPodCidrs)),
    ...decodeOptionalReadings(record),
    ...(record.orphanedPods ? { orphanedPods: record.orphanedPods } : {}),
    ...(record.duplicateIpPods ? { duplicateIpPods: record.duplicateIpPods } : {}),
    ...(record.kubeContext ? { kubeContext: record.kubeContext } : {}),
    ...(record.kubernetesClusterId ? { kubernetesClusterId: record.kubernetesClusterId } : {}),
    ...(record.clusterWarning ? { clusterWarning: record.clusterWarning } : {}),
    ...(record.leftoverUnit ? { leftoverUnit: record.leftoverUnit } : {}),
    ...(record.leftoverLeases ? { leftoverLeases: record.leftoverLeases } : {}),
    ...(record.supersededLeases ? { supersededLeases: record.supersededLeases } : {}),
    host: decodeReadResult(host, (value) => value),
  };
}

function decodeOptionalReadings(record: SupportBundleRecord): OptionalReadings {
  const notIncluded = 'the support bundle does not include them';
  const { flannelConfig, areSlicesFromExport, areServicesDenied } = record;
  const slices = decodeReading(record.serviceSlices ?? notIncluded);
  const services = decodeReading(record.services ?? notIncluded);
  return {
    ...NO_OPTIONAL_READINGS,
    pods: decodeOptionalReading(record.pods),
    serviceSlices:
      areSlicesFromExport && slices.state === 'read' ? { ...slices, isFromExport: true } : slices,
    services:
      areServicesDenied && services.state === 'failed'
        ? { ...services, state: 'denied' }
        : services,
    waysOut: decodeOptionalReading(record.waysOut),
    ingressPolicies: decodeOptionalReading(record.ingressPolicies),
    webRoutes: decodeOptionalReading(record.webRoutes),
    flannelConfig: flannelConfig === undefined ? NOT_REQUESTED : createReading(flannelConfig),
  };
}

/**
 * Rebuilds a BIG-IP, with the device fields that older bundles do not have. flannel-bigip 0.2 and earlier did not
 * record `addressesInUse`, and some bundles written after 0.3 store `hasOnboarding` with the pings.
 */
function decodeBigip(
  { device, poolsUnknownBecause, ...otherFields }: RecordedBigip,
  { hasOnboarding }: Pick<RecordedPings, 'hasOnboarding'> = {},
): ObservedBigip {
  const { addressesInUse = [] } = device;
  const onboarding = hasOnboarding === undefined ? {} : { hasOnboarding };
  const pools =
    poolsUnknownBecause === undefined
      ? {}
      : { unreadPools: createDeniedReading(poolsUnknownBecause) };
  return { ...otherFields, ...pools, device: { ...onboarding, ...device, addressesInUse } };
}

/** Fills in `podCIDRs`, because flannel-bigip 0.2 and earlier recorded only the first pod CIDR of a Node. */
function addMissingPodCidrs(node: KubeNode): KubeNode {
  const { podCIDR, podCIDRs } = node;
  return { ...node, podCIDRs: podCIDRs ?? (podCIDR === null ? [] : [podCIDR]) };
}

function decodeReadResult<Encoded, T>(
  result: RecordedResult<Encoded>,
  decode: (value: Encoded) => T,
): ReadResult<T> {
  if (result.state === 'read') return { ...result, value: decode(result.value) };
  if (result.state === 'skipped') return result;
  return { state: 'failed', at: result.at, why: new CliError(result.why, { fix: result.fix }) };
}
