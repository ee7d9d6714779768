import type { FallbackCompletionFunction } from 'yargs';
import { expandHome } from '../io/files/home-folder.ts';
import { tryReadSiteFile } from '../io/files/read-site-file.ts';
import { findDefaultSiteFile } from '../io/files/site-file.ts';
import type { Runtime } from '../io/output/runtime.ts';
import { escapeUnprintable } from '../io/output/terminal/style.ts';

/** Creates a yargs completion function that also suggests the site's name and its BIG-IP names. */
export function createNameCompleter(
  argv: readonly string[],
  runtime: Runtime,
): FallbackCompletionFunction {
  return (currentWord, _parsed, getDefaultCompletions, done) => {
    getDefaultCompletions((_error, defaults = []) => {
      // If yargs has no values to suggest, it suggests option names. Dropping those names lets the shell fall back to file names.
      const isOption = currentWord.startsWith('-');
      const suggestions = defaults.filter((word) => word.startsWith('-') === isOption);
      done(isOption ? suggestions : [...suggestions, ...suggestNames(argv, runtime)]);
    });
  };
}

/** Matches the commands whose arguments are BIG-IP names. `backup list` is not one of them. */
const TAKES_BIGIP_NAMES = /(?<!backup) (list|remove|init fill) /;

function suggestNames(argv: readonly string[], runtime: Runtime): readonly string[] {
  const previousWord = argv.at(-2);
  const takesBigipNames = TAKES_BIGIP_NAMES.test(argv.join(' '));
  const expectsBigipName =
    previousWord === '--only' || (takesBigipNames && !/^-[^=]*$/.test(previousWord ?? ''));
  if (!expectsBigipName && previousWord !== '--confirm') return [];

  const site = readSelectedSite(argv, runtime);
  if (site === null) return [];

  const names = expectsBigipName ? site.bigips.map(({ name }) => name) : [site.name];
  // A name that contains a line break would be read as two suggestions.
  return names.filter((name) => escapeUnprintable(name) === name);
}

/** Reads the site file that the command line selects. Returns null if that is not possible. */
function readSelectedSite(argv: readonly string[], { cwd, env }: Runtime) {
  const flagIndex = argv.findIndex((word) => word === '-f' || word === '--file');
  const inlineValue = argv.find((word) => word.startsWith('--file='))?.slice('--file='.length);
  // bash splits `--file=NAME` into three words.
  const separateValue = argv[flagIndex + 1] === '=' ? argv[flagIndex + 2] : argv[flagIndex + 1];

  const file = inlineValue ?? (flagIndex < 0 ? findDefaultSiteFile(cwd) : separateValue);
  return file ? tryReadSiteFile(expandHome(file, env), cwd) : null;
}
