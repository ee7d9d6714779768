/** Derives what flannel-bigip reads of a world. The real code of `doctor` selects the pings and the counters. */

import { pingPodsFromBigips } from '../../../src/commands/doctor/probes/ping-pods.ts';
import type { Observations } from '../../../src/commands/doctor/pure/check.ts';
import type { Diagnosis } from '../../../src/commands/doctor/pure/diagnose.ts';
import { buildFlannelAnnotations } from '../../../src/core/flannel/annotations.ts';
import type { KubeNode } from '../../../src/core/model/kube-node.ts';
import {
  createDeniedReading,
  createFailedReading,
  createReading,
} from '../../../src/core/model/reading.ts';
import type { DownReason, ObservedState } from '../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../src/core/model/state.ts';
import type { Site } from '../../../src/core/site/site.ts';
import type { ProviderSet } from '../../../src/engine/providers.ts';
import type { BigipProvider } from '../../../src/providers/bigip/provider.ts';
import { diagnose, diagnoseDerivedSite } from '../../support/diagnosis.ts';
import { flannelNode } from '../../unit/commands/doctor/pure/node-cluster.ts';
import { kubeNode, NOT_READ, read } from '../../unit/commands/doctor/pure/observations.ts';
import {
  node as buildNodeLease,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  NETWORK,
  reservation,
} from '../../unit/snapshots.ts';
import { DENIALS, observeCis, observeCisResources, observeServices } from './observe-cluster.ts';
import { getUnitAddresses, observeDevice } from './observe-device.ts';
import { BIGIP_DENIAL, HTTP_MONITOR } from './observe-pools.ts';
import { readCounters, runMonitors, sendPing } from './requests.ts';
import { type Unit, usesTunnel, type World } from './world.ts';

/** Returns what `watch` and `list` can read. They send no pings, and read no counters. */
export function observeWorld(world: World): Observations {
  const cisDeployments = world.setup.canReadCis ? [observeCis(world)] : undefined;
  const denial = world.setup.bigipAccess === 'no-pools' && {
    unreadPools: createDeniedReading(BIGIP_DENIAL),
  };
  const devices = world.units.map(
    (unit) =>
      [unit.name, read({ device: observeDevice(world, unit), unsaved: null, ...denial })] as const,
  );
  return {
    site: describeSite(world),
    observed: {
      ...NO_OPTIONAL_READINGS,
      etcd: world.setup.leases === 'etcd' ? observeEtcd(world) : NOT_READ,
      host: NOT_READ,
      nodes: read(observeNodes(world)),
      bigips: new Map(devices),
      flannelConfig: createReading(JSON.stringify(KUBERNETES_NETWORK)),
      ...observeServices(world),
      ...(cisDeployments && { cisDeployments }),
    },
    pings: new Map(),
    findings: [],
    takenAt: '2026-01-02T03:04:05.000Z',
    cisVersion: cisDeployments?.[0]?.version ?? null,
    cisDeployments: cisDeployments
      ? createReading(cisDeployments)
      : createFailedReading(DENIALS.canReadCis),
  };
}

/** Adds what only `doctor` reads: the resources of CIS, pings and counters. */
export async function probeWorld(
  world: World,
  passiveObservations: Observations,
): Promise<Observations> {
  const observations = { ...passiveObservations, cisResources: observeCisResources(world) };
  const bigips = world.units.map(
    (unit) => [unit.name, { provider: fakeBigip(world, unit) }] as const,
  );
  const providers = {
    access: { ...NO_OPTIONAL_READINGS, bigips: new Map(bigips), host: { skipped: '' } },
    waitWithProgress: (_: unknown, result: unknown) => result,
  };
  const { pings } = await pingPodsFromBigips(providers as unknown as ProviderSet, observations);
  return { ...observations, pings };
}

export function runDoctor({ setup }: World, observations: Observations): Diagnosis {
  if (setup.hasSiteFile) return diagnose(observations);
  const flags = '--bigip 10.1.1.245';
  const derivation = { bigipFlags: flags, initFlags: flags };
  return diagnoseDerivedSite(observations, derivation, () => true);
}

function fakeBigip(world: World, unit: Unit): Pick<BigipProvider, 'ping' | 'readMemberStatistics'> {
  const { canPing } = world.setup;
  return {
    ping: async (addresses) => ({
      answers: Object.fromEntries(
        canPing ? addresses.map((address) => [address, sendPing(world, unit, address)]) : [],
      ),
      failure: canPing ? null : DENIALS.canPing,
    }),
    readMemberStatistics: async ({ forTraffic, forDownReasons }) => {
      const pools = world.applications
        .filter(({ pool }) => forTraffic.includes(pool))
        .map((application) => ({
          pool: application.pool,
          ...readCounters(world, unit, application),
        }));
      const listMembers = (kind: 'replying' | 'unanswered' | 'reset') =>
        pools.flatMap(({ pool, [kind]: members }) =>
          members.map(({ address, port }) => ({ pool, address, port })),
        );
      return {
        activeMembers: listMembers('replying'),
        oneWayMembers: [
          ...listMembers('unanswered'),
          ...listMembers('reset').map((member) => ({
            ...member,
            hasOnlyOldConnections: true as const,
          })),
        ],
        replyingPools: pools.filter(({ hasAnyReply }) => hasAnyReply).map(({ pool }) => pool),
        downReasons: listOldStatuses(world, unit, [...forTraffic, ...forDownReasons]),
      };
    },
  };
}

/** A member that has stopped answering can have the status of its last successful check as its only reason. */
function listOldStatuses(world: World, unit: Unit, pools: readonly string[]): DownReason[] {
  const text = `${HTTP_MONITOR.path}: Response Code: 200`;
  return world.applications
    .filter(({ pool, hasMonitor }) => hasMonitor && pools.includes(pool))
    .flatMap((application) =>
      application.members
        .filter((member) => runMonitors(world, unit, application, member) === 'down')
        .map(({ address, port }) => ({
          pool: application.pool,
          address,
          port,
          cause: 'member-monitor',
          text,
        })),
    );
}

const KUBERNETES_NETWORK = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };

const sitesByText = new Map<string, Site>();

function describeSite(world: World): Site {
  const { setup, units } = world;
  const bigips = units.map((unit) => {
    const { publicIP, managementIP, subnetPrefix, mac } = getUnitAddresses(world, unit);
    const tunnel = {
      subnet: `${subnetPrefix}.0/24`,
      selfIP: `${subnetPrefix}.200`,
      vtepMAC: mac,
      cis: setup.paths === 'cis-tunnel',
    };
    return {
      name: unit.name,
      publicIP,
      management: { url: `https://${managementIP}` },
      ...(usesTunnel(setup) ? tunnel : { mode: 'static-routes' }),
    };
  });
  const parts =
    setup.leases === 'etcd'
      ? { bigips, network: NETWORK, kubernetes: { kubeconfig: 'kubeconfig' } }
      : { bigips, network: KUBERNETES_NETWORK, subnetManager: 'kubernetes' };

  // Validating a site file takes longer than a diagnosis.
  const text = JSON.stringify(parts);
  const site = sitesByText.get(text) ?? buildSite(parts);
  sitesByText.set(text, site);
  return site;
}

function listTunnelEnds(world: World) {
  const units = usesTunnel(world.setup) ? world.units : [];
  return units.map((unit) => ({ name: unit.name, ...getUnitAddresses(world, unit) }));
}

function observeEtcd(world: World): ObservedState['etcd'] {
  const reservations = listTunnelEnds(world).map(({ subnetPrefix, publicIP, mac }) =>
    reservation(
      `${subnetPrefix}.0-24`,
      JSON.stringify({ PublicIP: publicIP, BackendType: 'vxlan', BackendData: { VtepMAC: mac } }),
    ),
  );
  const leases = [...world.nodes.map(({ id }) => buildNodeLease(id)), ...reservations];
  return read(buildObservedEtcd(buildSnapshot({ leases })));
}

function observeNodes(world: World): KubeNode[] {
  if (world.setup.leases === 'etcd')
    return world.nodes.map(({ id, isReady }) => kubeNode(id, { isReady }));

  const bigipNodes = listTunnelEnds(world).map(({ name, subnetPrefix, publicIP, mac }) =>
    kubeNode(0, {
      name,
      internalIPs: [],
      isReady: false,
      podCIDR: `${subnetPrefix}.0/24`,
      podCIDRs: [`${subnetPrefix}.0/24`],
      annotations: {
        ...buildFlannelAnnotations(publicIP, mac),
        'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
      },
    }),
  );
  return [...world.nodes.map(({ id, isReady }) => flannelNode(id, { isReady })), ...bigipNodes];
}
