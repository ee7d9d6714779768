/** Turns the commands of a history into what a user would type. */
import { ETCD_PREFIX, siteFileHeader } from '../../support/sites.ts';
import {
  CONFIG_KEY,
  formatBigipIP,
  formatBigipMac,
  formatSubnet,
  type Keys,
  listLeases,
  NETWORK,
  pickFrom,
  renderConfig,
} from './flannel.ts';
import type { Command } from './history.ts';

/** `add` rejects a folder that has a site file with the default name. */
export const SITE_FILE = 'lab-site.txt';
const SITE_NAME = 'lab';

/** Every connection goes through the history's store, so this address is never contacted. */
const ENDPOINT = 'http://127.0.0.1:1';

const listIf = (condition: unknown, ...args: string[]) => (condition ? args : []);

/** @param runIds the runs that `restore` names */
export function buildArgs(command: Command, keys: Keys, runIds: readonly string[]): string[] {
  const confirmation = command.type === 'apply' ? SITE_NAME : ETCD_PREFIX;
  return [
    command.type,
    ...buildOwnArgs(command, keys, runIds),
    ...listIf(command.confirm, '--confirm', confirmation),
    ...['--yes', '--endpoints', ENDPOINT],
  ];
}

function buildOwnArgs(command: Command, keys: Keys, runIds: readonly string[]): readonly string[] {
  switch (command.type) {
    case 'add': {
      const { bigip, range, omitsSubnet } = command;
      const { min = 0, max = 0 } = range === 'keep' ? {} : range;
      return [
        ...listIf(!omitsSubnet, `${formatSubnet(bigip.subnet)}/24`),
        ...['--public-ip', formatBigipIP(bigip), '--vtep-mac', formatBigipMac(bigip.mac)],
        ...listIf(!keys[CONFIG_KEY], '--network', NETWORK),
        ...listIf(range === 'keep', '--keep-range'),
        ...listIf(min, '--subnet-min', formatSubnet(min)),
        ...listIf(max, '--subnet-max', formatSubnet(max)),
      ];
    }
    case 'apply':
      return ['--file', SITE_FILE, ...listIf(command.prune, '--prune')];
    case 'remove': {
      const subnet = pickFrom(listLeases(keys), command.pick)?.subnet ?? 15;
      return [`${formatSubnet(subnet)}/24`, ...listIf(command.force, '--force')];
    }
    case 'restore':
      return runIds;
  }
}

export function renderSiteFile({
  bigips,
  bounds,
  ignoresRange,
}: Command & { type: 'apply' }): string {
  const entries = bigips.map((bigip) => ({
    name: `bigip-${bigip.number}`,
    subnet: `${formatSubnet(bigip.subnet)}/24`,
    publicIP: formatBigipIP(bigip),
    vtepMAC: formatBigipMac(bigip.mac),
  }));
  const ignore = ignoresRange
    ? 'ignore: [{ rule: range-includes-bigip, reason: Nodes are on both sides. }]\n'
    : '';
  return `${siteFileHeader(SITE_NAME)}network: ${renderConfig(bounds)}\nbigips: ${JSON.stringify(entries)}\n${ignore}`;
}
