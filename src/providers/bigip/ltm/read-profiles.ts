// Finds out from its profiles whether a virtual server speaks HTTP. A profile's name does not show its type, and older releases of TMOS
// do not link an attached profile to its collection, so the names are compared with the list of each type.

import type { DeviceReader } from '../client.ts';
import { getStringField } from '../objects.ts';
import { attachedProfilesUrl, profilesUrl } from '../urls.ts';

/** Returns the scheme of each virtual server that has an HTTP profile, by full path. It omits a server whose profiles cannot be read. */
export async function readServerSchemes(
  client: Pick<DeviceReader, 'listIfAvailable'>,
  virtualServers: readonly string[],
): Promise<Map<string, 'http' | 'https'>> {
  const listPaths = async (url: string) =>
    (await client.listIfAvailable(url))?.map((profile) => getStringField(profile, 'fullPath'));

  const schemes = new Map<string, 'http' | 'https'>();
  const httpProfiles = await listPaths(profilesUrl('http'));
  const clientSslProfiles = httpProfiles && (await listPaths(profilesUrl('client-ssl')));
  if (!httpProfiles || !clientSslProfiles) return schemes;

  for (const server of virtualServers) {
    const attachedProfiles = (await listPaths(attachedProfilesUrl(server))) ?? [];
    const hasAnyOf = (profiles: readonly string[]) =>
      attachedProfiles.some((path) => profiles.includes(path));
    if (hasAnyOf(httpProfiles)) schemes.set(server, hasAnyOf(clientSslProfiles) ? 'https' : 'http');
  }
  return schemes;
}
