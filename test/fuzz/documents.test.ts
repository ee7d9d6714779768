import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CONFIG_FIELDS } from '../../src/core/flannel/config-fields.ts';
import { evaluateNetworkConfig } from '../../src/core/flannel/network-config.ts';
import {
  applyAutomaticFixes,
  type CheckedDocument,
  checkDocument,
} from '../../src/core/validate/document.ts';
import { formatUnifiedDiff } from '../../src/io/output/formats/unified-diff.ts';
import { parseJsonText } from '../../src/util/syntax/json.ts';
import { DUAL, PAIR, SITE, STANDALONE_CONFIG } from '../unit/core/site/rules/sites.ts';
import { PLAIN } from '../unit/io/output/plain.ts';
import { hostileJson, hostileText, jsonText } from './hostile.ts';
import { malformed } from './malformed.ts';
import { expectPrintable, printReports } from './printed.ts';
import { fuzz } from './runs.ts';

const recorded = JSON.parse(readFileSync('test/data/flannel-config-cases.json', 'utf8')) as {
  configs: { config: string; 'v0.12': { ok: boolean }; 'v0.20': { ok: boolean } }[];
};

const CONFIGS = [
  STANDALONE_CONFIG,
  ...recorded.configs
    .filter((recording) => recording['v0.12'].ok && recording['v0.20'].ok)
    .map((recording) => recording.config),
];

const SITES = [
  SITE,
  PAIR,
  DUAL,
  `${SITE}ignore:\n  - rule: range-small\n    reason: known\n`,
  SITE.replace('  Backend', '  <<: &more { SubnetLen: 24 }\n  Also: *more\n  Backend'),
  `${SITE.replace('name: site-a', 'name: "a\\e[2J\\x9b"')}`,
];

const MANIFESTS = [
  `apiVersion: v1\nkind: ConfigMap\ndata:\n  net-conf.json: |\n    ${STANDALONE_CONFIG.replaceAll('\n', '\n    ')}\n`,
  `kind: Namespace\napiVersion: v1\n---\nkind: ConfigMap\napiVersion: v1\ndata:\n  net-conf.json: ${JSON.stringify(STANDALONE_CONFIG)}\n`,
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'List',
    items: [{ apiVersion: 'v1', kind: 'ConfigMap', data: { 'net-conf.json': STANDALONE_CONFIG } }],
  }),
];

const SITE_KEYS = [
  ...['apiVersion', 'kind', 'name', 'etcd', 'api', 'endpoints', 'prefix', 'network', 'Backend'],
  ...['Type', 'VNI', 'bigips', 'subnet', 'publicIP', 'vtepMAC', 'selfIP', 'ignore', 'rule'],
  ...['ipv6Subnet', 'publicIPv6', 'vtepMACv6', 'at', 'reason', ...Object.keys(CONFIG_FIELDS)],
  ...['data', 'net-conf.json', 'items'],
];

const LEAVES = [
  ...[
    'flannel-bigip/v1',
    'Site',
    'ConfigMap',
    'List',
    'v1',
    'vxlan',
    '10.244.0.0/16',
    STANDALONE_CONFIG,
  ],
  ...['10.244.10.0', '10.1.10.245', '00:0c:29:2e:db:2e', 'fd00::/48', 'range-small'],
];

/** JSON in the shape of a site, and with anything in place of a part of it. */
const siteJson = fc.oneof(
  hostileJson(SITE_KEYS, LEAVES),
  fc
    .record(
      {
        apiVersion: fc.constantFrom('flannel-bigip/v1', 'v1', 1),
        kind: fc.constantFrom('Site', 'ConfigMap', 'List', null),
        name: hostileText,
        etcd: hostileJson(SITE_KEYS, LEAVES),
        network: hostileJson(SITE_KEYS, LEAVES),
        bigips: hostileJson(SITE_KEYS, LEAVES),
        ignore: hostileJson(SITE_KEYS, LEAVES),
        data: hostileJson(SITE_KEYS, LEAVES),
      },
      { requiredKeys: ['apiVersion'] },
    )
    .map((value) => value as unknown),
);

const fileName = fc.oneof(
  fc.constantFrom('x.yaml', 'x', 'x.json', 'net-conf.json', '-'),
  hostileText.map((text) => text.slice(0, 40)),
);

const isValid = ({ findings }: CheckedDocument) =>
  findings.every(({ severity }) => severity !== 'error');

/** Whether both flannels take the text for a config. */
function flannelAccepts(text: string): boolean {
  try {
    JSON.parse(text);
  } catch {
    return false;
  }
  const parsed = parseJsonText(text);
  if (!parsed.ok) return false;
  const { root } = parsed;
  return (['v0.12.0', 'v0.20.0'] as const).every(
    (version) => evaluateNetworkConfig(root, version).config !== null,
  );
}

/** Checks a text, prints what is found in every format, and mends it. */
async function checkAndPrint(text: string, name: string): Promise<CheckedDocument> {
  const checked = checkDocument(text, name);
  const outside = checked.findings.filter(
    ({ span }) => span && (span.start < 0 || span.start > text.length),
  );
  expect(outside).toEqual([]);
  await printReports(checked, name);
  return checked;
}

describe('malformed input', () => {
  let refused = 0;
  fuzz('is never accepted if flannel rejects it', malformed(CONFIGS), 500, (text) => {
    const checked = checkDocument(text, 'x.json');
    if (flannelAccepts(text)) return;
    refused += 1;
    expect(isValid(checked)).toBe(false);
  });

  it('is mostly rejected', () => {
    expect(refused).toBeGreaterThan(250);
  });

  fuzz(
    'of a config under any name is reported in every format, at positions inside the text',
    fc.tuple(malformed(CONFIGS), fileName),
    60,
    async ([text, name]) => {
      await checkAndPrint(text, name);
    },
  );

  fuzz(
    'of a site is reported, and a site that passes has a config that flannel accepts',
    fc.tuple(malformed(SITES), fc.constantFrom('site.yaml', 'site', '\u001b[2J.yaml')),
    100,
    async ([text, name]) => {
      const { site, findings } = await checkAndPrint(text, name);
      if (site === null) expect(findings).not.toEqual([]);
      else expect(flannelAccepts(site.network.text)).toBe(true);
    },
  );

  fuzz(
    'in the shape of a site is reported, and a site that passes has a config that flannel accepts',
    fc.tuple(siteJson, fileName),
    100,
    async ([value, name]) => {
      const { site, kind, findings } = await checkAndPrint(jsonText(value), name);
      // A config somewhere in it may be right.
      if (kind === 'manifest') return;
      if (site === null) expect(findings).not.toEqual([]);
      else expect(flannelAccepts(site.network.text)).toBe(true);
    },
  );

  fuzz(
    'of a manifest is reported in every format',
    fc.tuple(malformed(MANIFESTS), fc.constantFrom('m.yaml', 'm.json', 'm')),
    80,
    async ([text, name]) => {
      await checkAndPrint(text, name);
    },
  );

  fuzz(
    'is fixed idempotently, with a printable diff',
    fc.tuple(malformed([...SITES, ...CONFIGS.slice(0, 40), ...MANIFESTS]), fileName),
    100,
    ([text, name]) => {
      const fixed = applyAutomaticFixes(text, name, {}).text;
      expect(applyAutomaticFixes(fixed, name, {}).text).toBe(fixed);
      expectPrintable(formatUnifiedDiff(name, text, fixed, PLAIN));
    },
  );
});
