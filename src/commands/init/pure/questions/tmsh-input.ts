// tmsh prints a self IP with its mask, and sometimes its route domain: `10.244.100.10%0/16`. The site file has only the address.

import { stripDefaultRouteDomain, stripMask } from '../../../../core/model/bigip/addresses.ts';
import { hasHostBits, parseAddress, subnetSize } from '../../../../util/net/address.ts';
import {
  type Answers,
  buildSiteDraft,
  type InitFacts,
  isStaticRoutesSelected,
} from '../answers.ts';
import {
  explainSelfIpAsSubnet,
  findDottedMaskProblem,
  findRouteDomainProblem,
  findSelfIpProblem,
  parseSelfIpWithMask,
} from '../self-ip-problems.ts';
import { parseDraftNetworkConfig } from '../site-draft.ts';
import type { Question } from './question.ts';

/** Removes the mask and `%0` at a prompt for a self IP. Invalid input is returned unchanged, so that validation reports it. */
export function normalizeSelfIp({ id }: Question, input: string): string {
  if (!/\.(selfIP|publicIP)/.test(id)) return input;
  const address = stripDefaultRouteDomain(input);
  return parseAddress(address) || parseSelfIpWithMask(address) ? stripMask(address) : input;
}

/** Returns an error message if the route domain or the mask does not fit a prompt for a BIG-IP's addresses, otherwise null. */
export function findTmshInputError(
  { id }: Question,
  input: string,
  answers: Answers,
  facts: InitFacts,
): string | null {
  const [, index, field] = /^bigips\.(\d+)\.(selfIP|publicIP|subnet|ipv6Subnet)/.exec(id) ?? [];
  const underlayProblem = field === 'publicIP' ? findUnderlayMaskProblem(input) : null;
  if (underlayProblem !== null) return underlayProblem;
  if (index === undefined || isStaticRoutesSelected(Number(index), answers)) return null;
  const routeDomainProblem = findRouteDomainProblem(input);
  if (routeDomainProblem !== null) return routeDomainProblem;

  const config = parseDraftNetworkConfig(buildSiteDraft(answers, facts));
  const range = id.includes('v6') ? config?.ipv6 : config?.ipv4;
  // The mask of the underlay self IP is that of the VLAN, which has no relation to flannel's network.
  if (!range || !input.includes('/') || field === 'publicIP') return null;

  const findProblem = field === 'selfIP' ? findSelfIpProblem : explainSelfIpAsSubnet;
  return findProblem(stripDefaultRouteDomain(input), range);
}

function findUnderlayMaskProblem(input: string): string | null {
  const selfIP = stripDefaultRouteDomain(input);
  if (isNetworkAddress(selfIP))
    return `${input} is a network address. Enter the BIG-IP's own address in that network.`;
  return findDottedMaskProblem(selfIP);
}

/** A network with one or two addresses, such as a /31, has no network address (RFC 3021). */
function isNetworkAddress(text: string): boolean {
  const subnet = parseSelfIpWithMask(text);
  return subnet !== null && !hasHostBits(subnet) && subnetSize(subnet.family, subnet.length) > 2n;
}
