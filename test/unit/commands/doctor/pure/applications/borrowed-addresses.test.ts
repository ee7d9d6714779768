// Calico lets a pod borrow an address from another node's block. The packets of the BIG-IP then pass both nodes.

import { describe, expect, it } from 'vitest';
import { formatTrace } from '../../../../../../src/commands/doctor/output/trace.ts';
import { selectProbeTargets } from '../../../../../../src/commands/doctor/pure/paths/probe-targets.ts';
import { describeHops } from '../../../../../../src/commands/doctor/pure/trace/hops.ts';
import { traceApplication } from '../../../../../../src/commands/doctor/pure/trace/trace.ts';
import { createReading, listReadItems } from '../../../../../../src/core/model/reading.ts';
import { detectStyle } from '../../../../../../src/io/output/terminal/style.ts';
import { diagnose } from '../../../../../support/diagnosis.ts';
import {
  type ApplicationParts,
  CIS_ROUTES,
  diagnoseApplications,
  members,
  NODES,
  observeApplications,
  service,
  WEB_POOL,
} from '../application-site.ts';
import { buildClusterSite } from '../node-cluster.ts';
import { kubeNode } from '../observations.ts';

/** This pod runs on node-12. */
const BORROWER = '10.244.11.7';
const POD_ON_11 = '10.244.11.2';
const POD_ON_12 = '10.244.12.2';
const POD_ON_13 = '10.244.13.2';
const BOTH_NODES = `another node's subnet: ${BORROWER} (runs on node-12, subnet of node-11)`;

const buildNode = (n: number) => kubeNode(n, { annotations: {}, podCIDRs: [`10.244.${n}.0/24`] });

function buildCalicoSite(up: string[], down: string[], pings = {}): ApplicationParts {
  const parts: ApplicationParts = {
    site: buildClusterSite({ cni: 'calico' }),
    nodes: NODES.map(buildNode),
    services: [service('web', [...up, ...down])],
    device: { members: [...members(up, 'up'), ...members(down, 'down')] },
    pings,
  };
  const { pods, serviceSlices } = observeApplications(parts).observed;
  const movedPods = listReadItems(pods).map((pod) =>
    pod.ip === BORROWER ? { ...pod, node: 'node-12' } : pod,
  );
  const movedSlices = listReadItems(serviceSlices).map((slice) => ({
    ...slice,
    nodeByIP: { ...slice.nodeByIP, [BORROWER]: 'node-12' },
  }));
  const observed = { pods: createReading(movedPods), serviceSlices: createReading(movedSlices) };
  return { ...parts, observed };
}

function traceBorrower(parts: ApplicationParts) {
  const diagnosis = diagnose(observeApplications(parts));
  const trace = traceApplication(diagnosis, WEB_POOL);
  const text = formatTrace(trace, diagnosis, detectStyle({}, {}));
  const hops = trace.pools.flatMap((pool) => describeHops(pool).members);
  return {
    route: text.split(`${BORROWER}:8080`)[1]?.match(/path .*?pod /s)?.[0],
    state: hops.find(({ address }) => address === BORROWER)?.path?.state,
  };
}

describe('a member with a borrowed address that is down', () => {
  it.each([
    ['both nodes', [POD_ON_11, POD_ON_12]],
    ['the node with the block', [POD_ON_11]],
    ['its own node', [POD_ON_12]],
    ['a third node', [POD_ON_13]],
  ])('is reported with both nodes if pods are up on %s', (_, up) => {
    const parts = buildCalicoSite(up, [BORROWER]);
    const { fix, text } = diagnoseApplications(parts);
    expect(fix).toContain(BOTH_NODES);
    expect(fix).toContain('1. The node does not forward to pods on other nodes');
    expect(text).toContain('1 member is down on node-12');
    expect(text).not.toContain('same nodes respond');

    const { route, state } = traceBorrower(parts);
    expect(route).toMatch(/node node-11 .*node node-12/s);
    expect(`${route} ${state}`).not.toContain('verified');
  });

  it('is held against its own node if it also ignores pings', () => {
    const pings = { answers: { [BORROWER]: false, [POD_ON_13]: true } };
    const { problem, fix } = diagnoseApplications(buildCalicoSite([POD_ON_13], [BORROWER], pings));
    expect(problem?.message).toContain('no reply from any pod on node-12.');
    expect(fix).toContain(BOTH_NODES);
    expect(fix).not.toContain('same nodes respond');
  });

  it('is reported with both nodes if its own node has no block', () => {
    const nodes = [buildNode(11), { ...buildNode(12), podCIDRs: [] }];
    const { fix } = diagnoseApplications({ ...buildCalicoSite([POD_ON_11], [BORROWER]), nodes });
    expect(fix).toContain(BOTH_NODES);
    expect(fix).not.toContain('same nodes respond');
  });

  it('is pinged to test its own node, and not the node with the block', () => {
    const { trafficByBigip, observed } = diagnose(
      observeApplications(buildCalicoSite([POD_ON_13], [BORROWER])),
    );
    const targets = [...trafficByBigip.values()].flatMap((traffic) =>
      selectProbeTargets(traffic, observed),
    );
    const testedNodes = targets.filter(({ pods }) => pods.some(({ ip }) => ip === BORROWER));
    expect(testedNodes.map(({ node }) => node)).toEqual(['node-12']);
  });

  it('is explained by a missing route to the node with the block', () => {
    const parts = buildCalicoSite([POD_ON_12], [BORROWER]);
    const device = { ...parts.device, routes: CIS_ROUTES.slice(1) };
    const { problem, text } = diagnoseApplications({ ...parts, device });
    expect(problem?.id).toBe('bigip-routes');
    expect(text).toContain('No correct route to node-11');
  });

  it('does not get a verified path from the ping to another pod in the block', () => {
    const pings = { answers: { [POD_ON_11]: true } };
    const { route } = traceBorrower(buildCalicoSite([], [POD_ON_11, BORROWER], pings));
    expect(route).toMatch(/^path (down|untested)/);
  });

  it('has a verified path, and no forwarding fault, if it answers pings', () => {
    const pings = { answers: { [BORROWER]: true } };
    const parts = buildCalicoSite([POD_ON_11, POD_ON_12], [BORROWER], pings);
    const { fix } = diagnoseApplications(parts);
    expect(fix).toContain(BOTH_NODES);
    expect(fix).not.toContain('does not forward to pods on other nodes');
    expect(traceBorrower(parts).state).toBe('verified');
  });
});

describe('a member with a borrowed address that is up', () => {
  it('is no problem', () => {
    const parts = buildCalicoSite([POD_ON_11, POD_ON_12, BORROWER], []);
    expect(diagnoseApplications(parts)).toMatchObject({ traffic: 'verified', problem: undefined });
    expect(traceBorrower(parts).state).toBe('verified');
  });

  it('is no neighbour of the pods on the node with the block', () => {
    const { fix } = diagnoseApplications(buildCalicoSite([BORROWER, POD_ON_12], [POD_ON_11]));
    expect(fix).toContain('possible causes');
    expect(fix).not.toMatch(/same nodes respond|another node/);
  });
});

it('still compares a member with an address of its own node with its neighbours', () => {
  const { fix } = diagnoseApplications(buildCalicoSite([POD_ON_11, POD_ON_12], ['10.244.11.8']));
  expect(fix).toContain('Other pods on the same nodes respond');
});
