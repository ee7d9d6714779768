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
    const command = `flannel-bigip list ${REQUEST_TIMEOUT_FLAG} -o json | jq -r .[].node; flannel-bigip diff ${REQUEST_TIMEOUT_FLAG} > /dev/null`;
    [results, tunnelResults] = await Promise.all([
      runEvents('kubernetes', '--shell', command),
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
    const { doctor, shell } = result;
    expect(shell?.stdout.trim().split('\n')).toEqual([
      'node-151',
      ...(OTHER_NODES[name] ?? ['node-152']),
    ]);
    // Only `apply` deletes a route.
    expect([doctor.code, listProblems(result), shell?.code]).toEqual(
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
