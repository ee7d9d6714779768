import { findLocalFlanneld } from '../../files/flanneld-environment.ts';
import { formatFlanneldVariables } from '../../flannel/flanneld-environment.ts';
import { storesSubnetsInKubernetes } from '../../leases/leases.ts';
import { type Runtime, writeLine } from '../../output/runtime.ts';
import type { Site } from '../../site/site.ts';
import { escapeUnprintable } from '../../util/printable.ts';
import { type EtcdFlags, isEtcdSettingOverridden } from './etcd-connection.ts';

/**
 * Lets a command on a node connect to etcd as the local flanneld does, if no flag, variable or site file sets the
 * endpoints. It adds flanneld's settings to the environment, except those that the user has set.
 *
 * @returns null if the endpoints are already set, etcd is not used, or flanneld's settings are not found
 */
export function inheritFlanneldSettings(
  flags: EtcdFlags,
  site: Site | null,
  runtime: Runtime,
): Runtime | null {
  if (site && (site.etcd.endpoints || storesSubnetsInKubernetes(site))) return null;
  if (isEtcdSettingOverridden('endpoints', flags, runtime)) return null;
  const flanneld = findLocalFlanneld();
  if (flanneld === null) return null;

  const notice = `Using flanneld's etcd settings from ${flanneld.file}.`;
  writeLine(runtime.stderr, escapeUnprintable(notice));
  const variables = formatFlanneldVariables({
    ...flanneld.settings,
    ...unsetDeclaredSettings(site),
  });
  return { ...runtime, env: { ...variables, ...runtime.env } };
}

/** Marks the settings that the site file declares as unset, because a variable would override the site file. */
function unsetDeclaredSettings(site: Site | null): Record<string, undefined> {
  const declared = Object.entries(site?.etcd ?? {}).filter(([, value]) => value !== undefined);
  return Object.fromEntries(declared.map(([setting]) => [setting, undefined]));
}
