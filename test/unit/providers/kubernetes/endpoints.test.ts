import type { V1Endpoints } from '@kubernetes/client-node';
import { expect, it } from 'vitest';
import {
  extractServiceSlice,
  extractSlicePods,
} from '../../../../src/providers/kubernetes/endpoint-slices.ts';
import { convertToSlices } from '../../../../src/providers/kubernetes/endpoints.ts';
import { endpointsOf } from '../../../support/kubernetes/endpoints.ts';

const SERVICES = new Map([
  ['shop/web', { name: 'shop/web', ports: [], selector: 'app=web' }],
  ['shop/manual', { name: 'shop/manual', ports: [] }],
]);

function convert(endpoints: V1Endpoints) {
  const slices = convertToSlices(endpoints, SERVICES);
  return {
    slices: slices.map(extractServiceSlice),
    podIPs: slices.flatMap(extractSlicePods).map(([, { ip }]) => ip),
  };
}

it('keeps the readiness, node and port of each pod', () => {
  expect(convert(endpointsOf('web', ['10.244.11.5'], ['10.244.12.5']))).toEqual({
    podIPs: ['10.244.11.5', '10.244.12.5'],
    slices: [
      {
        service: 'shop/web',
        ports: [''],
        targetPorts: [8080],
        ready: ['10.244.11.5'],
        notReady: ['10.244.12.5'],
        nodeByIP: { '10.244.11.5': 'node-11', '10.244.12.5': 'node-12' },
        terminating: [],
        omitsTerminating: true,
      },
    ],
  });
});

it('takes no pod from a Service without a selector, although its Endpoints name pods', () => {
  expect(convert(endpointsOf('manual', ['10.244.11.5']))).toMatchObject({
    podIPs: [],
    slices: [{ isCustom: true }],
  });
});

it('returns a slice for each subset and address family', () => {
  const subsets = [
    { addresses: [{ ip: '192.0.2.1' }, { ip: '2001:db8::1' }], ports: [{ port: 80 }] },
    { addresses: [{ ip: '192.0.2.2' }], ports: [{ port: 81 }] },
  ];
  expect(convert({ ...endpointsOf('manual', []), subsets }).slices).toMatchObject([
    { withoutPod: ['192.0.2.1'], targetPorts: [80] },
    { withoutPod: ['2001:db8::1'], targetPorts: [80] },
    { withoutPod: ['192.0.2.2'], targetPorts: [81] },
  ]);
});

it('ignores Endpoints without a Service, or without addresses', () => {
  expect(convert(endpointsOf('deleted', ['10.244.11.5'])).slices).toEqual([]);
  expect(convert(endpointsOf('web', [])).slices).toEqual([]);
});
