// A variable is resolved only if the script assigns it once and unconditionally. Its value is still uncertain if something else may
// change it, such as arithmetic or a function that sources a file. An uncertain value can show that a config is valid, but never an error.

import type { Assignment, Command, SyntaxNode, Word, WordPart } from 'unbash';
import { groupBy } from '../../../util/group-by.ts';
import type { Excerpt } from '../source-map.ts';
import { listEnclosingFunctions, listNodes, type ParsedScript } from './parse-script.ts';

interface Variable {
  readonly value: Excerpt;
  readonly assignment: Assignment;
  readonly isUncertain: boolean;
}

/** These limits stop variables that are defined by each other from exhausting the memory or the stack. */
const MAX_VARIABLES = 500;
const MAX_EXPANDED_LENGTH = 1_000_000;

/** Matches a value that a user or a build step fills in later: nothing, or a name such as `CHANGEME`, `__POD_CIDR__` or `@NET@`. */
const UNFILLED_VALUE = /^(?:[A-Z_@%][A-Z\d_@%]*)?$/;

const ASSIGNING_OPERATOR = /^(?:\+\+|--|(?:[-+*/%&|^]|<<|>>)?=)$/;

/** Matches the name and the first argument of a command that may set the variables that it mentions. `declare` can convert a value, or create an alias. */
const SETTING_COMMAND =
  /^(?:(?:let|mapfile|readarray|read|trap) |(?:declare|local|typeset) -\w*[nilu])/;

const CONDITIONS: readonly string[] = ['AndOr', 'If', 'Case'];

/** The constructs whose commands may run several times, or after the commands below them. */
const DEFERRING_CONSTRUCTS: readonly string[] = [
  'Function',
  'While',
  'For',
  'ArithmeticFor',
  'Select',
];

/** The constructs whose assignments may have no effect outside them, because they may never run, or run in another process. */
const SCOPES = [
  ...DEFERRING_CONSTRUCTS,
  'Subshell',
  'Pipeline',
  'CommandExpansion',
  'ProcessSubstitution',
];

/** The variables of one script, as far as it has been read. */
export class ShellVariables {
  readonly script: ParsedScript;
  readonly #variables = new Map<string, Variable>();
  readonly #assignedNames: ReadonlySet<string>;
  readonly #constantNames: ReadonlySet<string>;
  readonly #possiblyChangedNames: ReadonlySet<string>;
  readonly #mayAnyValueChange: boolean;
  readonly #lastSourcingOffset: number;
  /** The total length of the values that have replaced variables so far. */
  #expandedLength = 0;

  constructor(script: ParsedScript) {
    this.script = script;
    const { nodes, listAncestors } = script;
    const settings = nodes.flatMap((node) =>
      listVariablesSetBy(node).map((name) => ({ name, node })),
    );
    const isConditional = (node: SyntaxNode) =>
      listAncestors(node).some(({ type }) => CONDITIONS.includes(type));
    const settingsByName = groupBy(settings, ({ name }) => name);
    const constants = settings.filter(
      ({ name, node }) => settingsByName.get(name)?.length === 1 && !isConditional(node),
    );
    this.#assignedNames = new Set(settingsByName.keys());
    this.#constantNames = new Set(constants.map(({ name }) => name));
    this.#possiblyChangedNames = new Set(
      nodes.flatMap((node) => listNamesPossiblySetBy(node, script)),
    );

    const sourcingCommands = nodes.filter(runsOtherCode);
    this.#mayAnyValueChange =
      nodes.some(exportsUnknownNames) ||
      sourcingCommands.some((node) => listEnclosingFunctions(node, script).length > 0);
    this.#lastSourcingOffset = sourcingCommands.at(-1)?.pos ?? -1;
  }

  isAssigned(name: string): boolean {
    return this.#assignedNames.has(name);
  }

  /** Returns the value of a part such as `$NAME` or `${NAME}`, or undefined if it is not known. */
  find(part: Pick<WordPart, 'text'>): Excerpt | undefined {
    return this.findVariable(part)?.value;
  }

  /** Like `find`, and counts the value towards `MAX_EXPANDED_LENGTH`. */
  expand(part: WordPart): Excerpt | undefined {
    const value = this.find(part);
    this.#expandedLength += value?.text.length ?? 0;
    return value;
  }

  /** Returns whether a word or here-document has a resolved variable that may have another value by then. */
  hasUncertainValue(node: SyntaxNode): boolean {
    return listNodes(node).some((part) => {
      const isExpansion = part.type === 'SimpleExpansion' || part.type === 'ParameterExpansion';
      const variable = isExpansion ? this.findVariable(part) : undefined;
      return (
        variable !== undefined && (variable.isUncertain || !this.reachesUnchanged(variable, part))
      );
    });
  }

  /** Records what a command does to the variables. `readValue` expands an assigned value. */
  record(command: Command, readValue: (value: Word) => Excerpt): void {
    if (runsOtherCode(command)) this.#variables.clear();

    // An assignment before the name of a command applies only to that command.
    for (const node of command.name ? command.args : command.prefix) {
      if (node.type !== 'Assignment' || node.value.type !== 'Word' || node.append) continue;
      if (!this.#constantNames.has(node.name) || this.#variables.size >= MAX_VARIABLES) continue;
      const value = readValue(node.value);
      const isUncertain =
        this.#mayAnyValueChange ||
        this.#possiblyChangedNames.has(node.name) ||
        this.hasUncertainValue(node.value);
      if (!UNFILLED_VALUE.test(value.text))
        this.#variables.set(node.name, { value, assignment: node, isUncertain });
    }
  }

  private findVariable(part: Pick<WordPart, 'text'>): Variable | undefined {
    if (this.#expandedLength > MAX_EXPANDED_LENGTH) return undefined;
    return this.#variables.get(parseVariableName(part.text) ?? '');
  }

  private reachesUnchanged({ assignment }: Variable, use: SyntaxNode): boolean {
    const { listAncestors } = this.script;
    const scope = listAncestors(assignment).find(({ type }) => SCOPES.includes(type));
    const ancestors = listAncestors(use);
    if (scope !== undefined && !ancestors.includes(scope)) return false;
    const mayRunLater = ancestors.some(({ type }) => DEFERRING_CONSTRUCTS.includes(type));
    return !mayRunLater || this.#lastSourcingOffset < assignment.pos;
  }
}

/** Returns the name in `$NAME` or `${NAME}`. Returns undefined for any other text. */
export function parseVariableName(text: string): string | undefined {
  const [, bareName, bracedName] = /^\$(?:(\w+)|\{(\w+)\})$/.exec(text) ?? [];
  return bareName ?? bracedName;
}

/** Another file, or generated code, may change any variable. */
function runsOtherCode(node: SyntaxNode): boolean {
  return node.type === 'Command' && /^(?:source|\.|eval)$/.test(node.name?.text ?? '');
}

/** Returns whether a command sets variables that the script does not name, as `export $(cat .env)` does. */
function exportsUnknownNames(node: SyntaxNode): boolean {
  if (node.type !== 'Command' || !/^(?:export|declare)$/.test(node.name?.text ?? '')) return false;
  return node.args.some(({ text }) => /^"?[$`]/.test(text));
}

function listVariablesSetBy(node: SyntaxNode): string[] {
  if (node.type === 'Assignment') return [node.name];
  if (node.type === 'For') return [node.name.text];
  const setsArguments =
    node.type === 'Command' && /^(?:read|printf|unset|getopts)$/.test(node.name?.text ?? '');
  return setsArguments ? node.args.map(({ text }) => text) : [];
}

/** Lists the words in a construct that may set a variable without an assignment. */
function listNamesPossiblySetBy(node: SyntaxNode, { source }: ParsedScript): string[] {
  const listWords = () => source.text.slice(node.pos, node.end).match(/\w+/g) ?? [];
  switch (node.type) {
    case 'ArithmeticBinary':
    case 'ArithmeticUnary':
      return ASSIGNING_OPERATOR.test(node.operator) ? listWords() : [];
    case 'Command':
      return SETTING_COMMAND.test(`${node.name?.text} ${node.args[0]?.text}`) ? listWords() : [];
    case 'Select':
      return [node.name.text];
    default:
      return [];
  }
}
