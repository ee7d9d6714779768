/** Loads the recordings of the real CIS, which test/data/cis/README.md describes. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import type { JsonFields } from '../bigip/types.ts';

export interface RecordedObject extends JsonFields {
  apiVersion: string;
  kind: string;
  metadata: JsonFields & { name: string; namespace?: string };
}

export interface Recording {
  objects: RecordedObject[];
  acceptedTenants: Record<string, JsonFields>;
  logLines: string[];
}

const DATA_FOLDER = new URL('../../data/cis/', import.meta.url);

/** This recording has 176 resources. Each of the others shows one feature or one fault. */
export const LIVED_IN_RECORDING = 'lived-in-crash-outage';

export const RECORDING_NAMES: readonly string[] = readdirSync(new URL('recordings', DATA_FOLDER))
  .map((file) => path.basename(file, '.json'))
  .filter((name) => name !== LIVED_IN_RECORDING)
  .sort();

/** Returns a new copy of a recording, which the caller may change. */
export function loadRecording(name: string): Recording {
  const commonObjects = readDataFile('common-objects.json') as RecordedObject[];
  const recording = readDataFile(`recordings/${name}.json`) as Recording;
  return { ...recording, objects: [...commonObjects, ...recording.objects] };
}

function readDataFile(file: string): unknown {
  return JSON.parse(readFileSync(new URL(file, DATA_FOLDER), 'utf8'));
}

/** Replaces text in the JSON form of a value. */
export function vary<Value>(value: Value, replacements: Record<string, string>): Value {
  let text = JSON.stringify(value);
  for (const [original, replacement] of Object.entries(replacements)) {
    expect(text).toContain(original);
    text = text.replaceAll(original, replacement);
  }
  return JSON.parse(text);
}
