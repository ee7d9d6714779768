// Finds flannel-bigip commands that are written out in a string. Such a command misses the user's flags, such as --file.
import { readdirSync } from 'node:fs';
import path from 'node:path';
import * as ts from 'typescript/ast';
import { root } from '../lib/root.mjs';
import { parseTypeScript } from './parse-typescript.mjs';

const COMMAND_NAMES = readdirSync(path.join(root, 'src/commands'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

/** Matches the program's name before a command, or, in backticks, before any interpolated value unless the command asks for help. */
const LITERAL_COMMAND = new RegExp(
  `flannel-bigip (?:${COMMAND_NAMES.join('|')})\\b|\`flannel-bigip \\.\\.\\.(?! --help)`,
);

/** The properties that hold help texts, examples and titles. */
const HELP_PROPERTIES = new Set(['describe', 'examples', 'heading']);

/** Matches the titles and signatures that name the command which produced a document. */
const SIGNATURE = /(?:Checked by|Status of|Written by|<testsuites name=") ?flannel-bigip/g;

/** Returns the text of a string or template, with `...` in place of interpolated values other than the program's name. */
function readText(node) {
  if (ts.isStringLiteralLikeNode(node)) return node.text;
  if (!ts.isTemplateExpression(node)) return '';
  const spans = node.templateSpans.map(
    ({ expression, literal }) =>
      (expression.getText() === 'PROGRAM' ? 'flannel-bigip' : '...') + literal.text,
  );
  return node.head.text + spans.join('');
}

/** Lists the strings in TypeScript source that contain a flannel-bigip command, except for help texts and examples. */
export function findLiteralCommands(sourceText) {
  const texts = [];
  const visit = (node) => {
    if (ts.isPropertyAssignment(node) && HELP_PROPERTIES.has(node.name.getText())) return;
    const text = readText(node);
    if (LITERAL_COMMAND.test(text.replace(SIGNATURE, ''))) texts.push(text);
    node.forEachChild(visit);
  };
  visit(parseTypeScript(sourceText));
  return texts;
}
