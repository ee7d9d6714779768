// A script often holds JSON that is not yet the config, such as a template for `sed`. This file finds such text. It follows the text
// through variables, files and functions only by their names.

import type { Command, SyntaxNode } from 'unbash';
import { groupBy } from '../../../util/group-by.ts';
import type { Span } from '../../../util/syntax/ast.ts';
import { listEnclosingFunctions, type ParsedScript } from './parse-script.ts';

/** A command or pipeline with everything inside it. */
interface Step {
  readonly root: SyntaxNode;
  readonly nodes: readonly SyntaxNode[];
  readonly commands: readonly Command[];
  /** The source text, including its here-documents. */
  readonly text: string;
  /** The names of the functions that enclose it. */
  readonly functions: readonly string[];
  /** The names of the variables and files that it writes to. */
  readonly outputs: readonly string[];
}

const STEP_TYPES: readonly string[] = ['Command', 'Pipeline', 'Redirected'];
const TEXT_TYPES: readonly string[] = [
  'SingleQuoted',
  'DoubleQuoted',
  'AnsiCQuoted',
  'HereDocBody',
];

/** Matches a program that edits text, or a variable with its name. */
const EDITOR =
  /(?<![\w.-])(?:g?sed|envsubst|[jy]q|[gm]?awk|perl|python3?|tr|m4|gomplate)(?![\w.=-])/i;

/** Matches a program that runs its arguments or its input as commands. */
const RUNNER = /(?:^|\/)(?:sudo|xargs|find|ssh|sh|bash|eval)$/;

/** The number of variables, files or functions through which a text is followed. */
const MAX_HOPS = 5;

/** Creates a test for whether the script may alter a text before it uses it. The test takes the position of that text in the file. */
export function createAlterationTest(script: ParsedScript): (span: Span) => boolean {
  const { source } = script;
  const steps = listSteps(script);
  const alteringSteps = findAlteringSteps(steps);
  const texts = steps.flatMap((step) =>
    step.nodes
      .filter(({ type }) => TEXT_TYPES.includes(type))
      .map((node) => ({ node, text: source.text.slice(node.pos, node.end) }))
      .filter(({ text }) => text.includes('{'))
      .map(({ node, text }) => ({
        span: source.span({ start: node.pos, end: node.end }),
        isAltered: alteringSteps.has(step) || hasHiddenExpansion(node, text),
      })),
  );
  return ({ start, end }) => {
    const enclosing = texts.findLast(({ span }) => span.start <= start && start < span.end);
    // A text that continues after its closing quote is assembled from several pieces.
    return enclosing !== undefined && (enclosing.isAltered || end > enclosing.span.end);
  };
}

/** Backticks insert the output of a command, and `echo` and `printf` may interpret an escape sequence. */
function hasHiddenExpansion(node: SyntaxNode, text: string): boolean {
  const parts =
    node.type === 'HereDocBody' || node.type === 'DoubleQuoted' ? (node.parts ?? []) : [];
  return (
    parts.some((part) => part.type === 'CommandExpansion' && part.text.startsWith('`')) ||
    (node.type !== 'HereDocBody' && /\\[nt]/.test(text))
  );
}

function listSteps(script: ParsedScript): Step[] {
  const findRoot = (node: SyntaxNode) =>
    [node, ...script.listAncestors(node)].findLast(({ type }) => STEP_TYPES.includes(type));
  const getText = ({ pos, end }: SyntaxNode) => script.source.text.slice(pos, end);
  return [...groupBy(script.nodes, findRoot)].flatMap(([root, nodes]) => {
    if (root === undefined) return [];
    return {
      root,
      nodes: nodes.filter((node) => !expandsOutputFileName(node, script)),
      commands: nodes.filter((node) => node.type === 'Command'),
      text: [root, ...nodes.filter(({ type }) => type === 'HereDocBody')].map(getText).join('\n'),
      functions: listEnclosingFunctions(root, script),
      outputs: nodes.flatMap(listOutputs),
    };
  });
}

/** An expansion in a file name, as in `> "${FOLDER%/}/net-conf.json"`, does not alter what is written to that file. */
function expandsOutputFileName(node: SyntaxNode, { listAncestors }: ParsedScript): boolean {
  if (node.type !== 'ParameterExpansion') return false;
  const parent = listAncestors(node).find(({ type }) => type === 'Redirect' || type === 'Command');
  return parent?.type === 'Redirect' && parent.operator.includes('>');
}

function listOutputs(node: SyntaxNode): string[] {
  const getLastName = ({ text }: { readonly text: string }) =>
    text.startsWith('-') ? [] : listNames(text).slice(-1);
  if (node.type === 'Assignment') return [node.name];
  if (node.type === 'Redirect')
    return node.operator.includes('>') && node.target ? getLastName(node.target) : [];
  if (node.type !== 'Command') return [];
  const words = node.name?.text === 'sudo' ? node.args : [node.name, ...node.args];
  return /^(?:tee|cp|mv|read)$/.test(words[0]?.text ?? '') ? node.args.flatMap(getLastName) : [];
}

/** Lists the words that may name a variable, a function or, without its folder, a file. */
function listNames(text: string): string[] {
  return text.replaceAll('/dev/null', '').match(/[A-Za-z_][\w.-]*/g) ?? [];
}

/** Finds the steps that edit text, and those whose output reaches such a step. */
function findAlteringSteps(steps: readonly Step[]): Set<Step> {
  const editors = steps.filter((step) => runsEditor(step) || step.nodes.some(altersText));
  const editingFunctions = new Set(editors.flatMap(({ functions }) => functions));
  const callsEditor = ({ commands }: Step) =>
    commands.some(({ name }) => editingFunctions.has(name?.text ?? ''));

  const alteringSteps = new Set([...editors, ...steps.filter(callsEditor)]);
  for (let hop = 0; hop < MAX_HOPS; hop++) {
    const inputs = new Set([...alteringSteps].flatMap(({ text }) => listNames(text)));
    for (const step of steps) {
      const isPrinted =
        step.root.type === 'Command' &&
        step.outputs.length === 0 &&
        /^(?:cat|echo)$/.test(step.root.name?.text ?? '');
      const receivers = isPrinted ? step.functions : step.outputs;
      if (receivers.some((name) => inputs.has(name))) alteringSteps.add(step);
    }
  }
  return alteringSteps;
}

function runsEditor({ root, commands, text, functions, outputs }: Step): boolean {
  // A result that is only printed changes nothing, as when `jq .` checks a file.
  const lastCommand = root.type === 'Pipeline' ? root.commands.at(-1) : root;
  const isOnlyPrinted = (command: Command) =>
    command === lastCommand &&
    /^(?:jq|sed)$/.test(command.name?.text ?? '') &&
    outputs.length + functions.length === 0 &&
    !/\s(?:-\w*i|--in-place)/.test(text);
  return commands.some((command) => {
    const name = command.name?.text ?? '';
    return (
      EDITOR.test(RUNNER.test(name) && command.args[0]?.text !== 'kubectl' ? text : name) &&
      !isOnlyPrinted(command)
    );
  });
}

/** Returns whether a node appends to a variable, edits its value as `${NAME/a/b}` does, or pipes text through an unknown program. */
function altersText(node: SyntaxNode): boolean {
  if (node.type === 'Assignment') return node.append === true;
  if (node.type === 'ParameterExpansion')
    return node.operation !== undefined && node.operation.type !== 'Default';
  const filters = node.type === 'Pipeline' ? node.commands.slice(1, -1) : [];
  return filters.some(
    (filter) => filter.type !== 'Command' || !/^(?:cat|tee)$/.test(filter.name?.text ?? ''),
  );
}
