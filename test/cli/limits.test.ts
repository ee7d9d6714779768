import { expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { CONFIG_VALUE, storeWith } from '../support/sites.ts';

it('a backup of 20,000 leases can be restored', async () => {
  const leases = Array.from({ length: 20_000 }, (_, i) => {
    const [high, low] = [i >> 8, i & 255];
    const mac = `5a:7d:00:00:${high.toString(16).padStart(2, '0')}:${low.toString(16).padStart(2, '0')}`;
    const value = `{"PublicIP":"172.16.${high}.${low}","PublicIPv6":null,"BackendType":"vxlan","BackendData":{"VNI":1,"VtepMAC":"${mac}"}}`;
    return [`subnets/10.${high}.${low}.0-24`, value] as const;
  });
  const store = storeWith({ config: CONFIG_VALUE, ...Object.fromEntries(leases) });
  const options = { cwd: temporaryFolder({ 'store.json': store }) };

  await runBuiltCli(['backup', 'big.json', '--endpoints', 'file:store.json'], options);
  const restored = await runBuiltCli(
    ['restore', 'big.json', '--endpoints', 'file:new.json', '--other-cluster', '--dry-run'],
    options,
  );

  expect(restored).toEndWith(0, { stderr: '' });
  expect(restored.stdout).toContain('20001 to add');
});
