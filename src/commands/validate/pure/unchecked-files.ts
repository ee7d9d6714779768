import { isScriptOrTerraformFile } from '../../../core/validate/detect.ts';
import { truncatedList } from '../../../util/wording.ts';

/** The files in a folder that may contain flannel configuration, but that `validate --recursive` does not check. */
export interface UncheckedFiles {
  readonly templates: readonly string[];
  readonly markdown: readonly string[];
}

/** Explains that `validate --recursive` found flannel settings only in templates or Markdown files. Returns null if it found none. */
export function explainUncheckedFiles({
  templates,
  markdown,
}: UncheckedFiles): { readonly message: string; readonly fix: string } | null {
  const isCode = (file: string) => isScriptOrTerraformFile(file, '');
  const groups = [
    {
      kind: 'scripts whose values are not certain',
      files: templates.filter(isCode),
      fix: 'Validate the config that the scripts produce.',
    },
    {
      kind: 'templates',
      files: templates.filter((file) => !isCode(file)),
      fix: 'Render the templates, and validate the output.',
    },
    {
      kind: 'Markdown',
      files: markdown,
      fix: 'To check the configs in a Markdown file, pass the file by name.',
    },
  ].filter(({ files }) => files.length > 0);
  if (groups.length === 0) return null;

  const locations = groups.map(({ kind, files }) => `${kind} (${truncatedList(files)})`);
  return {
    message: `Found flannel settings only in ${locations.join(' and ')}, which --recursive does not check.`,
    fix: groups.map(({ fix }) => fix).join(' '),
  };
}
