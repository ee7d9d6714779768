import { parseLenientSubnet } from '../../../../core/flannel/lenient-cidr.ts';
import { parseBigipSubnet } from '../../../../core/model/bigip/addresses.ts';
import { readManagementSection } from '../../../../core/site/read-management.ts';
import {
  clearHostBits,
  containsAddress,
  formatSubnet,
  parseIpv4,
  type Subnet,
  sameSubnet,
} from '../../../../util/net/address.ts';
import {
  type Answers,
  type BigipField,
  buildBigipEntry,
  buildSiteDraft,
  findDiscoveredBigip,
  type InitFacts,
  isStaticRoutesSelected,
} from '../answers.ts';
import { listNodeIpv4Addresses, listNodeLeases } from '../node-addresses.ts';
import {
  findDraftErrorAt,
  formatFindingWithFix,
  type SiteDraft,
  validateDraftBigipField,
} from '../site-draft.ts';
import type { Question } from './question.ts';

/**
 * Validates the input at one `init` prompt against the site file rules and the running nodes.
 *
 * @returns the error message, or null if the input is valid
 */
export function validateAnswer(
  { id, isOptional }: Question,
  input: string,
  previousAnswers: Answers,
  facts: InitFacts,
): string | null {
  if (input === '') return isOptional ? null : 'A value is required.';
  if (id === 'port') return validatePort(input);

  const answers = new Map(previousAnswers).set(id, input);
  // The cluster CIDR is validated without the other network flags, which are checked with the final file.
  const draftFacts = id === 'network' ? { ...facts, flagAnswers: new Map() } : facts;
  const draft = buildSiteDraft(answers, draftFacts);
  if (id === 'subnet-len') return findDraftErrorAt(draft, '/network', '/network/SubnetLen');
  if (id === 'name' || id === 'other-name') return findDraftErrorAt(draft, '/name');

  const [, index, field = ''] = /^bigips\.(\d+)\.(\w+)$/.exec(id) ?? [];
  if (index === undefined) {
    return (
      validateSingleIpv6Cidr(input, facts) ??
      findDraftErrorAt(draft, '/network', '/network/Network', '/network/IPv6Network')
    );
  }
  if (field === 'management' || field === 'fingerprint') {
    return validateManagement(Number(index), answers, facts, draft);
  }
  return validateBigipField(Number(index), field as BigipField, answers, facts, draft);
}

/** Returns the error message for a value that is not one of a question's choices, or null if it is one. */
export function validateChoice(
  choices: NonNullable<Question['choices']>,
  input: string,
): string | null {
  const values = choices.map(({ value }) => value);
  return values.includes(input) ? null : `The value must be one of ${values.join(', ')}.`;
}

function validateBigipField(
  index: number,
  field: BigipField,
  answers: Answers,
  facts: InitFacts,
  draft: SiteDraft,
): string | null {
  const bigip = buildBigipEntry(index, answers, facts, draft);
  // Kubernetes has not allocated the BIG-IP's subnet yet, so the self IP is validated later, with the complete site file.
  if (field === 'selfIP' && facts.cluster && bigip.subnet === undefined) return null;

  const { cni = 'flannel' } = draft;
  if (field === 'subnet' && cni !== 'flannel') {
    return `A BIG-IP has its own pod subnet only with flannel, but init found cni: ${cni}. If flannel uses etcd in this cluster, pass --endpoints. Otherwise, omit the subnet and use static routes.`;
  }

  const precedingDraft = { ...draft, bigips: draft.bigips.slice(0, index) };
  const error = validateDraftBigipField(precedingDraft, bigip, field, facts.etcdState);
  if (error !== null || field !== 'publicIP') return error;
  return validatePublicIPIsUnused(bigip.publicIP ?? '', precedingDraft, facts);
}

function validatePort(input: string): string | null {
  const isPort = /^[1-9]\d{0,4}$/.test(input) && Number(input) <= 65_535;
  return isPort ? null : 'Enter a port number from 1 to 65535.';
}

function validateManagement(
  index: number,
  answers: Answers,
  facts: InitFacts,
  draft: SiteDraft,
): string | null {
  const { management } = buildBigipEntry(index, answers, facts, draft);
  const [finding] = readManagementSection(management, '').findings;
  if (finding !== undefined) return formatFindingWithFix(finding);

  const url = management?.url;
  const precedingBigips = draft.bigips.slice(0, index);
  const duplicate = precedingBigips.find((bigip) => url && bigip.management?.url === url);
  return duplicate ? `The BIG-IP at ${url} has already been added as ${duplicate.name}.` : null;
}

/** Returns an error message if the entered CIDR is IPv6 and differs from `--ipv6-network`, because flannel has one CIDR per family. */
function validateSingleIpv6Cidr(input: string, { flagAnswers, cluster }: InitFacts): string | null {
  if (cluster && cluster.cni !== 'flannel') return null;
  const enteredCidr = parseLenientSubnet(input);
  const flagCidr = parseLenientSubnet(flagAnswers.get('ipv6-network') ?? '');
  if (enteredCidr?.family !== 6 || !flagCidr || sameSubnet(enteredCidr, flagCidr)) return null;
  return `Both ${input} and --ipv6-network ${formatSubnet(flagCidr)} are IPv6 CIDRs. Use the IPv4 CIDR here.`;
}

/**
 * Returns an error message if the entered `publicIP` belongs to another BIG-IP or to a node. `init` is stricter than
 * `validate`, which allows a shared address in static-routes mode because the BIG-IPs may use different route domains.
 */
function validatePublicIPIsUnused(
  input: string,
  { bigips }: SiteDraft,
  facts: InitFacts,
): string | null {
  const address = parseIpv4(input);
  const owner = bigips.find(({ publicIP }) => parseIpv4(publicIP) === address);
  if (owner)
    return `${input} is already the self IP of ${owner.name}. Each BIG-IP needs its own non-floating self IP.`;

  // Compare only the Nodes' addresses. flannel's public-ip annotation would also match the BIG-IP's own placeholder
  // Node.
  const isNodeAddress = listNodeLeases(facts)
    .flatMap(({ addresses }) => addresses)
    .some(({ family, value }) => family === 4 && value === address);
  return isNodeAddress ? `${input} is the IP of a node. Use the BIG-IP's self IP.` : null;
}

/**
 * Detects a likely typo in a BIG-IP's self IP. Returns a warning if the address is outside the
 * known networks of the BIG-IP and the nodes. Returns null otherwise, and for all other prompts.
 */
export function findUnlikelyPublicIPWarning(
  { id }: Question,
  input: string,
  answers: Answers,
  facts: InitFacts,
): string | null {
  const [, index] = /^bigips\.(\d+)\.publicIP$/.exec(id) ?? [];
  const address = parseIpv4(input);
  if (index === undefined || address === null) return null;

  const networks = listExpectedNetworks(Number(index), answers, facts)
    .filter(({ family }) => family === 4)
    .map(clearHostBits);
  if (networks.length === 0 || networks.some((network) => containsAddress(network, address)))
    return null;
  const networkList = [...new Set(networks.map(formatSubnet))].join(', ');
  return `${input} is outside the networks in which this BIG-IP is expected (${networkList}).`;
}

/** Lists the networks that should contain a BIG-IP's public IP. Static routes require the nodes' network. */
function listExpectedNetworks(
  index: number,
  answers: Answers,
  facts: InitFacts,
): readonly Subnet[] {
  const selfIps = findDiscoveredBigip(index, answers, facts)?.selfIps ?? [];
  const selfIpNetworks = selfIps.flatMap((selfIp) => parseBigipSubnet(selfIp) ?? []);
  const nodeAddresses = listNodeIpv4Addresses(facts).flat();
  if (!isStaticRoutesSelected(index, answers) || nodeAddresses.length === 0) return selfIpNetworks;

  const sharedNetworks = selfIpNetworks.filter((network) =>
    nodeAddresses.some((address) => containsAddress(network, address)),
  );
  if (sharedNetworks.length > 0) return sharedNetworks;
  // The nodes' prefix length is unknown, so assume that no VLAN is larger than a /16.
  return nodeAddresses.map((base) => ({ family: 4, base, length: 16 }));
}
