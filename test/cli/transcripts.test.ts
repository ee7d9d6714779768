import { readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { replayTranscript } from '../support/cli/transcript.ts';

const FOLDER = path.resolve('test/cli/transcripts');

it.each(readdirSync(FOLDER))('%s is what users type and get', async (name) => {
  const file = path.join(FOLDER, name);
  await expect(await replayTranscript(file)).toMatchFileSnapshot(file);
});
