/** The supported CNI plugins. The names come from the `cni` key of the site schema, and each needs a driver here. */
import type { CniName, KubeNode } from '../model/kube-node.ts';
import { calico } from './calico.ts';
import { cilium } from './cilium.ts';
import type { CniDriver } from './driver.ts';
import { flannel } from './flannel.ts';
import { ovnKubernetes } from './ovn-kubernetes.ts';
import { podCidr } from './pod-cidr.ts';

/**
 * The driver of each supported CNI plugin. The order matters: if detection cannot decide between two plugins, the
 * earlier one wins.
 */
export const CNI_DRIVERS: Readonly<Record<CniName, CniDriver>> = {
  flannel,
  calico,
  cilium,
  'ovn-kubernetes': ovnKubernetes,
  'pod-cidr': podCidr,
};

export const CNI_NAMES = Object.keys(CNI_DRIVERS) as readonly CniName[];

/** The plugin to assume when Nodes have a podCIDR and nothing identifies a specific plugin. */
export const FALLBACK_CNI: CniName = 'pod-cidr';

/** Returns the driver for a CNI plugin name, or undefined if the plugin is not supported. */
export function findCniDriver(name: string): CniDriver | undefined {
  const cni = CNI_NAMES.find((known) => known === name);
  return cni && CNI_DRIVERS[cni];
}

/**
 * Identifies the CNI plugin of one Node. The NetworkUnavailable condition takes precedence, because annotations remain after
 * a cluster migrates to another plugin.
 *
 * @param conditionReason the reason of the Node's NetworkUnavailable condition
 */
export function detectNodeCni(
  annotations: KubeNode['annotations'],
  conditionReason = '',
): CniName | undefined {
  const running = CNI_NAMES.find((cni) => CNI_DRIVERS[cni].conditionReason?.test(conditionReason));
  if (running) return running;

  const annotators = CNI_NAMES.filter((cni) => CNI_DRIVERS[cni].hasAnnotated?.(annotations));
  return annotators.find((cni) => !CNI_DRIVERS[cni].annotatesInPolicyOnlyMode) ?? annotators[0];
}
