import { findUnreadPart } from '../../../../core/model/bigip/device-state.ts';
import {
  describeUnreadPart,
  explainUnreadPools,
} from '../../../../core/model/bigip/restricted-access.ts';
import { CliError, EXIT } from '../../../../core/model/errors.ts';
import type { Traffic } from '../../../../core/traffic/traffic.ts';
import { withFullStop } from '../../../../util/wording.ts';
import type { Diagnosis } from '../diagnose.ts';
import { arePoolsKnown } from '../impact.ts';

/** @throws CliError if no BIG-IP's pools were read, or if the virtual servers of a BIG-IP were not */
export function listTraceableUnits(diagnosis: Diagnosis): Traffic[] {
  const { trafficByBigip, observed } = diagnosis;
  const units = [...trafficByBigip.values()].filter(({ bigip }) =>
    arePoolsKnown(bigip.name, observed),
  );
  if (units.length === 0) throw createUnreadError(diagnosis);

  // Without the virtual servers, every application would seem to have none.
  for (const { bigip, device } of units) {
    const unread = findUnreadPart(device, 'virtual-servers');
    if (unread === undefined) continue;
    throw new CliError(describeUnreadPart(bigip.name, unread), {
      exit: EXIT.found,
      fix: unread.fix,
    });
  }
  return units;
}

function createUnreadError({ checks, observed }: Diagnosis): CliError {
  const reasons = [...observed.bigips].flatMap(([name, result]) => {
    if (result.state === 'failed') return `${name}: ${result.why.message}`;
    const reason =
      result.state === 'read'
        ? result.value.unreadPools && explainUnreadPools(result.value.unreadPools)
        : result.why;
    return reason === undefined ? [] : `${name}: ${reason}`;
  });
  const sentences = ['Cannot trace an application without the pools of a BIG-IP', ...reasons];
  return new CliError(sentences.map(withFullStop).join(' '), {
    exit: EXIT.found,
    fix: checks.find(({ id, status }) => id === 'bigip-reachable' && status === 'fail')?.advice,
  });
}
