import { CliError, EXIT } from '../../core/model/errors.ts';
import { printFileFindings } from '../../engine/connect/site-file.ts';
import { readTextInput, VERBATIM_CONFIG_FILE } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import type { ConfigFile } from './pure/request.ts';

const NEEDED_FILE = '--network-config needs a file with one flannel network config in JSON.';

/** @throws CliError (exit 3), after printing the findings of `validate`, unless the file is one valid network config in JSON */
export async function readConfigFile(
  name: string | undefined,
  runtime: Runtime,
): Promise<ConfigFile | undefined> {
  if (name === undefined) return undefined;
  if (name === '-')
    throw new CliError('Standard input is not accepted.', { exit: EXIT.invalid, fix: NEEDED_FILE });

  const text = await readTextInput(name, runtime, VERBATIM_CONFIG_FILE);
  const { checkDocument, getValidJsonConfig } = await import('../../core/validate/document.ts');
  const checked = checkDocument(text, name);
  // Correcting the findings of a site file, a script or a ConfigMap would not make that file usable.
  if (checked.kind !== 'site' && checked.kind !== 'manifest')
    printFileFindings(name, checked, runtime);

  const config = getValidJsonConfig(text, checked);
  if (config !== null) return { name, text, config };

  const isMeantAsJson = checked.kind === 'network-config' && text.trimStart().startsWith('{');
  throw new CliError(`${name} cannot be written to etcd. Nothing was read or changed.`, {
    exit: EXIT.invalid,
    fix: isMeantAsJson ? 'Correct the errors above.' : NEEDED_FILE,
  });
}
