import { utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { NodeListProvider } from '../../../../src/providers/kubernetes/node-list.ts';
import { temporaryFolder } from '../../../support/cli/process.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

/** More than a site file may have. */
const NOTE = 'x'.repeat(5 * 1024 * 1024);
const TEXT = JSON.stringify({
  kind: 'Node',
  metadata: { name: 'node-11', annotations: { note: NOTE } },
  status: {},
});

function createProvider(file: string, content: Buffer) {
  const cwd = temporaryFolder();
  writeFileSync(path.join(cwd, 'nodes.json'), content);
  utimesSync(path.join(cwd, 'nodes.json'), 0, new Date('2026-01-01T00:00:00Z'));
  const clock = new FakeClock(new Date('2026-01-04T00:00:00Z'));
  return new NodeListProvider(file, { cwd, stdin: Readable.from([content]), clock });
}

it.each([
  ['a file', 'nodes.json', Buffer.from(TEXT), 'nodes.json, written 3 days ago'],
  ['standard input', '-', Buffer.from(TEXT), 'standard input'],
])('Nodes can be read repeatedly from %s', async (_, file, content, at) => {
  const provider = createProvider(file, content);
  await provider.read();
  const nodes = await provider.read();
  expect({ nodes: nodes.map(({ name }) => name), at: provider.at }).toEqual({
    nodes: ['node-11'],
    at,
  });
});

it('the location of a Node list omits its age until the file is read', () => {
  expect(createProvider('nodes.json', Buffer.from(TEXT)).at).toBe('nodes.json');
});

it('parses a file once in each command, and again after the file changes', async () => {
  const { file, runtime } = createProvider('nodes.json', Buffer.from(TEXT));
  const readContents = () => new NodeListProvider(file, runtime).readCniEvidence();
  expect(await readContents()).toBe(await readContents());

  writeFileSync(path.join(runtime.cwd, file), TEXT.replace('node-11', 'node-2'));
  expect((await readContents()).nodes).toMatchObject([{ name: 'node-2' }]);
});
