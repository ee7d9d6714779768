/** Builds a small OpenShift cluster with one BIG-IP, and evaluates it as `diff` and `doctor` do. */

import type { DeviceState } from '../../../../../src/core/model/bigip/device-state.ts';
import type { KubeNode } from '../../../../../src/core/model/kube-node.ts';
import { createReading } from '../../../../../src/core/model/reading.ts';
import type { ObservedState } from '../../../../../src/core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../../../src/core/model/state.ts';
import { planApply } from '../../../../../src/core/plan/apply.ts';
import { diagnose } from '../../../../support/diagnosis.ts';
import { UNCONFIGURED_DEVICE } from '../../../core/plan/bigip/states.ts';
import { buildSite } from '../../../snapshots.ts';
import { kubeNode, NOT_READ, read } from './observations.ts';

export function buildOpenShiftNode(parts: Partial<KubeNode> = {}): KubeNode {
  const defaults = { podCIDRs: ['10.244.11.0/24'], annotations: {}, kubelet: 'v1.31.2' };
  return kubeNode(11, { ...defaults, network: 'ovn-kubernetes', ...parts });
}

const ROUTE = {
  path: '/Common/pods-site-a-10.244.11.0-24',
  network: '10.244.11.0/24',
  gateway: '10.1.10.11',
  description: 'flannel-bigip site-a',
};

/** @param device null if the BIG-IP was not read */
export function evaluateOpenShift(
  state: Partial<ObservedState>,
  device: Partial<DeviceState> | null = {},
  kubernetes: object = {},
) {
  const site = buildSite({
    cni: 'ovn-kubernetes',
    kubernetes,
    network: { Network: '10.244.0.0/16' },
    bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }],
  });
  const bigip = read({
    device: { ...UNCONFIGURED_DEVICE, routes: [ROUTE], ...device },
    unsaved: null,
  });
  const observed: ObservedState = {
    ...NO_OPTIONAL_READINGS,
    etcd: NOT_READ,
    host: NOT_READ,
    nodes: read([buildOpenShiftNode()]),
    bigips: new Map(device ? [['bigip-1', bigip]] : []),
    ...state,
  };
  const takenAt = '2026-01-02T03:04:05.000Z';
  const { checks } = diagnose({
    site,
    observed,
    takenAt,
    cisDeployments: createReading([]),
    pings: new Map(),
    findings: [],
    cisVersion: null,
  });
  return { site, observed, checks, ...planApply(site, observed, () => true) };
}
