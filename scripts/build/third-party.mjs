// Collects the licences of all third-party code that is shipped. Each of these licences requires its
// text to be distributed with the code.
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import packageJson from '../../package.json' with { type: 'json' };
import { root } from '../lib/root.mjs';

const LICENCE_FILE_NAME = /^(?:(?:un)?licen[cs]e|copying|notice)\b(?!.*\.js$)/i;

/** Reads a text without surrounding blank lines. Indentation is kept, so that centred titles stay centred. */
const readText = (file) => readFileSync(file, 'utf8').replace(/\r|^\s*\n|\s+$/g, '');
const readLegalText = (name) => readText(path.join(root, 'legal', `${name}.txt`));

/** Returns the folders of all packages that contribute code to the bundle. */
function listBundledPackageFolders({ outputs }) {
  const inputs = Object.values(outputs).flatMap((output) => Object.keys(output.inputs));
  const folders = inputs.map((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0]);
  return [...new Set(folders.filter(Boolean))].toSorted();
}

/** @throws if the package has no licence file */
function readPackageLicence(folder) {
  const absoluteFolder = path.join(root, folder);
  const { name, version, license } = JSON.parse(
    readFileSync(path.join(absoluteFolder, 'package.json'), 'utf8'),
  );
  const texts = readdirSync(absoluteFolder)
    .filter((file) => LICENCE_FILE_NAME.test(file))
    .toSorted()
    .map((file) => readText(path.join(absoluteFolder, file)));
  if (texts.length === 0) throw new Error(`${folder} has no text of its licence`);
  return { title: `${name} ${version} (${license})`, text: texts.join('\n\n') };
}

/** Returns one section for each distinct licence text, headed by the packages that use it. */
function renderPackageSections(metafile) {
  const titlesByText = new Map();
  for (const { title, text } of listBundledPackageFolders(metafile).map(readPackageLicence)) {
    titlesByText.set(text, [...(titlesByText.get(text) ?? []), title]);
  }
  return [...titlesByText].map(([text, titles]) => `${titles.join('\n')}\n\n${text}`);
}

function readBunNotice() {
  const notice = readLegalText('bun');
  if (!notice.startsWith(`Bun ${packageJson.devDependencies.bun} `)) {
    throw new Error('legal/bun.txt is about another version of Bun; look what that one carries');
  }
  return notice;
}

/** Renders THIRD-PARTY-LICENSES.txt for the bundle that an esbuild metafile describes. */
export function renderThirdPartyLicences(metafile) {
  const sections = [
    ...renderPackageSections(metafile),
    readLegalText('embedded'),
    readBunNotice(),
    ...['MIT', 'LGPL-2', 'LGPL-2.1'].map(readLegalText),
  ];
  const separator = `\n\n${'='.repeat(80)}\n\n`;
  return `${packageJson.name} ${packageJson.version} carries what others wrote, each part under the licence below it.${separator}${sections.join(separator)}\n`;
}
