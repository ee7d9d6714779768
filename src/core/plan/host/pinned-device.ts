/**
 * Decides how `node pin-mac` keeps the MAC of a node's VXLAN device stable across reboots. The device's settings are
 * stored, and the device is created from them before flanneld starts. flanneld reuses a device whose settings match.
 *
 * A saved MAC belongs to the saved address. A clone of a node has that node's state file and another address. If the clone got the
 * saved MAC, all other nodes would send it the original's traffic.
 */
import { DEFAULT_VXLAN_PORT } from '../../flannel/backends.ts';

/** The settings of a flannel VXLAN device, which flanneld compares to decide whether to recreate the device. */
export interface VxlanDevice {
  /** The MAC in lower case with colons. */
  readonly mac: string;
  readonly vni: number;
  readonly port: number;
  /** The host interface that carries the VXLAN packets, such as `eth0`. */
  readonly interface: string;
  /** The VTEP's own underlay address. */
  readonly local: string;
  readonly learning: boolean;
  readonly gbp: boolean;
  /** The MTU. Null lets the kernel derive it from the underlay interface. */
  readonly mtu: number | null;
}

/** A VXLAN device in the kernel. Its port is null if iproute2 does not print it. */
export type ExistingVxlanDevice = Omit<VxlanDevice, 'port'> & { readonly port: number | null };

/** The device settings that come from flannel's network config. */
export type ConfiguredDevice = Pick<VxlanDevice, 'port' | 'gbp' | 'mtu'>;

export type FamilyName = 'ipv4' | 'ipv6';

/** Returns the name of flannel's VXLAN device, such as `flannel.1` or `flannel-v6.1`. */
export function formatFlannelDeviceName(family: FamilyName, vni: number): string {
  return `flannel${family === 'ipv6' ? '-v6' : ''}.${vni}`;
}

export interface PinFacts {
  readonly name: string;
  /** The settings of the VXLAN device that an earlier run of `node pin-mac` saved. Null if there are none. */
  readonly stored: VxlanDevice | null;
  /** The device that currently exists in the kernel. */
  readonly current: ExistingVxlanDevice | null;
  /** The global addresses of the underlay interface, in the kernel's order. Null if the interface does not exist. */
  readonly addresses: readonly string[] | null;
  /** The interface that has the saved address. Null if no address is saved, or if no interface has it. */
  readonly interfaceWithSavedAddress: string | null;
  /** True if `ip` printed addresses in an unknown format. A null in `addresses` or `interfaceWithSavedAddress` then proves nothing. */
  readonly hasUnreadableAddresses: boolean;
  /** The MAC for the device if the saved MAC must not be used. */
  readonly randomMac: string;
  readonly vni: number;
  /** Null if the network config was not read. */
  readonly configured: ConfiguredDevice | null;
  /** The VTEP MAC in this host's lease, which is the lease whose public IP is on the underlay interface. Null if there is none. */
  readonly leaseMac: string | null;
  /** The leases that have the MAC in `--mac`. */
  readonly leasesWithRequestedMac: readonly { readonly name: string; readonly publicIP: string }[];
  readonly flags: PinFlags;
}

export interface PinFlags {
  readonly mac: string | null;
  readonly interface: string | null;
  readonly local: string | null;
  /** Whether to reset the MAC of this host's flannel interface to the MAC that `node pin-mac` saved earlier. */
  readonly force: boolean;
  /** Whether to save the current MAC of this host's flannel interface in place of the MAC that was saved earlier. */
  readonly adopt: boolean;
}

/** The step of `node pin-mac` that creates the VXLAN device. */
interface PinCreation {
  readonly do: 'create';
  readonly device: VxlanDevice;
  /** The saved address, if the device is created on another one. */
  readonly movedFrom: string | null;
  /** The saved MAC, if the device gets a random MAC because this host may be a clone. */
  readonly replacedMac?: string;
  /** Says whom the MAC may cut off, if `--force` has allowed that. */
  readonly warning?: string;
}

export type PinStep =
  | { readonly do: 'nothing'; readonly device: VxlanDevice }
  /** The VXLAN device exists, and only its settings must be saved to the state file. */
  | { readonly do: 'remember'; readonly device: VxlanDevice }
  /** The VXLAN device's MAC must be changed, and its settings must be saved to the state file. */
  | {
      readonly do: 'set-mac';
      readonly device: VxlanDevice;
      readonly from: string;
      readonly warning?: string;
    }
  | PinCreation
  /** An interface or address is missing, as during boot. `otherwise` is the fallback if it does not appear in time. */
  | { readonly do: 'wait'; readonly what: string; readonly otherwise: PinCreation | null }
  | { readonly do: 'refuse'; readonly why: string; readonly fix: string };

/** Decides what `node pin-mac` does next, so that flannel's VXLAN device has the same MAC as before the last reboot. */
export function decidePinStep(facts: PinFacts): PinStep {
  return facts.current === null
    ? decidePinStepForMissingDevice(facts)
    : decidePinStepForExistingDevice(facts, facts.current);
}

function decidePinStepForExistingDevice(
  { name, stored, vni, configured, leasesWithRequestedMac, flags }: PinFacts,
  current: ExistingVxlanDevice,
): PinStep {
  const { port } = current;
  if (port === null) {
    return {
      do: 'refuse',
      why: `Cannot pin ${name}, because \`ip -d link show\` does not print its UDP port. Nothing was changed.`,
      fix: 'Install iproute2 4.11 or later.',
    };
  }

  const desiredMac = flags.mac ?? stored?.mac ?? current.mac;
  const device = { ...current, port, ...configured, vni, mac: desiredMac };
  if (current.mac === desiredMac) {
    return matchesSavedSettings(device, stored)
      ? { do: 'nothing', device }
      : { do: 'remember', device };
  }
  if (flags.adopt) return { do: 'remember', device: { ...device, mac: current.mac } };

  const warning = describeLossOfOtherHost(leasesWithRequestedMac, device.mac, [device.local]);
  // `--force` is obeyed, because a node with a new address looks the same until its old lease expires.
  if (flags.force) return { do: 'set-mac', device, from: current.mac, ...(warning && { warning }) };
  if (warning) {
    return {
      do: 'refuse',
      why: `Cannot change the MAC of ${name}. ${warning} Nothing was changed.`,
      fix: 'Choose a MAC that no other lease has, or pass --adopt to pin the current MAC.',
    };
  }

  if (flags.mac === null && stored !== null && stored.local !== current.local) {
    return {
      do: 'refuse',
      why: `${name} has MAC ${current.mac} on ${current.local}, but the pinned MAC ${stored.mac} belongs to ${stored.local}. This host has a new address, or is a clone of another node. Nothing was changed.`,
      fix: 'Pass --adopt to pin the current MAC.',
    };
  }

  const mismatch =
    flags.mac === null
      ? `${name} has MAC ${current.mac}, but the pinned MAC is ${desiredMac}.`
      : `${name} has MAC ${current.mac}, but --mac specifies ${desiredMac}.`;
  return {
    do: 'refuse',
    why: `${mismatch} flanneld has recreated the device. Nothing was changed.`,
    fix: `Pass --force to change the device's MAC to ${desiredMac}, or --adopt to pin its current MAC. In future, run this command before flanneld starts.`,
  };
}

/** Requires `--force` to create the device with a MAC from `--mac` that only the leases of other hosts have. */
export function guardCreation(
  creation: PinCreation,
  {
    name,
    leasesWithRequestedMac,
    flags,
  }: Pick<PinFacts, 'name' | 'leasesWithRequestedMac' | 'flags'>,
  hostAddresses: readonly string[],
): Extract<PinStep, { do: 'create' | 'refuse' }> {
  const { mac, local } = creation.device;
  const warning = describeLossOfOtherHost(leasesWithRequestedMac, mac, [local, ...hostAddresses]);
  if (warning === null) return creation;
  if (flags.force) return { ...creation, warning };
  return {
    do: 'refuse',
    why: `Cannot create ${name}. ${warning} Nothing was changed.`,
    fix: "Choose a MAC that no other lease has. If that lease is this node's own, as behind NAT or after a change of address, pass --force.",
  };
}

/** Says whom the device would cut off. Returns null unless only the leases of other addresses have its MAC. */
function describeLossOfOtherHost(
  leases: PinFacts['leasesWithRequestedMac'],
  mac: string,
  ownAddresses: readonly string[],
): string | null {
  const [lease] = leases;
  const hasOwnLease = leases.some(({ publicIP }) => ownAddresses.includes(publicIP));
  if (lease === undefined || hasOwnLease) return null;
  return `The lease ${lease.name} (${lease.publicIP}) already has the MAC ${mac}. If another node or a BIG-IP holds that lease, it may no longer reach the pods on other hosts, because nodes send all packets for one MAC to one address.`;
}

const DEFAULTS = { port: DEFAULT_VXLAN_PORT, learning: false, gbp: false, mtu: null };

function decidePinStepForMissingDevice(facts: PinFacts): PinStep {
  const { name, stored, addresses, vni, flags } = facts;
  const mac = flags.mac ?? stored?.mac ?? facts.leaseMac;
  const underlay = flags.interface ?? stored?.interface;
  if (mac == null || underlay == null) {
    return {
      do: 'refuse',
      why: underlay
        ? `Cannot create ${name}, because no earlier run has saved its MAC.`
        : `Cannot create ${name}, because no earlier run has saved its underlay interface.`,
      fix: `Start flanneld once so that it creates the device, then run this command again. Alternatively, pass --mac and --interface. If flannel's VNI is not ${vni}, select the correct one with --vni.`,
    };
  }

  const settings = { ...DEFAULTS, ...stored, ...facts.configured, mac, vni, interface: underlay };
  const local = flags.local ?? stored?.local ?? addresses?.[0];
  if (local !== undefined && addresses?.includes(local)) {
    return buildCreation({ ...settings, local });
  }

  // An address from `--local` is never replaced.
  const otherwise =
    local === undefined || flags.local !== null
      ? null
      : chooseFallback({ ...settings, local }, facts);
  return { do: 'wait', what: describeAwaitedResource(facts, underlay, local), otherwise };
}

function describeAwaitedResource(
  { addresses, hasUnreadableAddresses }: PinFacts,
  underlay: string,
  local: string | undefined,
): string {
  if (hasUnreadableAddresses)
    return '`ip address show` to print a format that flannel-bigip can parse';
  if (addresses === null) return `interface ${underlay}`;
  return `${local === undefined ? 'an IP address' : `address ${local}`} on ${underlay}`;
}

/** Decides how to create the device if its saved address does not appear on the underlay interface. Returns null if no address is left. */
function chooseFallback(
  device: VxlanDevice,
  { addresses, interfaceWithSavedAddress, hasUnreadableAddresses, randomMac, flags }: PinFacts,
): PinCreation | null {
  if (interfaceWithSavedAddress !== null && flags.interface === null) {
    return buildCreation({ ...device, interface: interfaceWithSavedAddress });
  }

  const local = addresses?.[0];
  if (local === undefined) return null;

  const creation = { ...buildCreation({ ...device, local }), movedFrom: device.local };
  const mayBeClone = interfaceWithSavedAddress === null;
  const isMacRequested = flags.force || flags.mac !== null;
  if (isMacRequested || !mayBeClone) return creation;
  // The saved address may still exist, so the saved MAC must not be replaced.
  if (hasUnreadableAddresses) return null;
  return { ...creation, device: { ...creation.device, mac: randomMac }, replacedMac: device.mac };
}

function buildCreation(device: VxlanDevice): PinCreation {
  return { do: 'create', device, movedFrom: null };
}

function matchesSavedSettings(device: VxlanDevice, stored: VxlanDevice | null): boolean {
  const settings = Object.entries(device) as [keyof VxlanDevice, unknown][];
  return settings.every(([name, value]) => value === stored?.[name]);
}
