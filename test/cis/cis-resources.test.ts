import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { KubernetesProvider } from '../../src/providers/kubernetes/provider.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { LabCluster } from '../lab/kubernetes/cluster.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { createRealCluster } from '../support/kubernetes/real-cluster.ts';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import { waitUntil } from '../support/wait.ts';

const VIRTUAL_SERVERS = '/apis/cis.f5.com/v1/namespaces/shop/virtualservers';

/** A page has 250 objects. */
const VIRTUAL_SERVER_COUNT = 251;

const DEFINITION = {
  metadata: { name: 'virtualservers.cis.f5.com' },
  spec: {
    group: 'cis.f5.com',
    names: { kind: 'VirtualServer', plural: 'virtualservers' },
    scope: 'Namespaced',
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
      },
    ],
  },
};

const CIS = {
  metadata: { name: 'cis' },
  spec: {
    selector: { matchLabels: { app: 'cis' } },
    template: {
      metadata: { labels: { app: 'cis' } },
      spec: {
        containers: [
          {
            name: 'cis',
            image: 'f5networks/k8s-bigip-ctlr:2.20.2',
            args: ['--custom-resource-mode=true', '--namespace-label=edge=yes'],
          },
        ],
      },
    },
  },
};

const createVirtualServer = (index: number) => ({
  apiVersion: 'cis.f5.com/v1',
  kind: 'VirtualServer',
  metadata: { name: `front-${index}`, labels: { f5cr: 'true' } },
  spec: {
    virtualServerAddress: `198.51.100.${index + 1}`,
    pools: [{ path: '/', service: 'web', servicePort: 80 }],
  },
});

describe(
  'a real API server whose only CRD is VirtualServer',
  requirePrograms('kube-apiserver'),
  () => {
    const etcd = useEtcd();
    let cluster: LabCluster;

    beforeAll(async () => {
      cluster = await createRealCluster(etcd);
      await cluster.serve();
      const create = (path: string, object: object) => cluster.must('admin', 'POST', path, object);
      await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', DEFINITION);
      await create('/api/v1/nodes', nodeObject(151));
      await create('/api/v1/namespaces', { metadata: { name: 'shop' } });
      await create('/apis/apps/v1/namespaces/shop/deployments', CIS);

      const manifests = parseAllDocuments(readFileSync('deploy/kubernetes/reader.yaml', 'utf8'));
      const { rules } = manifests
        .map((manifest) => manifest.toJS())
        .find(({ kind }) => kind === 'ClusterRole');
      await cluster.allow('reader', rules);
      for (const path of [VIRTUAL_SERVERS, '/apis/cis.f5.com/v1']) {
        await waitUntil(
          path,
          async () => (await cluster.request('reader', 'GET', path)).status === 200,
        );
      }
      await Promise.all(
        Array.from({ length: VIRTUAL_SERVER_COUNT }, (_, index) =>
          create(VIRTUAL_SERVERS, createVirtualServer(index)),
        ),
      );
    });
    afterAll(() => cluster.stop());

    const listResourcesAs = (user: string) =>
      new KubernetesProvider({
        kubeconfig: cluster.kubeconfig(user),
        env: {},
        stderr: process.stderr,
        lendTerminal: null,
        timeout: 10_000,
        clock: systemClock,
      }).listCisResources(true);

    it('gives the account of reader.yaml every page, and no error for missing CRDs', async () => {
      const { resources, ...otherFields } = await listResourcesAs('reader');
      expect(resources).toHaveLength(VIRTUAL_SERVER_COUNT);
      expect(otherFields).toMatchObject({
        unread: [],
        ingressClasses: [],
        namespaceLabels: { shop: {} },
      });
    });

    it('counts a denied kind as unread only if the kind is installed', async () => {
      const reason = expect.stringContaining('no permission');
      expect(await listResourcesAs('stranger')).toEqual({
        resources: [],
        unread: [
          { kind: 'VirtualServer', reason },
          { kind: 'Ingress', reason },
        ],
      });
    });

    it('gives the same causes through the export command in the manual', async () => {
      const [script = ''] =
        /^kinds=[^`]*/m.exec(readFileSync('docs/reference/permissions.md', 'utf8')) ?? [];
      const cwd = temporaryFolder();
      const env = {
        PATH: process.env['PATH'],
        HOME: cwd,
        KUBECONFIG: cluster.kubeconfig('reader'),
      };
      await promisify(execFile)('sh', ['-c', script], { cwd, env });

      const diagnose = (...flags: string[]) =>
        runCliFast(['doctor', '--only', 'cis', '-o', 'json', ...flags], { cwd });
      const live = await diagnose('--kubeconfig', env.KUBECONFIG);
      const exported = await diagnose('--node-list', 'cluster.json');
      expect(live).toEndWith(0, { stdout: ['edge=yes'] });
      expect(JSON.parse(exported.stdout).publications).toEqual(
        JSON.parse(live.stdout).publications,
      );
    });
  },
);
