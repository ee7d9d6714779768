import { describe, expect, it } from 'vitest';
import { getCisBehavior } from '../../../../src/core/cis/releases.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';
import { DEFAULT_SITE_YAML } from '../../../support/sites.ts';

function listErrors(version: string): string[] {
  const text = `${DEFAULT_SITE_YAML}kubernetes: { cisVersion: "${version}" }\n`;
  return checkDocument(text, 'site.yaml').findings.map(({ message }) => message);
}

describe('cisVersion', () => {
  it.each(['2.20.4.1', 'v2.20.4.1', '2.20.4', '2.16'])('accepts %s', (version) => {
    expect(listErrors(version)).toEqual([]);
    expect(getCisBehavior(version)).not.toBeNull();
  });

  it.each(['latest', '2.20.4.1.1', '2.20.4.'])('rejects %s', (version) => {
    expect(listErrors(version)).toEqual([expect.stringContaining('be a version such as 2.20.1')]);
    expect(getCisBehavior(version)).toBeNull();
  });

  it.each([
    ['2.20.4.1', '2.20.4'],
    ['2.20.3.9', '2.20.3'],
  ])('counts %s as %s', (version, release) => {
    expect(getCisBehavior(version)).toEqual(getCisBehavior(release));
  });
});
