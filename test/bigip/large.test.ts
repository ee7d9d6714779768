import { expect, it } from 'vitest';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { applyBigipsOnly } from '../support/bigip/vxlan-site.ts';

const device = useBigipSimulators();

it('reads a long list of pools in pages', async () => {
  const bigip = await device();
  for (let i = 0; i < 1_100; i++) {
    const members = [
      { name: `10.244.23.9:${i}`, address: i === 1_099 ? '10.244.23.9' : '10.9.0.1' },
    ];
    bigip.put('ltm/pool', { name: `pool-${String(i).padStart(4, '0')}`, members });
  }
  const site = new BigIpSite([bigip]);
  expect(await applyBigipsOnly(site)).toEndWith(0, { stderr: '' });
  const removal = await site.run(['remove', 'bigip-1', '--only', 'bigip', '--dry-run']);
  expect(removal.stderr).toContain('pools have members behind the tunnel: /Common/pool-1099');
});

it('waits for a save that takes longer than --timeout', async () => {
  const bigip = await device({ saveTime: 1_200 });
  expect(await applyBigipsOnly(new BigIpSite([bigip]), '--timeout', '1s')).toEndWith(0, {
    stderr: '',
  });
  expect(bigip.saves).toBe(1);
});

it('does not retry a save that timed out on the BIG-IP, but saves in the next run', async () => {
  const bigip = await device();
  bigip.fail({ path: '/sys/config', answer: '500-timeout', afterwards: true });
  const site = new BigIpSite([bigip]);
  expect(await applyBigipsOnly(site)).toEndWith(1, {
    stderr:
      /timed out while saving its configuration\. The write to sys config may or may not have been applied\. 3 of 4 changes were applied .*\. Wait a few minutes/,
  });
  expect(bigip.saves).toBe(1);
  expect(await applyBigipsOnly(site)).toEndWith(0);
  expect(bigip.saves).toBe(2);
});

it.each([
  ['was carried out', true, 1],
  ['was lost', false, 2],
])('retries a timed-out write only if necessary: the write %s', async (_, afterwards, posts) => {
  const bigip = await device();
  bigip.fail({ method: 'POST', path: '/net/tunnels/tunnel', answer: '500-timeout', afterwards });
  expect(await applyBigipsOnly(new BigIpSite([bigip]))).toEndWith(0, { stderr: '' });
  expect(
    listWriteRequests(bigip).filter((write) => write === 'POST net/tunnels/tunnel'),
  ).toHaveLength(posts);
});
