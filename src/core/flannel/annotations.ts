import { parseJsonObject } from '../../util/json-object.ts';
import { parseBackendData } from './lease.ts';
import { isOversizedLeaseVni } from './windows-vni.ts';

/** The prefix of the Node annotations that flannel's Kubernetes subnet manager writes and CIS reads. */
export const FLANNEL_ANNOTATION_PREFIX = 'flannel.alpha.coreos.com/';

export const BACKEND_DATA = `${FLANNEL_ANNOTATION_PREFIX}backend-data`;
export const BACKEND_TYPE = `${FLANNEL_ANNOTATION_PREFIX}backend-type`;
export const KUBE_SUBNET_MANAGER = `${FLANNEL_ANNOTATION_PREFIX}kube-subnet-manager`;
export const PUBLIC_IP = `${FLANNEL_ANNOTATION_PREFIX}public-ip`;
export const PUBLIC_IPV6 = `${FLANNEL_ANNOTATION_PREFIX}public-ipv6`;

/** Lists the earlier addresses of a BIG-IP's Node. The list cannot be part of `backend-data`, which old releases of CIS split at its quotes. */
export const REPLACED_ANNOTATION = 'flannel-bigip/replaced';

/** The only annotations of flannel that flannel-bigip changes. */
export const MANAGED_ANNOTATIONS = [
  BACKEND_DATA,
  BACKEND_TYPE,
  KUBE_SUBNET_MANAGER,
  PUBLIC_IP,
] as const;

export type ManagedAnnotation = (typeof MANAGED_ANNOTATIONS)[number];

/**
 * Builds the Node annotations that CIS needs to reach the node's pods over VXLAN.
 *
 * @param mac the node's VTEP MAC, in lower case with colons
 */
export function buildFlannelAnnotations(
  publicIP: string,
  mac: string,
): Readonly<Record<ManagedAnnotation, string>> {
  return {
    // Every version of CIS reads VtepMAC correctly if it is the only key.
    [BACKEND_DATA]: `{"VtepMAC":"${mac}"}`,
    [BACKEND_TYPE]: 'vxlan',
    [KUBE_SUBNET_MANAGER]: 'true',
    [PUBLIC_IP]: publicIP,
  } as Record<ManagedAnnotation, string>;
}

/** The values that Go's `strconv.ParseBool` accepts. */
const GO_TRUE_VALUES = ['1', 't', 'T', 'true', 'TRUE', 'True'];
const GO_FALSE_VALUES = ['0', 'f', 'F', 'false', 'FALSE', 'False'];

/**
 * Reads `--kube-subnet-mgr`, with which flanneld keeps its leases on the Nodes, from a text with flanneld's command line. Returns null if
 * the value is not a boolean, as with a variable.
 */
export function parseKubeSubnetManagerFlag(commandLine: string): boolean | null {
  const lastFlag = [...commandLine.matchAll(/-kube-subnet-mgr\b(?:=["']?(\w*))?/g)].at(-1);
  if (lastFlag === undefined) return false;

  const [, value = 'true'] = lastFlag;
  if (GO_TRUE_VALUES.includes(value)) return true;
  return GO_FALSE_VALUES.includes(value) ? false : null;
}

/** Returns whether a command line certainly turns on `--kube-subnet-mgr`. */
export function enablesKubeSubnetManager(commandLine: string): boolean {
  return parseKubeSubnetManagerFlag(commandLine) === true;
}

// These patterns capture the annotation prefix in a command line or a stored DaemonSet, if it is a literal value.
const PREFIX_FLAG = /-kube-annotation-prefix[^\w$]*([a-z\d_./-]*)/g;
const PREFIX_VARIABLE = /FLANNELD_KUBE_ANNOTATION_PREFIX[^\w$]*([a-z\d_./-]*)/g;

/**
 * Returns whether a flanneld with these settings may write the annotations that CIS reads. One with another prefix serves a second
 * network. A prefix that comes from an unknown variable may be the default.
 */
export function writesFlannelAnnotations(settings: string): boolean {
  // The flag overrides the variable.
  const matches = [...settings.matchAll(PREFIX_VARIABLE), ...settings.matchAll(PREFIX_FLAG)];
  const prefix = matches.at(-1)?.[1] ?? '';
  // If the variable has no literal value, its pattern captures the next word, such as the name of a ConfigMap.
  const isDomain = prefix.includes('.');
  const isDefault = [prefix, `${prefix}/`].includes(FLANNEL_ANNOTATION_PREFIX);
  const hasOtherPrefix = isDomain && !isDefault;
  return enablesKubeSubnetManager(settings) && !hasOtherPrefix;
}

/**
 * Infers which program wrote a Node's flannel annotations.
 *
 * flanneld writes the VNI (since v0.14), and `null` as the data of a backend that has none. flannel-bigip writes
 * neither to the Node of a machine, and supports only the vxlan backend. A BIG-IP's Node can have a VNI (`windows-vni.ts`), but it
 * exists only if the leases are in Kubernetes.
 *
 * @returns `flanneld` if the annotations are certainly flanneld's own lease, `unknown` if flannel-bigip may have
 *   written them, or null if the Node is not annotated for the Kubernetes subnet manager
 */
export function detectAnnotationWriter(
  annotations: Readonly<Record<string, string>>,
): 'flanneld' | 'unknown' | null {
  if (annotations[KUBE_SUBNET_MANAGER] !== 'true') return null;
  const backendData = annotations[BACKEND_DATA]?.trim();
  if ((annotations[BACKEND_TYPE] ?? 'vxlan') !== 'vxlan') return 'flanneld';
  return backendData === 'null' || /"VNI"\s*:/.test(backendData ?? '') ? 'flanneld' : 'unknown';
}

/** The annotations of a Node, or those before or after a change, in which null marks an absent annotation. */
type Annotations = Readonly<Record<string, string | null>> | null | undefined;

/** Returns the MAC that a current CIS finds in a Node's annotations, in lower case, or null. CIS does not check that the MAC is valid. */
export function readMacLikeCis(annotations: Annotations): string | null {
  return parseVtepMacAsJson(annotations?.[BACKEND_DATA] ?? '')?.toLowerCase() ?? null;
}

/**
 * Returns the MAC that flanneld finds in a Node's annotations, in lower case with colons, or null. Unlike CIS, flanneld ignores the case
 * of the key, and rejects an invalid MAC.
 */
export function readMacLikeFlanneld(annotations: Annotations): string | null {
  return parseBackendData(annotations?.[BACKEND_DATA] ?? '').vtepMAC;
}

/**
 * Extracts the VTEP MAC from a `backend-data` annotation as CIS 1.14.1, 1.14.2, 2.2.2 and later do. Returns null if
 * there is none.
 */
export function parseVtepMacAsJson(backendData: string): string | null {
  // In CIS, as in `JSON.parse`, keys are case-sensitive and the last duplicate wins.
  const mac = parseJsonObject(backendData)?.['VtepMAC'];
  return typeof mac === 'string' ? mac : null;
}

/**
 * Extracts the VTEP MAC from a `backend-data` annotation as CIS up to 1.14.0 and 2.0.0 to 2.2.1 do, by splitting
 * the text at its quotes. Returns null if there is none.
 */
export function parseVtepMacByQuotes(backendData: string): string | null {
  const pieces = backendData.split('"');
  return pieces.length < 5 ? null : (pieces[3] ?? null);
}

/** Lists the annotations of a Node that must change for CIS to read the given IP and VTEP MAC. */
export function diffFlannelAnnotations(
  annotations: Readonly<Record<string, string>>,
  publicIP: string,
  mac: string,
): {
  readonly annotation: ManagedAnnotation;
  readonly before: string | null;
  readonly after: string;
}[] {
  const desired = buildFlannelAnnotations(publicIP, mac);
  const backendData = annotations[BACKEND_DATA] ?? '';
  // `backend-data` may differ from the desired text, as long as every version of CIS reads the right MAC from it.
  const isBackendDataCorrect =
    backendData === desired[BACKEND_DATA] ||
    (parseVtepMacAsJson(backendData) === mac && parseVtepMacByQuotes(backendData) === mac);

  return MANAGED_ANNOTATIONS.filter((annotation) =>
    annotation === BACKEND_DATA
      ? !isBackendDataCorrect
      : annotations[annotation] !== desired[annotation],
  ).map((annotation) => ({
    annotation,
    before: annotations[annotation] ?? null,
    after: desired[annotation],
  }));
}

/**
 * Lists the annotations of a BIG-IP's Node that must change for flanneld to read the given IP and VTEP MAC. CIS does not need this
 * Node's `backend-data`, so any spelling that flanneld understands is correct.
 *
 * @param requiredVni the VNI that `backend-data` gets if it is written. By default, an existing VNI is kept unless it is too large.
 * @param correctsVni true to write `backend-data` even if its MAC is correct
 */
export function diffBigipNodeAnnotations(
  annotations: Readonly<Record<string, string>>,
  publicIP: string,
  mac: string,
  { requiredVni, correctsVni }: { requiredVni?: number | undefined; correctsVni?: boolean } = {},
): ReturnType<typeof diffFlannelAnnotations> {
  const before = annotations[BACKEND_DATA] ?? null;
  const { vtepMAC, vni } = parseBackendData(before ?? '');
  const otherChanges = diffFlannelAnnotations(annotations, publicIP, mac).filter(
    ({ annotation }) => annotation !== BACKEND_DATA,
  );
  const isOversized = isOversizedLeaseVni(vni);
  const dropsVni = isOversized && otherChanges.length > 0;
  if (vtepMAC === mac && !correctsVni && !dropsVni) return otherChanges;

  const keptVni = isOversized ? null : vni;
  const after = JSON.stringify({ VtepMAC: mac, VNI: requiredVni ?? keptVni ?? undefined });
  return [{ annotation: BACKEND_DATA, before, after }, ...otherChanges];
}

/** A DaemonSet that runs flanneld with `--kube-subnet-mgr`. */
export interface KubeSubnetManager {
  /** The DaemonSet as `NAMESPACE/NAME`. */
  readonly name: string;
  readonly readyPods: number;
}
