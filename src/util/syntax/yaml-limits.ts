import { CST, Lexer, Parser } from 'yaml';
import { MAX_NESTING_DEPTH, MAX_PARSED_VALUES, type SyntaxProblem } from './ast.ts';

export const TOO_DEEP_MESSAGE = `The document is nested more than ${MAX_NESTING_DEPTH} levels deep.`;

export class YamlProblemError extends Error {
  readonly problem: SyntaxProblem;

  constructor(problem: SyntaxProblem) {
    super(problem.message);
    this.problem = problem;
  }
}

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

/**
 * Parses YAML into tokens, and enforces the nesting limit. This pass is not recursive. The next pass, which composes the
 * documents, is recursive and would overflow the stack on deeply nested input.
 *
 * @throws YamlProblemError if the text is nested too deeply
 */
export function parseTokensWithDepthLimit(text: string): CST.Token[] {
  const parser = new Parser();
  const tokens: CST.Token[] = [];
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token);
    // Besides the nested collections, the parser's stack may hold the document and a scalar.
    if (parser.stack.length > MAX_NESTING_DEPTH + 2) {
      const span = { start: parser.offset, end: parser.offset + 1 };
      throw new YamlProblemError({ span, message: TOO_DEEP_MESSAGE, isLimit: true });
    }
  }
  for (const token of parser.end()) tokens.push(token);
  return tokens;
}
