// Generates docs/commands.md from the command definitions. With `--check` it writes nothing, and
// fails if the file is outdated.
import { readFileSync, writeFileSync } from 'node:fs';
import { formatOptionSignature, loadCommandTable } from './command-table.mjs';

const outputFile = new URL('../docs/commands.md', import.meta.url);
const { commands, globalOptions, commonOptions, optionGroups } = await loadCommandTable();

const toAnchor = (title) => title.toLowerCase().replaceAll(' ', '-');
const escapeCell = (text) => text.replaceAll('|', '\\|').replaceAll('<', '&lt;');

function renderOptionTable(options) {
  const rows = options.map((option) => {
    const signature = formatOptionSignature(option).replaceAll('|', '\\|');
    return `| \`${signature}\` | ${escapeCell(option.describe)} |`;
  });
  return ['| Option | Description |', '|---|---|', ...rows];
}

/** Compares descriptions too, because one flag can have different meanings in different commands. */
const includesOption = (options, { flag, describe }) =>
  options.some((option) => option.flag === flag && option.describe === describe);

/** Returns the option groups from which a command accepts at least two options. */
function findSharedGroups(commandOptions) {
  return optionGroups.flatMap(([title, groupOptions]) => {
    const accepted = groupOptions.filter((option) => includesOption(commandOptions, option));
    const commandFlags = commandOptions.map(({ flag }) => flag);
    const omitted = groupOptions.filter(({ flag }) => !commandFlags.includes(flag));
    return accepted.length > 1 ? [{ title, accepted, omitted }] : [];
  });
}

function renderGroupLink({ title, omitted }) {
  const omittedFlags = omitted.map(({ flag }) => `\`--${flag}\``).join(', ');
  const exceptions = omitted.length === 0 ? '' : ` (except ${omittedFlags})`;
  return `[${title}](#${toAnchor(title)})${exceptions}`;
}

const formatSignatures = (options) =>
  options.map((option) => `\`${formatOptionSignature(option)}\``).join(', ');

const renderCommandLink = ({ name }) => `[\`${name}\`](#${toAnchor(name)})`;

/** Lists the options of a command that are neither common options nor part of a group that it links to. */
function listSpecificOptions({ options }) {
  const groupOptions = findSharedGroups(options).flatMap(({ accepted }) => accepted);
  return options.filter((option) => !includesOption([...commonOptions, ...groupOptions], option));
}

/** Returns the first command that describes an option in the same words. Only that command has it in its table. */
function findDescribingCommand(option) {
  return commands.find((command) => includesOption(listSpecificOptions(command), option));
}

/** Renders a table of the options that are new in a command, and links to those that are described elsewhere. */
function renderCommandOptions(command) {
  const specificOptions = listSpecificOptions(command);
  const listDescribedBy = (owner) =>
    specificOptions.filter((option) => findDescribingCommand(option) === owner);
  const newOptions = listDescribedBy(command);
  const acceptedCommonOptions = commonOptions.filter((option) =>
    includesOption(command.options, option),
  );
  const references = [
    ...commands
      .filter((other) => other !== command && listDescribedBy(other).length > 0)
      .map(
        (other) => `${formatSignatures(listDescribedBy(other))} as in ${renderCommandLink(other)}`,
      ),
    ...(acceptedCommonOptions.length > 0
      ? [`[common options](#common-options) ${formatSignatures(acceptedCommonOptions)}`]
      : []),
    ...findSharedGroups(command.options).map(renderGroupLink),
  ];

  if (newOptions.length === 0) {
    return references.length > 0 ? [`Accepts: ${references.join('; ')}.`, ''] : [];
  }
  const referenceLines =
    references.length > 0 ? [`Also accepts: ${references.join('; ')}.`, ''] : [];
  return [...renderOptionTable(newOptions), '', ...referenceLines];
}

function renderCommandSection(command) {
  const { name, usage, describe, arguments: positionals } = command;
  const usageLines = usage === name ? [] : ['```', `flannel-bigip ${usage}`, '```', ''];
  return [
    `## ${name}`,
    '',
    `${describe}.`,
    '',
    ...usageLines,
    ...positionals.flatMap(({ flag, describe }) => [`\`${flag}\`: ${escapeCell(describe)}.`, '']),
    ...renderCommandOptions(command),
  ];
}

const markdown = [
  '<!-- Generated from src/commands by `npm run docs`. Do not edit. -->',
  '',
  '# Commands',
  '',
  'This page lists every command and option. `flannel-bigip COMMAND --help` shows examples and the most common options, and `--help --show-hidden` shows the rest. Connection options can also',
  'be set in [the environment or the site file](reference.md#connection-settings). All commands use the same [exit codes](reference.md#exit-codes).',
  '',
  commands.map(renderCommandLink).join(', '),
  '',
  ...commands.flatMap(renderCommandSection),
  '## Common options',
  '',
  ...renderOptionTable(commonOptions),
  '',
  '## Global options',
  '',
  ...renderOptionTable(globalOptions),
  '',
  ...optionGroups.flatMap(([title, options]) => [
    `## ${title}`,
    '',
    ...renderOptionTable(options),
    '',
  ]),
].join('\n');

if (!process.argv.includes('--check')) {
  writeFileSync(outputFile, markdown);
} else if (readFileSync(outputFile, 'utf8') !== markdown) {
  console.error('docs/commands.md is out of date. Run `npm run docs` to regenerate it.');
  process.exit(1);
}
