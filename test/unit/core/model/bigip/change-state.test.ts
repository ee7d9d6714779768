import { describe, expect, it } from 'vitest';
import {
  compareWithChange,
  matchesExpectedState,
} from '../../../../../src/core/model/bigip/change-state.ts';

const OLD_ROUTE = { network: '10.244.1.0/24', gateway: '10.1.10.1' };
const NEW_ROUTE = { ...OLD_ROUTE, gateway: '10.1.10.2' };
const OTHER_ROUTE = { ...OLD_ROUTE, gateway: '10.1.10.3' };

const PENDING = { isBefore: true, isAfter: false };
const APPLIED = { isBefore: false, isAfter: true };
const CONFLICTING = { isBefore: false, isAfter: false };

const buildFdb = (...hosts: number[]) => ({
  records: hosts.map((host) => ({
    mac: `02:00:00:00:00:0${host}`,
    endpoint: `10.1.10.${host}`,
    description: null,
  })),
});

describe('compareWithChange', () => {
  it.each([
    ['a pending creation', null, NEW_ROUTE, null, PENDING],
    ['an applied creation', null, NEW_ROUTE, NEW_ROUTE, APPLIED],
    ['a creation whose name is taken', null, NEW_ROUTE, OTHER_ROUTE, CONFLICTING],
    ['a pending update', OLD_ROUTE, NEW_ROUTE, OLD_ROUTE, PENDING],
    ['an applied update of one attribute', OLD_ROUTE, { gateway: '10.1.10.2' }, NEW_ROUTE, APPLIED],
    ['an update of a deleted object', OLD_ROUTE, NEW_ROUTE, null, CONFLICTING],
    ['a pending deletion', OLD_ROUTE, null, OLD_ROUTE, PENDING],
    ['an applied deletion', OLD_ROUTE, null, null, APPLIED],
    ['a deletion of an edited object', OLD_ROUTE, null, OTHER_ROUTE, CONFLICTING],
  ])('recognizes %s', (_, before, after, current, expected) => {
    expect(compareWithChange({ target: 'route', before, after }, current)).toEqual(expected);
  });

  it('ignores the records that CIS has added while FDB records are restored', () => {
    const restore = { target: 'fdb', before: buildFdb(), after: buildFdb(1, 2) } as const;
    expect(compareWithChange(restore, buildFdb(1, 3))).toEqual(PENDING);
    expect(compareWithChange(restore, buildFdb(1, 2, 3)).isAfter).toBe(true);
  });

  it('does not allow clearing an FDB to which CIS has added records', () => {
    const clear = { target: 'fdb', before: buildFdb(1), after: buildFdb() } as const;
    expect(compareWithChange(clear, buildFdb(1, 3))).toEqual(CONFLICTING);
  });
});

describe('matchesExpectedState', () => {
  it('requires exactly the expected FDB records, so that a rollback does not delete others', () => {
    expect(matchesExpectedState(buildFdb(1, 2), buildFdb(1, 2))).toBe(true);
    expect(matchesExpectedState(buildFdb(1, 2), buildFdb(1, 2, 3))).toBe(false);
  });
});
