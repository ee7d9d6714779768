import { spawnSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import { KUBERNETES_EVENTS, TUNNEL_EVENTS } from '../../lab/kubernetes/events.ts';
import { brokenIn, courseIn, listProblems, lostIn, runAll, type Told } from './event-results.ts';

const PROGRAMS = ['kube-apiserver', 'kube-controller-manager'];
const missing = PROGRAMS.filter((program) => spawnSync(program, ['--version']).error);
if (missing.length > 0) {
  console.warn(
    `Skipped: leases in a real Kubernetes, because PATH is missing ${missing.join(', ')}`,
  );
} else {
  describe('a BIG-IP where leases are in a real Kubernetes', () => {
    let courses: readonly Told[];
    let tunnelCourses: readonly Told[];
    beforeAll(async () => {
      const look = 'flannel-bigip list -o json | jq -r .[].node; flannel-bigip diff > /dev/null';
      [courses, tunnelCourses] = await Promise.all([
        runAll('kubernetes', '--shell', look),
        runAll('kubernetes-tunnel'),
      ]);
    }, 300_000);

    /** Nodes besides the one to which nothing happens. */
    const OTHERS: Readonly<Record<string, string[]>> = {
      'node-left': [],
      'node-replaced': ['node-153'],
    };

    it.each(KUBERNETES_EVENTS)('reaches every remaining pod after $what', ({ name, breaks }) => {
      const course = courseIn(courses, name);
      expect(brokenIn(course)).toEqual([...breaks].sort());
      expect(course.routes).toEqual(['10.244.20.0/24', '10.244.21.0/24']);
      const untouched = name === 'node-rebooted' ? 'node-152' : 'node-151';
      expect(lostIn(course)[`BIG-IP to the pod of ${untouched}`]).toBe(0);
      const { doctor, shell } = course;
      expect(shell?.stdout.trim().split('\n')).toEqual([
        'node-151',
        ...(OTHERS[name] ?? ['node-152']),
      ]);
      // Only `apply` deletes a route.
      expect([doctor.code, listProblems(course), shell?.code]).toEqual(
        name === 'node-left' ? [0, ['bigip-routes'], 2] : [0, [], 0],
      );
    });

    it('loses no packet while a Node is not ready', () => {
      expect(Object.values(lostIn(courseIn(courses, 'node-not-ready')))).toEqual([0, 0, 0, 0]);
    });

    it.each(TUNNEL_EVENTS)(
      'exchanges traffic with every pod through a tunnel after $what',
      ({ name }) => {
        const course = courseIn(tunnelCourses, name);
        expect(Object.keys(course.flows)).toHaveLength(7);
        expect(brokenIn(course)).toEqual([]);
        expect([course.doctor.code, listProblems(course)]).toEqual([0, []]);
      },
    );
  });
}
