// Reads and validates the files that `diff --save` writes.

import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import { configKey, isKeyInFolder, subnetsFolder } from '../../core/flannel/snapshot.ts';
import { advise } from '../../core/model/advice.ts';
import { CliError, EXIT } from '../../core/model/errors.ts';
import type { PlanDocument } from '../../generated/documents.ts';
import { validatePlan } from '../../generated/plan-validator.js';
import { readFileIfExists } from '../../io/files/private-file.ts';
import { parseStoredJson } from '../../io/files/stored-json.ts';
import { BACKUP_OR_PLAN_FILE, readTextInput } from '../../io/files/text-file.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { isObject, type JsonObject } from '../../util/json-object.ts';
import { describeSchemaError } from '../../util/syntax/json.ts';
import { SAVE_PLAN_COMMAND } from './errors.ts';
import { hasValidChecksum } from './site-plan.ts';
import { upgradeLegacyKeys } from './value-ids.ts';

/**
 * Prevents `diff --save` from overwriting a file that is not a saved plan, such as the site file.
 *
 * @throws CliError (exit 1) if the file has other content
 */
export function requireOverwritablePlanFile(file: string, { cwd }: Runtime): void {
  const absolutePath = path.resolve(cwd, file);
  if (!existsSync(absolutePath) || !statSync(absolutePath).isFile()) return;
  const text = readFileIfExists(absolutePath);
  // Zero bytes are removed so that a saved plan is also recognised if it is encoded in UTF-16.
  if (!text || /"kind": *"(Site)?Plan"/.test(text.replaceAll('\0', ''))) return;
  throw new CliError(`${file} already exists and is not a saved plan.`, {
    fix: 'Choose another file name, or delete the file.',
  });
}

/**
 * Reads and validates a saved plan.
 *
 * @throws CliError (exit 3) if the file is not a valid saved plan
 */
export async function loadSavedPlan(file: string, runtime: Runtime): Promise<PlanDocument> {
  return parseSavedPlan(await readTextInput(file, runtime, BACKUP_OR_PLAN_FILE), file);
}

/**
 * Parses the text of a saved plan, and converts a plan of an earlier release to the current format.
 *
 * @throws CliError (exit 3) if it is not a saved plan, was edited, or changes a key outside its own prefix
 */
export function parseSavedPlan(text: string, file: string): PlanDocument {
  const invalidPlanError = (reason: string) =>
    new CliError(`${file} is not a valid saved plan: ${reason}.`, {
      exit: EXIT.invalid,
      fix: advise`Create a plan with ${SAVE_PLAN_COMMAND}.`,
    });
  const document = upgradeLegacyPlan(parseStoredJson(text, file, invalidPlanError));
  if (!validatePlan(document)) throw invalidPlanError(describeSchemaError(validatePlan.errors));

  if (document.kind === 'SitePlan') {
    if (!hasValidChecksum(document))
      throw invalidPlanError('the file was edited after it was saved');
    const { targets, inputs } = document;
    return { ...document, targets: upgradeLegacyKeys(targets), inputs: upgradeLegacyKeys(inputs) };
  }

  const { prefix, changes } = document;
  const foreignChange = changes.find(({ kind, object }) =>
    kind === 'config'
      ? object !== configKey(prefix)
      : !isKeyInFolder(object, subnetsFolder(prefix)),
  );
  if (foreignChange) {
    throw invalidPlanError(
      `the key ${JSON.stringify(foreignChange.object)} does not belong to the plan's flannel network`,
    );
  }
  return document;
}

/** Converts a plan of release 0.1 to the current format, without validating it. Any other value is returned unchanged. */
function upgradeLegacyPlan(document: unknown): unknown {
  if (!isObject(document) || !('configRevision' in document)) return document;
  const { configRevision, changes, problems, ...rest } = document;
  return {
    ...rest,
    changes: mapObjects(changes, ({ key, name, ...change }) => {
      return { ...change, place: 'etcd', object: key, about: name, configRevision };
    }),
    problems: mapObjects(problems, ({ key, ...finding }) => {
      return { ...finding, place: 'etcd', ...(key === null ? {} : { object: key }) };
    }),
  };
}

function mapObjects(list: unknown, convert: (value: JsonObject) => JsonObject): unknown {
  return Array.isArray(list) ? list.map((item) => (isObject(item) ? convert(item) : item)) : list;
}
