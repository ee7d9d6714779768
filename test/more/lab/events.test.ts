import { beforeAll, describe, expect, it } from 'vitest';
import { ETCD_EVENTS } from '../../lab/events.ts';
import { brokenIn, courseIn, lostIn, runAll, type Told } from './event-results.ts';

const NODES = ['10.244.10.0/24', '10.244.20.0/24'];

/** Where the BIG-IP has a route for each node. */
const MODES = ['static-routes', 'without-cis', 'pod-routes'];

// The labs run at the same time, because they mostly wait.
describe.concurrent.each(MODES)('a BIG-IP with --mode %s', (mode) => {
  let courses: readonly Told[];
  beforeAll(async () => {
    courses = await runAll(mode);
  }, 200_000);

  const courseOf = (name: string) => courseIn(courses, name);

  describe.each(ETCD_EVENTS)('while $what', ({ name, breaks }) => {
    it('reaches every remaining pod and a new pod, without manual action', () => {
      const course = courseOf(name);
      expect(brokenIn(course)).toEqual([...breaks].sort());
      expect(course.flows.bigIpToNewPod).toBe(true);
      expect(course.routes).toEqual(NODES);
    });

    it('loses no packets to an unaffected node', () => {
      const untouched = name === 'node-rebooted' ? 'node-152' : 'node-151';
      expect(lostIn(courseOf(name))[`BIG-IP to the pod of ${untouched}`]).toBe(0);
    });
  });

  it('loses no packet while flanneld is dead for longer than its lease', () => {
    expect(Object.values(lostIn(courseOf('flanneld-dead')))).toEqual([0, 0, 0, 0]);
  });
});

it.concurrent('a BIG-IP with static routes and pods reach each other over IPv4 and IPv6 after a node joins', async () => {
  const course = courseIn(await runAll('dual-stack', '--fault', 'node-joined'), 'node-joined');
  expect(course.flows).toMatchObject({ bigIpToPodIpv6: true, podToBigIpIpv6: true });
  expect(brokenIn(course)).toEqual([]);
  expect(course.routes).toEqual([...NODES, 'fd00:10:244:1::/64', 'fd00:10:244:2::/64']);
  expect(course.doctor.code).toBe(0);
}, 200_000);
