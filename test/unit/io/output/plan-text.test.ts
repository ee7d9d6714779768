import { describe, expect, it } from 'vitest';
import type { DecodedSnapshot } from '../../../../src/core/flannel/snapshot.ts';
import { EMPTY_PLAN, type EtcdChange, type Plan } from '../../../../src/core/model/change.ts';
import { type Finding, liveWarning } from '../../../../src/core/model/finding.ts';
import { toSavedRisks } from '../../../../src/core/model/risk.ts';
import type { EtcdPlanOptions } from '../../../../src/core/plan/etcd/declared-keys.ts';
import type { Site } from '../../../../src/core/site/site.ts';
import { runReportToJson } from '../../../../src/io/output/plan/plan-json.ts';
import {
  formatFindingLines,
  formatPlan,
  formatPlanHeading,
} from '../../../../src/io/output/plan/plan-text.ts';
import { rendered } from '../../rendered.ts';
import {
  BIGIP_KEY,
  buildEtcdOnlyState,
  buildObservedEtcd,
  buildSite,
  buildSnapshot,
  NETWORK,
  node,
  PREFIX,
  planKeys,
  RESERVATION,
  reservation,
} from '../../snapshots.ts';
import { COLOURED, NASTY, PLAIN, SHOWN } from './plain.ts';

const FIRST_LINE = 'site-a, etcd v3 at https://10.1.10.151:2379';
const head = { site: 'site-a', confirmation: 'site-a' };
const observed = buildEtcdOnlyState(buildSnapshot());

const site = buildSite();
const bigipReservation = reservation(BIGIP_KEY, RESERVATION);
const undeclared = reservation(
  '10.244.101.0-24',
  RESERVATION.replace('10.245', '10.250').replace('db:2e', 'db:50'),
);
const planSite = (of: Site, keys: DecodedSnapshot, options: Partial<EtcdPlanOptions> = {}) =>
  planKeys(of, buildObservedEtcd(keys), options);
const textOf = (plan: Plan, style = PLAIN) => formatPlan(plan, observed, head, style);
const lines = (plan: Plan) => textOf(plan).split('\n');
const jsonOf = (plan: Plan) =>
  runReportToJson({
    outcome: 'differs',
    site: 'site-a',
    observed,
    plan,
    written: [],
    backups: [],
  });

describe('the text of a plan', () => {
  it('lists changes with old and new values, findings and disruptive changes', () => {
    const config = { ...NETWORK, SubnetMin: undefined, SubnetLen: 25, Note: 'x' };
    const lease = {
      ...bigipReservation,
      value: RESERVATION.replace('10.245', '10.246'),
      expires: true,
      ttl: 9,
    };
    const snapshot = buildSnapshot({ config, leases: [lease, node(20, {}, '10.244.20.0-25')] });
    expect(lines(planSite(site, snapshot))).toEqual([
      FIRST_LINE,
      '',
      '  ~ config',
      '      SubnetMin              10.244.0.128 (default) -> 10.244.10.0',
      '      SubnetLen              25 -> 24',
      '      Note                   x -> (not set)',
      '  x error: Subnet 10.244.100.0/24 of bigip-1 is already in use by the node with lease 10.244.100.0-24 (10.1.10.246). [subnet-held-by-node]',
      "      Give the BIG-IP a different subnet, or move the node to a new subnet. To move the node, drain the node and restart its flanneld. An old flanneld, such as v0.12, exits at that restart, and needs a second start. Wait until `flannel-bigip list` shows the node's new subnet, and only then write the BIG-IP's lease with `flannel-bigip apply`. Otherwise, flanneld can delete that lease.",
      '  x error: bigip-1 has the same VTEP MAC, 00:0c:29:2e:db:2e, as the node with lease 10.244.100.0-24 (10.1.10.246). [vtep-mac-of-node]',
      "      Set the VTEP MAC in the site file to the MAC of the BIG-IP's tunnel.",
      '  ! warning: The node with lease 10.244.100.0-24 (10.1.10.246) will lose its subnet at its next reboot or flanneld restart, because the subnet does not fit the network config. Only the restart cuts off running pods, which keep their old IPs. [node-outside-config]',
      '  ! warning: The node with lease 10.244.20.0-25 (10.1.10.20) will lose its subnet at its next reboot or flanneld restart, because the subnet does not fit the network config. Only the restart cuts off running pods, which keep their old IPs. [node-outside-config]',
      '  ! warning: Nodes keep using the old network config until flanneld is restarted, because flanneld reads all settings but the allocation range only at startup. [flanneld-restart]',
      '      The network config excludes 2 nodes: 10.244.100.0/24 (10.1.10.246), 10.244.20.0/25 (10.1.10.20). Do not restart flanneld on such a node until the config includes it, or it is drained. A restart would cut off its pods. After this change, restart flanneld on all other nodes, one node at a time. If docker.service requires flanneld.service, Docker restarts too.',
      '  x disruptive change: 1 running node would get a different subnet when flanneld restarts: 10.244.20.0-25. Requires --confirm site-a.',
      '',
      'Plan: 0 to add, 1 to change, 0 to remove.',
    ]);
  });

  it('shell-quotes the value for --confirm', () => {
    const plan = { ...planSite(site, buildSnapshot()), risks: toSavedRisks(['nodes suffer']) };
    const text = formatPlan(plan, observed, { ...head, confirmation: 'DC North 1' }, PLAIN);

    expect(text).toContain("x disruptive change: Nodes suffer. Requires --confirm 'DC North 1'.");
  });

  it('lists removed and rewritten keys', () => {
    const old = reservation('10.244.101.0-24', RESERVATION.replace('db:2e', 'db:50'));
    const snapshot = buildSnapshot({ leases: [bigipReservation, old, node(20)] });
    expect(lines(planSite(site, snapshot, { prune: true, rewrite: true }))).toEqual([
      FIRST_LINE,
      '',
      '  = subnets/10.244.100.0-24    bigip-1, rewritten with the same value',
      '  - subnets/10.244.101.0-24',
      '      PublicIP               10.1.10.245',
      '      BackendType            vxlan',
      '      BackendData.VtepMAC    00:0c:29:2e:db:50',
      '',
      'Plan: 0 to add, 0 to change, 1 to remove, 1 to rewrite. 1 node lease is unchanged.',
    ]);
  });

  it('qualifies the reachability count if the return path is missing', () => {
    const reach = [{ bigip: 'bigip-1', nodes: 3, now: 3, afterwards: 3 }];
    const lost = liveWarning('no-way-back', undefined, 'answers do not come back');
    const lastOf = (findings: Plan['findings']) => lines({ ...EMPTY_PLAN, findings, reach }).at(-1);

    expect(lastOf([])).toBe('bigip-1: 3/3 nodes routed.');
    expect(lastOf([lost])).toBe(
      'bigip-1: routes to 3/3 nodes. The return path is not configured (see the warning above).',
    );
  });

  it.each([
    [{ now: 3, afterwards: 3, verified: 3 }, '3/3 nodes reachable.'],
    [{ now: 3, afterwards: 3, verified: 2 }, '3/3 nodes routed.'],
    [{ now: 3, afterwards: 0, verified: 3 }, '3/3 nodes reachable now, 0/3 after apply.'],
    [{ now: 2, afterwards: 3, verified: 2 }, '2/3 nodes routed now, 3/3 after apply.'],
  ])('calls nodes reachable only if monitors verify all of them: %o', (counts, footer) => {
    const reach = [{ bigip: 'bigip-1', nodes: 3, ...counts }];
    expect(lines({ ...EMPTY_PLAN, reach }).at(-1)).toBe(`bigip-1: ${footer}`);
  });

  it('explains that nodes are unreachable until CIS creates its FDB records', () => {
    const reach = [{ bigip: 'bigip-1', nodes: 2, now: 0, afterwards: 0, awaitsCis: true }];

    expect(lines({ ...EMPTY_PLAN, reach }).at(-1)).toBe(
      'bigip-1: 0/2 nodes routed. CIS has not created the FDB records for the nodes yet.',
    );
  });

  it('prints no summary if an error explains why there are no changes', () => {
    const finding: Finding = { rule: 'key-unreadable', severity: 'error', message: 'no key' };
    const plan = {
      ...planSite(site, buildSnapshot({ leases: [bigipReservation] })),
      findings: [finding],
    };
    expect(lines(plan)).toEqual([FIRST_LINE, '', '  x error: no key [key-unreadable]']);
  });

  it('has a colour for each action', () => {
    const snapshot = buildSnapshot({ leases: [bigipReservation] });
    expect(textOf(planSite(site, snapshot, { rewrite: true }), COLOURED)).toContain(
      '  \u001b[36m= subnets/10.244.100.0-24\u001b[39m    \u001b[2mbigip-1, rewritten with the same value\u001b[22m\n',
    );
  });
});

describe('the first line of a plan', () => {
  it('never prints control characters', () => {
    const nasty = buildEtcdOnlyState(buildSnapshot(), NASTY);
    expect(formatPlanHeading(nasty, { site: NASTY, confirmation: NASTY })).toBe(
      `${SHOWN}, ${SHOWN}`,
    );
  });
});

describe('text from the live state', () => {
  const nasty: EtcdChange = {
    place: 'etcd',
    action: 'update',
    kind: 'lease',
    object: `${PREFIX}/subnets/${NASTY}`,
    about: NASTY,
    before: { PublicIP: NASTY },
    after: { PublicIP: { list: [NASTY] } },
    fields: [{ field: 'PublicIP', before: NASTY, after: { list: [NASTY] } }],
    value: '',
    ttl: null,
    liveValue: '',
    revision: '1',
    configRevision: null,
  };
  const problem: Finding = {
    rule: 'key-unreadable',
    severity: 'warning',
    message: NASTY,
    fix: NASTY,
  };

  it('never prints control characters', () => {
    const plan: Plan = {
      changes: [nasty],
      findings: [problem],
      risks: toSavedRisks([`${NASTY}.`]),
      nodeCount: 0,
    };
    expect(lines(plan)).toEqual([
      FIRST_LINE,
      '',
      `  ~ subnets/${SHOWN}    ${SHOWN}, never expires`,
      `      PublicIP               ${SHOWN} -> {"list":["x\\u001b[2J\\u202ey"]}`,
      `  ! warning: ${SHOWN} [key-unreadable]`,
      `      ${SHOWN}`,
      `  x disruptive change: ${SHOWN}. Requires --confirm site-a.`,
      '',
      'Plan: 0 to add, 1 to change, 0 to remove.',
    ]);
  });

  it('never prints control characters that stand in the name of a field', () => {
    const fields = [{ field: NASTY, before: 1, after: 2 }];
    const plan: Plan = { changes: [{ ...nasty, fields }], findings: [], risks: [], nodeCount: 0 };
    expect(lines(plan)[3]).toBe(`      ${SHOWN.padEnd(22)} 1 -> 2`);
  });

  it('prints at most ten findings for each rule, and counts the rest', () => {
    const many = Array.from({ length: 12 }, (_, i) => ({
      rule: 'key-unreadable' as const,
      severity: 'warning' as const,
      message: `m${i}`,
    }));
    const findings = [
      ...many,
      { ...problem, rule: 'lease-expires' as const, message: 'other', fix: 'x' },
    ];
    expect(formatFindingLines(findings, PLAIN)).toEqual([
      ...Array.from({ length: 10 }, (_, i) => `  ! warning: m${i} [key-unreadable]`),
      '  ! warning: other [lease-expires]',
      '      x',
      '  ... and 2 more [key-unreadable]. Use -o json to see all.',
    ]);
  });

  it('prefixes a finding with its BIG-IP, unless the message names it', () => {
    const findings = ['bigip-1', 'bigip-10'].map((name) => ({
      ...({ rule: 'cis-routes', severity: 'warning', place: 'bigip-1' } as const),
      message: `routes of ${name}`,
    }));
    expect(formatFindingLines(findings, PLAIN, new Set(['bigip-1', 'bigip-10']))).toEqual([
      '  ! warning: routes of bigip-1 [cis-routes]',
      '  ! warning: bigip-1: routes of bigip-10 [cis-routes]',
    ]);
  });
});

describe('secrets', () => {
  const secret = 'correct horse';
  const ipsec = { ...NETWORK, Backend: { Type: 'ipsec', PSK: secret } };
  const plan = planSite(site, buildSnapshot({ config: ipsec, leases: [bigipReservation] }));
  const toIpsec = planSite(
    buildSite({ network: ipsec, bigips: [] }),
    buildSnapshot({ leases: [bigipReservation] }),
  );
  const first = planSite(
    buildSite({ network: ipsec, bigips: [] }),
    buildSnapshot({ config: null }),
  );

  it.each([
    ['is removed', plan, '      Backend.PSK            ******** -> (not set)'],
    ['is added', toIpsec, '      Backend.PSK            (not set) -> ********'],
    ['is created', first, '      Backend.PSK            ********'],
  ])('are masked in the text where one %s', (_, secretPlan, line) => {
    expect(lines(secretPlan)).toContain(line);
    expect(textOf(secretPlan)).not.toContain(secret);
  });

  it.each([
    ['is removed', plan],
    ['is added', toIpsec],
    ['is created', first],
  ])('are masked in JSON where one %s', (_, secretPlan) => {
    const text = JSON.stringify(jsonOf(secretPlan));
    expect(text).not.toContain(secret);
    expect(text).toContain('********');
  });

  it.each([
    ['flannel refuses', JSON.stringify(ipsec).replace('10.244.0.0/16', '10.244.0.0/29')],
    ['is no JSON', JSON.stringify(ipsec).replace('}}', '},}')],
    ['is no JSON, by its quotes', `{“Backend”: {“psk”: “${secret}”}}`],
  ])('are masked in a live config that %s', (_, config) => {
    const secretPlan = planSite(site, buildSnapshot({ config }));
    expect(textOf(secretPlan) + JSON.stringify(jsonOf(secretPlan))).not.toContain(secret);
  });
});

describe('the JSON of a plan', () => {
  it.each([true, false])('says whether a lease loses its TTL: %s', (expires) => {
    const value = RESERVATION.replace('db:2e', 'db:99');
    const lease = { ...bigipReservation, value, expires, ttl: expires ? 9 : null };
    const plan = planSite(site, buildSnapshot({ leases: [lease] }));

    expect(jsonOf(plan).changes).toMatchObject([{ ttl: null, removesTtl: expires }]);
  });

  it.each([
    ['new', true],
    ['old', false],
  ])('says whether a masked secret changes: from old to %s', (key, changesSecret) => {
    const withKey = (psk: string) => ({
      ...NETWORK,
      Backend: { Type: 'ipsec', PSK: psk.repeat(32) },
    });
    const snapshot = buildSnapshot({ config: { ...withKey('old'), SubnetMin: '10.244.11.0' } });
    const plan = planSite(buildSite({ network: withKey(key), bigips: [] }), snapshot);

    expect(jsonOf(plan).changes).toMatchObject([{ action: 'update', changesSecret }]);
  });

  it('has every field of a change and of a problem, null where there is none', () => {
    const lease = {
      ...bigipReservation,
      value: RESERVATION.replace('}}', '},"PublicIPv6":"fd00::1"}'),
    };
    const plan = planSite(site, buildSnapshot({ leases: [lease, undeclared, node(9)] }));
    const at = 'etcd v3 at https://10.1.10.151:2379';
    expect(rendered(jsonOf(plan))).toMatchObject({
      outcome: 'differs',
      site: 'site-a',
      places: [{ name: 'etcd', at, error: null }],
      changes: [
        {
          place: 'etcd',
          action: 'update',
          object: `${PREFIX}/subnets/${BIGIP_KEY}`,
          about: 'bigip-1',
          before: { ...JSON.parse(RESERVATION), PublicIPv6: 'fd00::1' },
          after: JSON.parse(RESERVATION),
          ttl: null,
          status: 'pending',
          error: null,
        },
      ],
      problems: [
        {
          rule: 'node-outside-config',
          severity: 'warning',
          place: 'etcd',
          object: `${PREFIX}/subnets/10.244.9.0-24`,
          message: expect.stringContaining('will lose its subnet'),
          fix: null,
        },
        {
          rule: 'undeclared-reservation',
          severity: 'warning',
          place: 'etcd',
          object: undeclared.key,
          message:
            'Reservation 10.244.101.0-24 exists in etcd, but is not declared in the site file.',
          fix: expect.stringContaining('If the reservation belongs to a node'),
        },
      ],
      dangers: [],
      backups: [],
    });
  });
});
