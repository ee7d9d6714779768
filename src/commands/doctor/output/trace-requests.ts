// The hops of `doctor trace` that come before a pool: the resource, and the selection of the pool.

import { formatResource } from '../../../core/cis/publication.ts';
import { groupBy } from '../../../util/group-by.ts';
import { truncatedList } from '../../../util/wording.ts';
import type { PublicationResult } from '../pure/publications/results.ts';
import { describeEntryPoint, describeGap } from '../pure/publications/wording.ts';
import { isTlsUnchecked, type TlsSubject } from '../pure/trace/probe/unchecked-tls.ts';
import { isMissingOnBigip, type TracedRequest } from '../pure/trace/requests.ts';
import type { Trace } from '../pure/trace/trace.ts';
import type { TracedPool } from '../pure/trace/traced-pools.ts';
import type { Hop } from './trace-hop.ts';

const SELECTOR_LABELS = {
  policy: 'LTM policy',
  'data-group': 'Data group',
  'default-pool': 'Default pool',
};

const DOUBT_LABELS = {
  'custom-rule': 'a custom iRule may select the pool',
  unread: 'a policy or data group was not read',
  'unknown-condition': 'a policy has conditions other than host and path',
};

export function listResourceHops(requests: readonly TracedRequest[]): Hop[] {
  const results = requests.flatMap(({ result }) => result ?? []);
  const resultsByResource = groupBy(results, ({ publication }) =>
    formatResource(publication.resource),
  );
  return [...resultsByResource].map(([resource, group]) => {
    const entryPoints = new Set(group.map(({ publication }) => describeEntryPoint(publication)));
    return {
      status: group.some(({ cause }) => cause !== null) ? 'warn' : 'pass',
      label: 'Resource',
      text: `${resource}: ${truncatedList([...entryPoints])}`,
    };
  });
}

export function listSelectionHops({ requests, application }: TracedPool): Hop[] {
  const label = 'Selection';
  const selections = requests.flatMap(({ selection }) => selection ?? []);
  const hops = selections.flatMap(({ by, object, pools, doubt }): Hop[] => {
    const selected = pools.find(({ path }) => path === application.pool.path);
    if (selected === undefined || by === null)
      return doubt ? [{ status: 'skip', label, text: `Not checked: ${DOUBT_LABELS[doubt]}` }] : [];

    const selector = object ? `${SELECTOR_LABELS[by]} ${object}` : SELECTOR_LABELS[by];
    const share =
      selected.share === undefined ? '' : `, ${Math.round(selected.share * 100)}% of requests`;
    const caveat = doubt ? `, but ${DOUBT_LABELS[doubt]}` : '';
    return [{ status: doubt ? 'skip' : 'pass', label, text: `${selector}${share}${caveat}` }];
  });
  return [...new Map(hops.map((hop) => [hop.text, hop])).values()];
}

export function listTlsHops(subject: TlsSubject, probes: Trace['probes']): Hop[] {
  if (!isTlsUnchecked(subject, probes)) return [];
  return [{ status: 'skip', label: 'TLS', text: 'Not checked: the profiles and the certificate' }];
}

export function listRuleHops(rules: readonly string[]): Hop[] {
  if (rules.length === 0) return [];
  return [{ status: 'skip', label: 'iRules', text: `Not checked: ${rules.join(', ')}` }];
}

/** Lists the hops of a request that reaches no pool, up to the hop at which it ends. */
export function listUnservedHops(request: TracedRequest, { areHopsOk, probes }: Trace): Hop[] {
  const { result, listener, selection } = request;
  if (result?.match?.state === 'published')
    return [
      ...listResourceHops([request]),
      { status: 'skip', label: 'Selection', text: 'None, because the weight is 0' },
    ];

  const isBroken = result ? isMissingOnBigip(result) : !selection?.doubt;
  const doubt = selection?.doubt ? `: ${DOUBT_LABELS[selection.doubt]}` : '';
  const label = listener || result?.publication.poolPath ? 'Pool' : 'Virtual server';
  const lastHop: Hop = isBroken
    ? { status: areHopsOk ? 'warn' : 'fail', label, text: describeBreak(result) }
    : { status: 'skip', label, text: `Not checked${doubt}` };
  if (listener === null) return [...listResourceHops([request]), lastHop];

  const { path, destination, isDisabled, rules = [] } = listener;
  const serverHop: Hop = {
    status: isDisabled ? 'warn' : 'pass',
    label: 'Virtual server',
    text: `${path} (${destination})${isDisabled ? ' is disabled' : ''}`,
  };
  const tlsHops = listTlsHops({ requests: [request], virtualServers: [] }, probes);
  return [...listResourceHops([request]), serverHop, ...tlsHops, ...listRuleHops(rules), lastHop];
}

function describeBreak(result: PublicationResult | null): string {
  if (result === null) return 'None is selected for this host and path';
  if (result.match?.gap) return describeGap(result.match);
  return result.isRelevant
    ? 'CIS cannot publish the resource'
    : 'The resource is not meant for this BIG-IP';
}
