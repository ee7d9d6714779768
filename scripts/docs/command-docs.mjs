// Generates docs/reference/commands.md from the command definitions, followed by the sections in command-notes.md. With `--check` it
// writes nothing, and fails if the file is outdated.
import { readFileSync, writeFileSync } from 'node:fs';
import { formatOptionSignature, loadCommandTable } from './command-table.mjs';

const outputFile = new URL('../../docs/reference/commands.md', import.meta.url);
// The links in this file are relative to the generated page.
const notes = readFileSync(new URL('command-notes.md', import.meta.url), 'utf8');
const { commands, globalOptions, commonOptions, optionGroups } = await loadCommandTable();

const toAnchor = (title) => title.toLowerCase().replaceAll(' ', '-');
const escapeCell = (text) => text.replaceAll('|', '\\|').replaceAll('<', '&lt;');
const formatCode = (text) => `\`${text}\``;
const formatFlags = (options) => options.map(({ flag }) => formatCode(`--${flag}`)).join(', ');
const renderCommandLink = ({ name }) => `[${formatCode(name)}](#${toAnchor(name)})`;

function renderOptionRow(option) {
  const signature = formatOptionSignature(option).replaceAll('|', '\\|');
  return `| \`${signature}\` | ${escapeCell(option.describe)} |`;
}

/** A single option does not need a table. */
function renderOptions(options) {
  if (options.length > 1) {
    return ['| Option | Description |', '|---|---|', ...options.map(renderOptionRow), ''];
  }
  return options.flatMap((option) => [
    `${formatCode(formatOptionSignature(option))}: ${escapeCell(option.describe)}.`,
    '',
  ]);
}

/** Compares values and descriptions too, because one flag can have different choices or meanings in different commands. */
const includesOption = (options, { flag, valueName, describe }) =>
  options.some(
    (option) =>
      option.flag === flag && option.valueName === valueName && option.describe === describe,
  );

const sharedOptions = [...commonOptions, ...optionGroups.flatMap(([, options]) => options)];

const listSpecificOptions = ({ options }) =>
  options.filter((option) => !includesOption(sharedOptions, option));

/** Returns the first command that describes an option in the same words. Only that command has it in its table. */
function findDescribingCommand(option) {
  return commands.find((command) => includesOption(command.options, option));
}

/** Renders the options that are new in a command, and links to the commands that describe the others. */
function renderCommandOptions(command) {
  const listDescribedBy = (owner) =>
    listSpecificOptions(command).filter((option) => findDescribingCommand(option) === owner);
  const references = commands
    .filter((other) => other !== command && listDescribedBy(other).length > 0)
    .map((other) => `${formatFlags(listDescribedBy(other))} as in ${renderCommandLink(other)}`);
  const referenceLines = references.length > 0 ? [`Accepts ${references.join('; ')}.`, ''] : [];
  return [...renderOptions(listDescribedBy(command)), ...referenceLines];
}

/** Renders the examples of `--help`, each below its explanation. */
function renderExamples({ examples }) {
  const entries = examples.map(([commandLine, explanation]) => `# ${explanation}\n${commandLine}`);
  return entries.length > 0 ? ['```sh', entries.join('\n\n'), '```', ''] : [];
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
    ...renderExamples(command),
  ];
}

const renderSharedSection = ([title, options]) => [`## ${title}`, '', ...renderOptions(options)];

const markdown = [
  '<!-- Generated from src/commands, and from command-notes.md in scripts/docs, by `npm run docs`. Do not edit. -->',
  '',
  '# Commands',
  '',
  commands.map(renderCommandLink).join(', '),
  '',
  'Options that many commands share are listed once, after the commands: the [common options](#common-options), and those for',
  'connecting to [Kubernetes](#kubernetes-options), [BIG-IPs](#big-ip-options) and [etcd](#etcd-options).',
  '`flannel-bigip COMMAND --help --show-hidden` shows which of them a command accepts.',
  '',
  'The last sections explain the [values of options](#values), [switches](#switches), the [keys of `--bigip`](#the-bigip-option), the',
  '[targets of `--only`](#targets), and [the prompts of `init`](#the-prompts-of-init).',
  '',
  ...commands.flatMap(renderCommandSection),
  ...renderSharedSection(['Common options', commonOptions]),
  ...renderSharedSection(['Global options', globalOptions]),
  ...optionGroups.flatMap(renderSharedSection),
  notes,
].join('\n');

if (!process.argv.includes('--check')) {
  writeFileSync(outputFile, markdown);
} else if (readFileSync(outputFile, 'utf8') !== markdown) {
  console.error('docs/reference/commands.md is out of date. Run `npm run docs` to regenerate it.');
  process.exit(1);
}
