import type { Style } from '../../../io/output/terminal/style.ts';
import { groupBy } from '../../../util/group-by.ts';
import { truncatedList } from '../../../util/wording.ts';
import { describeHops, type PoolHops, type VirtualServerHop } from '../pure/trace/hops.ts';
import type { Trace } from '../pure/trace/trace.ts';
import type { TracedPool } from '../pure/trace/traced-pools.ts';
import { formatHops, type Hop } from './trace-hop.ts';
import { listMemberHops } from './trace-members.ts';
import {
  listResourceHops,
  listRuleHops,
  listSelectionHops,
  listTlsHops,
} from './trace-requests.ts';

const SNAT_LABELS = { automap: 'Automap', pool: 'SNAT pool', none: 'None' };

/** Formats the hops of one pool, from its resources to its Services. */
export function formatTracedPool(tracedPool: TracedPool, trace: Trace, style: Style): string {
  const { areHopsOk, probes } = trace;
  const pool = describeHops(tracedPool);
  const hops = [
    ...listResourceHops(tracedPool.requests),
    ...listVirtualServerHops(pool, areHopsOk),
    ...listTlsHops(tracedPool, probes),
    ...listRuleHops(pool.iRules),
    ...listSelectionHops(tracedPool),
    ...listSnatHops(pool),
    tracedPool.isIdleInSplit ? describeIdlePool(pool) : describePool(pool, areHopsOk),
    ...listMemberHops(pool.members, tracedPool, style),
    describeService(pool),
  ];
  return formatHops(`${pool.service ?? pool.pool} on ${pool.bigip}`, hops, style);
}

/** A missing or disabled virtual server is only a warning if clients reach the application through another one. */
function listVirtualServerHops(
  { virtualServers, possibleVirtualServers }: PoolHops,
  areHopsOk: boolean,
): Hop[] {
  const label = 'Virtual server';
  if (possibleVirtualServers.length > 0) {
    const text = `Not checked: ${truncatedList(possibleVirtualServers)} may select this pool`;
    return [{ status: 'skip', label, text }];
  }

  const isHarmless = areHopsOk || virtualServers.some(({ enabled }) => enabled);
  const closedStatus = isHarmless ? 'warn' : 'fail';
  if (virtualServers.length === 0)
    return [{ status: closedStatus, label, text: 'None is known to use this pool' }];

  return virtualServers.map((server) => ({
    status: server.enabled ? 'pass' : closedStatus,
    label,
    text: `${nameVirtualServer(server)}${server.enabled ? '' : ' is disabled'}`,
  }));
}

function nameVirtualServer({ name, destination }: VirtualServerHop): string {
  return destination === null ? name : `${name} (${destination})`;
}

function listSnatHops({ virtualServers, members }: PoolHops): Hop[] {
  const label = 'SNAT';
  const isOneWay = members.some(
    ({ problem, losesTraffic }) => problem === 'one-way' && losesTraffic,
  );
  const serversBySnat = groupBy(virtualServers, ({ snat }) => snat);
  return [...serversBySnat].map(([snat, servers]) => {
    const names = truncatedList(servers.map(({ name }) => name));
    const text = `${SNAT_LABELS[snat]}${serversBySnat.size > 1 ? ` on ${names}` : ''}`;
    if (snat === 'pool' && isOneWay)
      return { status: 'fail', label, text: `${text}. Replies to its addresses do not return` };
    if (snat !== 'none') return { status: 'pass', label, text };
    return {
      status: isOneWay ? 'fail' : 'skip',
      label,
      text: `${text}. With address translation, the nodes must route replies to clients through the BIG-IP`,
    };
  });
}

function describePool(
  { pool, serving, members, loss, message }: PoolHops,
  areHopsOk: boolean,
): Hop {
  const isBroken = loss !== null || (serving === 0 && !areHopsOk);
  const harmlessStatus = message === null ? 'pass' : 'warn';
  return {
    status: isBroken ? 'fail' : harmlessStatus,
    label: 'Pool',
    text: `${pool}, ${serving}/${members.length} serving${message === null ? '' : `. ${message}`}`,
  };
}

function describeIdlePool({ pool, serving, members }: PoolHops): Hop {
  const text = `${pool}, ${serving}/${members.length} serving. Another pool of the A/B split gets the requests`;
  return { status: 'skip', label: 'Pool', text };
}

function describeService({ services, pods }: PoolHops): Hop {
  const label = 'Service';
  const names = truncatedList(services);
  if (services.length === 0) return { status: 'skip', label, text: 'Unknown' };
  if (pods === null)
    return { status: 'skip', label, text: `${names}. Its endpoints were not checked` };
  const text = `${names}, ${pods.ready}/${pods.total} pods ready`;
  return { status: pods.ready > 0 ? 'pass' : 'warn', label, text };
}
