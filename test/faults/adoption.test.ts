/** Kills `apply --adopt` and `restore` with SIGKILL while they write routes to an HA pair with automatic ConfigSync. */
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { LONG, some } from './extent.ts';

const startDevice = useBigipSimulators();
const ADOPT = ['apply', '--adopt', '--yes'];
const [MOVING_NODE, STABLE_NODE] = DEFAULT_TEST_NODES;
const MOVED_NODE = { ...MOVING_NODE, number: 161 };

const MANUAL_ROUTES = [
  { name: '10.244.23.0/24', network: '10.244.23.0/24', gw: '10.1.10.151', mtu: 1400 },
  { name: 'r2', subPath: 'net.app', network: '10.244.61.0/24', gw: '10.1.10.152' },
  { name: 'unrelated', network: '192.0.2.0/24', gw: '10.1.10.1' },
];

interface Scenario {
  readonly pair: readonly BigIpSimulator[];
  readonly site: BigIpSite;
  /** The gateways that are valid for each pod subnet. */
  readonly gateways: ReadonlyMap<string, string[]>;
  /** The outages and ConfigSync conflicts that were observed between any two requests. */
  readonly violations: Set<string>;
}

async function startScenario(): Promise<Scenario> {
  const [a, b] = ['a.example.com', 'b.example.com'];
  const active = await startDevice({ hostname: a, peer: b });
  const standbyOptions = { underlay: '10.1.10.246/24', failoverState: 'standby' } as const;
  const standby = await startDevice({ hostname: b, peer: a, ...standbyOptions });
  const pair = [active, standby];
  active.syncTo(standby);
  standby.syncTo(active);
  for (const unit of pair) {
    unit.put('sys/folder', { name: 'net.app', subPath: '/Common', deviceGroup: '/Common/dg1' });
    for (const route of MANUAL_ROUTES) unit.put('net/route', route);
    unit.save();
  }

  const routedSite = bigipSiteYaml(pair)
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  const site = new BigIpSite(pair, { 'flannel-bigip.yaml': routedSite });
  const gateways = new Map(
    DEFAULT_TEST_NODES.map(({ subnet, number }) => [subnet, [`10.1.10.${number}`]]),
  );
  const scenario = { pair, site, gateways, violations: new Set<string>() };
  for (const unit of pair) unit.before(() => recordViolations(scenario));
  return scenario;
}

function recordViolations({ pair, gateways, violations }: Scenario): void {
  for (const [index, unit] of pair.entries()) {
    const routes = unit.list('net/route');
    const gatewayByNetwork = new Map(routes.map(({ network, gw }) => [network, String(gw)]));
    if (gatewayByNetwork.size < routes.length) {
      violations.add(`bigip-${index + 1} has two routes to one network, which breaks ConfigSync`);
    }
    for (const [subnet, validGateways] of gateways) {
      const isReachable = [`${subnet}/25`, subnet.replace(/0$/, '128/25')].every((half) => {
        const gateway = gatewayByNetwork.get(half) ?? gatewayByNetwork.get(`${subnet}/24`);
        return validGateways.includes(gateway ?? '');
      });
      if (!isReachable) violations.add(`bigip-${index + 1} cannot reach ${subnet}/24`);
    }
  }
}

function isWrite({ method, path: url }: { method: string; path: string }): boolean {
  return method !== 'GET' && url.startsWith('/mgmt/tm/');
}

/** Runs a command to completion, and returns the numbers of its writes, from 1. */
async function runAndListWrites(
  scenario: Scenario,
  args: readonly string[],
  status = 0,
): Promise<number[]> {
  const countWrites = () => scenario.pair.flatMap((unit) => unit.requests).filter(isWrite).length;
  const writesBefore = countWrites();
  expect(await scenario.site.run(args)).toEndWith(status);
  return Array.from({ length: countWrites() - writesBefore }, (_, index) => index + 1);
}

/** Kills a command when the given write arrives. The unit still performs that write. */
async function killAtWrite(scenario: Scenario, args: readonly string[], fatalWrite: number) {
  const running = scenario.site.start(args);
  let writeCount = 0;
  for (const unit of scenario.pair) {
    unit.before(async (request) => {
      recordViolations(scenario);
      if (!isWrite(request) || ++writeCount !== fatalWrite) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
  }
  const { signal, stderr } = await running.result;
  expect(signal, stderr).toBe('SIGKILL');
}

/** A killed process prints no rollback command, so the user passes the backups that it stored. */
function rollbackCommand({ site }: Scenario): string[] {
  const stateFolder = path.join(site.folder, 'state');
  const backups = readdirSync(stateFolder, { recursive: true, encoding: 'utf8' })
    .filter((file) => /backups\/.*\.json$/.test(file))
    .map((file) => path.join(stateFolder, file));
  return ['restore', ...backups, '--confirm', 'site-a'];
}

/** Returns the routes that each unit has after a reboot, so that unsaved changes do not count. */
function listSavedRoutes({ pair }: Scenario) {
  for (const unit of pair) unit.reboot();
  return pair.map((unit) => unit.list('net/route'));
}

/** Runs an uninterrupted adoption and rollback, whose results the interrupted runs must match. */
async function runUninterrupted() {
  const scenario = await startScenario();
  const original = listSavedRoutes(scenario);
  const adoptionWrites = await runAndListWrites(scenario, ADOPT);
  const adopted = listSavedRoutes(scenario);
  const rollbackWrites = await runAndListWrites(scenario, rollbackCommand(scenario));
  expectOutcome(scenario, original, 'uninterrupted');
  return { original, adopted, adoptionWrites, rollbackWrites };
}

function expectOutcome(scenario: Scenario, routes: unknown, description: string): void {
  recordViolations(scenario);
  expect.soft([...scenario.violations], description).toEqual([]);
  expect.soft(listSavedRoutes(scenario), description).toEqual(routes);
}

describe('SIGKILL on an HA pair with automatic ConfigSync', LONG, () => {
  it('completes a killed adoption when it is run again', async () => {
    const { adopted, adoptionWrites } = await runUninterrupted();
    for (const write of some(adoptionWrites, 3)) {
      const scenario = await startScenario();
      await killAtWrite(scenario, ADOPT, write);
      await runAndListWrites(scenario, ADOPT);
      expectOutcome(scenario, adopted, `adoption killed at write ${write}`);
    }
  });

  it('rolls back a killed adoption, even if the rollback is killed too', async () => {
    const { original, adoptionWrites } = await runUninterrupted();
    for (const write of some(adoptionWrites, 3)) {
      const scenario = await startScenario();
      await killAtWrite(scenario, ADOPT, write);
      const rollback = rollbackCommand(scenario);
      await killAtWrite(scenario, rollback, 1);
      await runAndListWrites(scenario, rollback);
      expectOutcome(scenario, original, `adoption killed at write ${write}`);
    }
  });

  it('completes a killed rollback when it is run again', async () => {
    const { original, rollbackWrites } = await runUninterrupted();
    for (const write of some(rollbackWrites, 3)) {
      const scenario = await startScenario();
      await runAndListWrites(scenario, ADOPT);
      const rollback = rollbackCommand(scenario);
      await killAtWrite(scenario, rollback, write);
      await runAndListWrites(scenario, rollback);
      expectOutcome(scenario, original, `rollback killed at write ${write}`);
    }
  });

  it('retains the working gateway of a node that moved after the adoption', async () => {
    const scenario = await startScenario();
    const newGateway = `10.1.10.${MOVED_NODE.number}`;
    await runAndListWrites(scenario, ADOPT);
    const rollback = rollbackCommand(scenario);
    const store = bigipStoreJson({}, [MOVED_NODE, STABLE_NODE]);
    writeFileSync(path.join(scenario.site.folder, 'store.json'), store);
    const validGateways = scenario.gateways.get(MOVED_NODE.subnet) ?? [];
    validGateways.push(newGateway);
    await runAndListWrites(scenario, ['apply', '--yes']);
    validGateways.shift();

    await killAtWrite(scenario, rollback, 3);
    // The moved node's route stays, so the rollback is incomplete.
    await runAndListWrites(scenario, rollback, 1);

    recordViolations(scenario);
    expect([...scenario.violations]).toEqual([]);
    for (const routes of listSavedRoutes(scenario)) {
      expect(routes.map(({ network, gw }) => `${network} ${gw}`).toSorted()).toEqual([
        `10.244.23.0/24 ${newGateway}`,
        '10.244.61.0/24 10.1.10.152',
        '192.0.2.0/24 10.1.10.1',
      ]);
    }
  });
});
