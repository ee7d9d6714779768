import { isBetweenNodes } from '../../../core/allocation/widen-range.ts';
import { describeMissingConfig } from '../../../core/leases/etcd/other-prefixes.ts';
import { stripDefaultRouteDomain } from '../../../core/model/bigip/addresses.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type { EtcdRead } from '../../../core/model/state.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { askChoice, askConfirmation, askText } from '../../../io/output/terminal/ask.ts';
import { writeAdvice, writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { assignReservationsToNodes } from '../../init/pure/existing/reservation-owners.ts';
import { ETCD_API_PROMPT, FLANNEL_RELEASES } from '../../init/pure/questions/etcd-api-question.ts';
import { findRouteDomainProblem, findSelfIpProblem } from '../../init/pure/self-ip-problems.ts';
import {
  findDraftErrorAt,
  parseDraftNetworkConfig,
  type SiteDraft,
  validateDraftBigipField,
} from '../../init/pure/site-draft.ts';
import { draftAddedSite, getIpv4Range } from '../pure/added-site.ts';
import { findLeasedSubnet } from '../pure/choose-subnet.ts';
import { buildDraft, selectNetwork } from '../pure/draft.ts';
import { type AddRequest, BIGIP_VALUES, type PartialAddRequest } from '../pure/request.ts';

/**
 * Prompts for the required values that the command line lacks. The caller must ensure that there is a terminal.
 *
 * @param leaseStoreWarning is shown before the user is asked to create a network
 */
export async function askRequiredValues(
  given: PartialAddRequest,
  etcd: EtcdRead,
  leaseStoreWarning: Finding | null,
  runtime: Runtime,
): Promise<AddRequest> {
  const hasConfig = etcd.value.keys.snapshot.config !== null;
  const network =
    given.network ?? (hasConfig ? undefined : await askNetwork(etcd, leaseStoreWarning, runtime));

  const draft = buildDraft(selectNetwork({ ...given, network }, etcd.value.keys));
  const publicIP = given.publicIP ?? (await askBigipValue('publicIP', draft, runtime));
  const vtepMAC = given.vtepMAC ?? (await askBigipValue('vtepMAC', draft, runtime));
  return { ...given, network, publicIP, vtepMAC };
}

/** Asks for the self IP if no value selects the subnet, and whether to keep a range that cannot exclude the subnet. */
export async function askOptionalValues(
  given: AddRequest,
  etcd: EtcdRead,
  nodes: readonly KubeNode[],
  runtime: Runtime,
): Promise<AddRequest> {
  const isSubnetOpen = given.subnet === undefined && given.selfIP === undefined;
  const request = isSubnetOpen
    ? { ...given, selfIP: await askSelfIp(given, etcd, runtime) }
    : given;
  if (request.subnetMin || request.subnetMax) return request;

  const refusal = draftAddedSite(request, etcd, nodes);
  if (!('rule' in refusal) || refusal.rule !== 'range-includes-bigip') return request;
  const requestKeepingRange = { ...request, keepRange: true };
  const draft = draftAddedSite(requestKeepingRange, etcd, nodes);
  if ('rule' in draft) return request;
  const { subnet } = draft.bigip.ipv4;
  const leases = assignReservationsToNodes(etcd.value.keys, nodes).etcdState?.leases ?? [];
  if (!isBetweenNodes(subnet, getIpv4Range(draft.site), leases)) return request;

  const explanation = `Nodes have subnets on both sides of ${formatSubnet(subnet)}, so flannel's allocation range cannot exclude it. That works as long as the BIG-IP's lease exists.`;
  writeWrapped(runtime.stderr, explanation, runtime.env);
  const question = draft.isRangeNew
    ? "Write the file's range and the lease?"
    : 'Keep the range, and write only the lease?';
  return (await askConfirmation(runtime, question, 'Pass --keep-range.'))
    ? requestKeepingRange
    : request;
}

/** Asks the question of `init` for an etcd in which neither store has flannel's keys. */
export function askEtcdApi(runtime: Runtime): Promise<'v2' | 'v3'> {
  const choices = (['v3', 'v2'] as const).map((api) => ({
    value: api,
    name: `${api} (${FLANNEL_RELEASES[api]})`,
  }));
  return askChoice(runtime, ETCD_API_PROMPT, choices, 'v3');
}

function askNetwork(
  etcd: EtcdRead,
  leaseStoreWarning: Finding | null,
  runtime: Runtime,
): Promise<string> {
  writeAdvice(runtime.stderr, formatErrorWithFix(describeMissingConfig(etcd)), runtime);
  if (leaseStoreWarning?.fix) writeAdvice(runtime.stderr, leaseStoreWarning.fix, runtime);
  return askText(runtime, {
    message: 'Cluster CIDR of the new flannel network, such as 10.244.0.0/16:',
    check: async (cidr) => {
      if (cidr === '') return 'A value is required.';
      const draft = buildDraft(selectNetwork({ network: cidr }, etcd.value.keys));
      return findDraftErrorAt(draft, '/network', '/network/Network');
    },
  });
}

async function askBigipValue(
  field: keyof typeof BIGIP_VALUES,
  draft: SiteDraft,
  runtime: Runtime,
): Promise<string> {
  const { prompt, whereToFind } = BIGIP_VALUES[field];
  writeWrapped(runtime.stderr, whereToFind, runtime.env);
  const check = async (input: string) => {
    if (input === '') return 'A value is required.';
    return (
      findRouteDomainProblem(input) ??
      validateDraftBigipField(draft, { [field]: stripDefaultRouteDomain(input) }, field, null)
    );
  };
  return stripDefaultRouteDomain(await askText(runtime, { message: prompt, check }));
}

async function askSelfIp(
  request: AddRequest,
  { value: { keys } }: EtcdRead,
  runtime: Runtime,
): Promise<string | undefined> {
  const range = parseDraftNetworkConfig(buildDraft(selectNetwork(request, keys)))?.ipv4;
  // The plan reports an invalid network.
  if (!range) return undefined;

  const leasedSubnet = findLeasedSubnet(request.publicIP, keys.leases);
  const defaultSubnet = leasedSubnet
    ? `${formatSubnet(leasedSubnet)}, which the BIG-IP's lease has`
    : 'a free subnet';
  const guidance = `If the tunnel has a self IP, the lease needs the subnet around it. Leave the answer empty to use ${defaultSubnet}. To see the self IPs, run on the BIG-IP:\n  tmsh list net self address vlan`;
  writeWrapped(runtime.stderr, guidance, runtime.env);
  const check = async (input: string) =>
    input === ''
      ? null
      : (findRouteDomainProblem(input) ?? findSelfIpProblem(stripDefaultRouteDomain(input), range));
  const answer = await askText(runtime, { message: "The tunnel's self IP:", check });
  return stripDefaultRouteDomain(answer) || undefined;
}
