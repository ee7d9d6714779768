import { type FlannelRelease, parseFlannelRelease } from '../../core/flannel/flannel-release.ts';
import { parseLenientSubnet } from '../../core/flannel/lenient-cidr.ts';
import { type Advice, advise } from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import type { RuleId } from '../../core/model/finding.ts';
import { parseIgnorableRule } from '../../core/site/ignore.ts';
import { readScript } from '../../core/validate/shell/etcd-writes.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import {
  assignHelpGroup,
  DRY_RUN_OPTION,
  defineOutputOption,
  ETCD_OPTIONS,
  SITE_FILE_OPTION,
} from '../../io/command-line/options.ts';
import { findDefaultSiteFile, suggestServiceSiteFile } from '../../io/files/site-file.ts';
import { writeAdvice } from '../../io/output/terminal/write-wrapped.ts';
import { formatSubnet, hasHostBits, type Subnet } from '../../util/net/address.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { validateFiles } from './jobs/files.ts';
import { reportValidation } from './jobs/report.ts';

export const validateCommand = defineCommand({
  usage: 'validate [files..]',
  describe: COMMAND_DESCRIPTIONS.validate,
  arguments: {
    files: {
      type: 'string',
      array: true,
      describe: 'Files, glob patterns, or - for standard input',
    },
  },
  options: {
    ...SITE_FILE_OPTION,
    recursive: {
      type: 'boolean',
      alias: 'r',
      describe: 'Validate all files in the given directories',
    },
    live: {
      type: 'boolean',
      describe: "Also compare one file's network config with the leases in etcd",
    },
    strict: {
      type: 'boolean',
      describe:
        'Treat warnings as errors, except the few that docs/reference/exit-statuses.md lists',
    },
    fix: {
      type: 'boolean',
      describe: 'Correct key capitalization, host bits and the allocation range',
    },
    'dry-run': {
      ...DRY_RUN_OPTION['dry-run'],
      describe: 'With --fix, show the changes without writing them',
    },
    'bigip-subnet': {
      type: 'string',
      array: true,
      describe: 'CIDR: BIG-IP subnet that network configs must not allocate to nodes (repeatable)',
    },
    flannel: {
      type: 'string',
      describe: 'VERSION: Validate against this flannel release only, e.g. 0.20',
    },
    ignore: {
      type: 'string',
      array: true,
      describe: 'RULE: Id of a rule to ignore in network configs (repeatable)',
    },
    verbose: { type: 'boolean', describe: 'List every file that was validated or skipped' },
    'stdin-filename': {
      type: 'string',
      describe: 'NAME: File name to show in reports for standard input',
    },
    ...defineOutputOption('text', 'json', 'sarif', 'junit', 'github'),
    ...assignHelpGroup(ETCD_OPTIONS, 'etcd, with --live (can also be set in the environment):'),
  },
  listUnusableOptions: ({ live }) => (live ? ['file'] : []),
  examples: [
    ['flannel-bigip validate flannel-bigip.yaml', 'Validate a site file'],
    [
      'flannel-bigip validate net-conf.json --bigip-subnet 10.244.100.0/24',
      "Check that flannel cannot allocate the BIG-IP's subnet to a node",
    ],
    [
      'flannel-bigip validate --live net-conf.json --bigip-subnet 10.244.100.0/24',
      'Also check that every node in etcd keeps its subnet',
    ],
    [
      "flannel-bigip validate 'sites/**/*.yaml' -o sarif > out.sarif",
      'Write a SARIF report for code scanning',
    ],
  ],
  async run(flags, { runtime }) {
    if (flags.dryRun && !flags.fix)
      throw usageError('--dry-run requires --fix.', 'Add --fix, or omit --dry-run.');

    const reserved = (flags.bigipSubnet ?? []).flatMap((text) =>
      text.split(',').map(parseBigipSubnet),
    );
    const ignore = (flags.ignore ?? []).flatMap((text) => text.split(',').map(parseIgnoredRule));
    const release = flags.flannel === undefined ? undefined : parseReleaseFlag(flags.flannel);

    const live = flags.live ? await import('./live.ts') : undefined;
    const comparer = live?.createComparer(flags, runtime);

    const paths = [flags.files ?? [], flags.file ?? []].flat();
    const caveats: Advice[] = [];
    const onUncheckedRange = (caveat: Advice) => caveats.push(caveat);
    try {
      const checked = await validateFiles(
        paths.length > 0 ? paths : [chooseDefaultFile(flags.stdinFilename, runtime.cwd)],
        { ...flags, rules: { reserved, ignore, release, readScript }, comparer, onUncheckedRange },
        runtime,
      );
      return await reportValidation(checked, { reserved, ignore }, flags, runtime);
    } finally {
      // The caveats must follow "all valid", and must not be lost if a later file stops the run.
      for (const caveat of caveats) {
        const warning = advise`warning: --fix changed an allocation range. ${caveat}`;
        writeAdvice(runtime.stderr, warning, runtime);
      }
    }
  },
});

/** Returns the file to validate if the command line names none. */
function chooseDefaultFile(stdinFilename: string | undefined, cwd: string): string {
  const file = stdinFilename === undefined ? findDefaultSiteFile(cwd) : '-';
  if (file !== null) return file;
  throw usageError(
    'No files were specified, and the working directory has no site file.',
    suggestServiceSiteFile() ?? 'Pass the files to validate.',
  );
}

function parseReleaseFlag(text: string): FlannelRelease {
  const release = parseFlannelRelease(text);
  if (release !== null) return release;
  throw usageError(
    `--flannel ${text} is not a valid flannel version.`,
    'Use a version such as 0.12 or v0.20.2.',
  );
}

function parseBigipSubnet(text: string): Subnet {
  const subnet = parseLenientSubnet(text);
  if (subnet === null) {
    throw usageError(
      `--bigip-subnet ${text} is not a valid subnet.`,
      'Use CIDR notation, such as 10.244.100.0/24.',
    );
  }
  if (!hasHostBits(subnet)) return subnet;
  throw usageError(
    `--bigip-subnet ${formatSubnet(subnet)} has host bits set.`,
    'Use the network address of the subnet.',
  );
}

function parseIgnoredRule(text: string): RuleId {
  // Only `--live` reports this rule, so a site file cannot ignore it.
  if (text === 'backend-differs') return text;
  const parsed = parseIgnorableRule(text);
  if ('rule' in parsed) return parsed.rule;
  throw usageError(`Invalid value for --ignore. ${parsed.objection}`, parsed.fix);
}
