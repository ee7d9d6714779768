/** `validate --recursive` skips Markdown and template files. If it finds nothing to validate, it names such files as a likely reason. */
import path from 'node:path';
import { CliError } from '../../../core/model/errors.ts';
import { mayConcernFlannel } from '../../../core/validate/detect.ts';
import { readTextInput, VERBATIM_CONFIG_FILE } from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { findFiles } from '../files/find-files.ts';
import type { UncheckedFiles } from '../pure/unchecked-files.ts';

const MARKDOWN_GLOB = '**/*.{md,markdown}';
const TEMPLATE_GLOB = '**/*.{j2,jinja,jinja2,tpl,tmpl,gotmpl,tftpl,template,erb}';

/** Lists the Markdown and template files in the folders that may contain flannel configuration. */
export async function findTemplatesAndMarkdownFiles(
  folders: readonly string[],
  runtime: Runtime,
): Promise<UncheckedFiles> {
  return {
    templates: await findFlannelFiles(TEMPLATE_GLOB, folders, runtime),
    markdown: await findFlannelFiles(MARKDOWN_GLOB, folders, runtime),
  };
}

async function findFlannelFiles(
  pattern: string,
  folders: readonly string[],
  runtime: Runtime,
): Promise<string[]> {
  const files = new Set<string>();
  for (const folder of folders) {
    for (const match of await findFiles([pattern], path.resolve(runtime.cwd, folder), false)) {
      if ('problem' in match) continue;
      const file = path.join(folder, match.file);
      if (await mayContainFlannelConfig(file, runtime)) files.add(file);
    }
  }
  return [...files];
}

async function mayContainFlannelConfig(file: string, runtime: Runtime): Promise<boolean> {
  try {
    return mayConcernFlannel(await readTextInput(file, runtime, VERBATIM_CONFIG_FILE));
  } catch (error) {
    if (error instanceof CliError) return false;
    throw error;
  }
}
