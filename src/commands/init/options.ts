import type { Options } from 'yargs';
import type { OptionTable } from '../../io/command-line/define-command.ts';
import {
  ADVANCED,
  BIGIP_OPTIONS,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  NODE_LIST_OPTION,
  YES_OPTION,
} from '../../io/command-line/options.ts';
import type { BIGIP_FIELD_BY_OPTION, NetworkOption } from './pure/options.ts';

const stringOption = { type: 'string', requiresArg: true } as const;
const networkOption = { ...stringOption, group: 'Network:' } as const;
const advancedNetworkOption = { ...networkOption, ...ADVANCED } as const;
const bigipOption = { ...stringOption, group: 'BIG-IP:' } as const;
/** The base for options that conflict with `--from-live`, which reads their values from etcd. */
const manualBigipOption = { ...bigipOption, conflicts: 'from-live' } as const;

const NETWORK_OPTIONS = {
  network: {
    ...networkOption,
    describe: 'CIDR: Cluster CIDR, e.g. 10.244.0.0/16 (separate several with commas)',
  },
  'subnet-len': { ...networkOption, describe: "NUMBER: Prefix length of each node's pod subnet" },
  vni: { ...networkOption, describe: 'NUMBER: VNI of the VXLAN tunnel (default 1)' },
  port: { ...networkOption, describe: 'PORT: UDP port of the VXLAN tunnel (default 8472)' },
  'subnet-min': {
    ...networkOption,
    describe: 'SUBNET: First subnet that flannel allocates to nodes',
  },
  'subnet-max': {
    ...networkOption,
    describe: 'SUBNET: Last subnet that flannel allocates to nodes',
  },
  'ipv6-network': {
    ...advancedNetworkOption,
    describe: 'CIDR: IPv6 cluster CIDR, for dual-stack clusters',
  },
  'ipv6-subnet-len': {
    ...advancedNetworkOption,
    describe: "NUMBER: Prefix length of each node's IPv6 pod subnet",
  },
  'ipv6-subnet-min': {
    ...advancedNetworkOption,
    describe: 'SUBNET: First IPv6 subnet that flannel allocates to nodes',
  },
  'ipv6-subnet-max': {
    ...advancedNetworkOption,
    describe: 'SUBNET: Last IPv6 subnet that flannel allocates to nodes',
  },
} as const satisfies Readonly<Record<NetworkOption, Options>>;

const SINGLE_BIGIP_OPTIONS = {
  'bigip-name': {
    ...bigipOption,
    describe:
      'NAME: BIG-IP name (default bigip-1). With --from-live, one name for each imported BIG-IP, lowest subnet first',
  },
  'bigip-subnet': {
    ...manualBigipOption,
    describe: 'CIDR: Subnet to reserve for the BIG-IP (default: a free subnet)',
  },
  'bigip-public-ip': {
    ...manualBigipOption,
    describe: 'IP: Self IP on the node network (the VTEP address in VXLAN mode)',
  },
  'bigip-vtep-mac': { ...manualBigipOption, describe: 'MAC: MAC address of the tunnel' },
  'bigip-self-ip': { ...manualBigipOption, describe: 'IP: Overlay self IP on the tunnel' },
} as const satisfies Readonly<Record<keyof typeof BIGIP_FIELD_BY_OPTION, Options>>;

export const INIT_OPTIONS = {
  file: {
    ...stringOption,
    alias: 'f',
    describe: 'FILE: Site file to create, or - for standard output (default flannel-bigip.yaml)',
  },
  'from-live': {
    type: 'boolean',
    conflicts: 'offline',
    describe: 'Import the live state instead of prompting for values',
  },
  name: {
    ...stringOption,
    describe: 'SITE: Site name (default: the name of the file or its directory)',
  },
  ...YES_OPTION,
  force: { ...ADVANCED, type: 'boolean', describe: 'Overwrite an existing file' },
  offline: { type: 'boolean', describe: 'Do not connect to etcd' },
  'flanneld-env': {
    ...stringOption,
    ...ADVANCED,
    describe:
      "FILE: Read the etcd settings from flanneld's environment file, systemd unit or manifest",
  },
  ...NETWORK_OPTIONS,
  bigip: {
    ...manualBigipOption,
    array: true,
    describe:
      'URL: Management URL and site file settings of a BIG-IP, as URL,KEY=VALUE,... (repeatable)',
  },
  ...SINGLE_BIGIP_OPTIONS,
  'without-cis': {
    type: 'boolean',
    group: 'BIG-IP:',
    describe:
      'Let apply and watch manage FDB records and routes, for clusters without Container Ingress Services (CIS)',
  },
  'without-bigip': { type: 'boolean', group: 'BIG-IP:', describe: 'Create a site with no BIG-IPs' },
  ...BIGIP_OPTIONS,
  ...ETCD_OPTIONS,
  ...KUBERNETES_OPTIONS,
  kubeconfig: {
    ...KUBERNETES_OPTIONS.kubeconfig,
    describe:
      'FILE: Kubeconfig file (default: same as kubectl). If leases are in etcd, it is used to annotate Nodes for CIS',
  },
  ...NODE_LIST_OPTION,
} as const satisfies OptionTable;
