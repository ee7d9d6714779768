// The recordings show one state of a node, as three releases of iproute2 print it. `bridge` was not recorded for 4.11.

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  parseFdbJson,
  parseLinkJson,
  parseNeighbourJson,
  parseRouteJson,
} from '../../../../src/providers/host/iproute-json.ts';
import { parseLinksText, parseVxlanLink } from '../../../../src/providers/host/link-text.ts';
import {
  parseFdbText,
  parseNeighboursText,
  parseRoutesText,
} from '../../../../src/providers/host/table-text.ts';

function readOutput(release: string, command: string): string {
  const outputs = readFileSync(`test/data/iproute/${release}.txt`, 'utf8').split(/^\$ /m);
  const output = outputs.find((text) => text.startsWith(`${command}\n`));
  if (output === undefined) throw new Error(`${command} was not recorded for ${release}.`);
  return output.slice(command.length + 1);
}

const readJson = (command: string) => JSON.parse(readOutput('6.1', command.replace(' ', ' -j ')));

it.each([
  ['4.11', 'ip -d addr show', parseLinksText, parseLinkJson],
  ['4.11', 'ip -d addr show   # in the pod', parseLinksText, parseLinkJson],
  ['4.11', 'ip -d route show table main', parseRoutesText, parseRouteJson],
  ['3.10', 'ip -d route show table main', parseRoutesText, parseRouteJson],
  ['4.11', 'ip -6 -d route show table main', parseRoutesText, parseRouteJson],
  ['4.11', 'ip neigh show', parseNeighboursText, parseNeighbourJson],
])(
  'reads the same state from %s as from the JSON of 6.1: %s',
  (release, command, parseText, parseJson) => {
    const expected = readJson(command).map(parseJson);

    expect(expected.length).toBeGreaterThan(1);
    expect(parseText(readOutput(release, command))).toEqual(expected);
  },
);

it("reads the same entries of flannel's device from the FDB of 3.10 as from the JSON of 6.1", () => {
  const isOnFlannel = ({ dev }: { dev: string }) => dev === 'flannel.1';
  const expected = readJson('bridge fdb show').map(parseFdbJson).filter(isOnFlannel);

  expect(expected).toHaveLength(2);
  expect(parseFdbText(readOutput('3.10', 'bridge fdb show'))?.filter(isOnFlannel)).toEqual(
    expected,
  );
});

it('reads the bridge to which an interface is attached', () => {
  const links = parseLinksText(readOutput('4.11', 'ip -d addr show')) ?? [];
  const ports = links.filter(({ master }) => master !== undefined);

  expect(ports).toMatchObject([{ kind: 'veth', master: 'docker0' }]);
});

it("reads no interfaces from 3.10, which hides the settings of flannel's device", () => {
  expect(parseLinksText(readOutput('3.10', 'ip -d addr show'))).toBeNull();
});

it.each([
  ['3.10', null],
  ['4.11', 8472],
])('reads the port that %s prints: %j', (release, port) => {
  const links = readOutput(release, 'ip -d link show').split(/\n(?=\S)/);
  const device = parseVxlanLink(links.find((link) => link.includes('flannel.1')) ?? '');

  expect(device).toMatchObject({ mac: '86:a8:e1:95:5e:cf', local: '10.1.10.152', port });
});

it.each([parseLinksText, parseRoutesText, parseNeighboursText, parseFdbText])(
  'reads no table from an unknown format: %#',
  (parse) => {
    expect(parse('Usage: ip [ OPTIONS ] OBJECT\n')).toBeNull();
  },
);

it.each([parseRoutesText, parseNeighboursText, parseFdbText])(
  'reads an empty table: %#',
  (parse) => {
    expect(parse('')).toEqual([]);
  },
);
