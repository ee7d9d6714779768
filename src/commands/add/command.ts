import { type ExitCode, ignoreCliError, usageError } from '../../core/model/errors.ts';
import type { BigIp } from '../../core/site/site.ts';
import { createJobContext } from '../../engine/connect/create-job-context.ts';
import { openNodesForAnnotations } from '../../engine/connect/nodes.ts';
import { resolveEtcdAccess } from '../../engine/connect/providers.ts';
import { NO_PROVIDERS, openForWriting, withProviders } from '../../engine/providers.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  ADVANCED,
  defineOutputOption,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  WRITE_OPTIONS,
} from '../../io/command-line/options.ts';
import { findDefaultSiteFile } from '../../io/files/site-file.ts';
import { readTextInput } from '../../io/files/text-file.ts';
import { canPrompt, type Runtime } from '../../io/output/runtime.ts';
import { EtcdProvider } from '../../providers/etcd/provider.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { addBigip } from './job.ts';
import { isEtcdUsedByNodes } from './pure/lease-store.ts';
import { cleanRequest, requireCompleteRequest } from './pure/request.ts';
import { createSiteFileError } from './pure/site-file-error.ts';

const NETWORK_AND_STORE_FIX = [
  'To start a new network, pass its CIDR and the store, as in:',
  '  --network 10.244.0.0/16 --etcd-api v3',
  'For flannel up to v0.17, use --etcd-api v2 instead.',
].join('\n');

export const addCommand = defineCommand({
  usage: 'add [subnet]',
  describe: COMMAND_DESCRIPTIONS.add,
  arguments: {
    subnet: {
      type: 'string',
      describe:
        'The subnet to reserve for the BIG-IP (default: that of its self IP or its current lease, or a free subnet)',
    },
  },
  options: {
    'public-ip': {
      type: 'string',
      alias: 'bigip-public-ip',
      describe: "Local address of the BIG-IP's tunnel",
    },
    'vtep-mac': {
      type: 'string',
      alias: 'bigip-vtep-mac',
      describe: "MAC address of the BIG-IP's tunnel",
    },
    'bigip-self-ip': {
      type: 'string',
      describe: 'Self IP on the tunnel, if it has one. It selects the subnet',
    },
    network: {
      type: 'string',
      describe: 'Cluster CIDR, e.g. 10.244.0.0/16, if etcd has no network config yet',
    },
    'subnet-min': { type: 'string', describe: 'First subnet that flannel allocates to nodes' },
    'subnet-max': { type: 'string', describe: 'Last subnet that flannel allocates to nodes' },
    'keep-range': {
      type: 'boolean',
      describe: 'Write only the lease, even if the allocation range includes the subnet',
    },
    'bigip-subnet': { ...ADVANCED, type: 'string', describe: 'The same as the subnet argument' },
    'bigip-name': { ...ADVANCED, type: 'string', describe: 'Name of the BIG-IP in the plan' },
    ...WRITE_OPTIONS,
    confirm: {
      ...WRITE_OPTIONS.confirm,
      describe: 'Confirm a disruptive change. The value must be the etcd prefix',
    },
    ...defineOutputOption('table', 'json'),
    ...ETCD_OPTIONS,
    ...KUBERNETES_OPTIONS,
    kubeconfig: {
      ...KUBERNETES_OPTIONS.kubeconfig,
      describe: 'Kubeconfig file of the cluster whose Nodes to annotate for CIS',
    },
  },
  examples: [
    [
      'flannel-bigip add 10.244.100.0/24 \\\n  --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e',
      "Write the BIG-IP's lease, and narrow the allocation range if necessary",
    ],
    ['flannel-bigip add', 'Ask for the values, and propose a subnet'],
    [
      'flannel-bigip add --network 10.244.0.0/16 --etcd-api v3',
      'Also create the network config of a new cluster (flannel v0.18 or later)',
    ],
  ],
  async run(flags, { runtime }) {
    if (flags.subnet !== undefined && flags.bigipSubnet !== undefined) {
      throw usageError(
        '--bigip-subnet cannot be used with a subnet argument.',
        'Omit one of them.',
      );
    }
    if (flags.context !== undefined && flags.kubeconfig === undefined) {
      throw usageError('--context requires --kubeconfig.', 'Pass both to annotate the Nodes.');
    }
    if (flags.keepRange && (flags.subnetMin ?? flags.subnetMax) !== undefined) {
      throw usageError(
        '--keep-range cannot be used with --subnet-min or --subnet-max.',
        'Omit one of them.',
      );
    }
    const given = cleanRequest({
      name: flags.bigipName,
      subnet: flags.subnet ?? flags.bigipSubnet,
      publicIP: flags.publicIp,
      vtepMAC: flags.vtepMac,
      selfIP: flags.bigipSelfIp,
      network: flags.network,
      subnetMin: flags.subnetMin,
      subnetMax: flags.subnetMax,
      keepRange: flags.keepRange === true,
    });
    const siteFile = findDefaultSiteFile(runtime.cwd);
    if (siteFile !== null)
      throw createSiteFileError(siteFile, await readDeclaredBigips(siteFile, runtime), given);
    if (!canPrompt(runtime)) requireCompleteRequest(given);

    const etcdAccess = await resolveEtcdAccess(flags, null, runtime, {
      newNetworkFix: given.network === undefined ? NETWORK_AND_STORE_FIX : undefined,
      readOtherStore: () => true,
      searchNetworks: ({ snapshot, leases }) =>
        snapshot.config === null || !isEtcdUsedByNodes(leases, [], given),
      searchDaemonSets: ({ leases }) => !isEtcdUsedByNodes(leases, [], given),
    });
    const context = createJobContext(flags, runtime);
    const add = (apiIfEmpty?: 'v2' | 'v3'): Promise<ExitCode> => {
      const etcd = openForWriting(new EtcdProvider({ ...etcdAccess, apiIfEmpty }));
      const nodes = openNodesForAnnotations(flags, null, 'write', runtime);
      return withProviders({ ...NO_PROVIDERS, etcd, nodes }, runtime, (providers) =>
        addBigip(given, providers, context, add),
      );
    };
    return add();
  },
});

/** Returns the BIG-IPs of a site file, or none if the file cannot be read or parsed. */
async function readDeclaredBigips(siteFile: string, runtime: Runtime): Promise<readonly BigIp[]> {
  const text = await readTextInput(siteFile, runtime).catch(ignoreCliError);
  if (text === null) return [];
  const { checkDocument } = await import('../../core/validate/document.ts');
  return checkDocument(text, siteFile).parsedSite?.bigips ?? [];
}
