import { describe, expect, it } from 'vitest';
import { renderDoctorPage } from '../../../../../src/commands/doctor/output/html/page.ts';
import {
  renderAdviceHtml,
  renderParagraph,
} from '../../../../../src/commands/doctor/output/html/prose.ts';
import { CHECKS, isCheckApplicable } from '../../../../../src/commands/doctor/pure/check.ts';
import { buildSite, buildSnapshot, node, RESERVATION, reservation } from '../../../snapshots.ts';
import {
  diagnoseSite,
  failed,
  host,
  NOT_READ,
  PARTS_WITH_MARKUP,
  type Parts,
  read,
} from '../pure/observations.ts';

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
    // A link to the manual loads nothing, and neither does a node's name inside an attribute's quotes.
    const markup = text.replace(/data-node="[^"]*"/g, '');
    expect(markup.match(/<[^>]*\ssrc=|<(?!a )[^>]*\shref=|url\(/gi)).toBeNull();
  });

  it('lists every applicable check, and stays small', () => {
    const shown = CHECKS.filter(({ id }) => text.includes(`class="id mono">${id}<`)).map(
      ({ id }) => id,
    );
    expect(shown).toEqual([
      ...new Set(diagnosis.checks.filter(isCheckApplicable).map(({ id }) => id)),
    ]);
    expect(text.length).toBeLessThan(400_000);
  });

  it('shows no check both as a problem and in the table, and no backticks', () => {
    const listIds = (tag: string) =>
      [...text.matchAll(new RegExp(`<${tag} class="id mono">([^<]*)`, 'g'))].map(([, id]) => id);
    const ids = [...new Set(listIds('span')), ...listIds('td')];
    expect(ids).toEqual([...new Set(ids)]);
    expect(text).not.toContain('`');
  });
});

it('renders the commands in advice as a preformatted block', () => {
  expect(renderAdviceHtml('Run:\n  echo <a>\n    b\nThen wait.').text).toBe(
    '<div><p>Run:</p><pre><code>echo &lt;a&gt;</code>\n<code>  b</code></pre><p>Then wait.</p></div>',
  );
});

it('renders a command in backticks as code, and escapes the text in and around it', () => {
  expect(renderParagraph('<i> `ping </code><b>&` a ` "b"').text).toBe(
    '<p>&lt;i&gt; <code>ping &lt;/code&gt;&lt;b&gt;&amp;</code> a ` &quot;b&quot;</p>',
  );
});
