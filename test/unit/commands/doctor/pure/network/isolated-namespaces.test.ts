import { expect, it } from 'vitest';
import { selectProbeTargets } from '../../../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import { isBlocking } from '../../../../../../src/core/model/finding.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { viewCluster } from '../../../../../../src/core/plan/nodes/node-reservations.ts';
import { Traffic } from '../../../../../../src/core/traffic/traffic.ts';
import { collectExternalGateways } from '../../../../../../src/providers/kubernetes/ovn-gateways.ts';
import { UNCONFIGURED_DEVICE } from '../../../../core/plan/bigip/states.ts';
import { evaluateOpenShift } from '../openshift-cluster.ts';

const TENANT_POD = { node: 'node-11', ip: '10.244.11.30', service: 'tenant/db' };
const SHOP_POD = { node: 'node-11', ip: '10.244.11.9', service: 'shop/web' };
const CLUSTER = {
  pods: createReading([TENANT_POD, SHOP_POD]),
  waysOut: collectExternalGateways(
    [],
    createReading([
      { metadata: { name: 'shop' } },
      { metadata: { name: 'tenant', labels: { 'k8s.ovn.org/primary-user-defined-network': '' } } },
    ]),
  ),
};

function buildMember({ ip, service }: typeof SHOP_POD, monitored: 'up' | 'down') {
  return { pool: `/k8s/${service}`, address: ip, monitored };
}

it('recommends NodePort instead of an external gateway for a user-defined network', () => {
  const members = [buildMember(TENANT_POD, 'down'), buildMember(SHOP_POD, 'up')];
  const { findings, checks } = evaluateOpenShift(CLUSTER, { members });
  expect(findings).toMatchObject([
    { rule: 'namespace-isolated', severity: 'error', fix: expect.stringContaining('NodePort') },
  ]);
  expect(findings.some(isBlocking)).toBe(false);
  expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
    { rule: 'namespace-isolated' },
  ]);
});

it('leaves the namespace out of the external gateway for other namespaces', () => {
  const members = [buildMember(TENANT_POD, 'down'), buildMember(SHOP_POD, 'down')];
  const { findings } = evaluateOpenShift(CLUSTER, { members });
  expect(findings).toMatchObject([
    { rule: 'no-way-back', fix: expect.stringContaining('values: ["shop"]') },
    { rule: 'namespace-isolated' },
  ]);
});

it('does not report a namespace that the pools do not use', () => {
  const members = [buildMember(SHOP_POD, 'up')];
  expect(evaluateOpenShift(CLUSTER, { members }).findings).toEqual([]);
});

it('warns about the namespace if no pools are known', () => {
  expect(evaluateOpenShift(CLUSTER, null).findings).toContainEqual(
    expect.objectContaining({ rule: 'namespace-isolated', severity: 'warning' }),
  );
});

it('does not ping pods in the namespace', () => {
  const { site, observed } = evaluateOpenShift(CLUSTER);
  const traffics = site.bigips.map(
    (bigip) => new Traffic(bigip, UNCONFIGURED_DEVICE, viewCluster(observed, site)),
  );
  expect(traffics.flatMap((traffic) => selectProbeTargets(traffic, observed))).toMatchObject([
    { pods: [SHOP_POD] },
  ]);
});
