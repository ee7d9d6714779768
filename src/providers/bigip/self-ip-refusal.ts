import { advise, citeCommand } from '../../core/model/advice.ts';
import { isInSelfIpNetwork, parseRouteDomain } from '../../core/model/bigip/addresses.ts';
import { buildVlanEntryPath } from '../../core/model/bigip/route-domain-vlans.ts';
import type { DeviceChange } from '../../core/model/change.ts';
import { buildDeviceStep, toManualSteps } from '../../core/plan/bigip/step.ts';
import { renderTmshShellCommands } from '../../core/plan/bigip/tmsh.ts';
import { truncatedList } from '../../util/wording.ts';
import type { DeviceClient } from './client.ts';
import { DeviceError } from './errors.ts';
import { parseRestArpEntry } from './objects.ts';
import { readCollection } from './read-collection.ts';
import { readRouteDomains } from './route-domains.ts';
import { collectionUrl } from './urls.ts';

/** If a BIG-IP has refused to write a self IP, adds the likely cause and its fix to the error. Returns other errors unchanged. */
export async function explainRefusedSelfIp(
  client: DeviceClient,
  change: DeviceChange,
  error: unknown,
): Promise<unknown> {
  const isRefusal = error instanceof DeviceError && error.kind === 'refused';
  if (!isRefusal || change.target !== 'self-ip') return error;
  if (change.action === 'delete') return explainRefusedDeletion(client, change, error);
  const isTunnelUnlisted = error.message.includes('vlans in the associated route domain');
  return isTunnelUnlisted ? explainUnlistedTunnel(client, change, error) : error;
}

/** Adds the commands that put a self IP's tunnel into the VLAN list of its route domain. */
async function explainUnlistedTunnel(
  client: DeviceClient,
  { before, after }: DeviceChange,
  error: DeviceError,
): Promise<DeviceError> {
  const { address, vlan } = { ...before, ...after };
  const id = parseRouteDomain(String(address));
  // A failure of this read must not hide the refusal.
  const routeDomains = await readRouteDomains(client).catch(() => []);
  const routeDomainPath = routeDomains.find((domain) => domain.id === id)?.path ?? `/Common/${id}`;

  const entryPath = buildVlanEntryPath(routeDomainPath, String(vlan));
  const step = buildDeviceStep('route-domain-vlan', entryPath, null, { id });
  const fix = [
    'Add the tunnel to its route domain with these commands on the BIG-IP, and then run the same command again:',
    ...renderTmshShellCommands(toManualSteps([step])).map((command) => `  ${command}`),
  ].join('\n');
  return new DeviceError('refused', error.message, { fix, cause: error });
}

/** Names the static ARP entries in the network of a self IP, if there are any. */
async function explainRefusedDeletion(
  client: DeviceClient,
  { before }: DeviceChange,
  error: DeviceError,
): Promise<DeviceError> {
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
  const fix = advise`To continue, stop CIS if it maintains these entries, delete them with \`tmsh delete net arp NAME\`, and run the same command again. Impact of the fix: pods behind these entries are unreachable until the entries are recreated. CIS recreates its entries when you start it, and ${citeCommand('apply')} recreates the site's entries.`;
  return new DeviceError('refused', message, { fix, cause: error });
}
