/** The edits of a site file. A slip describes a site that will never exist, and a move describes the site that its author is building. */
import type { Backend } from './clusters.ts';
import { type Entry, getAddresses } from './devices.ts';

export interface Edit {
  readonly name: string;
  readonly backend?: Backend;
  /** Returns the changed fields of an entry. */
  readonly changeEntry?: (entry: Entry, peer: Entry) => Partial<Entry>;
  /** Whether the edit needs two BIG-IPs, and changes both entries. */
  readonly isSwap?: boolean;
  /** Whether the site file has `vtepMAC`, even if the MAC can be read from the device. */
  readonly needsMac?: boolean;
  /** Whether an administrator changes the tunnel, even if `apply` has access to the device. */
  readonly isManual?: boolean;
}

function useDevice(device: number): Partial<Entry> {
  const { publicIP, vtepMAC } = getAddresses(device);
  return { device, publicIP, vtepMAC };
}

const useSpareDevice = () => useDevice(3);

/** The change of an entry in a second move. */
export const SECOND_SUCCESSOR = useDevice(4);

export const SLIPS: readonly Edit[] = [
  { name: 'a mistyped IP', changeEntry: () => ({ publicIP: '10.1.10.254' }) },
  { name: 'a mistyped MAC', needsMac: true, changeEntry: () => ({ vtepMAC: '00:0c:29:2e:ff:ff' }) },
  { name: 'a device without a tunnel', changeEntry: useSpareDevice },
  { name: 'swapped IPs', isSwap: true, changeEntry: (_, { publicIP }) => ({ publicIP }) },
  {
    name: 'swapped URLs and IPs',
    isSwap: true,
    changeEntry: (_, { device, publicIP, vtepMAC }) => ({ device, publicIP, vtepMAC }),
  },
  { name: 'a wrong port', backend: { Port: 4789 } },
  { name: 'a wrong VNI', backend: { VNI: 4096 } },
];

export const MOVES: readonly Edit[] = [
  {
    name: 'a new IP',
    changeEntry: ({ device }) => {
      const { secondIP, secondMAC } = getAddresses(device);
      return { publicIP: secondIP, vtepMAC: secondMAC };
    },
  },
  {
    name: 'a recreated tunnel',
    isManual: true,
    changeEntry: ({ device }) => ({ vtepMAC: getAddresses(device).secondMAC }),
  },
  { name: 'a successor device', changeEntry: useSpareDevice },
  { name: 'a new port', backend: { Port: 4789 } },
  { name: 'a new VNI', backend: { VNI: 4096 } },
];
