import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, DEFAULT_TEST_NODES } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';

const device = useBigipSimulators();

function siteWithManualRoutes(units: readonly BigIpSimulator[]): BigIpSite {
  for (const unit of units) {
    for (const { number, subnet } of DEFAULT_TEST_NODES) {
      const route = { name: `worker-${number}`, network: `${subnet}/24`, gw: `10.1.10.${number}` };
      unit.put('net/route', { ...route, partition: 'Common' });
    }
  }
  const text = bigipSiteYaml(units)
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/g, 'mode: static-routes');
  return new BigIpSite(units, { 'flannel-bigip.yaml': text });
}

it('diff --adopt previews an adoption and a rename without writing', async () => {
  const unit = await device();
  const site = siteWithManualRoutes([unit]);
  const routes = structuredClone(unit.list('net/route'));

  expect(await site.run(['diff', '--adopt'])).toEndWith(2, {
    stdout: ['~ adopt 2 static routes in /Common', '0 to remove, 2 to adopt.'],
  });
  expect(await site.run(['diff', '--adopt', '--tmsh'])).toEndWith(2, {
    stdout: ['delete net route worker-151'],
    stderr: '',
  });
  const { changes } = JSON.parse((await site.run(['diff', '--adopt', '-o', 'json'])).stdout);
  // Each route takes six writes, and the last change saves the configuration.
  expect(changes).toHaveLength(2 * 6 + 1);
  expect(unit.list('net/route')).toEqual(routes);

  expect(await site.run(['apply', '--adopt', '--yes'])).toEndWith(0);
  const file = `${site.folder}/flannel-bigip.yaml`;
  writeFileSync(file, readFileSync(file, 'utf8').replace('site-a', 'site-b'));
  expect(await site.run(['diff', '--adopt=site-a'])).toEndWith(2, {
    stdout: ['~ rename 2 static routes in /Common', '0 to remove, 2 to rename.'],
  });
});

it('diff --adopt --tmsh warns that it does not adopt the routes of an HA pair', async () => {
  const [a, b] = ['a.example.com', 'b.example.com'];
  const site = siteWithManualRoutes([
    await device({ hostname: a, peer: b }),
    await device({ hostname: b, peer: a, underlay: '10.1.10.246/24' }),
  ]);

  const { stdout, stderr } = await site.run(['diff', '--adopt', '--tmsh']);

  expect(stdout).not.toContain('delete net route');
  expect(stderr).toContain('--tmsh does not adopt or rename routes on bigip-1, bigip-2');
});

it('diff --adopt suggests apply --adopt only for routes to the nodes of this cluster', async () => {
  const unit = await device();
  const { folder, env } = siteWithManualRoutes([unit]);
  const diffOnTerminal = () => runWithPromptsInProcess(['diff', '--adopt'], folder, [], { env });
  expect((await diffOnTerminal()).screen).toContain('Next: flannel-bigip apply --adopt');

  for (const { number, subnet } of DEFAULT_TEST_NODES) {
    const route = { name: `worker-${number}`, network: `${subnet}/24`, gw: '10.1.10.99' };
    unit.put('net/route', { ...route, partition: 'Common' });
  }
  const { code, screen } = await diffOnTerminal();
  expect(code).toBe(2);
  expect(screen).not.toContain('Next:');
});

it('diff --tmsh explains temporary routes in a comment, and only if it creates some', async () => {
  const site = siteWithManualRoutes([await device()]);
  const adoption = await site.run(['diff', '--adopt', '--tmsh']);
  expect(adoption.stdout).toMatch(/^# Meanwhile, two temporary .*\n# .*\n.*create net route/m);
  expect((await site.run(['diff', '--tmsh'])).stdout).not.toContain('temporary');
});
