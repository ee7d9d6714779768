import { readdir, readFile } from 'node:fs/promises';
import { hostname, release } from 'node:os';
import { CliError } from '../../core/model/errors.ts';
import { type HostState, UnreadableNodeError } from '../../core/model/host.ts';
import type { Clock } from '../../util/clock.ts';
import { detectCniConfig } from './cni-config.ts';
import { readKernelState } from './kernel-state.ts';
import { readForwardingTables } from './packet-filter.ts';
import { readProcesses } from './processes.ts';
import { type TraceOptions, traceTargets } from './trace.ts';

/**
 * Reads the local host's flannel-related state: interfaces, routes, sysctls and the flanneld process.
 *
 * @param trace if set, the BIG-IPs and pods in `trace.targets` are also pinged
 * @param subnetFile the path of `subnet.env`; by default it is taken from flanneld's arguments
 * @throws CliError (exit 1) if iproute2 is missing or fails. On a host with a flannel device, the
 *   error is an `UnreadableNodeError`.
 */
export async function readHost(
  clock: Clock,
  trace?: TraceOptions,
  subnetFile?: string,
): Promise<HostState> {
  // List the interfaces first, because the flannel device may disappear during the read.
  const interfaces = await readdir('/sys/class/net').catch(() => []);
  try {
    return await readHostState(clock, trace, subnetFile);
  } catch (error) {
    const isFlannelNode = interfaces.some((name) => name.startsWith('flannel'));
    throw isFlannelNode && error instanceof CliError ? new UnreadableNodeError(error) : error;
  }
}

async function readHostState(
  clock: Clock,
  trace?: TraceOptions,
  subnetFileOverride?: string,
): Promise<HostState> {
  const [kernel, processes] = await Promise.all([readKernelState(), readProcesses(clock)]);
  const { links, routes, neighbours, fdb, unreadTables } = kernel;
  const vxlanDevices = new Set(links.filter(({ vxlan }) => vxlan).map(({ name }) => name));
  const subnetFile = subnetFileOverride ?? processes.subnetFile;
  const forwardingTables = trace && vxlanDevices.size > 0 ? await readForwardingTables() : null;
  const hasCniConfig = await detectCniConfig();

  return {
    hostname: hostname(),
    kernel: release(),
    isRoot: process.getuid?.() === 0,
    links,
    routes,
    neighbours: neighbours.filter(({ dev }) => vxlanDevices.has(dev)),
    fdb: fdb.filter(({ dev }) => vxlanDevices.has(dev)),
    ...(unreadTables ? { unreadTables } : {}),
    forwarding: {
      ipv4: await readBooleanSysctl('/proc/sys/net/ipv4/ip_forward'),
      ipv6: await readBooleanSysctl('/proc/sys/net/ipv6/conf/all/forwarding'),
    },
    rpFilter: await readRpFilter(links.map(({ name }) => name)),
    ...(forwardingTables ? { forwardingTables } : {}),
    subnetEnv: { path: subnetFile, text: await readFileOrNull(subnetFile) },
    ...(hasCniConfig === undefined ? {} : { hasCniConfig }),
    flanneld: processes.flanneld,
    ...(processes.flanneldUnit ? { flanneldUnit: processes.flanneldUnit } : {}),
    ...(trace === undefined
      ? { pod: null, traces: null }
      : await traceTargets(trace, kernel, processes.otherNamespacePids, clock)),
  };
}

async function readRpFilter(interfaces: readonly string[]): Promise<Record<string, number>> {
  const settings = await Promise.all(
    ['all', ...interfaces].map(async (name): Promise<[string, number] | null> => {
      const text = await readFileOrNull(`/proc/sys/net/ipv4/conf/${name}/rp_filter`);
      return text === null ? null : [name, Number(text)];
    }),
  );
  return Object.fromEntries(settings.filter((setting) => setting !== null));
}

async function readBooleanSysctl(file: string): Promise<boolean | null> {
  const text = await readFileOrNull(file);
  return text === null ? null : text.trim() !== '0';
}

function readFileOrNull(file: string): Promise<string | null> {
  return readFile(file, 'utf8').catch(() => null);
}
