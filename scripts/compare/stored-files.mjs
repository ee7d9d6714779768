// Finds the files that a command created, changed or deleted, and renders them as text.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { unpackTar } from 'modern-tar';

/** Maps the relative path of each file below a folder to its permissions and contents. */
export async function readStoredFiles(folder) {
  const files = new Map();
  for (const name of readdirSync(folder, { recursive: true }).toSorted()) {
    const file = path.join(folder, name);
    const stats = statSync(file);
    if (!stats.isFile()) continue;
    files.set(name, `mode ${(stats.mode & 0o777).toString(8)}\n${await readAsText(file)}`);
  }
  return files;
}

async function readAsText(file) {
  if (!file.endsWith('.tar.gz')) return readFileSync(file, 'utf8');
  const entries = await unpackTar(gunzipSync(readFileSync(file)));
  return entries
    .map(({ header, data }) => `--> ${header.name}\n${new TextDecoder().decode(data)}\n`)
    .join('');
}

export function describeChangedFiles(filesBefore, filesAfter) {
  const writtenFiles = [...filesAfter].filter(([name, text]) => filesBefore.get(name) !== text);
  const deletedNames = [...filesBefore.keys()].filter((name) => !filesAfter.has(name));
  return [
    ...writtenFiles.map(([name, text]) => `==> ${name}, ${text}\n`),
    ...deletedNames.map((name) => `==> ${name}, deleted\n`),
  ].join('');
}
