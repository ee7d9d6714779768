import * as fc from 'fast-check';
import { describe, expect } from 'vitest';
import {
  importNetworkConfig,
  importReservations,
} from '../../src/commands/init/pure/existing/import-live.ts';
import { parseLeaseValue } from '../../src/core/flannel/lease.ts';
import { formatLeaseKey, parseLeaseKey } from '../../src/core/flannel/lease-key.ts';
import {
  type DecodedSnapshot,
  decodeSnapshot,
  type StoredKey,
} from '../../src/core/flannel/snapshot.ts';
import { planMigration, planStoreRetirement } from '../../src/core/plan/etcd/migrate.ts';
import { planEtcdRestore } from '../../src/core/plan/rollback/etcd/file-restore.ts';
import {
  buildObservedEtcd,
  buildSite,
  NETWORK,
  node,
  PREFIX,
  planKeys,
  RESERVATION,
} from '../unit/snapshots.ts';
import { hostileJson, hostileText, jsonText } from './hostile.ts';
import { malformed } from './malformed.ts';
import { printList, printPlan } from './printed.ts';
import { fuzz } from './runs.ts';

const LEASE_KEYS = ['PublicIP', 'PublicIPv6', 'BackendType', 'BackendData', 'VtepMAC', 'VNI'];
const LEASE_LEAVES = ['10.1.10.5', 'fd00::5', 'vxlan', '0a:00:00:00:00:05', '10.1.10.245'];
const KEYS = ['10.244.100.0-24', '10.244.12.0-24', '10.244.12.0-24&fd00:10:244:12::-64'];
const DUAL_LEASE = JSON.stringify({
  PublicIP: '10.1.10.12',
  PublicIPv6: 'fd00::12',
  BackendType: 'vxlan',
  BackendData: { VNI: 1, VtepMAC: '0a:00:00:00:00:0c' },
  BackendV6Data: { VNI: 1, VtepMAC: '0a:00:00:00:00:0d' },
});

const leaseKey = fc.oneof(
  malformed(KEYS),
  hostileText,
  fc
    .array(fc.constantFrom('1', '10', '244', '.', '-', '24', '&', ':', 'x', '255', '00', '\n'), {
      maxLength: 14,
    })
    .map((parts) => parts.join('')),
);

/** As in flannel's source; only short keys can be held against them. */
const FLANNEL_PATTERNS = {
  'v0.12.0': /(\d+\.\d+[^\n]\d+[^\n]\d+)-(\d+)/,
  'v0.20.0': /(\d+\.\d+[^\n]\d+[^\n]\d+)-(\d+)(?:&([\da-f:]+)-(\d+))?$/,
};

const shortKey = fc
  .array(fc.constantFrom('1', '22', '.', '-', '.1', 'x', '&', 'f', '::', '\n', '10.2.3.4-24'), {
    maxLength: 18,
  })
  .map((parts) => parts.join(''));

const leaseValue = fc.oneof(
  malformed([RESERVATION, DUAL_LEASE, node(12).value]),
  hostileJson(LEASE_KEYS, LEASE_LEAVES).map(jsonText),
  fc.constantFrom(RESERVATION, DUAL_LEASE),
  hostileText,
);

const configText = fc.oneof(
  { weight: 3, arbitrary: fc.constant(JSON.stringify(NETWORK)) },
  { weight: 1, arbitrary: malformed([JSON.stringify(NETWORK)]) },
  { weight: 1, arbitrary: hostileJson(['Network', 'Backend', 'Type', 'SubnetLen']).map(jsonText) },
);

const storedKey = (name: string, value: string, expires: boolean, n: number): StoredKey => ({
  key: `${PREFIX}/subnets/${name}`,
  value,
  revision: String(n),
  expires,
  ttl: expires ? 3_600 : null,
});

/** A store in which others have written what they liked. */
const live: fc.Arbitrary<DecodedSnapshot> = fc
  .record({
    api: fc.constantFrom('v2' as const, 'v3' as const, 'file' as const),
    config: fc.option(configText),
    leases: fc.uniqueArray(fc.tuple(leaseKey, leaseValue, fc.boolean()), {
      maxLength: 8,
      selector: ([name]) => name,
    }),
  })
  .map(({ api, config, leases }) =>
    decodeSnapshot({
      api,
      prefix: PREFIX,
      revision: '1000',
      clusterId: null,
      config:
        config === null
          ? null
          : { key: `${PREFIX}/config`, value: config, revision: '7', expires: false, ttl: null },
      leases: leases.map(([name, value, expires], n) => storedKey(name, value, expires, n)),
    }),
  );

const SITE = buildSite();
const NO_TTLS = new Map<string, number>();

describe('arbitrary data in the store', () => {
  fuzz('a lease key that parses survives formatting and parsing again', leaseKey, 600, (name) => {
    for (const version of ['v0.12.0', 'v0.20.0'] as const) {
      const read = parseLeaseKey(name, version);
      if (read !== null) expect(parseLeaseKey(formatLeaseKey(read), version)).toEqual(read);
    }
  });

  fuzz("a lease key is parsed as by flannel's own pattern", shortKey, 500, (name) => {
    for (const version of ['v0.12.0', 'v0.20.0'] as const) {
      const [match] = FLANNEL_PATTERNS[version].exec(name) ?? [];
      const expected = match === undefined ? null : parseLeaseKey(match, version);
      expect(parseLeaseKey(name, version)).toEqual(expected);
    }
  });

  fuzz('a value that is not JSON is never read', leaseValue, 400, (text) => {
    const value = parseLeaseValue(text);
    if (typeof value !== 'string') expect(() => JSON.parse(text)).not.toThrow();
  });

  fuzz('it can be listed and mapped', live, 80, (state) => {
    printList(state, SITE);
  });

  fuzz('plans against it can be made and shown', fc.tuple(live, live), 60, ([current, other]) => {
    printPlan(
      planKeys(SITE, buildObservedEtcd(current, other), { prune: true, rewrite: true }),
      current,
    );
    printPlan(planEtcdRestore(other, current, true), current);
    printPlan(planStoreRetirement(current, other), current);
    const sides = { source: current, target: other, sourceTtls: NO_TTLS, targetTtls: NO_TTLS };
    printPlan(planMigration({ ...sides, written: {} }), other);
  });

  fuzz('a site can be drafted from it', live, 75, (state) => {
    const drafted = importNetworkConfig(state);
    const network = drafted?.network ?? NETWORK;
    const draft = { name: 'site', etcd: { api: 'v3' as const }, network, bigips: [] };
    importReservations(draft as never, state);
  });
});
