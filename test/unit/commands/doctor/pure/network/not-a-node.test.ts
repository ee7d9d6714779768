import { expect, it } from 'vitest';
import { diagnoseSite, host, idsOf, link, read } from '../observations.ts';

const WORKSTATION = host({
  links: [link('eth0', { addresses: [{ address: '192.0.2.7', length: 24 }] })],
  routes: [],
  neighbours: [],
  fdb: [],
  forwarding: { ipv4: false, ipv6: false },
  rpFilter: { all: 1 },
  subnetEnv: { path: '/run/flannel/subnet.env', text: null },
  flanneld: 'stopped',
  pod: null,
  traces: [],
});

it('reports only that a host is not a node, and suggests no changes to it', () => {
  const { checks } = diagnoseSite({ host: read(WORKSTATION) });
  expect(idsOf(checks, 'fail')).toEqual(['linux-node']);
  expect(JSON.stringify(checks)).not.toMatch(/sysctl|start flanneld/);
});
