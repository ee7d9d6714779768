import { expect, it } from 'vitest';
import {
  extractSlicePods,
  selectDuplicateIpPods,
  selectPodNetworkPods,
} from '../../../../src/providers/kubernetes/endpoint-slices.ts';
import { sliceOf } from '../../../support/kubernetes/slices.ts';
import { kubeNode } from '../../commands/doctor/pure/observations.ts';

it('finds each pod of the pod network once', () => {
  const slices = [
    sliceOf('web', { '10.244.11.5': 'node-11', '10.244.12.5': 'node-12' }),
    sliceOf('all', { '10.244.11.5': 'node-11', '10.244.12.99': 'node-12' }),
    // The address of a node, one that two nodes show, a node of another list, and a further network.
    sliceOf('host', { '10.1.10.11': 'node-11', '10.9.9.9': 'node-11' }),
    sliceOf('virtual', { '10.9.9.9': 'node-12', '10.244.13.5': 'node-13' }),
    sliceOf('web', { '192.168.7.5': 'node-11' }, 'other-controller.example.com'),
    { metadata: sliceOf('none', {}).metadata, endpoints: null },
  ];
  const found = selectPodNetworkPods(slices.flatMap(extractSlicePods), [
    kubeNode(11),
    kubeNode(12),
  ]);
  expect(found.map(({ ip, node }) => `${ip} ${node}`)).toEqual([
    '10.244.11.5 node-11',
    '10.244.12.5 node-12',
  ]);
});

it("finds the pods on different nodes that share an IP in Docker's default network", () => {
  const slices = [
    sliceOf('web', { '172.17.0.2': 'node-11', '172.17.0.3': 'node-11' }),
    sliceOf('all', { '172.17.0.2': 'node-11', '172.17.0.3': 'node-11' }),
    sliceOf('api', { '172.17.0.2': 'node-12' }),
    // Host-network pods share a node's address, or a virtual one.
    sliceOf('host', { '172.17.5.5': 'node-11', '10.9.9.9': 'node-11' }),
    sliceOf('virtual', { '172.17.5.5': 'node-12', '10.9.9.9': 'node-12' }),
  ];
  const nodes = [kubeNode(11, { internalIPs: ['172.17.5.5'] }), kubeNode(12)];
  const found = selectDuplicateIpPods(slices.flatMap(extractSlicePods), nodes);
  expect(found.map(({ ip, node }) => `${ip} ${node}`)).toEqual([
    '172.17.0.2 node-11',
    '172.17.0.2 node-12',
  ]);
});
