import { isInSelfIpNetwork } from '../../core/model/bigip/addresses.ts';
import type { DeviceChange } from '../../core/model/change.ts';
import { truncatedList } from '../../util/wording.ts';
import type { DeviceClient } from './client.ts';
import { DeviceError } from './errors.ts';
import { parseRestArpEntry } from './objects.ts';
import { readCollection } from './read-collection.ts';
import { collectionUrl } from './urls.ts';

/** If a BIG-IP has refused to delete a self IP, adds the static ARP entries in its network to the error. Returns other errors unchanged. */
export async function explainRefusedSelfIpDeletion(
  client: DeviceClient,
  { target, action, before }: DeviceChange,
  error: unknown,
): Promise<unknown> {
  const isRefusal = error instanceof DeviceError && error.kind === 'refused';
  if (!isRefusal || target !== 'self-ip' || action !== 'delete') return error;
  // With this code, the BIG-IP has named another cause: a route needs the self IP.
  if (error.message.includes('01070604:')) return error;

  // A failure of this read must not hide the refusal.
  const entries = await readCollection(client, collectionUrl('arp-entry'), parseRestArpEntry).catch(
    () => [],
  );
  const paths = entries
    .filter(({ ipAddress }) => isInSelfIpNetwork(ipAddress, String(before?.['address'])))
    .map(({ path }) => path);
  if (paths.length === 0) return error;

  const message = `${error.message} The cause may be the static ARP entries in the self IP's network: ${truncatedList(paths)}.`;
  const fix =
    'To continue, stop CIS if it maintains these entries, delete them with `tmsh delete net arp NAME`, and run the same command again. Impact of the fix: pods behind these entries are unreachable until the entries are recreated.';
  return new DeviceError('refused', message, { fix, cause: error });
}
