// For some writes, no recording shows how a BIG-IP answers. Every scenario here runs with the convenient and the inconvenient answers.

import { describe, expect, it } from 'vitest';
import type { BigIpOptions } from '../support/bigip/device.ts';
import { type PathSetting, TunnelSite } from '../support/bigip/tunnel-site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { CliResult } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';

const startDevice = useBigipSimulators();

const ANSWERS: Readonly<Record<'convenient' | 'inconvenient', BigIpOptions>> = {
  convenient: {
    arpEntriesBlockSelfIpDeletion: false,
    joinsRouteDomainZero: true,
    letsResourceAdminSave: true,
  },
  inconvenient: {
    arpEntriesBlockSelfIpDeletion: true,
    joinsRouteDomainZero: false,
    letsResourceAdminSave: false,
  },
};

interface Scenario {
  readonly name: string;
  readonly partition?: string;
  /** Brings the site into the state before the command, and returns the command. */
  prepare(site: TunnelSite): Promise<string[]>;
  /** The number of reachable nodes after a success. */
  readonly reachable: number;
  /** The settings with which the inconvenient device refuses to delete a self IP. */
  readonly refusedWith?: readonly PathSetting[];
  /** The settings with which the plan is rejected on both devices, because CIS still uses the tunnel. */
  readonly rejectedWith?: readonly PathSetting[];
}

const WITH_CIS: readonly PathSetting[] = ['cis: true', 'podRoutes: true'];
const SETTINGS: readonly PathSetting[] = ['cis: false', ...WITH_CIS];

function afterEdit(edit: (site: TunnelSite) => void, ...args: string[]): Scenario['prepare'] {
  return async (site) => {
    await site.setUp();
    edit(site);
    return args;
  };
}

/** Runs a scenario's command while the ARP entries of CIS are out of the way, and returns the command that rolls it back. */
function rollbackOf(prepare: Scenario['prepare']): Scenario['prepare'] {
  return async (site) => {
    const args = await prepare(site);
    const cisEntries = site.device.list('net/arp').filter(({ name }) => /^k8s/.test(String(name)));
    for (const { name } of cisEntries) site.device.drop(`net/arp/~${site.partition}~${name}`);
    const result = await site.confirm(...args);
    expect(result).toEndWith(0);
    for (const entry of cisEntries) site.device.put('net/arp', entry);
    return extractRollbackArgs(result);
  };
}

function switchToStaticRoutes(site: TunnelSite): void {
  site.edit(/ {4}(vtepMAC|selfIP|cis|podRoutes): .*\n/g, '');
  site.edit(/subnet: .*/, 'mode: static-routes');
}

const create: Scenario['prepare'] = async () => ['apply'];
const changeSelfIp = afterEdit((site) => site.edit('10.244.100.10', '10.244.100.20'), 'apply');
const changeSubnet = afterEdit((site) => site.edit(/10\.244\.100\./g, '10.244.101.'), 'apply');
const replace = afterEdit((site) => site.changePublicIp(), 'apply', '--replace');
const remove = afterEdit(() => undefined, 'remove', 'bigip-1');
const prune: Scenario['prepare'] = async (site) => {
  await site.setUp();
  switchToStaticRoutes(site);
  expect(await site.confirm('apply')).toEndWith(0);
  return ['apply', '--prune'];
};

const SCENARIOS: readonly Scenario[] = [
  { name: 'create', prepare: create, reachable: 3 },
  { name: 'create outside /Common', partition: 'k8s', prepare: create, reachable: 3 },
  { name: 'change the self IP', prepare: changeSelfIp, reachable: 3 },
  { name: 'change the subnet', prepare: changeSubnet, reachable: 3 },
  { name: '--replace', prepare: replace, reachable: 3, refusedWith: WITH_CIS },
  {
    name: '--replace outside /Common',
    partition: 'k8s',
    prepare: replace,
    reachable: 3,
    refusedWith: WITH_CIS,
  },
  { name: '--prune', prepare: prune, reachable: 3 },
  { name: 'remove', prepare: remove, reachable: 0, rejectedWith: WITH_CIS },
  {
    name: 'restore a creation',
    prepare: async (site) => ['restore', ...(await site.setUp())],
    reachable: 0,
    refusedWith: WITH_CIS,
  },
  {
    name: 'restore a new self IP',
    prepare: rollbackOf(changeSelfIp),
    reachable: 3,
    refusedWith: SETTINGS,
  },
  { name: 'restore --replace', prepare: rollbackOf(replace), reachable: 3, refusedWith: WITH_CIS },
  {
    name: 'restore --replace outside /Common',
    partition: 'k8s',
    prepare: rollbackOf(replace),
    reachable: 3,
    refusedWith: WITH_CIS,
  },
  {
    name: 'restore remove outside /Common',
    partition: 'k8s',
    prepare: rollbackOf(remove),
    reachable: 3,
  },
];

/** Runs the rollback that a failed command has printed. A command that has changed nothing prints none. */
async function rollBack(site: TunnelSite, { stdout }: CliResult): Promise<void> {
  if (stdout.includes('To roll back'))
    expect(await site.confirm(...extractRollbackArgs({ stdout }))).toEndWith(0);
}

describe.each(Object.entries(ANSWERS))('with the %s answers', (answers, options) => {
  describe.each(SETTINGS)('and %s', (setting) => {
    // Routes over the FDB records of CIS add a case of their own only where CIS blocks a deletion.
    const scenarios = SCENARIOS.filter(
      ({ refusedWith }) => setting !== 'podRoutes: true' || refusedWith,
    );

    it.for(scenarios)('$name ends with an empty plan, or can be rolled back', async (scenario) => {
      const device = await startDevice({ macDelay: 0, ...options });
      const site = new TunnelSite(device, setting, scenario.partition);
      const args = await scenario.prepare(site);
      const reachableBefore = site.listReachableNodes();

      const result = await site.confirm(...args);

      const isRefused = answers === 'inconvenient' && scenario.refusedWith?.includes(setting);
      if (isRefused || scenario.rejectedWith?.includes(setting)) {
        expect(result).toEndWith(1, { stderr: isRefused ? /static ARP entries/ : /is in use/ });
        await rollBack(site, result);
        expect(site.listReachableNodes()).toEqual(reachableBefore);
        return;
      }

      expect(result).toEndWith(0);
      expect(await site.confirm(...args)).toEndWith(0, { stdout: /No changes|Nothing to/ });
      // CIS writes its entries only after the tunnel exists.
      const waitsForCis = scenario.prepare === create && setting !== 'cis: false';
      expect(site.listReachableNodes()).toHaveLength(waitsForCis ? 0 : scenario.reachable);
    });
  });

  // A tunnel needs the Administrator role, so only static routes depend on whether a Resource Administrator may save.
  it('a Resource Administrator creates, changes, removes and restores static routes', async () => {
    const site = new TunnelSite(
      await startDevice({ role: 'resource-admin', ...options }),
      'cis: true',
    );
    switchToStaticRoutes(site);
    const runAndExpect = async (args: string[], reachable: number[]) => {
      const result = await site.confirm(...args);
      if (answers === 'convenient') expect(result).toEndWith(0);
      else expect(result).toEndWith(1, { stderr: /tmsh save sys config/ });
      expect(site.listReachableNodes()).toEqual(reachable);
      return extractRollbackArgs(result);
    };

    await runAndExpect(await runAndExpect(['apply'], [151, 152, 153]), []);
    await runAndExpect(['apply'], [151, 152, 153]);
    await runAndExpect(await runAndExpect(['remove', 'bigip-1'], []), [151, 152, 153]);

    site.edit('10.1.10.153', '10.1.10.154', 'store.json');
    await runAndExpect(await runAndExpect(['apply'], [151, 152]), [151, 152, 153]);
  });
});
