import { beforeAll, describe, expect, it } from 'vitest';
import { requirePrograms } from '../support/vitest/required-programs.ts';
import {
  countLostPackets,
  type EventResult,
  findResult,
  listBrokenFlows,
  listProblems,
  runEvents,
} from './event-results.ts';
import { KUBERNETES_EVENTS, TUNNEL_EVENTS } from './kubernetes/events.ts';
import { LAB_TIMEOUT_MS, REQUEST_TIMEOUT_FLAG } from './time-limits.ts';

const needsKubernetes = requirePrograms('kube-apiserver', 'kube-controller-manager');

describe('a BIG-IP where leases are in a real Kubernetes', needsKubernetes, () => {
  let results: readonly EventResult[];
  let tunnelResults: readonly EventResult[];
  beforeAll(async () => {
    // The lab runs a command in a node's agent if it has no shell syntax, which saves the start of a process.
    const shellFlags = ['list -o json', 'diff'].map(
      (args) => `--shell=flannel-bigip ${args} ${REQUEST_TIMEOUT_FLAG}`,
    );
    [results, tunnelResults] = await Promise.all([
      runEvents('kubernetes', ...shellFlags),
      runEvents('kubernetes-tunnel'),
    ]);
  }, LAB_TIMEOUT_MS);

  /** The nodes besides node-151 after an event. The default is node-152. */
  const OTHER_NODES: Readonly<Record<string, string[]>> = {
    'node-left': [],
    'node-replaced': ['node-153'],
  };

  it.each(KUBERNETES_EVENTS)('reaches every remaining pod after $what', ({ name, breaks }) => {
    const result = findResult(results, name);
    expect(listBrokenFlows(result)).toEqual([...breaks].sort());
    expect(result.routes).toEqual(['10.244.20.0/24', '10.244.21.0/24']);
    const untouched = name === 'node-rebooted' ? 'node-152' : 'node-151';
    expect(countLostPackets(result)[`BIG-IP to the pod of ${untouched}`]).toBe(0);
    const [list, diff] = result.shell;
    const leases: readonly { readonly node: string }[] = JSON.parse(list?.stdout ?? '');
    expect(leases.map(({ node }) => node)).toEqual([
      'node-151',
      ...(OTHER_NODES[name] ?? ['node-152']),
    ]);
    // Only `apply` deletes a route.
    expect([result.doctor.code, listProblems(result), diff?.code]).toEqual(
      name === 'node-left' ? [0, ['bigip-routes'], 2] : [0, [], 0],
    );
  });

  it('loses no packet while a Node is not ready', () => {
    expect(Object.values(countLostPackets(findResult(results, 'node-not-ready')))).toEqual([
      0, 0, 0, 0,
    ]);
  });

  it.each(TUNNEL_EVENTS)(
    'exchanges traffic with every pod through a tunnel after $what',
    ({ name }) => {
      const result = findResult(tunnelResults, name);
      expect(Object.keys(result.flows)).toHaveLength(7);
      expect(listBrokenFlows(result)).toEqual([]);
      expect([result.doctor.code, listProblems(result)]).toEqual([0, []]);
    },
  );
});
