// Each message must name its cause, and a step that works.
import { beforeEach, expect, it } from 'vitest';
import { buildFlannelKeys, formatLeaseKey, useEtcdSites } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();

beforeEach(() => client.fill(buildFlannelKeys({ 11: 151, 12: 152 })));

it("explains how to remove the lease that list shows beside a node's name", async () => {
  const { run } = await createSite({ etcd, nodes: [151, 152] });
  const { output } = await run('remove', 'node-151', '--yes');
  expect(output).toContain("A node's name selects no lease");

  const [, subnet = ''] =
    /^(?=.*node-151).*?(10\.244\.\S+)/m.exec((await run('list')).stdout) ?? [];
  expect(await run('remove', subnet, '--force', '--confirm', 'site-a')).toEndWith(0);
  expect(await client.all()).not.toHaveProperty([formatLeaseKey(11)]);
});

it("names the empty MAC in a node's lease", async () => {
  const { run } = await createSite({ etcd, nodes: [151, 152] });
  expect(await run('apply', '--yes')).toEndWith(0);
  await client.put(formatLeaseKey(11), nodeLease('10.1.10.151', ''), 3600);

  for (const { output } of [await run('diff'), await run('doctor')]) {
    expect(output).toContain('its lease 10.244.11.0-24 has no valid VTEP MAC');
    expect(output).toMatch(/restart flanneld/i);
    expect(output).not.toMatch(/no flannel lease|under kubernetes.nodes/);
  }
});

it('speaks of an interrupted run only if the BIG-IP has accepted a write', async () => {
  const { run, device } = await createSite({ etcd, mode: 'static-routes' });
  const refuseWrite = (position: number) => {
    let count = 0;
    device.before(({ method, path }) => {
      if (method === 'POST' && path.startsWith('/mgmt/tm/') && ++count === position)
        device.fail({ method, path, answer: '403-page' });
    });
  };

  refuseWrite(1);
  expect(await run('apply', '--yes')).toEndWith(1);
  expect((await run('diff')).output).not.toContain('interrupted');

  refuseWrite(2);
  expect(await run('apply', '--yes')).toEndWith(1);
  expect((await run('diff')).output).toContain('interrupted run');

  refuseWrite(1);
  expect(await run('apply', '--yes')).toEndWith(1);
  expect((await run('diff')).output).toContain('interrupted run');
});
