// Rejects literal flannel-bigip commands in src, and advice in src/core/plan that tells the user in prose to delete something. A manual
// change of a BIG-IP belongs in the finding's `byHand`, so that the planner simulates it before recommending it.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as ts from 'typescript/ast';
import { root } from '../lib/root.mjs';
import { findLiteralCommands } from './literal-commands.mjs';
import { parseTypeScript } from './parse-typescript.mjs';

const PLAN_FOLDER = path.join(root, 'src/core/plan');

/** Functions whose fourth argument is a fix. */
const FINDING_BUILDERS = new Set(['liveError', 'liveWarning']);
const COMMAND_BUILDERS = new Set(['citeCommand']);

/** Maps the beginning of an allowed text to the reason why it cannot be simulated. */
const EXEMPTIONS = {
  'First remove ... from the site file': 'edits a file',
  'Remove ... from the site file': 'edits a file',
  'Before you roll back, stop `watch`': 'edits a file',
  'If the tunnel has no self IP in that subnet yet, you can instead remove ... from the site file':
    'edits a file',
  'Remove selfIP from the site file': 'edits a file',
  '...If nothing uses ..., delete the existing self IP':
    'on another VLAN, whose traffic the model does not see',
  'If the other cluster no longer exists':
    'the objects of another cluster, which the model cannot judge',
  '...Delete the self IP only if no cluster uses it': 'a self IP of another cluster, or of none',
  'Delete the self IP first, because it will not be recreated':
    'only with --replace, which interrupts everything',
  'First give the virtual servers a SNAT pool': 'only with --replace, which interrupts everything',
  'A route without a gateway cannot be adopted': 'the model cannot trace a pool or blackhole route',
  'If there is no such site, delete the route': 'a route to pods of another cluster, or to none',
  '... Another cluster may own the route': 'a route to pods of another cluster, or to none',
  'Remove the Services that CIS exposes': 'the whole site is being removed',
  'Remove these pool members first': 'the whole site is being removed',
  'Delete that self IP first': 'the tunnel that carries it is being deleted',
  'First delete the AdminPolicyBasedExternalRoute': 'an object in Kubernetes',
  'If Node ... is no longer needed': 'an object in Kubernetes',
  'Is the Node ... left over from this BIG-IP': 'an object in Kubernetes',
  'Check the tunnel on ... with `tmsh list net self`': 'an object in Kubernetes',
  'Run ... to see the differences': 'the whole site is being removed',
  'When the routes on ... are correct': 'needs a ConfigSync, which flannel-bigip never starts',
  'If ... is wrong, delete it': 'a lease in etcd',
  'Delete the reservation if it is unused': 'a lease in etcd',
  'If no flanneld uses the ... store yet': 'a network config in etcd',
  'Unless the nodes are about to move': 'a network config in etcd',
  'First delete the keys that are already there': 'keys in etcd',
  'Delete the unused lease': 'a lease in etcd',
  'If this host is not a clone, delete lease': 'a lease in etcd',
  'Only one of them can work': 'a lease in etcd',
};

/** Matches commands that only read, and changes that flannel-bigip plans itself. */
const SAFE_PHRASES =
  /--tmsh|tmsh (?:-q )?(?:list|show)|its output into tmsh|run \.\.\. to (?:delete|remove)/gi;
const DESTRUCTIVE_WORD = /\b(?:tmsh|delete|remove)\b/i;

const isCallOf = (node, names) => ts.isCallExpression(node) && names.has(node.expression.getText());

/** Lists the string literals in an expression, with `...` in place of interpolated values. */
function listTexts(node) {
  // The arguments of a recommended command are data, not prose.
  if (isCallOf(node, COMMAND_BUILDERS)) return [];
  if (ts.isStringLiteralLikeNode(node)) return [node.text];
  if (ts.isTemplateExpression(node)) {
    const spans = node.templateSpans.map(({ literal }) => `...${literal.text}`);
    const nestedTexts = node.templateSpans.flatMap(({ expression }) => listTexts(expression));
    return [node.head.text + spans.join(''), ...nestedTexts];
  }

  const texts = [];
  node.forEachChild((child) => void texts.push(...listTexts(child)));
  return texts;
}

/** Lists the advice in a file: variables and properties named `fix`, and the fixes passed to finding builders. */
function listAdvice(file) {
  const source = parseTypeScript(readFileSync(file, 'utf8'));
  const advice = [];
  const visit = (node) => {
    const isNamedValue = ts.isVariableDeclaration(node) || ts.isPropertyAssignment(node);
    if (isNamedValue && node.name.getText() === 'fix' && node.initializer) {
      advice.push(...listTexts(node.initializer));
    }
    if (isCallOf(node, FINDING_BUILDERS) && node.arguments[3]) {
      advice.push(...listTexts(node.arguments[3]));
    }
    node.forEachChild(visit);
  };
  visit(source);
  return advice;
}

function listSourceFiles(folder) {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => path.join(folder, name));
}

const destructiveAdvice = listSourceFiles(PLAN_FOLDER).flatMap((file) =>
  listAdvice(file)
    .filter((text) => DESTRUCTIVE_WORD.test(text.replace(SAFE_PHRASES, '')))
    .map((text) => ({ file: path.relative(root, file), text })),
);

const exemptPrefixes = Object.keys(EXEMPTIONS);
const violations = destructiveAdvice.filter(
  ({ text }) => !exemptPrefixes.some((prefix) => text.startsWith(prefix)),
);
const unusedExemptions = exemptPrefixes.filter(
  (prefix) => !destructiveAdvice.some(({ text }) => text.startsWith(prefix)),
);

for (const { file, text } of violations) console.error(`${file}: ${text}`);
for (const prefix of unusedExemptions) console.error(`Unused exemption: ${prefix}`);
if (violations.length + unusedExemptions.length > 0) {
  console.error(
    'Move these steps into `byHand`, or update the exemptions in scripts/lint/advice-check.mjs.',
  );
  process.exitCode = 1;
}

const literalCommands = listSourceFiles(path.join(root, 'src'))
  .filter((file) => !file.startsWith(path.join(root, 'src/generated')))
  .flatMap((file) =>
    findLiteralCommands(readFileSync(file, 'utf8')).map(
      (text) => `${path.relative(root, file)}: ${text}`,
    ),
  );
if (literalCommands.length > 0) {
  console.error(literalCommands.join('\n'));
  console.error("Write these commands with `citeCommand`, so that they get the user's flags.");
  process.exitCode = 1;
}
