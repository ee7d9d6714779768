import { inheritFlanneldEtcdSettings } from '../../engine/connect/local-flanneld.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadOptionalSite } from '../../engine/connect/site-file.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  DRY_RUN_OPTION,
  defineOutputOption,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
  YES_OPTION,
} from '../../io/command-line/options.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { repairHost } from './jobs/repair.ts';

export const nodeRepairCommand = defineCommand({
  usage: 'repair',
  describe: "Repair this host's routes, ARP entries and FDB entries to match the leases",
  options: {
    ...SITE_FILE_OPTION,
    ...YES_OPTION,
    ...DRY_RUN_OPTION,
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip node repair --dry-run',
      'Show which routes, ARP entries and FDB entries are missing, wrong or stale',
    ],
    [
      'flannel-bigip node repair',
      'Show the changes, ask for confirmation, and apply them (requires root)',
    ],
  ],
  async run(flags, { runtime }) {
    const loaded = await loadOptionalSite(flags, runtime);
    const site = loaded?.site ?? null;
    const etcdRuntime = inheritFlanneldEtcdSettings(flags, site, runtime) ?? runtime;
    const etcd = new EtcdProvider(await resolveEtcdAccess(flags, loaded, etcdRuntime));
    return repairHost(site, etcd, flags, runtime);
  },
});
