// A derived site has to assume what could not be read, and it omits the BIG-IPs that the user did not name. This file withdraws the
// results that would rest only on such an assumption.

import { getObservedDevice } from '../../model/state.ts';
import { routedBigips } from '../../site/site.ts';
import type { Check, Observations } from '../check.ts';

export function omitAssumptions(
  checks: readonly Check[],
  { site, observed }: Observations,
): readonly Check[] {
  const unreadBigips = routedBigips(site)
    .map(({ name }) => name)
    .filter((name) => getObservedDevice(observed, name) === null);
  // The mode and the self IP of an unread BIG-IP are placeholders.
  const isAboutPlaceholder = ({ id, status, subjects }: Check) =>
    id !== 'bigip-reachable' &&
    ['warn', 'fail'].includes(status) &&
    subjects.length > 0 &&
    subjects.every((name) => unreadBigips.includes(name));
  const isOtherBigipLease = ({ rule, status }: Check) =>
    rule === 'undeclared-reservation' && status === 'warn';

  return checks
    .filter((check) => !isAboutPlaceholder(check) && !isOtherBigipLease(check))
    .map(allowExistingTunnelName);
}

/** A site file must not choose a name that CIS may delete. A tunnel that exists under such a name has evidently been left alone. */
function allowExistingTunnelName(check: Check): Check {
  return check.rule === 'tunnel-name-reserved'
    ? { ...check, status: 'warn', advice: undefined }
    : check;
}
