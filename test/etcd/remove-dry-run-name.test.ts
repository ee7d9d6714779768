// `remove --ignore-not-found` must not skip a mistyped --dry-run as a missing lease, and then delete the other leases.

import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';

const CONFIG = { [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false } };
const KEYS = {
  ...CONFIG,
  [`${ETCD_PREFIX}/subnets/10.244.100.0-24`]: { value: LEASE_VALUE, expires: false },
};

describe.each(['v2', 'v3'] as const)('remove --ignore-not-found on etcd %s', (api) => {
  const etcd = useEtcd({ v2: api === 'v2' });
  const client = createEtcdTestClient(etcd, api);
  const remove = (words: string, files = {}) => {
    const flags = `--yes --ignore-not-found --endpoints ${etcd.endpoints.join(',')} --etcd-api ${api}`;
    return runCliFast(`remove ${flags} ${words}`.split(' '), { cwd: temporaryFolder(files) });
  };

  beforeEach(() => client.fill(KEYS));

  it.each([
    'dry-run',
    'dryrun',
    '-- dry-run',
    '-- --dryrun',
    '–dryrun',
    '– dry-run',
    '—dryRun',
    'dry‑run',
  ])('rejects %j, and deletes nothing', async (words) => {
    expect(await remove(`10.244.100.0/24 ${words}`)).toEndWith(64, { stderr: ['--dry-run'] });
    expect(await client.all()).toEqual(KEYS);
  });

  it.each(['lb-dry-run', 'dry-run-2', '10.244.101.0/24'])(
    'ignores the missing %s',
    async (name) => {
      expect(await remove(`10.244.100.0/24 ${name}`)).toEndWith(0);
      expect(await client.all()).toEqual(CONFIG);
    },
  );

  it('removes a BIG-IP named dry-run, and accepts that name again afterwards', async () => {
    const files = { 'flannel-bigip.yaml': DEFAULT_SITE_YAML.replace('bigip-1', 'dry-run') };

    expect(await remove('dry-run', files)).toEndWith(0);
    expect(await client.all()).toEqual(CONFIG);
    expect(await remove('dry-run', files)).toEndWith(0);
  });

  it('removes a key named dry-run', async () => {
    await client.put(`${ETCD_PREFIX}/subnets/dry-run`, LEASE_VALUE);

    expect(await remove(`dry-run --confirm ${ETCD_PREFIX}`)).toEndWith(0);
    expect(await client.all()).toEqual(KEYS);
  });
});
