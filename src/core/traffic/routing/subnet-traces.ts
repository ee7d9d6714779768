// Tracing thousands of pod subnets is the slowest part of a plan. `watch` plans one state with and without its pools, and then diagnoses
// it, so the traces are retained for as long as their leases and routes exist.

import { dequal as isDeepEqual } from 'dequal';
import { clearHostBits, formatSubnet } from '../../../util/net/address.ts';
import { oncePerObject } from '../../../util/once-per-object.ts';
import type { Lease } from '../../flannel/lease.ts';
import type { DeviceState } from '../../model/bigip/device-state.ts';
import type { BigIp, Site } from '../../site/site.ts';
import { PacketTracer } from './packet-tracer.ts';
import type { IndirectPath, Reachability } from './reachability.ts';
import { getResolver, type Resolver } from './resolver.ts';

interface TraceSettings {
  readonly bigip: BigIp;
  readonly site: Site;
  /** The addresses of the members that are marked down although their pods are ready. */
  readonly readyDownPods: ReadonlySet<string>;
  /** The paths that monitors have shown to work, by pod subnet. */
  readonly indirectPaths: ReadonlyMap<string, IndirectPath>;
}

interface RetainedTraces {
  /** Everything that the traces depend on, apart from the leases and the resolver. */
  readonly inputs: unknown;
  readonly traces: readonly Reachability[];
}

const getRetainedTraces = oncePerObject(
  (_leases: readonly Lease[]) => new WeakMap<Resolver, RetainedTraces>(),
);

/** Traces packets from a BIG-IP to every subnet of the leases. */
export function traceAllSubnets(
  leases: readonly Lease[],
  device: DeviceState,
  { bigip, site, readyDownPods, indirectPaths }: TraceSettings,
): readonly Reachability[] {
  // Single pods matter only in a tunnel, where each needs an ARP entry.
  const pods = device.tunnel === null ? null : [device.members, [...readyDownPods]];
  const inputs = [bigip, site, indirectPaths, device.otherTunnels, pods];
  const resolver = getResolver(device);
  const retained = getRetainedTraces(leases).get(resolver);
  if (retained && isDeepEqual(retained.inputs, inputs)) return retained.traces;

  const tracer = new PacketTracer(leases, device, bigip, site, readyDownPods);
  const traces = leases.flatMap((lease) =>
    lease.subnets.map((subnet) =>
      tracer.traceSubnet(lease, subnet, indirectPaths.get(formatSubnet(clearHostBits(subnet)))),
    ),
  );
  getRetainedTraces(leases).set(resolver, { inputs, traces });
  return traces;
}
