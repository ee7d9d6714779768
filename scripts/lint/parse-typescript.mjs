import { API } from 'typescript/sync';

// This starts the compiler's process, which ends together with Node.js.
const compiler = new API();

/** Returns the syntax tree of TypeScript source. */
export function parseTypeScript(sourceText) {
  // The tree is a copy, so it stays usable after the compiler has released its own.
  using parsed = compiler.createSourceFile('/source.ts', sourceText);
  return parsed.sourceFile;
}
