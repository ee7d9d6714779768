// What a member that is up proves depends on its monitors. Each kind of monitor has a strength, and a rule is as strong as the
// weakest set of monitors that can keep the member up.

import { parseRouteDomain } from '../model/bigip/addresses.ts';
import type { PoolListing } from '../model/bigip/device-state.ts';
import type { Monitor, MonitorRule, PoolMember } from '../model/bigip/objects.ts';
import { toCanonicalIP } from './pools/service-index.ts';

/** What must answer for each kind of monitor to stay up, weakest first. */
export const STRENGTH_BY_MONITOR_KIND = {
  /** Sends nothing, and only watches the connections of clients. */
  inband: 'nothing',
  'other-address': 'nothing',
  /** Has no receive string, and is assumed to fail only on an ICMP error. */
  udp: 'nothing',
  icmp: 'path',
  'other-port': 'path',
  /** Any other monitor, including one whose definition is unknown. */
  'own-port': 'port',
} as const;

export type MonitorKind = keyof typeof STRENGTH_BY_MONITOR_KIND;

const KINDS_BY_STRENGTH = Object.keys(STRENGTH_BY_MONITOR_KIND) as MonitorKind[];

export interface MonitorStrength {
  /** The kind of the monitor that decides what the member's rule proves. */
  readonly monitorKind: MonitorKind;
  /** True if a closed port would mark the member as down. A UDP monitor notices one, although it needs no answer. */
  readonly noticesClosedPort: boolean;
}

/** Looks up the monitors of one BIG-IP's pool members. */
export class MonitorIndex {
  readonly #monitors: ReadonlyMap<string, Monitor>;
  readonly #poolRules: ReadonlyMap<string, MonitorRule>;

  constructor({ monitors = [], monitorRules = [] }: PoolListing) {
    this.#monitors = new Map(monitors.map((monitor) => [monitor.path, monitor]));
    this.#poolRules = new Map(monitorRules.map((rule) => [rule.pool, rule]));
  }

  /** Lists the monitors of a member whose definitions were read. */
  list(member: PoolMember): readonly Monitor[] {
    const monitors = this.listPaths(member).flatMap((path) => this.#monitors.get(path) ?? []);
    return monitors.filter(({ isPresumed }) => !isPresumed);
  }

  /** Lists the full paths of all monitors of a member, including those that were not read. */
  listPaths(member: PoolMember): readonly string[] {
    return this.findRule(member)?.monitors ?? [];
  }

  weigh(member: PoolMember): MonitorStrength {
    const { monitors = [], minimum = monitors.length } = this.findRule(member) ?? {};
    if (monitors.length === 0) return weighWithoutRule(member);

    const strengths = monitors.map((path) => weighMonitor(this.#monitors.get(path), member));
    const kinds = strengths
      .map(({ monitorKind }) => monitorKind)
      .sort((a, b) => KINDS_BY_STRENGTH.indexOf(a) - KINDS_BY_STRENGTH.indexOf(b));
    const blindCount = strengths.filter(({ noticesClosedPort }) => !noticesClosedPort).length;
    return {
      monitorKind: kinds[minimum - 1] ?? 'own-port',
      noticesClosedPort: blindCount < minimum,
    };
  }

  /** Returns whether no monitor sends anything to the member, so that its path cannot be why the member is down. */
  testsOnlyOtherAddresses(member: PoolMember): boolean {
    const paths = this.listPaths(member);
    const isElsewhere = (path: string) =>
      weighMonitor(this.#monitors.get(path), member).monitorKind === 'other-address';
    return paths.length > 0 && paths.every(isElsewhere);
  }

  private findRule({ pool, monitorRule }: PoolMember): MonitorRule | undefined {
    return monitorRule ?? this.#poolRules.get(pool);
  }
}

/** Support bundles up to 0.9 have no rules, but mark the members with weak monitors. */
function weighWithoutRule({ hasUdpMonitor, hasIcmpMonitor }: PoolMember): MonitorStrength {
  if (hasIcmpMonitor) return { monitorKind: 'icmp', noticesClosedPort: false };
  return { monitorKind: hasUdpMonitor ? 'udp' : 'own-port', noticesClosedPort: true };
}

function weighMonitor(monitor: Monitor | undefined, member: PoolMember): MonitorStrength {
  if (monitor === undefined) return { monitorKind: 'own-port', noticesClosedPort: true };
  const weak = (monitorKind: MonitorKind) => ({ monitorKind, noticesClosedPort: false });
  if (monitor.type === 'inband') return weak('inband');
  if (testsOtherAddress(monitor, member)) return weak('other-address');
  if (monitor.type === 'gateway-icmp') return weak('icmp');

  const noticesClosedPort = !testsOtherPort(monitor, member);
  if (monitor.type === 'udp' && !monitor.needsReply)
    return { monitorKind: 'udp', noticesClosedPort };
  return { monitorKind: noticesClosedPort ? 'own-port' : 'other-port', noticesClosedPort };
}

/** A destination without `%N` is taken to be in the member's route domain. */
export function testsOtherAddress({ address }: Monitor, member: PoolMember): boolean {
  if (address === undefined) return false;
  const isInOtherDomain =
    address.includes('%') && parseRouteDomain(address) !== parseRouteDomain(member.address);
  return isInOtherDomain || toCanonicalIP(address) !== toCanonicalIP(member.address);
}

/** A member without a port accepts every port, including the monitor's. */
function testsOtherPort({ port }: Monitor, member: PoolMember): boolean {
  return port !== undefined && member.port !== undefined && port !== member.port;
}
