import { describe, expect, it } from 'vitest';
import { CHECKS, isCheckApplicable } from '../../../src/doctor/check.ts';
import { renderDoctorPage } from '../../../src/output/doctor/html/page.ts';
import {
  diagnoseSite,
  failed,
  host,
  NOT_READ,
  PARTS_WITH_MARKUP,
  type Parts,
  read,
} from '../doctor/observations.ts';
import { buildSite, buildSnapshot, node, RESERVATION, reservation } from '../snapshots.ts';

const MANY = Array.from({ length: 5000 }, (_, i) =>
  node(i % 200, { PublicIP: `10.1.${i >> 8}.${i & 255}` }, `10.${i >> 8}.${i & 255}.0-24`),
);

const PAGES: readonly [what: string, of: Parts][] = [
  ['a healthy site', {}],
  ['a missing route', { host: read(host({ routes: [] })) }],
  [
    'nothing known',
    { etcd: failed('etcd does not answer'), nodes: NOT_READ, host: NOT_READ, bigip: NOT_READ },
  ],
  ['names that contain HTML', PARTS_WITH_MARKUP],
  [
    'five thousand leases',
    {
      keys: buildSnapshot({
        config: { Network: '10.0.0.0/8', Backend: { Type: 'vxlan' } },
        leases: [...MANY, reservation('10.244.100.0-24', RESERVATION)],
      }),
      nodes: NOT_READ,
    },
  ],
  ['no BIG-IP', { site: buildSite({ bigips: [] }) }],
];

describe.each(PAGES)('the page of %s', (_what, parts) => {
  const diagnosis = diagnoseSite(parts);
  const text = renderDoctorPage(diagnosis);

  it('contains no scripts or external resources', () => {
    expect(text).not.toMatch(/<script|<img|<link|<iframe|javascript:| on\w+="/i);
    expect(text.match(/<[^>]*\s(?:src|href)=|url\(/gi)).toBeNull();
  });

  it('lists every applicable check, and stays small', () => {
    const shown = CHECKS.filter(({ id }) => text.includes(`>${id}</td>`)).map(({ id }) => id);
    expect(shown).toEqual([
      ...new Set(diagnosis.checks.filter(isCheckApplicable).map(({ id }) => id)),
    ]);
    expect(text.length).toBeLessThan(400_000);
  });
});
