import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  type StoredKey,
} from '../../../../src/core/flannel/snapshot.ts';
import type { EtcdChange } from '../../../../src/core/model/change.ts';
import {
  getNameInMigrationRecord,
  planMigration,
  type WrittenRevisions,
} from '../../../../src/core/plan/etcd/migrate.ts';
import { planEtcdRestore } from '../../../../src/core/plan/rollback/etcd/file-restore.ts';
import { buildSnapshot, NETWORK, node, PREFIX, RESERVATION, reservation } from '../../snapshots.ts';

function plan(source: DecodedSnapshot, target: DecodedSnapshot, written: WrittenRevisions = {}) {
  const none = new Map<string, number>();
  return planMigration({ source, target, sourceTtls: none, targetTtls: none, written });
}

/** The target after a plan was carried out, and the record of what was written. */
function carriedOut(
  target: DecodedSnapshot,
  changes: readonly EtcdChange[],
  written: WrittenRevisions,
) {
  let revision = 5_000;
  let { config } = target.snapshot;
  const leases = new Map(target.snapshot.leases.map((lease) => [lease.key, lease]));
  const record: Record<string, string> = { ...written };
  for (const change of changes) {
    const { object: key, kind, value, ttl } = change;
    const stored: StoredKey = {
      key,
      value: value ?? '',
      revision: String(revision++),
      expires: ttl !== null,
      ttl,
    };
    if (kind === 'config') config = stored;
    else leases.set(key, stored);
    record[getNameInMigrationRecord(change)] = stored.revision;
  }
  const snapshot = { ...target.snapshot, config, leases: [...leases.values()] };
  return { target: decodeSnapshot(snapshot), written: record };
}

const withTtl = (lease: StoredKey, ttl: number): StoredKey => ({ ...lease, ttl });

describe('a migration', () => {
  it('into an empty store copies all, the config last', () => {
    const leases = [withTtl(node(11), 500), reservation('10.244.100.0-24', RESERVATION)];
    const { changes, findings } = plan(buildSnapshot({ leases }), buildSnapshot({ config: null }));
    expect(findings).toEqual([]);
    expect(changes.map(({ action, object, ttl }) => [action, object, ttl])).toEqual([
      ['create', `${PREFIX}/subnets/10.244.100.0-24`, null],
      ['create', `${PREFIX}/subnets/10.244.11.0-24`, 500],
      ['create', `${PREFIX}/config`, null],
    ]);
  });

  it.each([
    ['a key that flannel cannot read', reservation('bigip', '{}'), 'value-unreadable'],
    ['a value that flannel cannot read', reservation('10.244.9.0-24', 'x'), 'value-unreadable'],
    ['a key in a folder', reservation('x/../10.244.9.0-24', RESERVATION), 'key-unreadable'],
  ])('leaves %s out and says so', (_, bad, rule) => {
    const { changes, findings } = plan(buildSnapshot({ leases: [bad] }), buildSnapshot({}));
    expect(changes).toEqual([]);
    expect(findings.map(({ rule }) => rule)).toEqual([rule]);
  });

  it('does not give a node a second lease', () => {
    const { changes, findings } = plan(
      buildSnapshot({ leases: [withTtl(node(11), 500)] }),
      buildSnapshot({ leases: [node(50, { PublicIP: '10.1.10.11' })] }),
    );
    expect(changes).toEqual([]);
    expect(findings.map(({ rule }) => rule)).toEqual(['newer-lease']);
  });

  it('does not copy a lease that would expire before it can be renewed', () => {
    const { changes } = plan(buildSnapshot({ leases: [withTtl(node(11), 2)] }), buildSnapshot({}));
    expect(changes).toEqual([]);
  });

  it('reports a conflict between a reservation and a node lease with the same key', () => {
    const existingLease = withTtl(node(11, RESERVATION), 900);
    const { changes, findings } = plan(
      buildSnapshot({ leases: [reservation('10.244.11.0-24', RESERVATION)] }),
      buildSnapshot({ leases: [existingLease] }),
    );
    expect(changes).toEqual([]);
    expect(findings.map(({ rule }) => rule)).toEqual(['target-differs']);
  });

  const lease = fc
    .tuple(fc.integer({ min: 1, max: 8 }), fc.integer({ min: 0, max: 2 }), fc.nat(90_000))
    .map(([n, version, ttl]) =>
      ttl < 30_000
        ? reservation(
            `10.244.${n}.0-24`,
            JSON.stringify({ PublicIP: `10.1.1.${version}`, BackendType: 'vxlan' }),
          )
        : withTtl(node(n, { PublicIP: `10.1.${version}.${n}` }), ttl),
    );
  const leases = fc.uniqueArray(lease, { selector: ({ key }) => key, maxLength: 8 });
  const configs = fc.constantFrom(NETWORK, { ...NETWORK, SubnetMax: '10.244.50.0' }, null);

  it('finishes in one run, and overwrites only keys that it wrote itself', async () => {
    await fc.assert(
      fc.property(leases, leases, configs, configs, fc.array(fc.boolean()), (a, b, c, d, ours) => {
        const source = buildSnapshot({ leases: a, config: c });
        const target = buildSnapshot({ leases: b, config: d });
        const written = Object.fromEntries(
          target.leases.flatMap(({ name, stored }, i) =>
            ours[i] ? [[name, stored.revision]] : [],
          ),
        );
        const { changes } = plan(source, target, written);
        for (const change of changes) {
          if (change.liveValue !== null)
            expect(written[getNameInMigrationRecord(change)]).toBe(change.revision);
        }
        const next = carriedOut(target, changes, written);
        expect(plan(source, next.target, next.written).changes).toEqual([]);
      }),
      { numRuns: 1_000 },
    );
  });
});

describe('a restore', () => {
  const backup = buildSnapshot({ leases: [node(11), reservation('10.244.100.0-24', RESERVATION)] });
  const restored = (snapshot: DecodedSnapshot, withNodes = true) => {
    const { changes, findings } = planEtcdRestore(backup, snapshot, withNodes);
    return {
      changes: changes.map(({ object, ttl }) => [object.slice(PREFIX.length + 1), ttl]),
      rules: findings.map(({ rule }) => rule),
    };
  };
  const LEASES = [
    ['subnets/10.244.100.0-24', null],
    ['subnets/10.244.11.0-24', 86_400],
  ];

  it.each([
    ['an emptied etcd', buildSnapshot({ config: null })],
    ['an etcd whose config flannel refuses', buildSnapshot({ config: '{' })],
    [
      'an etcd with another config',
      buildSnapshot({ config: { ...NETWORK, SubnetMax: '10.244.50.0' } }),
    ],
  ])(
    'into %s writes the config last, so that nodes that wait for it keep their subnets',
    (_, snapshot) => {
      expect(restored(snapshot).changes).toEqual([...LEASES, ['config', null]]);
    },
  );

  it('warns about the node leases that it leaves out, if etcd has no config or no node lease', () => {
    expect(restored(buildSnapshot({ config: null }), false)).toEqual({
      changes: [LEASES[0], ['config', null]],
      rules: ['node-lease-not-restored'],
    });
    expect(restored(buildSnapshot({}), false)).toEqual({
      changes: [LEASES[0]],
      rules: ['node-lease-not-restored'],
    });
  });

  it('keeps the subnet that a node has acquired since the backup', () => {
    const snapshot = buildSnapshot({ leases: [node(50, { PublicIP: '10.1.10.11' })] });
    expect(restored(snapshot)).toEqual({ changes: [LEASES[0]], rules: ['newer-lease'] });
  });
});
