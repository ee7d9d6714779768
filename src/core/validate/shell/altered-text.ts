// A script often holds JSON that is not yet the config: a format for `printf`, or a template for `sed`. This file finds such text. It
// follows the text through variables, files and functions only by their names, and so errs on the side of "altered".

import type { SyntaxNode } from 'unbash';
import { groupBy } from '../../../util/group-by.ts';
import type { Span } from '../../../util/syntax/ast.ts';
import { listEnclosingFunctions, type ParsedScript } from './parse-script.ts';

/** A command or pipeline with everything inside it. */
interface Step {
  /** The source text, including its here-documents. */
  readonly text: string;
  /** The names of the variables, files and functions that may receive its text. */
  readonly outputs: readonly string[];
  readonly nodes: readonly SyntaxNode[];
}

const STEP_TYPES: readonly string[] = ['Command', 'Pipeline', 'Redirected'];
const TEXT_TYPES: readonly string[] = [
  'SingleQuoted',
  'DoubleQuoted',
  'AnsiCQuoted',
  'HereDocBody',
];

/** Matches a program that edits text, `printf` with a format other than `%s`, or an expansion such as `${NAME/a/b}`. */
const TEXT_EDIT =
  /(?<![\w.-])(?:g?sed|envsubst|[jy]q|[gm]?awk|perl|python3?|tr|m4|gomplate)\s|\benvsubst\b|\bprintf +(?:-v +\w+ +)?(?!-v|['"]?%s(?:\\n)?['"]? )\S|\$\{\w+[/%#^,]/;

/** The number of variables, files or functions through which a text is followed. */
const MAX_HOPS = 5;

/** Creates a test for whether the script may alter a text before it uses it. The test takes the position of that text in the file. */
export function createAlterationTest(script: ParsedScript): (span: Span) => boolean {
  const steps = listSteps(script);
  const alteringSteps = findAlteringSteps(steps);
  const texts = steps.flatMap((step) =>
    step.nodes
      .filter(({ type }) => TEXT_TYPES.includes(type))
      .map((node) => ({ node, text: script.source.text.slice(node.pos, node.end) }))
      .filter(({ text }) => text.includes('{'))
      .map(({ node, text }) => ({
        span: script.source.span({ start: node.pos, end: node.end }),
        // `echo` and `printf` may interpret an escape sequence, and backticks insert the output of a command.
        isAltered:
          alteringSteps.has(step) ||
          /`/.test(text) ||
          (node.type !== 'HereDocBody' && /\\[nt]/.test(text)),
      })),
  );
  return ({ start, end }) => {
    const enclosing = texts.findLast(({ span }) => span.start <= start && start < span.end);
    // A text that continues after its closing quote is assembled from several pieces.
    return enclosing !== undefined && (enclosing.isAltered || end > enclosing.span.end);
  };
}

function listSteps(script: ParsedScript): Step[] {
  const findStep = (node: SyntaxNode) =>
    [node, ...script.listAncestors(node)].findLast(({ type }) => STEP_TYPES.includes(type));
  const getText = ({ pos, end }: SyntaxNode) => script.source.text.slice(pos, end);
  return [...groupBy(script.nodes, findStep)].flatMap(([step, nodes]) => {
    if (step === undefined) return [];
    const text = [step, ...nodes.filter(({ type }) => type === 'HereDocBody')]
      .map(getText)
      .join('\n');
    return {
      text,
      nodes,
      outputs: [...nodes.flatMap(listOutputs), ...listEnclosingFunctions(step, script)],
    };
  });
}

function listOutputs(node: SyntaxNode): string[] {
  const getLastName = ({ text }: { readonly text: string }) => listNames(text).slice(-1);
  if (node.type === 'Assignment') return [node.name];
  if (node.type === 'Redirect')
    return node.operator.includes('>') && node.target ? getLastName(node.target) : [];
  const storesText =
    node.type === 'Command' && /^(?:sudo|tee|cp|mv|read|printf)$/.test(node.name?.text ?? '');
  return storesText ? node.args.flatMap(getLastName) : [];
}

/** Lists the words that may name a variable, a function or, without its folder, a file. */
function listNames(text: string): string[] {
  return text.replaceAll('/dev/null', '').match(/[A-Za-z_][\w.-]*/g) ?? [];
}

/** Finds the steps that edit text, and those whose output reaches such a step. */
function findAlteringSteps(steps: readonly Step[]): Set<Step> {
  const editors = steps.filter(({ text, nodes }) => TEXT_EDIT.test(text) || nodes.some(altersText));
  const editingFunctions = new Set(editors.flatMap(({ outputs }) => outputs));
  const callsEditor = ({ nodes }: Step) =>
    nodes.some((node) => node.type === 'Command' && editingFunctions.has(node.name?.text ?? ''));

  const alteringSteps = new Set([...editors, ...steps.filter(callsEditor)]);
  for (let hop = 0; hop < MAX_HOPS; hop++) {
    const inputs = new Set([...alteringSteps].flatMap(({ text }) => listNames(text)));
    for (const step of steps) {
      if (step.outputs.some((name) => inputs.has(name))) alteringSteps.add(step);
    }
  }
  return alteringSteps;
}

/** Returns whether a node appends to a variable, or pipes text through a program that does not only copy it. */
function altersText(node: SyntaxNode): boolean {
  if (node.type === 'Assignment') return node.append === true;
  const filters = node.type === 'Pipeline' ? node.commands.slice(1, -1) : [];
  return filters.some(
    (filter) => filter.type !== 'Command' || !/^(?:cat|tee)$/.test(filter.name?.text ?? ''),
  );
}
