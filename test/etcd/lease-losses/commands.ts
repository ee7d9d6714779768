/** The ways in which a scenario's edited values reach etcd. */
import type { Network } from './network.ts';
import type { KnownLease } from './node-tables.ts';
import type { Host, Scenario } from './scenarios.ts';

/** A write is harmless if it changes or removes no entry of a node's tables. */
export type Outcome = 'loss' | 'harmless write' | 'other write' | 'no write';

export interface CommandUnderTest {
  readonly name: string;
  readonly caseCount: number;
  /** The outcomes that the generated cases must reach. */
  readonly outcomes: readonly Outcome[];
  /** Sets up the network and the files, and returns the command line to judge. */
  prepare(network: Network, scenario: Scenario): Promise<string[]>;
  /** Returns whether the command line asks to delete this very lease. */
  namesLease?(lease: KnownLease, scenario: Scenario): boolean;
}

function hasSubnetOf({ vteps }: KnownLease, hosts: readonly Host[]): boolean {
  return vteps.some((vtep) => hosts.some(({ subnet }) => subnet === vtep.subnet));
}

/** A lease that has only the subnet of a BIG-IP may be the lease of another host. */
function hasAddressOf({ vteps }: KnownLease, host: Host): boolean {
  const addresses = [host.publicIP, host.publicIPv6, host.vtepMAC.toLowerCase()];
  return vteps.some(({ publicIP, mac }) => addresses.includes(publicIP) || addresses.includes(mac));
}

function prepareApply(network: Network, bigips: readonly Host[], ...flags: string[]): string[] {
  const { fileFlags, confirmFlags } = network.writeSiteFile(bigips);
  return ['apply', ...fileFlags, ...confirmFlags, ...flags];
}

/** Runs `apply`, and returns the command that rolls it back. If `apply` wrote nothing, that command names no existing run. */
async function prepareRollback(
  network: Network,
  bigips: readonly Host[],
  ...flags: string[]
): Promise<string[]> {
  const { fileFlags, confirmFlags } = network.writeSiteFile(bigips);
  const { output } = await network.run(['apply', ...fileFlags, ...confirmFlags, ...flags]);
  const [, run = '00000000'] = /restore ([0-9a-f]{8})/.exec(output) ?? [];
  return ['restore', run, ...fileFlags, ...confirmFlags];
}

function formatMigration({ otherStore, scenario }: Network): string[] {
  return ['migrate', '--from', otherStore, '--to', scenario.store, '--yes'];
}

export const COMMANDS: readonly CommandUnderTest[] = [
  {
    name: 'add',
    caseCount: 40,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigip: { subnet, publicIP, vtepMAC } }) {
      await network.fill(bigips);
      return [
        'add',
        subnet,
        `--public-ip=${publicIP}`,
        `--vtep-mac=${vtepMAC}`,
        `--confirm=${network.prefix}`,
      ];
    },
  },
  {
    name: 'apply',
    caseCount: 30,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      return prepareApply(network, editedBigips);
    },
  },
  {
    name: "apply --rewrite, with one unit's file",
    caseCount: 16,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigip }) {
      await network.fill(bigips);
      return prepareApply(network, [editedBigip], '--rewrite');
    },
  },
  {
    name: 'apply --prune',
    caseCount: 12,
    outcomes: ['loss'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      return prepareApply(network, editedBigips, '--prune');
    },
  },
  {
    name: 'apply --prune, after apply',
    caseCount: 10,
    outcomes: ['loss'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      await network.run(prepareApply(network, editedBigips));
      return prepareApply(network, editedBigips, '--prune');
    },
  },
  {
    name: 'apply --plan',
    caseCount: 16,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      const { fileFlags, confirmFlags } = network.writeSiteFile(editedBigips);
      await network.run(['diff', ...fileFlags, '--save=plan.json']);
      return ['apply', '--plan=plan.json', ...confirmFlags];
    },
  },
  {
    name: 'apply --plan, saved with --prune',
    caseCount: 8,
    outcomes: ['loss'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      const { fileFlags, confirmFlags } = network.writeSiteFile(editedBigips);
      await network.run(['diff', ...fileFlags, '--prune', '--save=plan.json']);
      return ['apply', '--plan=plan.json', ...fileFlags, ...confirmFlags];
    },
  },
  {
    name: 'remove NAME',
    caseCount: 12,
    outcomes: ['loss'],
    namesLease: (lease, { editedBigip }) => hasAddressOf(lease, editedBigip),
    async prepare(network, { bigips, editedBigips, editedBigip }) {
      await network.fill(bigips);
      const { fileFlags, confirmFlags } = network.writeSiteFile(editedBigips);
      return ['remove', editedBigip.name, ...fileFlags, ...confirmFlags];
    },
  },
  {
    name: 'remove SUBNET, after apply',
    caseCount: 10,
    outcomes: ['loss'],
    namesLease: (lease, { editedBigip }) => hasSubnetOf(lease, [editedBigip]),
    async prepare(network, { bigips, editedBigips, editedBigip }) {
      await network.fill(bigips);
      await network.run(prepareApply(network, editedBigips));
      return ['remove', editedBigip.subnet, `--confirm=${network.prefix}`];
    },
  },
  {
    name: 'restore FILE',
    caseCount: 30,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      return ['restore', await network.writeBackup(editedBigips), `--confirm=${network.prefix}`];
    },
  },
  {
    name: 'restore RUN, of the edit',
    caseCount: 10,
    outcomes: ['loss'],
    namesLease: (lease, { editedBigips }) => hasSubnetOf(lease, editedBigips),
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips);
      return prepareRollback(network, editedBigips);
    },
  },
  {
    name: 'restore RUN, of the repair',
    caseCount: 12,
    outcomes: ['loss'],
    namesLease: (lease, { bigips }) => hasSubnetOf(lease, bigips),
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(editedBigips);
      return prepareRollback(network, bigips, '--prune');
    },
  },
  {
    name: 'migrate, to an empty store',
    caseCount: 6,
    outcomes: ['harmless write'],
    async prepare(network, { editedBigips }) {
      await network.fill(editedBigips, network.otherStore);
      return formatMigration(network);
    },
  },
  {
    name: 'migrate, again after the cutover',
    caseCount: 20,
    outcomes: ['loss', 'harmless write'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill(bigips, network.otherStore);
      await network.run(formatMigration(network));
      await network.startFlanneld();
      await network.putKeysWithoutTtl(editedBigips, network.otherStore);
      return [...formatMigration(network), `--confirm=${network.prefix}`];
    },
  },
  {
    name: 'migrate, again before the cutover',
    caseCount: 10,
    outcomes: ['harmless write'],
    async prepare(network, { store, bigips, editedBigips }) {
      const migration = ['migrate', '--from', store, '--to', network.otherStore, '--yes'];
      await network.fill(bigips);
      await network.run(migration);
      await network.putKeysWithoutTtl(editedBigips, store);
      return migration;
    },
  },
  {
    name: 'migrate --retire',
    caseCount: 3,
    outcomes: ['harmless write'],
    async prepare(network, { bigips, editedBigips }) {
      await network.fill([...bigips, ...editedBigips]);
      await network.putKeysWithoutTtl(bigips, network.otherStore);
      return ['migrate', '--retire', network.otherStore, `--confirm=${network.prefix}`];
    },
  },
];
