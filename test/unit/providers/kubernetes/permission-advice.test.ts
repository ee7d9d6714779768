import { readFileSync } from 'node:fs';
import type { V1ClusterRole } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import {
  adviseHowToGrant,
  identifyAccountOrigin,
  type Permission,
  readPodTraits,
} from '../../../../src/providers/kubernetes/permission-advice.ts';

const STATE_VOLUME = { XDG_STATE_HOME: '/var/lib/state' };

it.each([
  ['the chart', 'a:watch', { ...STATE_VOLUME, FLANNEL_BIGIP_MANAGED_BY: 'helm' }, 'chart'],
  ['the chart of 0.6', 'a:prod-flannel-bigip', STATE_VOLUME, 'chart'],
  ['the chart of 0.6 in kube-system', 'kube-system:flannel-bigip', STATE_VOLUME, 'chart'],
  ['the kustomization', 'flannel-bigip:watch', STATE_VOLUME, 'kustomization'],
  ['the kustomization with a prefix', 'a:flannel-bigip-watch', STATE_VOLUME, 'kustomization'],
  ['deployment.yaml', 'kube-system:flannel-bigip', {}, 'deployment'],
  ["the user's own pod", 'ci:runner', {}, 'unknown'],
  ['the read-only kubeconfig', 'kube-system:flannel-bigip-reader', undefined, 'reader'],
  ['another kubeconfig', 'a:watch', undefined, 'unknown'],
])('recognizes the service account of %s', (_, account, env, origin) => {
  const message = `nodes is forbidden: User "system:serviceaccount:${account}" cannot list resource "nodes"`;
  const pod = env && readPodTraits(env);
  expect(identifyAccountOrigin(JSON.stringify({ message }), pod)).toBe(origin);
});

const LISTED_RESOURCES = [
  'endpointslices',
  'services',
  'deployments',
  'namespaces',
  'adminpolicybasedexternalroutes',
];
const PERMISSIONS: readonly Permission[] = [
  ...['get', 'list', 'watch', 'create', 'patch', 'delete'].map((verb) => ({
    verb,
    resource: 'nodes',
  })),
  ...['ciliumnodes', 'blockaffinities'].map((resource) => ({ verb: 'watch', resource })),
  ...LISTED_RESOURCES.map((resource) => ({ verb: 'list', resource })),
];

function grants(file: string, { verb, resource }: Permission): boolean {
  return parseAllDocuments(readFileSync(file, 'utf8'))
    .flatMap((document) => (document.toJS() as V1ClusterRole).rules ?? [])
    .some(({ verbs, resources }) => verbs.includes(verb) && resources?.includes(resource));
}

it.each([
  ['kustomization', 'deploy/kubernetes/leases-in-kubernetes/rbac.yaml'],
  ['deployment', 'deploy/kubernetes/rbac.yaml'],
  ['reader', 'deploy/kubernetes/reader.yaml'],
  ['unknown', 'deploy/kubernetes/reader.yaml'],
] as const)(
  'names a file that grants the permission, and the manifest of the account (%s)',
  (origin, accountManifest) => {
    for (const permission of PERMISSIONS) {
      const advice = adviseHowToGrant(permission, origin);
      const [firstFile = ''] = /deploy\/\S+\.yaml/.exec(advice) ?? [];
      expect(grants(firstFile, permission), advice).toBe(true);
      expect(advice).toContain(accountManifest);
    }
  },
);

it.each([
  ['list', 'endpointslices', /^run `helm upgrade` .* grants the permission$/],
  ['list', 'ciliumnodes.cilium.io', /if the site's cni is cilium$/],
  ['create', 'nodes', /in VXLAN mode, unless dryRun is set$/],
])('says when the chart grants the permission to %s %s', (verb, resource, advice) => {
  expect(adviseHowToGrant({ verb, resource }, 'chart')).toMatch(advice);
});
