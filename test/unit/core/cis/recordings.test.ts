import { expect, test } from 'vitest';
import { describeCause } from '../../../../src/commands/doctor/pure/publications/cause-wording.ts';
import { CauseFinder } from '../../../../src/core/cis/causes.ts';
import { formatDeploymentName } from '../../../../src/core/cis/deployment.ts';
import { selectErrorLines } from '../../../../src/core/cis/log.ts';
import { type CisCluster, listPublications } from '../../../../src/core/cis/publications.ts';
import { loadRecording, RECORDING_NAMES } from '../../../support/cis/recordings.ts';
import { buildCluster, listCauseIds } from './cluster.ts';

/** The other recordings are healthy, or have a fault that only the BIG-IP or the endpoints show. */
const RECORDINGS_BY_CAUSE = {
  'not-watched': [
    'bad-ingress-in-crd-mode',
    'bad-ingress-no-class-object',
    'bad-ingress-wrong-class',
    'bad-no-f5cr-label',
    'bad-vs-own-partition-no-label',
    'bad-unwatched-namespace',
  ],
  'cis-unavailable': ['later-cis-stopped'],
  'service-missing': [
    'bad-il-unlabelled-no-service',
    'bad-missing-service',
    'bad-route-nextgen',
    'later-service-deleted',
  ],
  'port-missing': ['bad-wrong-service-port'],
  'no-node-port': ['bad-clusterip-in-nodeport'],
  'no-address': [
    'bad-ipam-absent',
    'bad-ingress-no-address',
    'bad-ingress-no-address-blocks-others',
    'bad-no-address',
  ],
  conflict: [
    'bad-route-nextgen',
    'bad-same-address',
    'bad-same-host-other-address',
    'later-address-taken',
  ],
  status: [
    'bad-as3-422',
    'bad-missing-secret',
    'bad-missing-tlsprofile',
    'bad-vs-no-service-port',
    'later-as3-422',
    'later-bigip-down-edited',
    'later-secret-deleted',
    'later-secret-deleted-restart',
    'later-spec-invalid-reverted',
    'later-tlsprofile-misnamed',
  ],
  log: [
    'bad-as3-configmap-json',
    'bad-as3-configmap-schema',
    'bad-as3-configmap-no-sharenodes',
    'later-as3-configmap-bad-json',
    'bad-endpointslice-only',
    'bad-ingress-no-address-blocks-others',
    'bad-as3-422',
    'bad-ingress-as3-422',
    'bad-ingress-missing-secret',
    'later-error-overwritten',
  ],
};

function loadCluster(name: string): CisCluster {
  const { objects, logLines } = loadRecording(name);
  const cluster = buildCluster(objects);
  const lines = selectErrorLines(logLines.join('\n'));
  return {
    ...cluster,
    logs: new Map(cluster.deployments.map((cis) => [formatDeploymentName(cis), lines])),
  };
}

test.each(RECORDING_NAMES)('finds exactly the causes that the cluster shows in %s', (name) => {
  const expected = Object.entries(RECORDINGS_BY_CAUSE).filter(([, names]) => names.includes(name));
  expect(listCauseIds(loadCluster(name))).toEqual(expected.map(([id]) => id).sort());
});

test.each(RECORDING_NAMES.filter((name) => name.startsWith('ok-')))(
  'finds watched publications with a Service in %s',
  (name) => {
    const publications = listPublications(loadCluster(name));
    expect(publications).not.toEqual([]);
    expect(
      publications.filter(({ watchers, service }) => watchers.length !== 1 || !service),
    ).toEqual([]);
  },
);

test.each([
  ['bad-no-f5cr-label', '\n  kubectl -n shop label virtualservers.cis.f5.com/front f5cr=true'],
  ['bad-same-address', /VirtualServer\/\S+ and VirtualServer\/\S+ both ask for the address/],
  ['bad-no-address', 'CIS runs without --ipam'],
  ['bad-ipam-absent', 'F5 IPAM Controller is running'],
  ['bad-as3-configmap-json', /CIS logged .*unexpected end of JSON input/],
  [
    'bad-route-nextgen-named-port',
    /cause is unknown.*names its port.*\n {2}kubectl -n \S+ rollout restart deployment/,
  ],
  ['later-bigip-down-edited', /without a message.*REST call error/],
  ['later-cis-stopped', '--replicas=1'],
])('explains a failure on the BIG-IP in %s', (name, expected) => {
  const cluster = loadCluster(name);
  const publications = listPublications(cluster);
  const finder = new CauseFinder(cluster, publications);
  const wordings = publications.map((publication) =>
    describeCause(finder.explainFailure(publication), publication),
  );
  expect(wordings.map(({ message, advice }) => `${message} ${advice}`).join('\n')).toMatch(
    expected,
  );
});
