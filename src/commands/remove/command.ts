import { getLeaseProviderName, storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { type CliError, usageError } from '../../core/model/errors.ts';
import type { BigIp, Site } from '../../core/site/site.ts';
import { requireValidBigipNames } from '../../engine/connect/bigips.ts';
import { createJobContext } from '../../engine/connect/create-job-context.ts';
import { openNodesForAnnotations } from '../../engine/connect/nodes.ts';
import {
  createLeasesNotInEtcdError,
  openSiteProviders,
  parseProviderFilter,
  resolveEtcdAccess,
} from '../../engine/connect/providers.ts';
import { loadOptionalSite } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForWriting } from '../../engine/providers.ts';
import type { RunOptions } from '../../engine/run.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  CONNECTION_OPTIONS,
  defineOnlyOption,
  defineOutputOption,
  SITE_FILE_OPTION,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { removeAnnotations } from './annotations-job.ts';
import {
  findBigipAddressInBackups,
  removeBigipsAndLeases,
  suggestRedeclaringBigip,
} from './job.ts';
import { joinBigipNames } from './output/next-step.ts';

export const removeCommand = defineCommand({
  usage: 'remove [what..]',
  describe: COMMAND_DESCRIPTIONS.remove,
  arguments: {
    what: {
      type: 'string',
      array: true,
      default: [] as string[],
      describe:
        'BIG-IP names, or the subnets or etcd keys of leases. With --only nodes, Node names (default: all Nodes)',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ...defineOnlyOption('Remove from'),
    ...WRITE_OPTIONS,
    force: {
      type: 'boolean',
      describe: 'Remove objects even if a running node or another client may still use them',
    },
    'ignore-not-found': { type: 'boolean', describe: 'Do not fail if a lease does not exist' },
    ...defineOutputOption('table', 'json'),
    ...CONNECTION_OPTIONS,
  },
  examples: [
    [
      'flannel-bigip remove bigip-1',
      'Remove the pod routes or the tunnel from bigip-1, and its lease, if any',
    ],
    [
      'flannel-bigip remove bigip-1 --only etcd',
      'Remove only the lease of bigip-1, for example if that BIG-IP has failed',
    ],
    ['flannel-bigip remove 10.244.100.0/24', 'Remove a single lease'],
    [
      'flannel-bigip remove --only nodes',
      "Remove flannel's annotations from all Nodes when CIS no longer needs them",
    ],
  ],
  async run(flags, { runtime }) {
    const { what: targets } = flags;
    const loaded = await loadOptionalSite(flags, runtime);
    const context = createJobContext(flags, runtime);

    // If the leases are stored in Kubernetes, `--only nodes` with a name deletes that BIG-IP's
    // whole Node instead of removing annotations.
    const removesBigipNodes =
      targets.length > 0 && loaded !== null && storesSubnetsInKubernetes(loaded.site);
    if (flags.only === 'nodes' && !removesBigipNodes) {
      const nodes = openNodesForAnnotations(flags, loaded, 'write', runtime);
      const openEtcd = () => resolveEtcdAccess(flags, loaded, runtime);
      return removeAnnotations(targets, loaded?.site ?? null, { nodes, openEtcd }, context);
    }

    const site = loaded?.site ?? null;
    const bigips = site?.bigips ?? [];
    if (targets.length === 0) throw createNothingToRemoveError(bigips);
    const namedBigips = bigips.filter(({ name }) => targets.includes(name));
    const hasOtherTargets = targets.some((target) =>
      namedBigips.every(({ name }) => name !== target),
    );
    if (site !== null && storesSubnetsInKubernetes(site) && hasOtherTargets) {
      throw createNotABigipNameError(site, targets, flags, runtime);
    }

    const isSelected = parseProviderFilter(flags.only, bigips);
    const nodesRole = chooseNodesAccessLevel(site, namedBigips, flags.only);
    const leaseProviderName = nodesRole === 'look' ? null : getLeaseProviderName(site);
    const only = (providerName: string) =>
      isSelected(providerName) &&
      (providerName === leaseProviderName || namedBigips.some(({ name }) => name === providerName));

    const openOnlyEtcd = async () => {
      const etcd = new EtcdProvider(await resolveEtcdAccess(flags, loaded, runtime));
      return { ...NO_PROVIDERS, etcd: openForWriting(etcd) };
    };
    // A lease must stay until its BIG-IP has shown that the tunnel is unused.
    const overrides = { nodesRole, onMissingAccess: 'fail-read' } as const;
    const access =
      loaded === null || namedBigips.length === 0
        ? await openOnlyEtcd()
        : await openSiteProviders(flags, loaded, only, runtime, overrides);

    const { force = false, ignoreNotFound = false } = flags;
    const siteFile = loaded?.file ?? null;
    const request = { targets, namedBigips, site, siteFile, only, force, ignoreNotFound };
    return removeBigipsAndLeases(request, access, context);
  },
});

function createNothingToRemoveError(bigips: readonly BigIp[]): CliError {
  const nameList = bigips.length > 0 ? ` (${joinBigipNames(bigips)})` : '';
  return usageError(
    'No BIG-IP or lease was specified.',
    `Pass a BIG-IP name${nameList} or the subnet of a lease.`,
  );
}

/**
 * Decides whether `remove` writes the Nodes, reads them, or only tries to read them (`look`). `look` lets a BIG-IP
 * with static routes be removed after its cluster was deleted. Returns undefined if the leases are in etcd.
 */
function chooseNodesAccessLevel(
  site: Site | null,
  namedBigips: readonly BigIp[],
  only: string | undefined,
) {
  if (getLeaseProviderName(site) === 'etcd') return undefined;
  if (only !== undefined) return only.split(',').includes('nodes') ? 'write' : 'read';
  return namedBigips.some(({ mode }) => mode === 'vxlan') ? 'write' : 'look';
}

/**
 * Creates the error for an argument of `remove` that is not a BIG-IP name. If the leases are stored in
 * Kubernetes, `remove` accepts only BIG-IP names, so a subnet or etcd key is an error.
 *
 * @throws CliError (exit 64) if an argument looks like a misspelt BIG-IP name
 */
function createNotABigipNameError(
  site: Site,
  targets: readonly string[],
  flags: Pick<RunOptions, 'backupDir'>,
  runtime: Runtime,
): CliError {
  const names = site.bigips.map(({ name }) => name);
  const unknownTargets = targets.filter((target) => !names.includes(target));
  const looksLikeNames = targets.every((target) => !/^[\d/]/.test(target));
  if (looksLikeNames) {
    const otherwise = suggestRedeclaringBigip(
      findBigipAddressInBackups(unknownTargets, flags, runtime),
    );
    requireValidBigipNames(targets, names, { otherwise });
  }
  return createLeasesNotInEtcdError(site);
}
