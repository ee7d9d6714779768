import { describe, expect, it } from 'vitest';
import { applyAutomaticFixes, checkDocument } from '../../../../../src/core/validate/document.ts';
import { edited, SITE, STANDALONE_CONFIG } from './sites.ts';

/** Lists the findings of a config with one more key at its top level, and then of one with that key in `Backend`. */
function listFindingsAtBothLevels(key: string, value: unknown): string[] {
  const entry = `${JSON.stringify(key)}: ${JSON.stringify(value)}`;
  return ['"Backend"', '"Type"'].flatMap((nextKey) => {
    const text = edited(STANDALONE_CONFIG, [[nextKey, `${entry}, ${nextKey}`]]);
    const { findings } = checkDocument(text, 'net.json');
    return findings.map(({ severity, rule }) => `${severity} ${rule}`);
  });
}

const addToNetwork = (line: string) => edited(SITE, [['  Backend', `  ${line}\n  Backend`]]);

describe('an unknown key in a network config', () => {
  it.each([
    ['remarks', 'checked'],
    ['_comment', '10.244.100.0/24 is for the BIG-IP'],
    ['//', 'Keep vxlan for the BIG-IP'],
    ['note', ''],
    ['reviewed', '2024-01-05'],
    ['description', 'Ticket 4711'],
  ])('is a warning if it is a remark, such as %s: %j', (key, value) => {
    expect(listFindingsAtBothLevels(key, value)).toEqual(Array(2).fill('warning unknown-key'));
  });

  it.each([
    ['a misspelled key', 'SubnetMaxx'],
    ['two keys equally', 'SubnetM'],
    ['the start of several keys', 'Subnet'],
    ['a misspelled key of a backend', 'DirectRoutng'],
  ])('is an error if it resembles %s', (_, key) => {
    expect(listFindingsAtBothLevels(key, 'checked')).toEqual(Array(2).fill('error unknown-key'));
  });

  it.each([
    ['VNI', 'one'],
    ['SubnetMax', 'none'],
  ])('is an error if it is %s at the wrong level', (key, value) => {
    expect(listFindingsAtBothLevels(key, value)).toContain('error unknown-key');
  });

  it.each([
    '10.244.99.0',
    ' 10.244.99.0 ',
    'fd00:10:244:63::',
    '00:0c:29:2e:db:2e',
    '10.244.0.0/16',
    '10.244.0.0-16',
    '10.244.10.0 - 10.244.99.0',
    '10.244.0.0/16,fd00:10:244::/48',
    '24',
    '-1.5',
    'vxlan',
    'Host-GW',
    24,
    true,
    null,
    { text: 'checked' },
  ])('is an error with the value %j, which may be meant as a setting', (value) => {
    expect(listFindingsAtBothLevels('remarks', value)).toEqual(Array(2).fill('error unknown-key'));
  });
});

describe('a remark in a site file', () => {
  it('stays in the network config for etcd', () => {
    const { site } = checkDocument(addToNetwork('remarks: checked'), 'site.yaml');

    expect(site?.network.text).toContain('"remarks":"checked"');
  });

  it("is an error among the site file's own keys", () => {
    expect(checkDocument(`${SITE}remarks: checked\n`, 'site.yaml').findings).toMatchObject([
      { severity: 'error', rule: 'unknown-key' },
    ]);
  });

  it('matches an ignore entry for unknown-key', () => {
    const text = `${addToNetwork('remarks: checked')}ignore: [{ rule: unknown-key, reason: x }]\n`;

    expect(checkDocument(text, 'site.yaml').findings).toEqual([]);
  });

  it('does not keep validate --fix from correcting the range, as a possible setting does', () => {
    const widen = (text: string) => edited(text, [['10.244.99.0', '10.244.200.0']]);
    const withRemark = addToNetwork('remarks: checked');
    const withSetting = widen(addToNetwork('MaxSubnet: 10.244.50.0'));

    expect(applyAutomaticFixes(widen(withRemark), 'site.yaml', {}).text).toBe(withRemark);
    expect(applyAutomaticFixes(withSetting, 'site.yaml', {}).text).toBe(withSetting);
  });
});
