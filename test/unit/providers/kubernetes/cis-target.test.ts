import { expect, it } from 'vitest';
import { extractCisDeployments } from '../../../../src/providers/kubernetes/workloads.ts';

const ENV = [
  { name: 'HOST', value: 'LB-1.example.com' },
  { name: 'PARTITION', value: 'shop' },
  { name: 'SECRET', valueFrom: { secretKeyRef: { name: 'bigip', key: 'value' } } },
];

function parseCis(...args: string[]) {
  const containers = [{ name: 'cis', image: 'f5networks/k8s-bigip-ctlr:2.20.1', args, env: ENV }];
  return extractCisDeployments({ spec: { selector: {}, template: { spec: { containers } } } })[0];
}

it.each([
  ['10.1.1.245', '10.1.1.245'],
  ['10.1.1.245:8443', '10.1.1.245'],
  ['https://LB-1.example.com:8443/', 'lb-1.example.com'],
  ['https://[FD00::245]:443', 'fd00::245'],
  ['https://admin:1/p@ss@lb-1', 'lb-1'],
  ['https://admin:$(SECRET)@lb-1:$(SECRET)', 'lb-1'],
  ['https://$(HOST)', 'lb-1.example.com'],
  ['https://$(SECRET)', undefined],
  ['lb-$(UNSET).example.com', undefined],
  ['$HOST', undefined],
  ['fd00::245', undefined],
  ['', undefined],
])('the BIG-IP of a CIS with --bigip-url=%s is %s', (url, host) => {
  expect(parseCis('--gtm-bigip-url=gtm-1', `--bigip-url=${url}`)?.bigipHost).toBe(host);
});

it.each([
  [['--bigip-partition=k8s'], 'k8s'],
  [['--bigip-partition', 'k8s'], 'k8s'],
  [['--bigip-partition=$(PARTITION)'], 'shop'],
  [['--bigip-partition=$(SECRET)'], undefined],
  [['--bigip-partition', '--insecure'], undefined],
  [[], undefined],
])('the partition of a CIS with the arguments %j is %s', (args, partition) => {
  expect(parseCis(...args)?.partition).toBe(partition);
});

it.each([
  ['10.1.1.245', undefined],
  ['10.1.1.245:8443', 8443],
  ['https://admin:1234@[fd00::245]:8443/', 8443],
  ['https://admin:1234@lb-1/', undefined],
  ['https://lb-1:$(SECRET)', null],
])('the port of a CIS with --bigip-url=%s is %s', (url, port) => {
  expect(parseCis(`--bigip-url=${url}`)?.bigipPort).toBe(port);
});
