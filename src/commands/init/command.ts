import { defineCommand } from '../../io/command-line/define-command.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { WIZARD_PROVIDERS } from './connect.ts';
import { initFillCommand } from './fill.ts';
import { INIT_OPTIONS } from './options.ts';
import { runWizard } from './wizard/create.ts';

export const initCommand = defineCommand({
  usage: 'init',
  describe: COMMAND_DESCRIPTIONS.init,
  options: INIT_OPTIONS,
  examples: [
    [
      'flannel-bigip init',
      'Create a site file interactively, with defaults detected from the cluster',
    ],
    ['flannel-bigip init --from-live --yes', 'Import a cluster that was set up manually'],
  ],
  subcommands: [initFillCommand],
  run: (flags, context) =>
    runWizard(flags, {
      runtime: context.runtime,
      runApply: (overrides) => context.runCommand('apply', overrides),
      optionNames: Object.keys(INIT_OPTIONS),
      providers: WIZARD_PROVIDERS,
    }),
});
