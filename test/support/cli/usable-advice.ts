// The property that all advice must have: each flag is accepted by the command that it is meant for, and without a site file, no cited
// command needs one unless `init` comes first. It is checked on the printed text, so it also covers flags in prose.

import { parseCommandLine } from '../../../src/cli/main.ts';
import { COMMAND_LOADERS } from '../../../src/commands/index.ts';
import { GLOBAL_OPTIONS } from '../../../src/io/command-line/options.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';

/** The flags of flanneld, etcd and CIS that advice names in prose. */
const FLAGS_OF_OTHER_PROGRAMS = [
  '--enable-v2',
  '--etcd-prefix',
  '--flannel-name',
  '--iface',
  '--kube-subnet-mgr',
  '--listen-client-http-urls',
  '--node-ip',
  '--pool-member-type',
  '--snapshot-count',
];

const COMMAND_NAME = `(?:${Object.keys(COMMAND_LOADERS).join('|')})`;

/** Matches a flannel-bigip command in backticks, or from the program's name to the end of the line. */
const CITED_COMMAND = new RegExp(
  `\`flannel-bigip (${COMMAND_NAME}\\b[^\`]*)\`|(?<=^ +|: |\\| )flannel-bigip (${COMMAND_NAME}\\b.*)`,
  'gm',
);

/** Matches a command of any program: in backticks, or on a line of its own. */
const ANY_COMMAND = /`[^`]*`|^ +(?:sudo|kubectl|etcdctl|etcdutl|tmsh|curl|ip|systemctl) .*/gm;

/** Parses a command line without running it. It throws if flannel-bigip would reject a flag or an argument. */
export async function parseArguments(args: readonly string[]) {
  const runtime = { cwd: '/', env: {}, stdout: process.stdout } as unknown as Runtime;
  const parsed = await parseCommandLine(args, runtime);
  return 'printed' in parsed ? null : parsed;
}

type Invocation = NonNullable<Awaited<ReturnType<typeof parseArguments>>>;

function needsSiteFile({ words, flags }: Invocation): boolean {
  const { file, bigip, from, only, to, bigips, files } = flags;
  const isEmpty = (list: unknown) => [list ?? []].flat().length === 0;
  if (file !== undefined) return false;
  if (words === 'doctor ping') return isEmpty(to);
  if (words.startsWith('doctor'))
    return !(bigip || from || /^(host|cis|etcd|nodes|etcd,nodes)$/.test(`${only}`));
  if (words === 'apply' && only === 'nodes') return false;
  if (words === 'list') return !isEmpty(bigips);
  if (words === 'validate') return isEmpty(files);
  return ['diff', 'apply', 'watch', 'init fill'].includes(words);
}

/** Finds the flannel-bigip commands that an output cites, and the flags in its prose. */
export function findAdvice(output: string): { commandLines: string[]; flags: string[] } {
  const prose = output.replace(CITED_COMMAND, '').replace(ANY_COMMAND, '');
  return {
    commandLines: [...output.matchAll(CITED_COMMAND)].map(([, quoted, bare = '']) =>
      (quoted ?? bare).replace(/ +#.*/, ''),
    ),
    flags: prose.match(/(?<![\w-])--[a-z][a-z\d-]*/g) ?? [],
  };
}

/** Describes each piece of advice in a run's output that the user cannot follow. */
export async function listUnusableAdvice(
  args: readonly string[],
  output: string,
  hasSiteFile: boolean,
): Promise<string[]> {
  const run = await parseArguments(args);
  if (output.trim() === '') return [`${run?.words} printed nothing`];
  const { commandLines, flags } = findAdvice(output);
  const problems: string[] = [];

  let hasSiteFileByNow = hasSiteFile || run?.words === 'init';
  for (const line of commandLines) {
    const words = line.match(/(?:'[^']*'|\S)+/g)?.map((word) => word.replaceAll("'", '')) ?? [];
    const cited = await parseArguments(words).catch(
      (error) => void problems.push(`${line}: ${error.message}`),
    );
    if (cited?.words === 'init') hasSiteFileByNow = true;
    if (cited && !hasSiteFileByNow && needsSiteFile(cited))
      problems.push(`${line}: needs a site file`);
  }

  const options = Object.entries({ ...run?.command.options, ...GLOBAL_OPTIONS });
  const knownFlags = [
    ...options.filter(([, { describe }]) => describe).map(([name]) => `--${name}`),
    ...FLAGS_OF_OTHER_PROGRAMS,
  ];
  for (const flag of flags) {
    if (!knownFlags.includes(flag)) problems.push(`${run?.words} has no ${flag}`);
  }
  return problems;
}
