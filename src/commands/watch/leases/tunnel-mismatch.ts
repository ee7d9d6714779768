// Words the reasons why a BIG-IP's tunnel contradicts the site file. They are the same for a lease in etcd and for a Node.

import { type Advice, advise, citeCommand } from '../../../core/model/advice.ts';

/** The reason why a change must not be made automatically, and how the user can proceed. */
export interface Blocker {
  readonly objection: string;
  readonly fix?: Advice | undefined;
}

export const RUN_APPLY_FIX = advise`Run ${citeCommand('apply')}.`;

export const TUNNEL_ADDRESS = "The tunnel's local address";

export function describeMissingTunnel(bigipName: string): Blocker {
  return { objection: `${bigipName} has no VXLAN tunnel.`, fix: RUN_APPLY_FIX };
}

/** @param subject names the current value, such as `The tunnel's MAC` */
export function describeMismatch(subject: string, current: string, desired: string): Blocker {
  return {
    objection: `${subject} is ${current}, but the site file specifies ${desired}.`,
    fix: advise`Run ${citeCommand('apply')} if the site file that watch reads is right. Otherwise, correct that file.`,
  };
}
