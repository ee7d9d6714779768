// Rejects every global in pure code that is not listed here, such as `fetch` and `process`. Biome accepts only a list of denied
// globals, so this script derives that list from the globals of Node.js.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';

const ALLOWED_GLOBALS = `
  AbortSignal Array BigInt Boolean Buffer Date Error Infinity JSON Map Math NaN Number Object Promise RangeError RegExp Set String
  Symbol TextDecoder TextEncoder TypeError URL Uint8Array WeakMap WeakSet decodeURIComponent encodeURIComponent structuredClone
  undefined`
  .trim()
  .split(/\s+/);

/** The only use of `process`, which tells the standalone executable from Node.js. Its value never changes. */
const ALLOWED_EXPRESSION = 'process.versions';

const PURE_FOLDERS = [
  'src/core',
  'src/util',
  ...readdirSync('src/commands').map((command) => `src/commands/${command}/pure`),
].filter((folder) => existsSync(folder));

/** Returns Biome's report about the denied globals in pure code, in the format of GitHub's annotations. */
function lintPureCode() {
  const deniedNames = [...Object.getOwnPropertyNames(globalThis), 'require'].filter(
    (name) => !ALLOWED_GLOBALS.includes(name),
  );
  const deniedGlobals = Object.fromEntries(deniedNames.map((name) => [name, 'It is not listed.']));
  const noRestrictedGlobals = { level: 'error', options: { deniedGlobals } };
  const config = { linter: { rules: { preset: 'none', style: { noRestrictedGlobals } } } };

  const configFolder = mkdtempSync(path.join(tmpdir(), 'pure-globals-'));
  writeFileSync(path.join(configFolder, 'biome.json'), JSON.stringify(config));
  const biome = createRequire(import.meta.url).resolve('@biomejs/biome/bin/biome');
  const flags = [`--config-path=${configFolder}`, '--reporter=github', '--max-diagnostics=none'];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [biome, 'lint', ...flags, ...PURE_FOLDERS],
    { encoding: 'utf8' },
  );
  rmSync(configFolder, { recursive: true });

  if (status !== 0 && !stdout.includes('noRestrictedGlobals'))
    throw new Error(`Biome failed.\n${stderr}`);
  return stdout;
}

const usages = lintPureCode().matchAll(/noRestrictedGlobals,file=(.+?),line=(\d+),.*?col=(\d+)/g);
for (const [, file, line, column] of usages) {
  const code = readFileSync(file, 'utf8')
    .split('\n')
    [line - 1].slice(column - 1);
  if (code.startsWith(ALLOWED_EXPRESSION)) continue;

  const [name] = code.split(/\W/);
  console.error(
    `${path.relative('.', file)}:${line}: Pure code must not use ${name}. Pass the value as an argument. If ${name} does no I/O, list it in scripts/lint/pure-globals.mjs.`,
  );
  process.exitCode = 1;
}
