import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { renderDoctorPage } from '../../src/commands/doctor/output/html/page.ts';
import { measurePage } from '../support/browser.ts';
import {
  diagnoseSite,
  host,
  kubeNode,
  PARTS_WITH_MARKUP,
  read,
} from '../unit/commands/doctor/pure/observations.ts';

/** A page with a fault, a warning, and names that are too long for their boxes. */
const PARTS = {
  host: read(host({ routes: [], rpFilter: { all: 0, eth0: 0, 'flannel.1': 1 } })),
  nodes: read([
    kubeNode(11, { name: 'a-node-with-a-very-long-name.in-a-cluster.example.internal' }),
    kubeNode(12, { isReady: false }),
  ]),
};
const page = renderDoctorPage(diagnoseSite(PARTS));

const LIGHT = { ground: 'rgb(255, 255, 255)', text: 'rgb(27, 31, 36)' };
const DARK = { ground: 'rgb(13, 17, 23)', text: 'rgb(230, 237, 243)' };

it.each([
  ['light', LIGHT],
  ['dark', DARK],
] as const)(
  'in the %s colour scheme, all text is readable and fits its box',
  async (scheme, colours) => {
    const { looked, ...seen } = await measurePage(page, scheme);
    expect(looked).toBeGreaterThan(100);
    expect(seen).toEqual({
      scripts: 0,
      ...colours,
      overflowing: [],
      faint: [],
      tiny: [],
      isTooWide: false,
    });
  },
  60_000,
);

it('the page fits a phone screen', async () => {
  expect(await measurePage(page, 'light', 360)).toMatchObject({
    isTooWide: false,
    overflowing: [],
    tiny: [],
  });
});

it.each([
  ['a failed check', PARTS],
  ['names that contain HTML', PARTS_WITH_MARKUP],
])('the page of %s is well-formed', (_, parts) => {
  const input = renderDoctorPage(diagnoseSite(parts));
  const { status, stderr } = spawnSync('xmllint', ['--noout', '-'], { input, encoding: 'utf8' });
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
});
