import { describe, expect, it } from 'vitest';
import type { RollbackEntry, RollbackRecord } from '../../../../../src/core/model/backup.ts';
import { assertSameSite } from '../../../../../src/core/plan/rollback/bigip/backup-owner.ts';
import { read } from '../../../commands/doctor/pure/observations.ts';
import { buildEtcdOnlyState, buildSnapshot } from '../../../snapshots.ts';
import { routeOfSite } from './route-lab.ts';
import { UNCONFIGURED_DEVICE } from './states.ts';

const device = { ...UNCONFIGURED_DEVICE, routes: [routeOfSite('b', 11)] };
const observed = {
  ...buildEtcdOnlyState(buildSnapshot({})),
  bigips: new Map([['bigip-1', read({ device, unsaved: null })]]),
};

function creation(site: string): RollbackEntry {
  const { path, ...after } = routeOfSite(site, 11);
  return { object: path, target: 'route', before: null, after };
}

function deletion(site: string): RollbackEntry {
  const entry = creation(site);
  return { ...entry, before: entry.after, after: null };
}

/** @param site null for a backup of release 0.5 or earlier */
function backup(site: string | null, ...objects: RollbackEntry[]): RollbackRecord {
  return {
    apiVersion: 'flannel-bigip/v1',
    kind: 'ReplacedObjects',
    createdAt: '2026-11-28T13:16:21.000Z',
    ...(site === null ? {} : { origin: { site, command: 'apply', run: '1' } }),
    place: 'bigip-1',
    at: 'https://10.1.1.245',
    objects,
  };
}

const tunnel = { object: '/Common/fl-tunnel', target: 'tunnel', before: null, after: {} } as const;
const gatewayUpdate = { object: creation('b').object, before: { gateway: '10.1.10.9' } };
const rename = (from: string, to: string) => backup(to, deletion(from), creation(to));

describe('the site a', () => {
  it.each([
    ['a backup of b without owner tags', [backup('b', tunnel)]],
    ['an older backup that created a route of b', [backup(null, creation('b'))]],
    ['an older backup that deleted a route of b', [backup(null, deletion('b'))]],
    ['an older backup with only the gateway of a route of b', [backup(null, gatewayUpdate)]],
    ['a backup of b among its own', [backup('a', creation('a')), backup('b', creation('b'))]],
    ['the rename of c to b', [rename('c', 'b')]],
  ])('rejects %s', (_, records) => {
    expect(() => assertSameSite(records, 'a', observed)).toThrow(
      'The backup of bigip-1 belongs to the site b, but the site file is for a.',
    );
  });

  it.each([
    ['its own older backup', [backup(null, creation('a'))]],
    ['an older backup that names no site', [backup(null, tunnel)]],
    ['its rename from b', [rename('b', 'a')]],
    ['an older backup of its rename to b', [backup(null, deletion('a'), creation('b'))]],
    [
      'its rename to b, with the run that finished it',
      [backup('b', creation('b')), rename('a', 'b')],
    ],
    ['two renames', [rename('b', 'c'), rename('a', 'b')]],
  ])('accepts %s', (_, records) => {
    expect(() => assertSameSite(records, 'a', observed)).not.toThrow();
  });
});
