import { type DecodedSnapshot, hasFlannelKeys } from '../../core/flannel/snapshot.ts';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import { usageError } from '../../core/model/errors.ts';
import { openNodesAsLeaseSource, openNodesForAnnotations } from '../../engine/connect/nodes.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { loadSiteForListing } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  BIGIP_OPTIONS,
  defineOutputOption,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  NODE_LIST_OPTION,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { openStaticRouteBigips, runListBigips } from './bigips.ts';
import { showLeases, watchLeases } from './jobs/leases.ts';
import { createOptionalNodeReader } from './jobs/node-names.ts';

export const listLeasesCommand = defineCommand({
  usage: 'list [bigips..]',
  describe: COMMAND_DESCRIPTIONS.list,
  arguments: {
    bigips: {
      type: 'string',
      array: true,
      describe:
        'BIG-IP names, or bigip for all. Lists their tunnels, self IPs, routes, and FDB and ARP entries',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    ttl: { type: 'boolean', describe: 'Show the time until each lease expires' },
    watch: {
      type: 'boolean',
      alias: 'w',
      describe: 'Watch for changes and print each one (with -o table or -o json)',
    },
    ...defineOutputOption('table', 'wide', 'map', 'json', 'yaml'),
    ...ETCD_OPTIONS,
    ...KUBERNETES_OPTIONS,
    ...NODE_LIST_OPTION,
    ...BIGIP_OPTIONS,
  },
  examples: [
    ['flannel-bigip list', 'List the pod subnet of each node'],
    ['flannel-bigip list -o map', 'Show a map of used and free subnets'],
    [
      'flannel-bigip list bigip-1',
      'List the tunnel, self IPs, routes, and FDB and ARP entries of a BIG-IP',
    ],
    ['flannel-bigip list --watch -o json', 'Print one JSON object for each change'],
    [
      'flannel-bigip list --endpoints http://127.0.0.1:2379',
      'List the leases in etcd without a site file',
    ],
  ],
  async run(flags, { runtime }) {
    if (flags.watch && (flags.ttl || !['table', 'json'].includes(flags.output))) {
      throw usageError(
        '--watch cannot be used with --ttl, and supports only -o table and -o json.',
      );
    }

    if (flags.bigips?.length) {
      const { output } = flags;
      if (flags.watch || flags.ttl || output === 'wide' || output === 'map') {
        throw usageError(
          '--watch, --ttl, -o wide and -o map apply only when listing pod subnets.',
          'Omit these options or the BIG-IP names.',
        );
      }
      return runListBigips(flags.bigips, { ...flags, output }, runtime);
    }

    const loaded = await loadSiteForListing(flags, runtime);
    const shouldLookElsewhere = ({ snapshot }: DecodedSnapshot) =>
      !flags.watch && !hasFlannelKeys(snapshot);
    const readOptions = {
      readOtherStore: shouldLookElsewhere,
      searchNetworks: shouldLookElsewhere,
      readTtls: flags.ttl === true || flags.output === 'wide',
    };
    const leaseProvider =
      loaded && storesSubnetsInKubernetes(loaded.site)
        ? openNodesAsLeaseSource(flags, loaded, runtime)
        : new EtcdProvider(await resolveEtcdAccess(flags, loaded, runtime, readOptions));
    const showsRoutes = loaded !== null && !flags.watch && flags.output !== 'map';
    const bigips = showsRoutes
      ? openStaticRouteBigips(flags, loaded, runtime)
      : NO_PROVIDERS.bigips;
    const access = { ...NO_PROVIDERS, bigips, [leaseProvider.name]: openForReading(leaseProvider) };

    const nodesRole = leaseProvider.name === 'etcd' ? 'look' : null;
    const { provider: nodesProvider } = openNodesForAnnotations(flags, loaded, nodesRole, runtime);
    const readNodes = createOptionalNodeReader(nodesProvider, runtime);
    return withProviders(access, runtime, async (providers) => {
      const { output } = flags;
      if (flags.watch) {
        return watchLeases(
          leaseProvider,
          loaded?.site ?? null,
          output === 'json',
          runtime,
          readNodes,
        );
      }
      const view = { output, withTtls: readOptions.readTtls };
      return showLeases(leaseProvider, loaded, view, providers, readNodes);
    });
  },
});
