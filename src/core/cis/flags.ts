import { readBoolean } from './fields.ts';

export interface CisContainer {
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
}

/** The flags on the command line of a CIS container. A getter returns undefined if a variable hides the value. */
export class CisFlags {
  /** A flag without a value has an empty string. */
  readonly #valuesByName = new Map<string, string[]>();
  /** Whether a variable stands for whole arguments, so that an absent flag may still be set. */
  readonly #hasHiddenFlags: boolean = false;

  constructor(container: CisContainer) {
    const words = listWords(container);
    for (const [index, word] of words.entries()) {
      const [, name, inlineValue] = /^--?([\w-]+)(?:=(.*))?$/s.exec(word) ?? [];
      if (name !== undefined) {
        const nextWord = words[index + 1] ?? '';
        const value = inlineValue ?? (nextWord.startsWith('-') ? '' : nextWord);
        this.#valuesByName.getOrInsert(name, []).push(value);
      } else if (word.startsWith('$') && !isBareFlag(words[index - 1])) {
        this.#hasHiddenFlags = true;
      }
    }
  }

  has(name: string): boolean {
    return this.#valuesByName.has(name);
  }

  /** Lists the values of a flag as they are written, including unresolved variables. */
  listRawValues(name: string): readonly string[] {
    return this.#valuesByName.get(name) ?? [];
  }

  getList(name: string): readonly string[] | undefined {
    const values = this.listRawValues(name);
    return this.#hasHiddenFlags || values.some((value) => value.includes('$')) ? undefined : values;
  }

  /** The last value of a repeated flag applies. */
  getText(name: string, defaultValue = ''): string | undefined {
    const value = this.listRawValues(name).at(-1);
    if (value === undefined) return this.#hasHiddenFlags ? undefined : defaultValue;
    return value.includes('$') ? undefined : value;
  }

  getBoolean(name: string, defaultValue = false): boolean | undefined {
    const text = this.getText(name, String(defaultValue));
    return text === undefined ? undefined : (readBoolean(text) ?? true);
  }
}

function isBareFlag(word = ''): boolean {
  return /^--[\w-]+$/.test(word);
}

/** Splits a command line into unquoted words. Flags can be in `command`, in `args`, or in a shell script in either. */
function listWords({ command = [], args = [], env = [] }: CisContainer): string[] {
  const variables = new Map(env.map(({ name, value }) => [name, value]));
  const items = [...command, ...args].map((item) =>
    item.replace(/\$\((\w+)\)/g, (reference, name) => variables.get(name) ?? reference),
  );

  const words = items.flatMap((item, index) => {
    // An argument of its own can contain spaces, as label selectors do.
    const isFlagOrValue = /^--[\w-]+=/.test(item) || isBareFlag(items[index - 1]);
    if (isFlagOrValue && !/\s(?:--|\\)/.test(item)) return [item];
    const script = item.replace(/^[ \t]*#.*$/gm, '');
    return script.match(/(?:"[^"]*"|'[^']*'|[^\s\\;])+/g) ?? [];
  });
  return words.map((word) => word.replace(/["']/g, '').trim());
}
