import type { Plan } from '../../../core/model/change.ts';
import type { Condition } from '../log.ts';

/** Warns about Nodes that have the same IP or pod subnet, such as the leftover Node of a machine that rejoined under a new name. */
export function describeDuplicateNodes(bigipName: string, { findings }: Plan): Condition[] {
  return findings
    .filter(({ rule, severity }) => rule === 'gateway-shared' && severity === 'warning')
    .filter(({ place }) => place === bigipName)
    .map(({ rule, message, fix }) => ({
      about: `the gateways of ${bigipName}`,
      message: 'Several Nodes have the same IP or pod subnet',
      reason: message,
      fix,
      level: 'warn',
      isHarmless: true,
      logFields: { rule, place: bigipName },
    }));
}
