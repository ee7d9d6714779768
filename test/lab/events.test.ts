import { beforeAll, describe, expect, it } from 'vitest';
import {
  countLostPackets,
  type EventResult,
  findResult,
  listBrokenFlows,
  runEvents,
} from './event-results.ts';
import { ETCD_EVENTS } from './events.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

const NODE_SUBNETS = ['10.244.10.0/24', '10.244.20.0/24'];

/** The modes in which the BIG-IP has a route for each node. */
const MODES = ['static-routes', 'without-cis', 'pod-routes'];

// The labs run at the same time, because they mostly wait.
describe.concurrent.each(MODES)('a BIG-IP with --mode %s', (mode) => {
  let results: readonly EventResult[];
  beforeAll(async () => {
    results = await runEvents(mode);
  }, LAB_TIMEOUT_MS);

  const getResult = (name: string) => findResult(results, name);

  describe.each(ETCD_EVENTS)('while $what', ({ name, breaks }) => {
    it('reaches every remaining pod and a new pod, without manual action', () => {
      const result = getResult(name);
      expect(listBrokenFlows(result)).toEqual([...breaks].sort());
      expect(result.flows.bigIpToNewPod).toBe(true);
      expect(result.routes).toEqual(NODE_SUBNETS);
    });

    it('loses no packets to an unaffected node', () => {
      const untouched = name === 'node-rebooted' ? 'node-152' : 'node-151';
      expect(countLostPackets(getResult(name))[`BIG-IP to the pod of ${untouched}`]).toBe(0);
    });
  });

  it('loses no packet while flanneld is dead for longer than its lease', () => {
    expect(Object.values(countLostPackets(getResult('flanneld-dead')))).toEqual([0, 0, 0, 0]);
  });
});

it.concurrent(
  'a BIG-IP with static routes and pods reach each other over IPv4 and IPv6 after a node joins',
  async () => {
    const result = findResult(
      await runEvents('dual-stack', '--fault', 'node-joined'),
      'node-joined',
    );
    expect(result.flows).toMatchObject({ bigIpToPodIpv6: true, podToBigIpIpv6: true });
    expect(listBrokenFlows(result)).toEqual([]);
    expect(result.routes).toEqual([...NODE_SUBNETS, 'fd00:10:244:1::/64', 'fd00:10:244:2::/64']);
    expect(result.doctor.code).toBe(0);
  },
  LAB_TIMEOUT_MS,
);
