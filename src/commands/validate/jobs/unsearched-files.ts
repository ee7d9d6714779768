// `validate --recursive` does not check Markdown and template files. It always lists the templates that are likely to render a config.
// If it finds nothing to validate, it also names the files of both kinds that only look related, as a likely reason.

import path from 'node:path';
import { CliError } from '../../../core/model/errors.ts';
import { mayNeedValidation, mayRenderFlannelConfig } from '../../../core/validate/detect.ts';
import { NotTextError, readTextInput, VERBATIM_CONFIG_FILE } from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { findFiles, isFolder } from '../files/find-files.ts';
import type { UncheckedLine } from '../output/report.ts';
import type { UncheckedFiles } from '../pure/unchecked-files.ts';

const MARKDOWN_GLOB = '**/*.{md,markdown}';
const TEMPLATE_GLOB = '**/*.{j2,jinja,jinja2,tpl,tmpl,gotmpl,tftpl,template,erb}';

const TEMPLATE_REASON =
  'This template may contain flannel settings. Render it, and validate the output.';

/**
 * Lists the templates that are likely to render a site or a network config, in the folders among the paths.
 *
 * @param validatedFiles the files that are not listed, because the user has also named them
 */
export async function listUncheckedTemplates(
  paths: readonly string[],
  validatedFiles: readonly string[],
  runtime: Runtime,
): Promise<UncheckedLine[]> {
  const resolve = (file: string) => path.resolve(runtime.cwd, file);
  const folders = paths.filter((name) => isFolder(resolve(name)));
  const validatedPaths = new Set(validatedFiles.map(resolve));

  const templates = await readFlannelFiles(TEMPLATE_GLOB, folders, runtime);
  return templates
    .filter(({ file }) => !validatedPaths.has(resolve(file)))
    .filter(({ file, text }) => mayRenderFlannelConfig(text, path.parse(file).name))
    .map(({ file }) => ({ file, line: 1, reason: TEMPLATE_REASON }));
}

/** Lists the Markdown and template files in the folders that may contain flannel configuration. */
export async function findTemplatesAndMarkdownFiles(
  folders: readonly string[],
  runtime: Runtime,
): Promise<UncheckedFiles> {
  const findFlannelFiles = async (pattern: string) =>
    (await readFlannelFiles(pattern, folders, runtime)).map(({ file }) => file);
  return {
    templates: await findFlannelFiles(TEMPLATE_GLOB),
    markdown: await findFlannelFiles(MARKDOWN_GLOB),
  };
}

interface FileText {
  readonly file: string;
  readonly text: string;
}

/** Reads the files in the folders that match a pattern, and returns those that may contain flannel configuration. */
async function readFlannelFiles(
  pattern: string,
  folders: readonly string[],
  runtime: Runtime,
): Promise<FileText[]> {
  const filesByPath = new Map<string, FileText>();
  for (const folder of folders) {
    for (const match of await findFiles([pattern], path.resolve(runtime.cwd, folder), false)) {
      if ('problem' in match) continue;
      const file = path.join(folder, match.file);
      const text = await readLegibleText(file, runtime);
      if (!mayNeedValidation(text, path.parse(file).name)) continue;
      filesByPath.set(path.resolve(runtime.cwd, file), { file, text });
    }
  }
  return [...filesByPath.values()];
}

/** Returns as much of a file's text as can be read, which may be nothing. */
async function readLegibleText(file: string, runtime: Runtime): Promise<string> {
  try {
    return await readTextInput(file, runtime, VERBATIM_CONFIG_FILE);
  } catch (error) {
    if (error instanceof NotTextError) return error.legible;
    if (error instanceof CliError) return '';
    throw error;
  }
}
