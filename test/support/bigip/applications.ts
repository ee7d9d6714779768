/** Adds pools, LTM policies and virtual servers to a BIG-IP simulator. Objects are named by their full path, such as `/k8s/Shared/web`. */
import type { BigIpSimulator, JsonFields } from './types.ts';

type Device = Pick<BigIpSimulator, 'put'>;

interface TestMember {
  readonly address: string;
  readonly port?: number;
  /** By default, the member has no monitor. `user-down` means forced offline. */
  readonly state?: 'up' | 'down' | 'checking' | 'user-down' | 'inband-down' | 'fqdn-up';
  readonly isDisabled?: boolean;
  /** The `status.statusReason` in the member's statistics. The default is the BIG-IP's usual text for the state. */
  readonly downReason?: string;
  /** True if the monitor of the member's LTM node fails. Also set `state` to `down`. */
  readonly isNodeDown?: boolean;
  /** The number of connections that the member served in the past. */
  readonly connections?: number;
  /**
   * Makes the counters increase with every read. With `both`, clients connect and get replies. With `unanswered`, they get none. With
   * `resets`, nobody connects, and the BIG-IP resets idle connections.
   */
  readonly traffic?: 'both' | 'unanswered' | 'resets';
  readonly packetsPerRead?: number;
  /** The counters stop increasing after this many reads. */
  readonly busyReads?: number;
}

interface TestVirtualServer {
  /** The address and port in BIG-IP notation. */
  readonly destination?: string;
  readonly ipProtocol?: string;
  readonly pool?: string;
  readonly policies?: readonly string[];
  readonly rules?: readonly string[];
  /** The name of each profile is its full path. */
  readonly profiles?: readonly { readonly name: string; readonly context?: string }[];
  readonly snat?: 'automap' | 'none';
  readonly translateAddress?: 'enabled' | 'disabled';
  readonly isDisabled?: boolean;
}

/** @param monitor the pool's monitor rule, such as `/Common/http and /Common/inband` */
export function putPool(
  device: Device,
  path: string,
  members: readonly TestMember[] = [],
  monitor?: string,
): void {
  device.put('ltm/pool', {
    ...splitFullPath(path),
    ...(monitor !== undefined && { monitor }),
    members: members.map(({ isDisabled, ...member }) =>
      isDisabled ? { ...member, session: 'user-disabled' } : member,
    ),
  });
}

/** The fields are those of iControl REST, such as `send` and `destination`. */
export function putMonitor(
  device: Device,
  type: string,
  path: string,
  fields: JsonFields = {},
): void {
  device.put(`ltm/monitor/${type}`, { ...splitFullPath(path), ...fields });
}

/** Adds an LTM policy with one forwarding rule for each pool. A policy in a folder named `Drafts` is a draft. */
export function putPolicy(device: Device, path: string, pools: readonly string[]): void {
  putPolicyRules(
    device,
    path,
    pools.map((pool) => buildForwardingRule(pool)),
  );
}

/** The conditions have the fields of iControl REST. */
export function buildForwardingRule(pool: string, ...conditions: JsonFields[]): JsonFields {
  return { conditions, actions: [{ forward: true, select: true, request: true, pool }] };
}

export function putPolicyRules(
  device: Device,
  path: string,
  rules: readonly JsonFields[],
  strategy = 'first-match',
): void {
  device.put('ltm/policy', {
    ...splitFullPath(path),
    status: path.includes('/Drafts/') ? 'draft' : 'published',
    strategy: `/Common/${strategy}`,
    rules,
  });
}

export function putDataGroup(
  device: Device,
  path: string,
  records: Readonly<Record<string, string>>,
): void {
  device.put('ltm/data-group/internal', {
    ...splitFullPath(path),
    type: 'string',
    records: Object.entries(records).map(([name, data]) => ({ name, data })),
  });
}

export function putVirtualServer(
  device: Device,
  path: string,
  {
    destination = '192.0.2.80:443',
    snat = 'automap',
    isDisabled,
    ...fields
  }: TestVirtualServer = {},
): void {
  const name = splitFullPath(path);
  device.put('ltm/virtual', {
    ...name,
    ...fields,
    destination: `/${name['partition']}/${destination}`,
    sourceAddressTranslation: { type: snat },
    ...(isDisabled ? { disabled: true } : { enabled: true }),
  });
}

function splitFullPath(path: string): JsonFields {
  const [, partition, ...rest] = path.split('/');
  return { partition, subPath: rest.slice(0, -1).join('/'), name: rest.at(-1) };
}
