import { Parser } from 'yargs/helpers';
import { usageError } from '../../core/model/errors.ts';
import type { ParsedFlags } from '../../io/command-line/define-command.ts';
import { ADVANCED, type KUBERNETES_OPTIONS } from '../../io/command-line/options.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { formatShellOption, quoteShellWord } from '../../util/shell-quote.ts';
import { cleanRequest, type PartialAddRequest } from './pure/request.ts';
import { readConfigFile } from './read-config-file.ts';

/** The options that describe a BIG-IP's lease and its network. `diff` accepts them too. */
export const LEASE_OPTIONS = {
  'public-ip': {
    type: 'string',
    alias: 'bigip-public-ip',
    describe: "IP: Local address of the BIG-IP's tunnel",
  },
  'vtep-mac': {
    type: 'string',
    alias: 'bigip-vtep-mac',
    describe: "MAC: MAC address of the BIG-IP's tunnel",
  },
  'bigip-self-ip': {
    type: 'string',
    describe: 'IP: Self IP on the tunnel, if it has one. It selects the subnet',
  },
  network: {
    type: 'string',
    describe: 'CIDR: Cluster CIDR, e.g. 10.244.0.0/16, if etcd has no network config yet',
  },
  'network-config': {
    type: 'string',
    describe:
      "FILE: JSON file with flannel's network config. An existing config gets only its range",
  },
  'subnet-min': {
    type: 'string',
    describe: 'SUBNET: First subnet that flannel allocates to nodes',
  },
  'subnet-max': { type: 'string', describe: 'SUBNET: Last subnet that flannel allocates to nodes' },
  'keep-range': {
    type: 'boolean',
    describe:
      "Keep the allocation range, even if it includes the subnet. With --network-config, keep and write the file's range",
  },
  'bigip-subnet': {
    ...ADVANCED,
    type: 'string',
    describe: 'CIDR: The same as the subnet argument',
  },
  'bigip-name': { ...ADVANCED, type: 'string', describe: 'NAME: Name of the BIG-IP in the plan' },
} as const;

export type LeaseFlags = ParsedFlags<typeof LEASE_OPTIONS & typeof KUBERNETES_OPTIONS> & {
  readonly subnet: string | undefined;
};

/** Formats the subnet and those `LEASE_OPTIONS` that the user has passed, for a shell. */
export function formatAddArguments(flags: LeaseFlags): string[] {
  const options = Object.keys(LEASE_OPTIONS).flatMap((name) => {
    const value = flags[Parser.camelCase(name) as keyof LeaseFlags];
    if (!value) return [];
    return value === true ? `--${name}` : formatShellOption(name, value);
  });
  return flags.subnet === undefined ? options : [quoteShellWord(flags.subnet), ...options];
}

/** @throws CliError if the flags conflict (exit 64), or if the file of `--network-config` cannot be used (exit 3) */
export async function readAddRequest(
  flags: LeaseFlags,
  runtime: Runtime,
): Promise<PartialAddRequest> {
  if (flags.subnet !== undefined && flags.bigipSubnet !== undefined) {
    throw usageError('--bigip-subnet cannot be used with a subnet argument.', 'Omit one of them.');
  }
  if (flags.context !== undefined && flags.kubeconfig === undefined) {
    throw usageError('--context requires --kubeconfig.', 'Pass both to annotate the Nodes.');
  }
  const networkValue = flags.network ?? flags.subnetMin ?? flags.subnetMax;
  if (flags.networkConfig !== undefined && networkValue !== undefined) {
    throw usageError(
      '--network-config cannot be used with --network, --subnet-min or --subnet-max.',
      'Set those values in the file instead.',
    );
  }
  if (flags.keepRange && (flags.subnetMin ?? flags.subnetMax) !== undefined) {
    throw usageError(
      '--keep-range cannot be used with --subnet-min or --subnet-max.',
      'Omit one of them.',
    );
  }
  return cleanRequest({
    name: flags.bigipName,
    subnet: flags.subnet ?? flags.bigipSubnet,
    publicIP: flags.publicIp,
    vtepMAC: flags.vtepMac,
    selfIP: flags.bigipSelfIp,
    network: flags.network,
    configFile: await readConfigFile(flags.networkConfig, runtime),
    subnetMin: flags.subnetMin,
    subnetMax: flags.subnetMax,
    keepRange: flags.keepRange === true,
  });
}
