import { CST, Lexer } from 'yaml';
import { MAX_PARSED_VALUES } from './ast.ts';

/**
 * The maximum number of YAML tokens of each kind. One `key: value` line has one indicator (the
 * colon), two scalars and about four whitespace tokens.
 */
const MAX_TOKENS = {
  indicator: MAX_PARSED_VALUES,
  scalar: 2 * MAX_PARSED_VALUES,
  layout: 4 * MAX_PARSED_VALUES,
};

/** Returns whether a YAML text is too large to parse safely. It runs only the lexer, which uses constant memory. */
export function hasTooManyYamlTokens(text: string): boolean {
  if (text.length <= MAX_PARSED_VALUES) return false;
  const counts = { indicator: 0, scalar: 0, layout: 0 };
  let isScalarSource = false;
  for (const token of new Lexer().lex(text)) {
    // The lexer yields `CST.SCALAR` immediately before the text of a plain or block scalar.
    if (token === CST.SCALAR) {
      isScalarSource = true;
      continue;
    }
    const kind = isScalarSource ? 'scalar' : classifyToken(token);
    isScalarSource = false;
    if (++counts[kind] > MAX_TOKENS[kind]) return true;
  }
  return false;
}

function classifyToken(token: string): keyof typeof MAX_TOKENS {
  if (/^["']/.test(token)) return 'scalar';
  return /^[\s#]/.test(token) ? 'layout' : 'indicator';
}
