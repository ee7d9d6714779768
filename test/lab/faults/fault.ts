import type { CheckId } from '../../../src/commands/doctor/pure/check.ts';
import type { Flows } from '../base.ts';
import { BIGIP_LEASE_KEY, type EtcdLab } from '../lab.ts';
import { runInNamespaceOrThrow } from '../shell.ts';

/** A failure that the lab can inject, and how `doctor` is expected to report it. */
export interface LabFault {
  readonly name: string;
  /** A one-sentence description for the README. */
  readonly what: string;
  /** The first check that reports the fault. */
  readonly check: CheckId;
  /** True if the fault is harmless, so that `doctor` reports only a warning. */
  readonly isHarmless?: true;
  /**
   * True if the fault must be fixed in another system. `doctor` says where to look, but prints no
   * command.
   */
  readonly needsExternalFix?: true;
  /** The flows that stop working. Empty if the fault does not affect traffic yet. */
  readonly breaks: readonly (keyof Flows)[];
  inject(lab: EtcdLab): Promise<void>;
  /** Carries out the written advice of `doctor`, for a fault that has no remediation command. */
  followAdvice?(lab: EtcdLab): Promise<void>;
}

const POD_TO_BIGIP_FLOWS = ['podToBigIp', 'podToBigIpFullSize'] as const;
/** The flows between the BIG-IP and the first node's pod, in both directions. */
export const FIRST_POD_FLOWS = [...POD_TO_BIGIP_FLOWS, 'bigIpToPod'] as const;
/** The flows between the BIG-IP and the pods of both nodes. */
export const ALL_BIGIP_FLOWS = [...FIRST_POD_FLOWS, 'bigIpToOtherPod'] as const;

/**
 * Returns a step that runs shell commands on the first node. The word MAC is replaced with the
 * BIG-IP's VTEP MAC.
 */
export function runOnFirstNode(commands: string) {
  return async (lab: EtcdLab) => {
    await runInNamespaceOrThrow(lab.node.spec.name, commands.replaceAll('MAC', lab.tunnelMac));
    await lab.settle();
  };
}

/** A MAC that no device in the lab has. */
export const UNKNOWN_MAC = '0e:de:ad:be:ef:01';

/** Returns a step that writes the BIG-IP's lease with some fields overridden. */
export function writeBigipLease(overrides: Readonly<Record<string, unknown>>) {
  return async (lab: EtcdLab) => {
    await lab.etcd.put(BIGIP_LEASE_KEY, lab.bigipLease(overrides), 'for-ever');
    await lab.settle();
  };
}

/**
 * Returns a step that changes simulated objects, such as the BIG-IP's, and lets the change take
 * effect.
 */
export function changeAndSettle(change: (lab: EtcdLab) => void) {
  return async (lab: EtcdLab) => {
    change(lab);
    await lab.settle();
  };
}
