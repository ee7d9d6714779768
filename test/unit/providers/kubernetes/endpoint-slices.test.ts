import { expect, it } from 'vitest';
import {
  extractSlicePods,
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
