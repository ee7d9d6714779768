// Some releases of Container Ingress Services (CIS) delete their ARP entries at startup, and write them again only after AS3 has accepted
// a declaration. The rejection may be missing from the log lines that `doctor` has read, so the warning depends only on the release.

import type { KnownCis } from '../../../../core/cis/known-deployments.ts';
import { getCisBehavior } from '../../../../core/cis/releases.ts';
import type { CisDeployment } from '../../../../core/model/cis.ts';
import { listReadItems } from '../../../../core/model/reading.ts';

const WARNING =
  'If CIS logs that AS3 rejects a declaration, fix that error first, because a restarted CIS 2.0.0 to 2.6.1 may write no ARP entries until AS3 accepts the declaration.';

/**
 * Returns a sentence, with a leading space, to append to the advice to restart a tunnel's CIS. It is empty if no release can be affected.
 *
 * @param deployments the Deployments to restart, or an empty list if they are unknown
 * @param cisVersion the release that the user has named, which overrides the tags of the images
 */
export function warnOfRejectedDeclaration(
  deployments: readonly CisDeployment[],
  cisVersion: string | null,
): string {
  const usesTags = cisVersion === null && deployments.length > 0;
  const versions = usesTags ? deployments.map(({ version }) => version) : [cisVersion];
  const mayBeAffected = versions.some(
    (version) => getCisBehavior(version)?.needsAcceptedDeclaration ?? true,
  );
  return mayBeAffected ? ` ${WARNING}` : '';
}

/** Like `warnOfRejectedDeclaration`, for advice that may concern any CIS with a tunnel. */
export function warnOfAnyRejectedDeclaration({ cisDeployments, cisVersion }: KnownCis): string {
  const tunnelDeployments = listReadItems(cisDeployments).filter(({ tunnel }) => tunnel !== null);
  return warnOfRejectedDeclaration(tunnelDeployments, cisVersion);
}
