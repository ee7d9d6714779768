// `apply --plan` checks the cluster's ID, and verifies its writes, as `apply` does.
import { assert, describe, expect, it } from 'vitest';
import { holdNextRequest } from '../support/bigip/held-requests.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  formatLeaseKey,
  readClusterId,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { reportFlannelIsUp, writeBackendData } from '../support/kubernetes/node-macs.ts';
import { nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');
const createSite = useEtcdSites();
const SAVE = ['diff', '--save', 'plan.json'];
const APPLY = ['apply', '--plan', 'plan.json'];
const OTHER_ID = 'abc123';

describe('a saved plan that writes only a lease, applied without credentials for the BIG-IP', () => {
  async function saveLeasePlan() {
    await client.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
    const created = await createSite({ etcd, clusterId: readClusterId(etcd) });
    configureVxlanManually(created.device);
    expect(await created.run(...SAVE, '--only', 'etcd,bigip')).toEndWith(2);
    const apply = (...flags: string[]) =>
      runCliFast([...APPLY, ...flags], { cwd: created.site.folder });
    return { ...created, apply };
  }

  it('needs --confirm if the site file has another clusterId', async () => {
    const { apply, editSiteFile } = await saveLeasePlan();
    editSiteFile({ clusterId: OTHER_ID });
    expect(await apply()).toEndWith(64, { stdout: ['differs from clusterId'] });
    expect(await client.all()).not.toHaveProperty([BIGIP_LEASE_KEY]);

    expect(await apply('--confirm', 'site-a')).toEndWith(0);
    expect(await client.all()).toHaveProperty([BIGIP_LEASE_KEY]);
  });

  it('needs no confirmation in its own etcd', async () => {
    const { apply } = await saveLeasePlan();
    expect(await apply()).toEndWith(0, { stdout: ['Applied and verified'] });
  });
});

describe('a partly applied plan that differs from a new plan', () => {
  const OTHER_MAC = '5a:7d:2e:91:ff:01';

  /** Saves a plan that corrects two Nodes. One of them is then corrected, and a third one drifts. */
  async function startPlan() {
    await client.fill(buildFlannelKeys({ 11: 151, 12: 152, 13: 153 }));
    const created = await createSite({ etcd, nodes: [151, 152, 153] });
    const { run, server } = created;
    assert(server);
    expect(await run('apply', '--yes')).toEndWith(0);
    writeBackendData(server, 'node-151', { VNI: 1, VtepMAC: OTHER_MAC });
    writeBackendData(server, 'node-152', { VtepMAC: OTHER_MAC });
    expect(await run(...SAVE)).toEndWith(2);

    writeBackendData(server, 'node-152', { VtepMAC: '5a:7d:2e:91:00:98' });
    writeBackendData(server, 'node-153', { VtepMAC: OTHER_MAC });
    return { ...created, server };
  }

  it('needs --confirm if the site file has another clusterId', async () => {
    const { run, editSiteFile } = await startPlan();
    editSiteFile({ clusterId: OTHER_ID });
    expect(await run(...APPLY)).toEndWith(64, { stdout: ['differs from clusterId'] });
  });

  it('needs --confirm if flanneld turns out to have written the MAC that it replaces', async () => {
    const { run, server } = await startPlan();
    reportFlannelIsUp(server, 'node-151');
    expect(await run(...APPLY)).toEndWith(64, { stdout: ['flanneld wrote the VTEP MAC'] });
  });

  it('is otherwise finished without confirmation', async () => {
    const { run } = await startPlan();
    expect(await run(...APPLY)).toEndWith(0, { stdout: ['Applied and verified: 1 change'] });
  });
});

describe('while apply --plan writes', () => {
  /** Applies a plan that corrects the BIG-IP, and then writes its lease and the annotations. A node writes its lease in between. */
  async function applyWhileNodeStarts(subnet: number, lease: string) {
    await client.fill(buildFlannelKeys({ 11: 151, 12: 152 }));
    const { device, run } = await createSite({ etcd, nodes: [151, 152] });
    configureVxlanManually(device, { address: '10.244.100.10/24' });
    expect(await run(...SAVE)).toEndWith(2);

    const save = holdNextRequest(device, 'sys/config', 'POST');
    const result = run(...APPLY, '--confirm', 'site-a');
    await save.untilArrived();
    await client.put(formatLeaseKey(subnet), lease, 3600);
    save.release();
    return result;
  }

  it('a new MAC of a node fails the verification of its annotations', async () => {
    const result = await applyWhileNodeStarts(11, nodeLease('10.1.10.151', '5a:7d:2e:91:01:97'));
    expect(result).toEndWith(1, { stderr: ['verification failed', 'changed node-151 in'] });
  });

  it('a node that joins does not fail the verification', async () => {
    const result = await applyWhileNodeStarts(13, nodeLease('10.1.10.153', '5a:7d:2e:91:00:99'));
    expect(result).toEndWith(0, { stdout: ['Applied and verified'] });
  });
});
