/** Runs the manual's `etcdctl` recipes that change flannel's keys against a real etcd. */
import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { CONFIG_KEY, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { nodeLease } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import { readPage } from './markdown.ts';

const etcd = useEtcd({ v2: true });

function readRecipe(page: string, title: string): string {
  return readPage(page)
    .filter((section) => section.title === title)
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'sh' ? block.text : []))
    .join('\n');
}

/** The shell starts with the v2 API, which is the default of etcdctl before 3.4. */
function runRecipe(script: string) {
  const env = {
    PATH: process.env['PATH'],
    ETCDCTL_API: '2',
    ETCDCTL_ENDPOINTS: etcd.endpoints.join(),
  };
  return spawnSync('sh', ['-c', script], { env }).status;
}

describe.each(['v2', 'v3'] as const)('the recipe for the UDP port in the %s store', (api) => {
  const client = createEtcdTestClient(etcd, api);
  const v3Recipe = readRecipe('docs/guides/change-a-bigip.md', 'Change the UDP port');
  const v2Recipe = v3Recipe
    .replace('API=3', 'API=2')
    .replace('--print-value-only', '')
    .replace('etcdctl put', 'etcdctl set');
  const options = api === 'v2' ? skipWithoutV2Store() : {};
  const recipe = api === 'v3' ? v3Recipe : v2Recipe;

  it.each(['Backend', 'backend', 'BACKEND'])('adds only the port to %s', options, async (key) => {
    const storeWith = (backend: object) => ({
      [CONFIG_KEY]: {
        value: JSON.stringify({ Network: '10.244.0.0/16', [key]: backend }),
        expires: false,
      },
    });
    await client.fill(storeWith({ Type: 'vxlan' }));
    expect(runRecipe(recipe)).toBe(0);
    expect(await client.all()).toEqual(storeWith({ Type: 'vxlan', Port: 8472 }));
  });

  it.each([{}, { [CONFIG_KEY]: { value: '{', expires: false } }])(
    'does not write to %j',
    options,
    async (keys) => {
      await client.fill(keys);
      expect(runRecipe(recipe)).toBe(1);
      expect(await client.all()).toEqual(keys);
    },
  );
});

it("the recipe for a node's reservation removes only the TTL", skipWithoutV2Store(), async () => {
  const client = createEtcdTestClient(etcd, 'v2');
  const value = nodeLease('10.1.10.151', '5a:7d:2e:91:00:97');
  await client.fill({ [formatLeaseKey(23)]: { value, expires: true } });
  expect(
    runRecipe(readRecipe('docs/guides/etcd-maintenance.md', 'Reserving a subnet for a node')),
  ).toBe(0);
  expect(await client.all()).toEqual({ [formatLeaseKey(23)]: { value, expires: false } });
});
