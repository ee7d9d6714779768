import { isIP } from 'node:net';
import path from 'node:path';
import { MAX_VNI } from '../../core/flannel/backends.ts';
import { usageError } from '../../core/model/errors.ts';
import type { PinFlags } from '../../core/plan/host/pinned-device.ts';
import { DEFAULT_STATE_FOLDER } from '../../core/plan/host/systemd-units.ts';
import { defineCommand, type ParsedFlags } from '../../io/command-line/define-command.ts';
import { parseDuration } from '../../io/command-line/duration.ts';
import {
  DRY_RUN_OPTION,
  defineOutputOption,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
  YES_OPTION,
} from '../../io/command-line/options.ts';
import { isAssignableMac, parseMac } from '../../util/net/mac.ts';
import { pinnedStatePath, readPinnedState } from './files/pinned-state.ts';
import { pinMacs } from './jobs/pin-mac.ts';
import { prepareNetworkReaders } from './pin-network.ts';

export const STATE_DIR_OPTION = {
  'state-dir': {
    type: 'string',
    describe: `DIR: Directory in which the MAC address is saved (default ${DEFAULT_STATE_FOLDER})`,
    default: DEFAULT_STATE_FOLDER,
  },
} as const;

const PIN_OPTIONS = {
  mac: {
    type: 'string',
    describe:
      "MAC: MAC address to use (default: the saved address, then that of flannel's VXLAN device, then that in the node's lease)",
  },
  vni: {
    type: 'string',
    describe:
      "NUMBER: VNI of flannel's VXLAN device (default: the VNI in etcd, then the saved VNI, then that of the only flannel device, then 1)",
  },
  interface: {
    type: 'string',
    describe: 'NAME: Underlay interface, used if the VXLAN device does not exist yet',
  },
  local: {
    type: 'string',
    describe: 'IP: Underlay IP of this node, used if the VXLAN device does not exist yet',
  },
  wait: {
    type: 'string',
    describe: 'DURATION: How long to wait for the underlay interface and its address (default 30s)',
    default: '30s',
  },
  force: {
    type: 'boolean',
    conflicts: 'adopt',
    describe:
      "Overwrite the current MAC address of flannel's VXLAN device with the saved one, or use a --mac that another host's lease has",
  },
  adopt: {
    type: 'boolean',
    describe: "Overwrite the saved MAC address with the current one of flannel's VXLAN device",
  },
} as const;

export const nodePinMacCommand = defineCommand({
  usage: 'pin-mac',
  describe: "Preserve the MAC address of this host's flannel device across reboots",
  options: {
    ...PIN_OPTIONS,
    ...STATE_DIR_OPTION,
    ...SITE_FILE_OPTION,
    ...YES_OPTION,
    ...DRY_RUN_OPTION,
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip node pin-mac',
      'Run once while flanneld is running, then at each boot before flanneld starts',
    ],
    [
      'flannel-bigip node pin-mac --adopt',
      'Keep the MAC address that flanneld generated, instead of the saved one',
    ],
  ],
  async run(flags, { runtime }) {
    const pinFlags = parsePinFlags(flags);
    const stateFile = pinnedStatePath(path.resolve(runtime.cwd, flags.stateDir));
    const storedState = readPinnedState(stateFile);
    const deadline = runtime.clock.monotonicMs() + parseDuration(flags.wait, 'wait');
    const readers = await prepareNetworkReaders(flags, runtime);
    const network = await readers.readConfigured();
    const vni = parseVni(flags.vni) ?? network?.vni ?? null;

    const readLeasesWithMac = async (mac: string, defaultTimeout?: string) => {
      const known = network ?? (await readers.readAsFlanneld(defaultTimeout));
      return known?.listLeasesWithMac(mac) ?? [];
    };

    const request = { flags: pinFlags, stateFile, storedState, network, vni, deadline };
    return pinMacs({ ...request, readLeasesWithMac }, flags, runtime);
  },
});

function parsePinFlags(flags: ParsedFlags<typeof PIN_OPTIONS>): PinFlags {
  const { force = false, adopt = false, local = null } = flags;
  const mac = flags.mac === undefined ? null : parseMac(flags.mac);
  if (flags.mac !== undefined && (mac === null || !isAssignableMac(mac))) {
    throw usageError(
      `--mac ${flags.mac} is not a valid MAC address for a network device.`,
      'Use a unicast address such as 5a:7d:2e:91:0c:44.',
    );
  }
  if (local !== null && isIP(local) !== 4) {
    throw usageError(
      `--local ${local} is not an IPv4 address.`,
      'Use an IPv4 address of the underlay interface.',
    );
  }
  return { mac, local, interface: flags.interface ?? null, force, adopt };
}

function parseVni(text: string | undefined): number | null {
  if (text === undefined) return null;
  const vni = /^\d{1,8}$/.test(text) ? Number(text) : 0;
  if (vni >= 1 && vni <= MAX_VNI[4]) return vni;
  throw usageError(
    `--vni ${text} is not a valid flannel VNI.`,
    `Use a number from 1 to ${MAX_VNI[4]}.`,
  );
}
