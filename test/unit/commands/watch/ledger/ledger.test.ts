import { expect, it } from 'vitest';
import { Ledger } from '../../../../../src/commands/watch/ledger/ledger.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import type { Site } from '../../../../../src/core/site/site.ts';
import { FakeClock } from '../../../../support/fake-clock.ts';
import { WATCH_STATE } from '../../../../support/readings.ts';
import { buildDevice, planSituation } from '../../../core/plan/gate/situation.ts';
import { buildClusterSite } from '../../doctor/pure/node-cluster.ts';
import { kubeNode, NOT_READ, read } from '../../doctor/pure/observations.ts';

const { site } = planSituation([buildDevice('up')]);
const movedBigips = site.bigips.map((bigip) => ({
  ...bigip,
  management: { ...bigip.management, url: 'https://other.invalid' },
}));

it.each([
  ['keeps', 'the same site', site],
  ['drops', 'another site', { ...site, name: 'other' }],
  ['drops', 'another device', { ...site, bigips: movedBigips } as Site],
])('a reload %s the known risks and pools if the file describes %s', (verb, _, reloadedSite) => {
  const previous = new Ledger(site, new FakeClock());
  previous.shownRisks.record({
    id: 'unknown-path-in-use',
    place: 'bigip-1',
    objects: [],
    message: '',
  });
  previous.getBigip('bigip-1').lastPools = { members: [] };

  const ledger = new Ledger(reloadedSite, new FakeClock());
  ledger.inheritPoolEvidence(previous);
  expect(ledger.shownRisks.list('bigip-1')).toHaveLength(verb === 'keeps' ? 1 : 0);
  expect('lastPools' in ledger.getBigip('bigip-1')).toBe(verb === 'keeps');
});

it('remembers only the last 500 subnets that have lost their node, and those that still have a route', () => {
  const ledger = new Ledger(buildClusterSite(), new FakeClock());
  const getSubnet = (index: number) => `10.244.${index >> 4}.${(index % 16) * 16}/28`;
  const route = { network: getSubnet(0), gateway: '10.1.10.1', description: null };
  ledger.getBigip('bigip-1').lastRoutes = [route];
  const recordNodes = (value: KubeNode[]) =>
    ledger.recordState({
      ...NO_OPTIONAL_READINGS,
      nodes: read(value),
      etcd: NOT_READ,
      host: NOT_READ,
      bigips: new Map(),
      ...WATCH_STATE,
    });

  recordNodes([]);
  for (let index = 0; index < 600; index++) {
    const node = kubeNode(1, { podCIDRs: [getSubnet(index)] });
    ledger.origins.recordNodes({ kind: 'changed', node }, new Map());
    recordNodes([node]);
    ledger.origins.recordNodes({ kind: 'gone', name: node.name }, new Map([[node.name, node]]));
    recordNodes([]);
  }

  const lastSubnets = Array.from({ length: 500 }, (_, offset) => getSubnet(100 + offset));
  const remembered = [getSubnet(0), ...lastSubnets];
  expect([...ledger.holders.vacatedSubnets]).toEqual(remembered);
  expect([...ledger.origins.events.formerAddresses.keys()]).toEqual(remembered);
  expect([...ledger.origins.events.newSubnets]).toEqual(remembered);
  expect(ledger.holders.listHolders(getSubnet(1))).toEqual([]);
});
