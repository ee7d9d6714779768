// After a failover, a floating self IP leads to the other unit of an HA pair, whose objects have the same names and values. A rollback
// must not change that unit instead of the one that the run changed.

import { addressToString } from '../../../../util/net/address.ts';
import type { RollbackRecord } from '../../../model/backup.ts';
import { stripRouteDomainAndMask } from '../../../model/bigip/addresses.ts';
import { CliError } from '../../../model/errors.ts';
import { getObservedDevice, type ObservedState } from '../../../model/state.ts';
import { listBigipPublicIPs, type Site } from '../../../site/site.ts';

/**
 * A hostname that no HA peer has is accepted, because the BIG-IP may have been replaced or renamed.
 *
 * @throws CliError (exit 1) if only an HA peer has the hostname in a backup
 */
export function assertNoBackupFromHaPeer(
  records: readonly RollbackRecord[],
  observed: ObservedState,
): void {
  for (const { place: bigipName, hostname, origin } of records) {
    const device = getObservedDevice(observed, bigipName);
    if (device === null || device.hostname === hostname) continue;
    if (!device.peers.some((peer) => peer.hostname === hostname)) continue;
    const message = `Run ${origin?.run} changed ${hostname}, but the URL of ${bigipName} now leads to its HA peer ${device.hostname}. Nothing was changed.`;
    const fix = `The URL may be a floating self IP, which moves at a failover. Set management.url of ${bigipName} to the management address of ${hostname}. Only then pass --other-cluster, which accepts the new URL.`;
    throw new CliError(message, { fix });
  }
}

/**
 * A unit without the site file's `publicIP` is often the right one, as behind NAT or after a typo. That sign therefore counts only if
 * both units of an HA pair have the hostname in the backup, or neither has.
 *
 * @throws CliError (exit 1) if such a unit does not have the `publicIP` as a self IP
 */
export function assertPublicIpOnAmbiguousUnits(
  records: readonly RollbackRecord[],
  site: Site,
  observed: ObservedState,
): void {
  for (const { place: bigipName, hostname } of records) {
    const bigip = site.bigips.find(({ name }) => name === bigipName);
    const device = getObservedDevice(observed, bigipName);
    if (!bigip || !hostname || device === null || device.peers.length === 0) continue;

    const unitHasHostname = device.hostname === hostname;
    const peerHasHostname = device.peers.some((peer) => peer.hostname === hostname);
    if (unitHasHostname !== peerHasHostname) continue;

    const publicIPs = listBigipPublicIPs(bigip).map(addressToString);
    const selfIps = device.selfIps.map(({ address }) => stripRouteDomainAndMask(address));
    if (publicIPs.some((publicIP) => selfIps.includes(publicIP))) continue;

    const whichUnits = unitHasHostname ? 'both units have' : 'neither unit has';
    const message = `The URL of ${bigipName} may lead to the wrong unit of its HA pair. The backup is from ${hostname}, but ${whichUnits} that hostname. The unit at the URL has no self IP ${publicIPs[0]}, which is the publicIP of ${bigipName}. Nothing was changed.`;
    const fix = `The URL may be a floating self IP, which moves at a failover. Make sure that management.url of ${bigipName} is the management address of the unit that the backup is from. Only then pass --other-cluster.`;
    throw new CliError(message, { fix });
  }
}
