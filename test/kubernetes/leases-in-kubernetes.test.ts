import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { runCli } from '../support/cli/process.ts';
import {
  expectedNodeAnnotations,
  type FakeCluster,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { CONFIG_VALUE, nodeLease, storeWith } from '../support/sites.ts';

const DATA = 'flannel.alpha.coreos.com/backend-data';

/** A Node as kubeadm and flanneld leave it, or with other data of its backend. */
function createNode(n: number, data = `{"VNI":1,"VtepMAC":"5a:7d:2e:91:00:0${n}"}`) {
  const node = nodeObject(n, { annotations: { ...expectedNodeAnnotations(n), [DATA]: data } });
  return { ...node, spec: { podCIDR: `10.244.${n}.0/24` } };
}

describe('when flannel stores its leases in Kubernetes', () => {
  let cluster: FakeCluster;
  afterEach(() => cluster.api.stop());

  const begin = async (...data: (string | undefined)[]) => {
    cluster = await startCluster(
      data.map((backendData, i) => createNode(i + 1, backendData)),
      [],
    );
  };
  const stored = () => readFileSync(path.join(cluster.folder, 'etcd.json'), 'utf8');
  const writes = () => cluster.verbs().filter((verb) => verb.startsWith('patch'));

  /** A migration from etcd leaves the leases without TTL there, with the MACs that the nodes had then. */
  const leftoverLease = nodeLease('10.1.10.1', '5a:7d:2e:91:0c:44');
  const leftoverStore = storeWith({ config: CONFIG_VALUE, 'subnets/10.244.1.0-24': leftoverLease });

  it.each([
    ['with vxlan', [undefined, undefined], null],
    ['with host-gw', ['null', 'null'], null],
    ["with one Node's old reservation in etcd", [undefined, undefined], leftoverStore],
    ["with every Node's old reservation in etcd", [undefined], leftoverStore],
  ])('%s, apply and remove change neither the Nodes nor etcd', async (_, data, store) => {
    await begin(...data);
    if (store !== null) writeFileSync(path.join(cluster.folder, 'etcd.json'), store);
    const before = { annotations: cluster.annotations(), stored: stored() };
    const lines = [
      ['apply', '--yes'],
      ['apply', '--yes', '--prune'],
      ['apply', '--yes', '--only', 'etcd'],
      ['remove', '--only', 'nodes', '--yes'],
      ['remove', 'node-1', '--only', 'nodes', '--yes'],
    ];
    for (const line of lines) {
      expect(await cluster.runAs('annotator', line)).toEndWith(1, {
        stderr: ['stores its leases in Kubernetes'],
      });
    }
    expect({ annotations: cluster.annotations(), stored: stored() }).toEqual(before);
    expect(writes()).toEqual([]);
  });

  it('apply --only etcd works while the cluster is unreachable', async () => {
    await begin(undefined);
    const kubeconfig = cluster.api.kubeconfig('annotator');
    await cluster.api.stop();
    const line = ['apply', '--yes', '--only', 'etcd', '--timeout', '2s'];
    const options = { cwd: cluster.folder };
    expect(
      await runCli([...line, '--endpoints', 'file:etcd.json', '--kubeconfig', kubeconfig], options),
    ).toEndWith(0);
  });

  it('nothing is removed while etcd cannot be read either', async () => {
    await begin(undefined);
    const line = ['remove', '--only', 'nodes', '--yes', '--endpoints', 'http://127.0.0.1:1'];
    expect(await runCli([...line, '--kubeconfig', cluster.api.kubeconfig('annotator')])).toEndWith(
      1,
    );
    expect(writes()).toEqual([]);
  });

  it('diff and doctor report only this root cause', async () => {
    await begin(undefined);
    const diff = await cluster.runAs('reader', ['diff', '-o', 'json']);
    const { changes, problems } = JSON.parse(diff.stdout);
    expect(diff).toEndWith(2);
    expect(changes).toEqual([]);
    expect(problems.map(({ rule }: { rule: string }) => rule)).toEqual(['leases-in-kubernetes']);
    const doctor = await cluster.runAs('reader', ['doctor', '-o', 'json']);
    const failed = JSON.parse(doctor.stdout).checks.filter(
      ({ status }: { status: string }) => status === 'fail',
    );
    expect(failed).toMatchObject([{ id: 'etcd-leases', rule: 'leases-in-kubernetes' }]);
  });

  it('init warns before it writes a site file for etcd', async () => {
    await begin(undefined);
    const line = ['init', '--yes', '--force', '--without-bigip'];
    expect(await cluster.runAs('reader', line)).toEndWith(0, {
      stderr: ['stores its leases in Kubernetes'],
    });
  });

  it('init does not warn about annotations that flannel-bigip writes for flannel with etcd', async () => {
    await begin('{"VtepMAC":"5a:7d:2e:91:00:01"}');
    const line = ['init', '--yes', '--force', '--without-bigip'];
    expect(await cluster.runAs('reader', line)).toEndWith(0, {
      stderr: [expect.not.stringContaining('its leases in Kubernetes')],
    });
  });

  it('annotations that flannel-bigip may have written cause a warning, and can be removed', async () => {
    await begin('{"VtepMAC":"5a:7d:2e:91:00:01"}');
    expect(await cluster.runAs('annotator', ['remove', '--only', 'nodes', '--yes'])).toEndWith(0, {
      stdout: ['flannel may store its leases in Kubernetes'],
    });
    expect(writes()).toEqual(['patch node-1']);
  });
});

it('does not treat leftover flannel annotations as leases if nodes have leases in etcd', async () => {
  const cluster = await startCluster([createNode(1)], [1]);
  const result = await cluster.runAs('annotator', ['remove', '--only', 'nodes', '--yes']);
  await cluster.api.stop();
  expect(result).toEndWith(0);
});
