import {
  type FlanneldSettings,
  formatFlanneldVariables,
} from '../../core/flannel/flanneld-environment.ts';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import type { EtcdSettings, Site } from '../../core/site/site.ts';
import { findLocalFlanneld } from '../../io/files/flanneld-environment.ts';
import { type Runtime, writeLine } from '../../io/output/runtime.ts';
import { escapeUnprintable } from '../../util/printable.ts';
import { type EtcdFlags, isEtcdSettingOverridden } from './etcd-connection.ts';

/**
 * Lets a command on a node connect to etcd as the local flanneld does, if no flag, variable or site file sets the
 * endpoints. The returned runtime has flanneld's settings as environment variables.
 *
 * @param unitName the unit from which the settings are read, by default `flanneld.service`
 * @returns null if the endpoints are already set, etcd is not used, or flanneld's settings are not found
 */
export function inheritFlanneldEtcdSettings(
  flags: EtcdFlags,
  site: Site | null,
  runtime: Runtime,
  unitName?: string,
): Runtime | null {
  if (site && (site.etcd.endpoints || storesSubnetsInKubernetes(site))) return null;
  if (isEtcdSettingOverridden('endpoints', flags, runtime)) return null;
  const flanneld = findLocalFlanneld(unitName);
  if (flanneld === null) return null;

  const notice = `Using flanneld's etcd settings from ${flanneld.file}.`;
  writeLine(runtime.stderr, escapeUnprintable(notice));
  const variables = formatFlanneldVariables(
    omitOverriddenSettings(flanneld.settings, site?.etcd ?? {}, flags, runtime),
  );
  return { ...runtime, env: { ...variables, ...runtime.env } };
}

/** Omits each etcd setting of flanneld for which a flag, an environment variable or the site file has a value. */
export function omitOverriddenSettings(
  settings: FlanneldSettings,
  siteSettings: EtcdSettings,
  flags: EtcdFlags,
  runtime: Runtime,
): FlanneldSettings {
  const overriddenKeys = new Set<string>(
    (['prefix', 'ca', 'cert', 'key', 'user'] as const).filter(
      (key) =>
        siteSettings[key] !== undefined ||
        isEtcdSettingOverridden(key === 'ca' ? 'cacert' : key, flags, runtime),
    ),
  );
  // Drop flanneld's password if another user name is set, or if the site file names a password file.
  if (overriddenKeys.has('user') || siteSettings.passwordFile !== undefined)
    overriddenKeys.add('password');

  return Object.fromEntries(Object.entries(settings).filter(([key]) => !overriddenKeys.has(key)));
}
