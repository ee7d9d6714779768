import { expect, it } from 'vitest';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../../src/core/model/state.ts';
import { extractCisDeployments } from '../../../../../../src/providers/kubernetes/workloads.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../../snapshots.ts';
import { diagnoseApplications, members, NODE_IPS, WEB_PODS } from '../application-site.ts';
import { kubeNode, NOT_READ, read } from '../observations.ts';

const site = buildSite({
  cni: 'pod-cidr',
  network: { Network: '10.244.0.0/16' },
  bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
});

/** Runs `nodes-cis` for a cluster with one CIS Deployment for each container. */
function checkCis(...containers: { args?: string[]; command?: string[] }[]) {
  const cisDeployments = containers.flatMap((container, index) => {
    const cis = { name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.18.1', ...container };
    return extractCisDeployments({
      metadata: { namespace: 'f5', name: `cis-${index}` },
      spec: { selector: {}, template: { spec: { containers: [cis] } } },
    });
  });
  const nodes = read([kubeNode(11, { podCIDRs: ['10.244.11.0/24'] })]);
  const bigips = new Map([['bigip-1', read({ device: UNCONFIGURED_DEVICE, unsaved: null })]]);
  const observed = { ...NO_OPTIONAL_READINGS, etcd: NOT_READ, host: NOT_READ, nodes, bigips };
  const takenAt = '2026-01-02T03:04:05.000Z';
  const { checks } = diagnose({
    site,
    observed,
    cisDeployments: createReading(cisDeployments),
    takenAt,
    pings: new Map(),
    findings: [],
    cisVersion: null,
  });
  return checks.filter(({ id }) => id === 'nodes-cis');
}

it.each([
  [[], 'without --pool-member-type, which defaults to nodeport.'],
  [['--pool-member-type=nodeport'], 'with --pool-member-type=nodeport.'],
  [['--pool-member-type', 'nodeportlocal'], 'with --pool-member-type=nodeportlocal.'],
])('warns that CIS with the arguments %j needs no routes', (args, cause) => {
  expect(checkCis({ args })).toMatchObject([
    { status: 'warn', message: expect.stringContaining(cause) },
  ]);
});

it.each([
  { args: ['--pool-member-type=cluster'] },
  { args: ['--pool-member-type=auto'] },
  { command: ['/app/bin/k8s-bigip-ctlr', '--pool-member-type=cluster'] },
  { command: ['sh', '-c'], args: ['k8s-bigip-ctlr \\\n\t--pool-member-type="cluster"\n'] },
])('accepts a CIS that puts pods into pools: %j', (container) => {
  expect(checkCis(container)).toMatchObject([{ status: 'pass' }]);
});

it('names a NodePort CIS without a warning if another CIS needs the routes', () => {
  expect(checkCis({ args: ['--pool-member-type=cluster'] }, {})).toMatchObject([
    { status: 'pass', message: expect.stringContaining('f5/cis-1 needs no routes') },
  ]);
});

it.each([
  ['nodes', NODE_IPS, false],
  ['pods', WEB_PODS, true],
])(
  'says that a NodePort CIS needs no routes only if none are missing (members: %s)',
  (_, addresses, areRoutesMissing) => {
    const { text } = diagnoseApplications({
      cis: { poolMemberType: 'nodeport', makesRoutes: false },
      device: { routes: [], members: members(addresses, areRoutesMissing ? 'down' : 'up') },
    });
    expect(text.includes('missing routes')).toBe(areRoutesMissing);
    expect(text.includes('needs no routes')).toBe(!areRoutesMissing);
  },
);
