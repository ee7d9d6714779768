// Joins the pools of a target with their results in the diagnosis, and with the virtual servers through which the target reaches them.

import {
  findUnreadPart,
  listAllVirtualServers,
} from '../../../../core/model/bigip/device-state.ts';
import { getPartition } from '../../../../core/model/bigip/full-paths.ts';
import type { Application } from '../../../../core/traffic/applications.ts';
import type { PoolFrontend } from '../../../../core/traffic/pools/pool-usage.ts';
import type { Pool } from '../../../../core/traffic/pools/pools.ts';
import type { Listener } from '../../../../core/traffic/requests/selection.ts';
import { isSplitServed, listWeightedPools } from '../../../../core/traffic/splits.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import type { Diagnosis } from '../diagnose.ts';
import type { TracedRequest } from './requests.ts';
import { type ResolvedTarget, selectPools, startsFromRequests } from './subject.ts';
import { findRedirectPort } from './web-requests.ts';

/** One pool on one BIG-IP. */
export interface TracedPool {
  readonly traffic: Traffic;
  readonly application: Application;
  /** The target's requests that this pool serves. */
  readonly requests: readonly TracedRequest[];
  /** The pool's virtual servers. If the target implies some of them, the others are left out. */
  readonly virtualServers: readonly PoolFrontend[];
  /** If no virtual server is known to select the pool, the enabled ones that may do so, for example with a custom iRule. */
  readonly possibleServers: readonly Listener[];
  /** True if the pool has no endpoints or no weight in an A/B split, and another pool of the split serves the clients. */
  readonly isIdleInSplit: boolean;
}

export function tracePools(
  target: ResolvedTarget,
  traffic: Traffic,
  diagnosis: Diagnosis,
): TracedPool[] {
  const paths = new Set(selectPools(target, traffic).map(({ path }) => path));
  const applications = diagnosis.applications.get(traffic.bigip.name) ?? [];
  const unitRequests = target.requests.filter((request) => request.traffic === traffic);

  return applications
    .filter(({ pool }) => paths.has(pool.path))
    .map((application) => {
      const { pool } = application;
      const requests = unitRequests.filter(({ pools }) => pools.includes(pool.path));
      const isOnTargetPath = ({ path }: { readonly path: string }) => {
        if (target.subject.kind === 'virtual-server') return target.subject.names.includes(path);
        if (!startsFromRequests(target.subject)) return true;
        return requests.some(({ listener }) => listener === null || listener.path === path);
      };
      const virtualServers = pool.virtualServers.filter(isOnTargetPath);
      return {
        traffic,
        application,
        requests,
        virtualServers,
        possibleServers:
          virtualServers.length > 0 ? [] : listPossibleServers(pool, requests, traffic),
        isIdleInSplit:
          requests.length > 0 &&
          requests.every((request) => isIdleInSplit(application, request, applications)),
      };
    });
}

/**
 * Lists the virtual servers that may select a pool through a custom iRule, or through a policy or data group that was not read. If no
 * resource names a virtual server, the pool's partition is searched. That search ignores iRules in `/Common`, where most BIG-IPs have some.
 */
function listPossibleServers(
  pool: Pool,
  requests: readonly TracedRequest[],
  { device, selector }: Traffic,
): Listener[] {
  const partition = getPartition(pool.path);
  const hasFailedRead = Boolean(
    findUnreadPart(device, 'policies') ?? findUnreadPart(device, 'data-groups'),
  );
  const maySelectPool = (server: Listener) => {
    if (getPartition(server.path) !== partition || findRedirectPort(server) !== null) return false;
    const { doubt } = selector.select(server, { host: null, path: null });
    return doubt === 'unread' ? hasFailedRead : doubt === 'custom-rule' && partition !== 'Common';
  };

  const declaredServers = new Set(
    requests.flatMap(({ listener, selection }) => (listener && selection?.doubt ? listener : [])),
  );
  const servers = requests.some(({ listener }) => listener !== null)
    ? [...declaredServers]
    : listAllVirtualServers(device).filter(maySelectPool);
  return servers.filter(({ isDisabled }) => !isDisabled);
}

/** An empty pool loses no request even if it has a weight. */
function isIdleInSplit(
  { pool, problem, members }: Application,
  { listener, selection, traffic }: TracedRequest,
  applications: readonly Application[],
): boolean {
  if (!selection?.isSplit || listener?.isDisabled) return false;

  const isEmptyOnPurpose = problem === null && members.length === 0;
  const expectsNoClients =
    problem === 'no-endpoints' ||
    isEmptyOnPurpose ||
    !listWeightedPools(selection).includes(pool.path);
  return expectsNoClients && isSplitServed(selection, applications, traffic);
}
