/** Tests the list of replaced addresses in etcd, for the commands and leases that `watch/lease-evidence` does not cover. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { BigIpSite } from '../support/bigip/site.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { BIGIP_LEASE_KEY, buildFlannelKeys } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';
import { ETCD_PREFIX } from '../support/sites.ts';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';

const MAC = '00:0c:29:2e:db:2e';
const MAC_V6 = '00:0c:29:2e:db:2f';
const NEW_MAC = '00:0c:29:2e:db:3e';

const etcd = useEtcd({ v2: true });
const etcdClient = createEtcdTestClient(etcd, 'v3');
const { startWatch } = useWatchedSites();

describe('after add has replaced a MAC', () => {
  const LEASE = `{"PublicIP":"10.1.10.245","BackendType":"vxlan","BackendData":{"VtepMAC":"${NEW_MAC}"},"Replaced":["${MAC}"]}`;
  let cwd: string;

  const run = (line: string) =>
    runCliFast(line.split(' '), { cwd, env: { ETCDCTL_ENDPOINTS: etcd.endpoints.join() } });
  const describeLease = (mac: string) =>
    `10.244.100.0/24 --public-ip 10.1.10.245 --vtep-mac ${mac}`;
  const add = (mac: string) => run(`add ${describeLease(mac)} --confirm ${ETCD_PREFIX}`);
  const readLease = async () => (await etcdClient.all())[BIGIP_LEASE_KEY]?.value;

  beforeEach(async () => {
    cwd = temporaryFolder();
    await etcdClient.fill(buildFlannelKeys({ 23: 151 }));
    expect(await add(MAC)).toEndWith(0);
    expect(await add(NEW_MAC)).toEndWith(0);
  });

  it("the lease has flannel's fields and the list, which is no drift and no finding", async () => {
    expect(await readLease()).toBe(LEASE);
    for (const line of [`diff ${describeLease(NEW_MAC)}`, 'list', 'doctor --only etcd']) {
      const result = await run(line);
      expect(result).toEndWith(0);
      expect(result.stdout).not.toContain('Replaced');
    }
  });

  it('restore copies the list', async () => {
    expect(await run('backup b.json')).toEndWith(0);
    await etcdClient.remove(BIGIP_LEASE_KEY);
    expect(await run('restore b.json --yes')).toEndWith(0);
    expect(await readLease()).toBe(LEASE);
  });

  it('add drops the items that another client has put in the list, and that are no address', async () => {
    await etcdClient.put(BIGIP_LEASE_KEY, LEASE.replace('["', '[7,"\\u001b[2J",{},"'));
    expect(await add('00:0c:29:2e:db:4e')).toEndWith(0);
    expect(JSON.parse((await readLease()) ?? '').Replaced).toEqual([MAC, NEW_MAC]);
  });

  it('migrate copies the list', skipWithoutV2Store(), async () => {
    const v2Client = createEtcdTestClient(etcd, 'v2');
    onTestFinished(() => v2Client.fill({}));
    expect(await run('migrate --from v3 --to v2 --yes')).toEndWith(0);
    expect((await v2Client.all())[BIGIP_LEASE_KEY]?.value).toBe(LEASE);
  });
});

it('watch does not undo the replacement of only the IPv6 MAC', async () => {
  await etcdClient.fill({});
  const siteText = readFileSync('examples/dual-stack.yaml', 'utf8').replace(
    'http://127.0.0.1:2379',
    etcd.endpoints.join(),
  );
  const site = new BigIpSite([], { 'flannel-bigip.yaml': siteText });
  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const watch = await startWatch(site);
  await watch.untilLogged('Connected to etcd');

  writeFileSync(path.join(site.folder, 'new.yaml'), siteText.replace(MAC_V6, NEW_MAC));
  expect(await site.run(['apply', '-f', 'new.yaml', '--confirm', 'site-b'])).toEndWith(0);

  await watch.untilLogged(`Writing ${MAC_V6} would undo a replacement`);
  expect((await watch.fetchReadiness()).status).toBe(503);
  expect(watch.listRecords('"action":')).toEqual([]);
});
