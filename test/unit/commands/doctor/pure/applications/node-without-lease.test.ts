import { describe, expect, it } from 'vitest';
import { renderDoctorPage } from '../../../../../../src/commands/doctor/output/html/page.ts';
import { createReading } from '../../../../../../src/core/model/reading.ts';
import { buildSnapshot, node } from '../../../../snapshots.ts';
import { pod } from '../node-cluster.ts';
import { diagnoseSite, kubeNode, LEASES, NOT_READ, type Parts, read } from '../observations.ts';

const MASTER = kubeNode(13, {
  annotations: {},
  labels: { 'node-role.kubernetes.io/master': '' },
});

/** node-13 has no lease, and the BIG-IP was not read. */
function diagnoseWithoutPools(parts: Parts = {}) {
  const nodes = read([kubeNode(11), kubeNode(12), MASTER]);
  return diagnoseSite({ nodes, bigip: NOT_READ, host: NOT_READ, ...parts });
}

function sliceOn(nodeName: string) {
  const ip = '10.244.13.5';
  const slice = { service: 'shop/web', ports: ['http'], ready: [ip], notReady: [] };
  return createReading([{ ...slice, nodeByIP: { [ip]: nodeName } }]);
}

describe('the verdict on a Node without a lease, if no pool was read', () => {
  it.each<[string, Parts]>([
    ['no pod was read', {}],
    ['the pods run on other nodes', { pods: createReading([pod(11, '10.244.11.2')]) }],
    ['the endpoints are on other nodes', { serviceSlices: sliceOn('node-11') }],
  ])('says that traffic may be lost if %s', (_, parts) => {
    const { checks, verdict } = diagnoseWithoutPools(parts);
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      { id: 'nodes-lease', rule: 'node-without-lease', effect: 'lost' },
    ]);
    expect(verdict).toMatchObject({
      traffic: 'lost',
      isLossUncertain: true,
      message: 'Traffic may be lost. Start with the failed check nodes-lease.',
    });
  });

  it('is also the headline of the HTML page', () => {
    expect(renderDoctorPage(diagnoseWithoutPools())).not.toContain('Traffic is lost');
  });

  it.each<[string, Parts]>([
    ['the node has a pod', { pods: createReading([pod(13, '10.244.13.5')]) }],
    ['the node has an endpoint', { serviceSlices: sliceOn('node-13') }],
    [
      'the node has a pod, and a lease with another IP',
      {
        nodes: read([kubeNode(11), kubeNode(12, { annotations: {} }), MASTER]),
        keys: buildSnapshot({
          leases: LEASES.with(1, node(12, { PublicIP: '10.9.9.12' })),
        }),
        pods: createReading([pod(12, '10.244.12.2')]),
      },
    ],
    ['the BIG-IP has no lease either', { keys: buildSnapshot({ leases: [node(11), node(12)] }) }],
    [
      'a worker with a pod has no lease either',
      {
        keys: buildSnapshot({ leases: LEASES.slice(1) }),
        pods: createReading([pod(11, '10.244.11.2')]),
      },
    ],
  ])('says that traffic is lost if %s', (_, parts) => {
    expect(diagnoseWithoutPools(parts).verdict.message).toMatch(/^Traffic is lost\./);
  });
});
