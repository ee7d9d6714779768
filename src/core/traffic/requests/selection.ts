/** Finds the virtual server that accepts a request, and the pool that it selects: by a data group, an LTM policy, or by default. */

import { groupBy } from '../../../util/group-by.ts';
import { once } from '../../../util/once.ts';
import {
  isCisRule,
  isSplitDataGroup,
  listPoolDataGroupPaths,
  looksUpWildcardHosts,
} from '../../cis/irules.ts';
import {
  type DeviceState,
  findUnreadPart,
  listAllVirtualServers,
} from '../../model/bigip/device-state.ts';
import { getPartition } from '../../model/bigip/full-paths.ts';
import { type SelectedPool, SNAT_RULE } from '../../model/bigip/objects.ts';
import { type ListenerAddress, parseDestination, selectByPort } from './destination.ts';
import { listLeadingSegments, listRuleHosts, PolicyIndex } from './policy-index.ts';
import { type ClientRequest, listHostKeys, listRequestKeys } from './request-keys.ts';

/** A virtual server, whatever its SNAT setting. */
export type Listener = ReturnType<typeof listAllVirtualServers>[number];

export interface Selection {
  readonly by: 'data-group' | 'policy' | 'default-pool' | null;
  /** The full path of the policy or data group. */
  readonly object: string | null;
  readonly pools: readonly SelectedPool[];
  /** True if an A/B or ratio record applies. Such a record omits pools whose weight is zero. */
  readonly isSplit: boolean;
  /** Why another pool may get the request. */
  readonly doubt: 'custom-rule' | 'unread' | 'unknown-condition' | null;
}

/** Null stands for any value. */
interface WantedListener {
  readonly address: string;
  readonly routeDomain: number | null;
  readonly port: number | null;
  readonly protocol: string | null;
}

interface Match {
  readonly selection: Selection;
  /** The number of path segments that the rule or record names. */
  readonly depth: number;
}

const NO_SELECTION: Selection = { by: null, object: null, pools: [], isSplit: false, doubt: null };

export class PoolSelector {
  private readonly device: DeviceState;
  /** False if a virtual server may exist that `findListeners` cannot find. */
  readonly areListenersKnown: boolean;
  readonly #listeners: readonly Listener[];
  readonly #destinations: ReadonlyMap<string, ListenerAddress | null>;
  readonly #listenersByAddress: ReadonlyMap<string, readonly Listener[]>;
  readonly #policies: ReadonlyMap<string, PolicyIndex>;
  /** For each data group, the pools by the record's key. */
  readonly #dataGroups = new Map<string, ReadonlyMap<string, readonly SelectedPool[]>>();
  /** The partitions with policies whose virtual servers are unknown. */
  readonly #partitionsWithUnplacedPolicies: ReadonlySet<string>;

  constructor(device: DeviceState) {
    this.device = device;
    const { policies = [], dataGroups = [] } = device;
    const listeners = listAllVirtualServers(device);
    this.#listeners = listeners;
    this.#destinations = new Map(
      listeners.map(({ path, destination = '' }) => [path, parseDestination(destination)]),
    );
    this.#listenersByAddress = groupBy(
      listeners,
      ({ path }) => this.#destinations.get(path)?.ip ?? '',
    );
    this.areListenersKnown = this.areAllDestinationsKnown();

    const policiesWithRules = policies.filter(({ rules }) => rules !== undefined);
    this.#policies = new Map(
      policiesWithRules.map((policy) => [policy.path, new PolicyIndex(policy)]),
    );
    // The policies of virtual servers come from a separate, optional request. If none has any, that request may have failed.
    const unplacedPolicies = listeners.some((listener) => listener.policies) ? [] : policies;
    this.#partitionsWithUnplacedPolicies = new Set(
      unplacedPolicies.map(({ path }) => getPartition(path)),
    );

    for (const { path, records } of dataGroups) {
      const poolsByKey = new Map(records.map(({ key, pools }) => [toRequestKey(key), pools]));
      this.#dataGroups.set(path, poolsByKey);
    }
  }

  findListeners({ address, routeDomain, port, protocol }: WantedListener): readonly Listener[] {
    const listeners = (this.#listenersByAddress.get(address) ?? []).filter((listener) => {
      const listenerDomain = this.#destinations.get(listener.path)?.routeDomain ?? 0;
      return (
        listenerDomain === (routeDomain ?? listenerDomain) && acceptsProtocol(listener, protocol)
      );
    });
    return this.filterByPort(listeners, port);
  }

  /** Finds the virtual servers with a policy rule or data group record for a host, or else for the closest wildcard. */
  findListenersByHost(host: string, port: number | null): readonly Listener[] {
    for (const key of listHostKeys(host)) {
      const listeners = this.filterByPort([...(this.#getListenersByHost().get(key) ?? [])], port);
      if (listeners.length > 0) return listeners;
    }
    return [];
  }

  /** Returns false if a policy or data group that was not read may name a host that `findListenersByHost` cannot find. */
  readonly areHostsKnown = once(
    () =>
      this.device.policies !== undefined &&
      !this.#listeners.some((listener) => this.hasUnreadObjects(listener)),
  );

  select(listener: Listener, request: ClientRequest): Selection {
    const selection = this.selectByKnownObjects(listener, request);
    if (this.hasUnreadObjects(listener)) return { ...selection, doubt: 'unread' };

    const hasCustomRule = listener.rules?.some((rule) => rule !== SNAT_RULE && !isCisRule(rule));
    return hasCustomRule ? { ...selection, doubt: 'custom-rule' } : selection;
  }

  private selectByKnownObjects(listener: Listener, request: ClientRequest): Selection {
    const dataGroups = listPoolDataGroupPaths(listener);
    const splitGroups = dataGroups.filter(isSplitDataGroup);
    const passthroughGroups = dataGroups.filter((path) => !isSplitDataGroup(path));

    // With TLS passthrough, the BIG-IP sees only the server name.
    const encryptedRequest = { host: request.host, path: null };
    const passthrough = this.matchRecord(listener, passthroughGroups, encryptedRequest);
    if (passthrough)
      return (this.matchRecord(listener, splitGroups, encryptedRequest) ?? passthrough).selection;

    const split = this.matchRecord(listener, splitGroups, request);
    const policy = this.matchPolicy(listener, request);
    // A rule for a longer path is meant to win, but the iRule runs after the policy and may override it.
    if (split && policy && policy.depth > split.depth)
      return { ...policy.selection, doubt: 'unknown-condition' };

    const match = split ?? policy;
    if (match) return match.selection;
    return selectDefaultPool(listener);
  }

  private matchRecord(
    listener: Listener,
    dataGroups: readonly string[],
    request: ClientRequest,
  ): Match | null {
    for (const object of dataGroups) {
      for (const key of listRequestKeys(request)) {
        if (key.startsWith('*') && !looksUpWildcardHosts(listener)) continue;
        const pools = this.#dataGroups.get(object)?.get(key);
        if (pools === undefined) continue;
        return {
          selection: {
            by: 'data-group',
            object,
            pools,
            isSplit: isSplitDataGroup(object),
            doubt: null,
          },
          depth: key.split('/').length - 1,
        };
      }
    }
    return null;
  }

  private matchPolicy(listener: Listener, request: ClientRequest): Match | null {
    for (const object of listener.policies ?? []) {
      const rules = this.#policies.get(object)?.findRules(request, this.getPort(listener)) ?? [];
      const [firstRule] = rules;
      if (firstRule === undefined) continue;

      const pools = [...new Set(rules.map(({ pool }) => pool))].map((path) => ({ path }));
      const isCertain = pools.length === 1 && rules.some((rule) => !rule.hasOtherConditions);
      const doubt = isCertain ? null : 'unknown-condition';
      return {
        selection: { by: 'policy', object, pools, isSplit: false, doubt },
        depth: listLeadingSegments(firstRule).length,
      };
    }
    return null;
  }

  private hasUnreadObjects(listener: Listener): boolean {
    const { policies, dataGroups } = this.device;
    if (policies === undefined || findUnreadPart(this.device, 'policies')) return true;
    if (dataGroups === undefined && listPoolDataGroupPaths(listener).length > 0) return true;

    const areRulesUnread = this.#policies.size < policies.length;
    return listener.policies
      ? areRulesUnread
      : this.#partitionsWithUnplacedPolicies.has(getPartition(listener.path));
  }

  private areAllDestinationsKnown(): boolean {
    if (findUnreadPart(this.device, 'virtual-servers')) return false;
    // A destination may name its virtual address instead of an IP address.
    if (findUnreadPart(this.device, 'addresses') && this.#listenersByAddress.has('')) return false;
    return this.#listeners.length === 0 || this.#listeners.some(({ destination }) => destination);
  }

  private filterByPort(listeners: readonly Listener[], port: number | null): readonly Listener[] {
    return selectByPort(listeners, port?.toString(), (listener) => this.getPort(listener));
  }

  private getPort({ path }: Listener): string | undefined {
    return this.#destinations.get(path)?.port;
  }

  readonly #getListenersByHost = once(() => {
    const rulesByPolicy = new Map(this.device.policies?.map(({ path, rules }) => [path, rules]));
    const listenersByHost = new Map<string, Set<Listener>>();
    for (const listener of this.#listeners) {
      const rules = (listener.policies ?? []).flatMap((path) => rulesByPolicy.get(path) ?? []);
      const recordHosts = listPoolDataGroupPaths(listener)
        .flatMap((path) => [...(this.#dataGroups.get(path)?.keys() ?? [])])
        .map((key) => key.replace(/\/.*/, ''));
      for (const host of [...rules.flatMap(listRuleHosts), ...recordHosts])
        listenersByHost.getOrInsert(host, new Set()).add(listener);
    }
    return listenersByHost;
  });
}

export function selectDefaultPool({ pool }: Listener): Selection {
  if (pool === null) return NO_SELECTION;
  return { ...NO_SELECTION, by: 'default-pool', pools: [{ path: pool }] };
}

/** In a data group, CIS writes the host `*.example.com` as `.example.com`. */
function toRequestKey(recordKey: string): string {
  return recordKey.replace(/^\./, '*.').replace(/\/$/, '');
}

function acceptsProtocol({ protocol = 'any' }: Listener, wanted: string | null): boolean {
  return wanted === null || protocol === 'any' || protocol === wanted;
}
