import { Parser } from 'yargs/helpers';
import { advise, citeCommand, onOwnLine } from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import { DEFAULT_APPLY_OPTIONS } from '../../core/plan/options.ts';
import { requireConnectableTarget } from '../../engine/connect/bigips.ts';
import { offerNodesOnlyJob, prepareNodesOnlyJob } from '../../engine/connect/nodes-only-job.ts';
import { openSiteProviders, parseProviderFilter } from '../../engine/connect/providers.ts';
import { loadSite } from '../../engine/connect/site-file.ts';
import { addClusterChecks, type ProviderSet, withProviders } from '../../engine/providers.ts';
import { showPlan } from '../../engine/run.ts';
import { defineCommand, type ParsedFlags } from '../../io/command-line/define-command.ts';
import {
  ADOPT_OPTION_TYPE,
  assignHelpGroup,
  BIGIP_OPTIONS,
  defineOnlyOption,
  defineOutputOption,
  ETCD_OPTIONS,
  KUBERNETES_OPTIONS,
  NODE_LIST_OPTION,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { formatAddArguments, LEASE_OPTIONS, type LeaseFlags } from '../add/options.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { diffSite } from './job.ts';

/** These options cannot be combined with the arguments of `add`. */
const SITE_OPTIONS = {
  ...SITE_FILE_OPTION,
  ...defineOnlyOption('Compare'),
  prune: { type: 'boolean', describe: 'Also show what apply --prune would delete' },
  adopt: {
    ...ADOPT_OPTION_TYPE,
    describe: '[=NAME]: Also show what apply --adopt or apply --adopt=NAME would take ownership of',
  },
  'disable-configsync': {
    type: 'boolean',
    describe: 'Also show what apply --disable-configsync would change',
  },
  tmsh: {
    type: 'boolean',
    describe: 'Print the BIG-IP changes and their rollback as tmsh commands',
  },
  save: {
    type: 'string',
    describe: 'FILE: Save the plan to this file, for apply --plan',
  },
  ...NODE_LIST_OPTION,
  ...BIGIP_OPTIONS,
} as const;

const OPTIONS = {
  ...KUBERNETES_OPTIONS,
  ...SITE_OPTIONS,
  ...defineOutputOption('table', 'json', 'yaml'),
  ...ETCD_OPTIONS,
  ...assignHelpGroup(LEASE_OPTIONS, 'Without a site file, as for add:'),
} as const;

const LEASE_DIFF = citeCommand('diff', 'SUBNET --public-ip IP --vtep-mac MAC');
const OFFER_LEASE_DIFF = advise`To check a BIG-IP's lease in etcd without a site file, run:${onOwnLine(LEASE_DIFF)}`;

export const diffCommand = defineCommand({
  usage: 'diff [subnet]',
  describe: COMMAND_DESCRIPTIONS.diff,
  arguments: {
    subnet: { type: 'string', describe: "The BIG-IP's subnet, to compare without a site file" },
  },
  options: OPTIONS,
  listUnusableOptions: (flags) => (hasAddArguments(flags) ? Object.keys(SITE_OPTIONS) : []),
  examples: [
    ['flannel-bigip diff', 'Compare the live state with the site file'],
    [
      'flannel-bigip diff 10.244.100.0/24 \\\n  --public-ip 10.1.10.245 --vtep-mac 00:0c:29:2e:db:2e',
      'Show what add would change',
    ],
    ['flannel-bigip diff --save plan.json', 'Save the plan for review, and for apply --plan'],
    [
      'tmsh -q list net route | flannel-bigip diff --tmsh',
      'Print tmsh commands for a BIG-IP that has no management URL',
    ],
    [
      'flannel-bigip diff -f site.yaml --only etcd --endpoints file:dump.json',
      'Compare the site file with an etcd dump',
    ],
  ],
  async run(flags, { runtime }) {
    if (hasAddArguments(flags)) {
      rejectSiteOptions(flags);
      const { runLeaseDiff } = await import('./lease.ts');
      return runLeaseDiff(flags, runtime);
    }
    await validateSaveFlag(flags, runtime);

    const needsSiteFile = flags.tmsh || flags.save !== undefined;
    const nodesOnly = needsSiteFile ? null : await prepareNodesOnlyJob(flags, runtime);
    if (nodesOnly) {
      const show = (providers: ProviderSet) => showPlan(nodesOnly.job, providers, flags);
      return (await withProviders(nodesOnly.access, runtime, show)).code;
    }

    const alternatives = needsSiteFile
      ? []
      : [...offerNodesOnlyJob('diff', flags), OFFER_LEASE_DIFF];
    const loaded = await loadSite(flags, runtime, alternatives);
    const { site } = loaded;
    const only = parseProviderFilter(flags.only, site.bigips);
    const { prune = false, disableConfigsync = false, adopt = null } = flags;
    const planOptions = { ...DEFAULT_APPLY_OPTIONS, prune, disableConfigsync, adopt };

    if (flags.tmsh) {
      const { runTmshDiff } = await import('./tmsh.ts');
      return runTmshDiff(flags, loaded, only, planOptions, runtime);
    }

    requireConnectableTarget(site, only);
    const access = await openSiteProviders(flags, loaded, only, runtime, {
      comparesStores: true,
      looksForBgp: true,
    });
    const request = { site, only, planOptions, flags };
    return diffSite(request, addClusterChecks(access, site), runtime);
  },
});

const hasAddArguments = (flags: LeaseFlags) => formatAddArguments(flags).length > 0;

function rejectSiteOptions(flags: Readonly<Record<string, unknown>>): void {
  const option = Object.keys(SITE_OPTIONS).find((name) => Parser.camelCase(name) in flags);
  if (option === undefined) return;
  throw usageError(
    `--${option} cannot be used with the arguments of add.`,
    `Omit --${option}, or describe the BIG-IP in a site file instead.`,
  );
}

/**
 * Validates `--save` before the command connects to any system.
 *
 * @throws CliError if it conflicts with another flag, or would overwrite a file that is not a
 *   plan
 */
async function validateSaveFlag(
  { save, tmsh }: ParsedFlags<typeof OPTIONS>,
  runtime: Runtime,
): Promise<void> {
  if (save === undefined) return;
  if (save === '-') {
    throw usageError(
      '--save cannot write to standard output.',
      'Pass a file name, such as --save plan.json.',
    );
  }
  if (tmsh) {
    throw usageError(
      '--save cannot be used with --tmsh.',
      'To save the tmsh commands, redirect the output with `> FILE`.',
    );
  }

  const { requireOverwritablePlanFile } = await import('../../engine/saved-plans/plan-file.ts');
  requireOverwritablePlanFile(save, runtime);
}
