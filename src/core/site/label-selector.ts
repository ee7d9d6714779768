/** Tests whether the labels of a Kubernetes object match a selector. */
export type LabelSelector = (labels: Readonly<Record<string, string>>) => boolean;

const KEY = '[A-Za-z0-9](?:[-A-Za-z0-9_./]*[A-Za-z0-9])?';
const VALUE = '(?:[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?)?';

const EXISTENCE_REQUIREMENT = new RegExp(`^(!?)\\s*(${KEY})$`);
const EQUALITY_REQUIREMENT = new RegExp(`^(${KEY})\\s*(==|=|!=)\\s*(${VALUE})$`);
const SET_REQUIREMENT = new RegExp(`^(${KEY})\\s+(in|notin)\\s*\\(\\s*([^()]*?)\\s*\\)$`);
const SINGLE_VALUE = new RegExp(`^${VALUE}$`);

/**
 * Parses a label selector in kubectl's syntax: `key`, `!key`, `key=value`, `key!=value`,
 * `key in (a, b)` or `key notin (a, b)`. Comma-separated requirements must all match.
 *
 * @returns null if the selector is invalid
 */
export function parseLabelSelector(text: string): LabelSelector | null {
  const parts = splitRequirements(text);
  const requirements = parts.map(parseRequirement).filter((requirement) => requirement !== null);
  if (requirements.length < parts.length) return null;
  return (labels) => requirements.every((matches) => matches(labels));
}

/** Commas inside parentheses separate values. All other commas separate requirements. */
function splitRequirements(text: string): string[] {
  return text.split(/,(?![^(]*\))/).map((part) => part.trim());
}

/** Lists the label keys that a selector tests. */
export function listSelectorKeys(text: string): string[] {
  return splitRequirements(text).flatMap((part) => new RegExp(KEY).exec(part)?.[0] ?? []);
}

/** Returns the opposite of each valid requirement of a selector, such as `edge!=yes` for `edge=yes`. */
export function listNegatedRequirements(text: string): string[] {
  return splitRequirements(text).flatMap((part) => {
    const existence = EXISTENCE_REQUIREMENT.exec(part);
    if (existence) {
      const [, negation, key] = existence;
      return `${negation ? '' : '!'}${key}`;
    }

    const [, key, operator, values] =
      EQUALITY_REQUIREMENT.exec(part) ?? SET_REQUIREMENT.exec(part) ?? [];
    if (operator === undefined) return [];
    if (operator.endsWith('=')) return `${key}${operator === '!=' ? '=' : '!='}${values}`;
    return `${key} ${operator === 'in' ? 'notin' : 'in'} (${values})`;
  });
}

function parseRequirement(text: string): LabelSelector | null {
  const existence = EXISTENCE_REQUIREMENT.exec(text);
  if (existence) {
    const [, negation, key = ''] = existence;
    return (labels) => Object.hasOwn(labels, key) === (negation === '');
  }

  const equality = EQUALITY_REQUIREMENT.exec(text);
  if (equality) {
    const [, key = '', operator, value = ''] = equality;
    return buildValueSelector(key, [value], operator !== '!=');
  }

  const [, key = '', operator, list = ''] = SET_REQUIREMENT.exec(text) ?? [];
  const values = list.split(',').map((value) => value.trim());
  if (operator === undefined || !values.every((value) => SINGLE_VALUE.test(value))) return null;
  return buildValueSelector(key, values, operator === 'in');
}

/** As in Kubernetes, the negated operators `!=` and `notin` also match objects without the label. */
function buildValueSelector(
  key: string,
  values: readonly string[],
  shouldHaveValue: boolean,
): LabelSelector {
  return (labels) =>
    (Object.hasOwn(labels, key) && values.includes(labels[key] ?? '')) === shouldHaveValue;
}
