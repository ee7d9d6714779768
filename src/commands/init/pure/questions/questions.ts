// Defines the questions that `init` asks about a site, as generators. After each answer, the generators run again from the
// start to the first unanswered question, so a question can depend on all earlier ones.

import { maskConfigSecrets } from '../../../../core/flannel/compare-config.ts';
import type { NetworkConfig } from '../../../../core/flannel/network-config.ts';
import { inferClusterCidrs } from '../../../../core/site/read-network.ts';
import { selectsCluster } from '../../../../core/site/site.ts';
import { formatSubnet } from '../../../../util/net/address.ts';
import {
  type Answers,
  type BigipField,
  buildBigipEntry,
  buildSiteDraft,
  type DiscoveredCluster,
  findDiscoveredBigip,
  findExistingTunnel,
  findHaPeerNotYetAdded,
  getAnsweredManagementUrl,
  type InitFacts,
  isBigipSelected,
  isStaticRoutesSelected,
  listImportableReservations,
  selectAnnotatedCluster,
} from '../answers.ts';
import { importNetworkConfig } from '../existing/import-live.ts';
import { parseDraftNetworkConfig } from '../site-draft.ts';
import {
  describeUntrustedCertificate,
  TRUST_AND_STORE_QUESTION,
} from '../untrusted-certificate.ts';
import { describeKnownValue, readFieldFromTunnel, suggestBigipField } from './field-defaults.ts';
import { buildModeQuestion } from './mode-question.ts';
import type { Question } from './question.ts';
import { suggestOtherSiteName } from './suggest-name.ts';
import { warnAboutUnusedPrefix } from './unused-prefix.ts';

const SITE_NAME_PROMPT = 'Site name:';

const NETWORK_QUESTION: Question = { id: 'network', message: 'Cluster CIDR (pod network):' };

/** The cluster CIDR from flannel's example manifest, which most clusters use. */
const COMMON_CLUSTER_CIDR = '10.244.0.0/16';

/** The prompt for the VXLAN port. It has no default, so that the site file records a port only if the user entered one. */
const PORT_QUESTION: Question = {
  id: 'port',
  message: "flannel's VXLAN port:",
  enterHint: 'assume 8472',
  note: "flannel's ConfigMap could not be read. The tunnel must use the port in Backend.Port of its net-conf.json. The default is 8472, and Talos uses 4789.",
  isOptional: true,
};

/** The prompt for `SubnetLen`, which only "change a value" shows. It has no default, so that the site file sets the key only on request. */
const SUBNET_LEN_QUESTION: Question = {
  id: 'subnet-len',
  message: 'SubnetLen, the prefix length of node subnets:',
  isOptional: true,
  isSettled: true,
};

const KUBECONFIG_QUESTION: Question = {
  id: 'kubeconfig',
  message: 'Path of the kubeconfig:',
  enterHint: 'do not manage annotations',
  note: "CIS reads each node's VTEP MAC from annotations on its Node, which flannel does not write when it uses etcd. CIS reaches no pod until the Nodes are annotated. With a kubeconfig, apply and watch keep these annotations up to date.",
  isOptional: true,
};

const CIS_QUESTION: Question = {
  id: 'cis',
  message: 'Does F5 Container Ingress Services (CIS) run in the cluster?',
  initial: 'yes',
  choices: [
    { value: 'yes', name: "Yes: CIS sends the nodes' MAC addresses to the BIG-IPs" },
    { value: 'no', name: 'No: the commands apply and watch send those MAC addresses' },
  ],
};

const NO_FREE_SUBNET_WARNING =
  'No subnet is free for this BIG-IP, because every subnet of the cluster CIDR is in use. Pass a larger --network with the current --subnet-len, or use static routes, which need no subnet.';

const EXISTING_SELF_IP_NOTE =
  'If the tunnel already has a self IP, reserve the subnet that contains it.\nTo see the self IPs, run on the BIG-IP:\n  tmsh list net self address vlan';

const EXISTING_SELF_IP_HINTS = {
  note: 'To see whether the tunnel already has a self IP, run on the BIG-IP:\n  tmsh list net self address vlan',
  enterHint: 'none yet',
};

/** The prompt for each field of a BIG-IP entry, in the order in which the fields are asked for. */
const FIELD_PROMPTS = {
  name: 'name',
  publicIP: "underlay self IP (the tunnel's local address)",
  vtepMAC: 'VTEP MAC (tmsh show net tunnels tunnel NAME all-properties)',
  subnet: 'pod subnet to reserve',
  selfIP: 'overlay self IP on the tunnel',
  publicIPv6: 'underlay IPv6 self IP',
  vtepMACv6: 'VTEP MAC of the IPv6 tunnel',
  ipv6Subnet: 'IPv6 pod subnet to reserve',
  selfIPv6: 'overlay IPv6 self IP',
} as const satisfies Readonly<Record<BigipField, string>>;

const DUAL_STACK_REASON =
  'The network config enables IPv6, so a BIG-IP in VXLAN mode needs a dual-stack lease. An IPv4-only lease would crash flanneld on new nodes.';

const VXLAN_FIELD_GUIDANCE: Partial<Record<BigipField, readonly string[]>> = {
  publicIPv6: [
    DUAL_STACK_REASON,
    "publicIPv6 is the BIG-IP's non-floating IPv6 self IP in the nodes' network. To find it, run on the BIG-IP:",
    '  tmsh list net self',
  ],
  vtepMACv6: [
    DUAL_STACK_REASON,
    'vtepMACv6 is the MAC address of a second VXLAN tunnel, whose local address is publicIPv6. flannel-bigip does not create that tunnel. Create it manually, and then run on the BIG-IP:',
    '  tmsh show net tunnels tunnel NAME all-properties',
  ],
};

const STATIC_ROUTES_FIELD_PROMPTS: Partial<Record<BigipField, string>> = {
  publicIP: "self IP in the nodes' network",
  publicIPv6: "IPv6 self IP in the nodes' network",
};

/**
 * Returns the next prompt of `init` about the site and its BIG-IPs, or null if all values are
 * known.
 */
export function findNextSiteQuestion(answers: Answers, facts: InitFacts): Question | null {
  for (const question of generateSiteQuestions(answers, facts)) {
    if (!answers.has(question.id)) return question;
  }
  return null;
}

function* generateSiteQuestions(answers: Answers, facts: InitFacts): Generator<Question> {
  if (!facts.existing) {
    yield { id: 'name', message: SITE_NAME_PROMPT, initial: facts.name };
    yield buildNetworkQuestion(facts);
    yield* generateSubnetLenQuestion(answers, facts);
  }

  // BIG-IP entries cannot be validated without a valid network config.
  const config = parseDraftNetworkConfig(buildSiteDraft(answers, facts));
  if (config === null) return;
  for (let index = countExistingBigips(facts); ; index++) {
    yield buildBigipSelectionQuestion(index, answers, facts);
    if (!isBigipSelected(index, answers)) break;
    yield* generateBigipQuestions(index, config, answers, facts);
  }

  // For a new site without `--name`, check the name against the site names in the BIG-IPs' route descriptions.
  if (facts.existing || facts.flagAnswers.has('name')) return;
  const suggestion = suggestOtherSiteName(answers.get('name') ?? facts.name, facts);
  if (suggestion) yield { id: 'other-name', message: SITE_NAME_PROMPT, ...suggestion };
}

/** Offers `SubnetLen` only for a new network in etcd, because a new length would take the subnets from all running nodes. */
function* generateSubnetLenQuestion(answers: Answers, facts: InitFacts): Generator<Question> {
  const { id } = SUBNET_LEN_QUESTION;
  if (facts.cluster || facts.etcdState?.config || facts.flagAnswers.has(id) || answers.has(id))
    return;
  const range = parseDraftNetworkConfig(buildSiteDraft(answers, facts))?.ipv4;
  if (range) yield { ...SUBNET_LEN_QUESTION, enterHint: String(range.subnetLen) };
}

function* generateBigipQuestions(
  index: number,
  config: NetworkConfig,
  answers: Answers,
  facts: InitFacts,
): Generator<Question> {
  const selection = answers.get(`bigips.${index}`) ?? '';
  const isHaPeer = selection.startsWith('https:');
  yield {
    id: `bigips.${index}.management`,
    message: `BIG-IP ${index + 1}: management address:`,
    enterHint: 'no REST access',
    isOptional: true,
    ...(isHaPeer ? { initial: selection, isSettled: true } : {}),
  };
  yield* generateFingerprintQuestion(index, answers, facts);
  if (selection === 'new' || isHaPeer) {
    yield buildModeQuestion(index, config, answers, facts);
  }

  for (const field of listFieldsToAsk(index, config, answers, facts)) {
    const isIpv6Field = /v6/i.test(field);
    if (config.ipv6 || !isIpv6Field) yield* generateFieldQuestion(index, field, answers, facts);
  }
  if (!isStaticRoutesSelected(index, answers)) yield* generateTunnelQuestions(answers, facts);
}

function listFieldsToAsk(
  index: number,
  config: NetworkConfig,
  answers: Answers,
  facts: InitFacts,
): readonly BigipField[] {
  if (isStaticRoutesSelected(index, answers)) {
    // An IPv6-only cluster needs no `publicIPv6`, because `publicIP` holds the IPv6 address.
    return config.ipv4 ? ['name', 'publicIP', 'publicIPv6'] : ['name', 'publicIP'];
  }
  if (!facts.cluster) return Object.keys(FIELD_PROMPTS) as BigipField[];

  // Kubernetes allocates the subnet, and `apply` chooses a self IP in it. If a flag sets the subnet, the site file needs a self IP too.
  const hasFlag = (field: BigipField) => facts.flagAnswers.has(`bigips.${index}.${field}`);
  const fields = ['name', 'publicIP', 'vtepMAC'] as const;
  if (hasFlag('subnet')) return [...fields, 'subnet', 'selfIP'];
  // Without an account, only `selfIP` tells `apply` which subnet the tunnel already uses.
  const hasAccount = Boolean(getAnsweredManagementUrl(index, answers));
  return hasFlag('selfIP') || !hasAccount ? [...fields, 'selfIP'] : fields;
}

/**
 * Yields the prompts for the VXLAN port, CIS and the kubeconfig. These prompts are not repeated for each BIG-IP, because all
 * BIG-IPs serve the same cluster.
 */
function* generateTunnelQuestions(answers: Answers, facts: InitFacts): Generator<Question> {
  if (isVxlanPortUnknown(facts)) yield PORT_QUESTION;
  yield CIS_QUESTION;

  const needsAnnotations = facts.cluster === null && answers.get('cis') === 'yes';
  const hasKubeconfig = selectsCluster(selectAnnotatedCluster(facts));
  if (needsAnnotations && !hasKubeconfig) yield KUBECONFIG_QUESTION;
}

/**
 * Returns whether `init` has to ask for the VXLAN port. This is the case for a new site if
 * flannel's ConfigMap could not be read and `--port` is not set.
 */
export function isVxlanPortUnknown({ cluster, existing, flagAnswers }: InitFacts): boolean {
  const isConfigUnread = cluster?.cni === 'flannel' && cluster.network === null;
  return isConfigUnread && !existing && !flagAnswers.has('port');
}

function buildNetworkQuestion(facts: InitFacts): Question {
  const { etcdState, cluster } = facts;
  if (cluster) return buildClusterNetworkQuestion(cluster);
  const imported = etcdState && importNetworkConfig(etcdState);
  const liveCidr = etcdState?.config?.ipv4?.network;
  if (!imported || !liveCidr) {
    const warning = warnAboutUnusedPrefix(facts);
    return {
      ...NETWORK_QUESTION,
      initial: COMMON_CLUSTER_CIDR,
      isGuess: true,
      ...(warning && { warning }),
    };
  }

  const note = `The network config in etcd is ${JSON.stringify(maskConfigSecrets(imported.network))}.`;
  return { ...NETWORK_QUESTION, initial: formatSubnet(liveCidr), note, isSettled: true };
}

/** Takes the default CIDR from flannel's ConfigMap, or else infers it from the nodes' pod subnets. */
function buildClusterNetworkQuestion({ cni, network, nodes }: DiscoveredCluster): Question {
  if (network !== null) {
    const note = `The network config in flannel's ConfigMap is ${JSON.stringify(maskConfigSecrets(network))}.`;
    const initial = String(network['Network'] ?? network['IPv6Network']);
    return { ...NETWORK_QUESTION, initial, note, isSettled: true };
  }

  const isFlannel = cni === 'flannel';
  const inferredCidrs = inferClusterCidrs(nodes, isFlannel).map(formatSubnet);
  if (!isFlannel) {
    const message = 'Cluster CIDRs (pod networks), comma-separated:';
    return { ...NETWORK_QUESTION, message, initial: inferredCidrs.join(', ') || undefined };
  }
  const cidr = inferredCidrs.find((text) => !text.includes(':')) ?? inferredCidrs[0];
  return { ...NETWORK_QUESTION, initial: cidr ?? COMMON_CLUSTER_CIDR, isGuess: cidr === undefined };
}

function countExistingBigips({ existing }: InitFacts): number {
  return existing?.bigips.length ?? 0;
}

/** Asks which BIG-IP to add next: an HA peer, one with a reservation in etcd, a new one, or none. */
function buildBigipSelectionQuestion(index: number, answers: Answers, facts: InitFacts): Question {
  const draft = buildSiteDraft(answers, facts);
  const declaredSubnets = draft.bigips.map(({ subnet }) => subnet);
  // Unless the Nodes rule it out, a reservation may belong to a node.
  const label = facts.areNodeLeasesKnown ? 'The BIG-IP with the reserved subnet' : 'The lease for';
  const reservationChoices = listImportableReservations(draft, facts).flatMap(
    ({ subnet, publicIP, vtepMAC }) =>
      subnet === undefined || declaredSubnets.includes(subnet)
        ? []
        : { value: subnet, name: `${label} ${subnet} (IP ${publicIP}, MAC ${vtepMAC})` },
  );
  const peer = findHaPeerNotYetAdded(index, answers, facts);
  const isFirst = index === countExistingBigips(facts);
  // A user who chose to extend an existing site file has to add at least one BIG-IP.
  const isRequired = isFirst && facts.existing !== undefined;
  const isOnlyCandidate = isFirst && !peer && reservationChoices.length === 0;

  return {
    id: `bigips.${index}`,
    message: isFirst ? 'Which BIG-IP do you want to add?' : 'Add another BIG-IP?',
    initial: peer?.url ?? reservationChoices[0]?.value ?? (isFirst ? 'new' : 'none'),
    isSettled: isOnlyCandidate,
    ...(peer && {
      note: `The BIG-IP at ${peer.reportedBy} can fail over to its HA peer ${peer.hostname}. The peer can reach pods only if it is also in the site file.`,
    }),
    choices: [
      ...(peer ? [{ value: peer.url, name: `The HA peer ${peer.hostname} at ${peer.url}` }] : []),
      ...reservationChoices,
      { value: 'new', name: 'A new BIG-IP' },
      ...(isRequired ? [] : [{ value: 'none', name: isFirst ? 'None' : 'No more BIG-IPs' }]),
    ],
  };
}

function* generateFieldQuestion(
  index: number,
  field: BigipField,
  answers: Answers,
  facts: InitFacts,
): Generator<Question> {
  const id = `bigips.${index}.${field}`;
  const draft = buildSiteDraft(answers, facts);
  const bigip = buildBigipEntry(index, answers, facts, draft);
  // Skip values that come from an existing lease, and a MAC that can be read from the device.
  const isKnown = bigip[field] !== undefined || (field === 'vtepMAC' && bigip.management?.url);
  if (isKnown && !answers.has(id) && !facts.flagAnswers.has(id)) return;

  const isRouted = isStaticRoutesSelected(index, answers);
  const tunnel = isRouted ? undefined : findExistingTunnel(index, answers, facts);
  const precedingDraft = { ...draft, bigips: draft.bigips.slice(0, index) };
  const suggestion = suggestBigipField(field, bigip, precedingDraft, facts);
  const tunnelValue = tunnel && readFieldFromTunnel(field, tunnel, bigip, draft, suggestion);

  const isOptionalIpv6 = isRouted && field === 'publicIPv6';
  const initial = tunnelValue ?? suggestion;
  const knownValueNote = describeKnownValue(field, initial, bigip, precedingDraft, facts);
  const isSubnet = /subnet/i.test(field);
  const isNetworkFull = isSubnet && !initial && !facts.flagAnswers.has(id);
  yield {
    id,
    message: `${bigip.name ?? `BIG-IP ${index + 1}`}: ${findFieldPrompt(field, isRouted)}:`,
    initial,
    note: knownValueNote,
    ...(isSubnet && !tunnelValue && !knownValueNote && describeFreeSubnet(index, answers, facts)),
    isSettled: knownValueNote !== undefined,
    guidance: findFieldGuidance(field, isRouted),
    ...(isNetworkFull && { warning: NO_FREE_SUBNET_WARNING }),
    isOptional: /^selfIP/.test(field) || isOptionalIpv6,
    ...(isOptionalIpv6 && { enterHint: 'none' }),
    ...(field === 'selfIP' && bigip.subnet === undefined && EXISTING_SELF_IP_HINTS),
  };
}

function describeFreeSubnet(index: number, answers: Answers, facts: InitFacts): Partial<Question> {
  const isDeviceRead = findDiscoveredBigip(index, answers, facts)?.device !== undefined;
  return { isProposal: true, note: isDeviceRead ? undefined : EXISTING_SELF_IP_NOTE };
}

function findFieldPrompt(field: BigipField, isRouted: boolean): string {
  const routedPrompt = isRouted ? STATIC_ROUTES_FIELD_PROMPTS[field] : undefined;
  return routedPrompt ?? FIELD_PROMPTS[field];
}

function findFieldGuidance(field: BigipField, isRouted: boolean): Question['guidance'] {
  return isRouted ? undefined : VXLAN_FIELD_GUIDANCE[field];
}

/** Asks the user to confirm the fingerprint of a BIG-IP certificate that no trusted CA has signed. */
function* generateFingerprintQuestion(
  index: number,
  answers: Answers,
  facts: InitFacts,
): Generator<Question> {
  const id = `bigips.${index}.fingerprint`;
  const fingerprint =
    findDiscoveredBigip(index, answers, facts)?.fingerprint ?? facts.flagAnswers.get(id);
  if (!fingerprint) return;

  const url = getAnsweredManagementUrl(index, answers);
  yield {
    id,
    message: TRUST_AND_STORE_QUESTION,
    confirmsCertificate: true,
    initial: fingerprint,
    isGuess: true,
    // A user who passes the fingerprint as a flag has already verified it.
    ...(!facts.flagAnswers.has(id) && {
      warning: describeUntrustedCertificate(url, fingerprint),
    }),
  };
}
