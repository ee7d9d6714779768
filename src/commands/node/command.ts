import { defineCommand } from '../../io/command-line/define-command.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { nodeAnnotateCommand } from './annotate.ts';
import { nodePinMacCommand } from './pin-mac.ts';
import { nodeRepairCommand } from './repair.ts';
import { nodeServiceCommand } from './service.ts';

export const nodeCommand = defineCommand({
  usage: 'node',
  describe: COMMAND_DESCRIPTIONS.node,
  options: {},
  examples: [
    ['flannel-bigip node service install', 'Install the systemd units (run on each node as root)'],
    [
      'flannel-bigip node repair --dry-run',
      'Show which routes, ARP entries and FDB entries are missing, wrong or stale',
    ],
  ],
  subcommands: [nodeAnnotateCommand, nodePinMacCommand, nodeRepairCommand, nodeServiceCommand],
});
