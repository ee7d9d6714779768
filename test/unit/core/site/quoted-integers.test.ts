import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import {
  addBigipsToSiteText,
  convertSiteDocumentToDraft,
} from '../../../../src/commands/init/pure/add-bigips.ts';
import { parseBigipEntries } from '../../../../src/commands/init/pure/fill.ts';
import { validateDraft } from '../../../../src/commands/init/pure/site-draft.ts';
import {
  applyAutomaticFixes,
  checkDocument,
  findSiteRoot,
} from '../../../../src/core/validate/document.ts';
import { toPlainValue } from '../../../../src/util/syntax/ast.ts';
import { DUAL, edited, ROUTED_PAIR, SITE, STANDALONE_CONFIG } from './rules/sites.ts';

const FILE = 'site.yaml';

const withSubnetLen = (value: string) => edited(SITE, [['SubnetLen: 24', `SubnetLen: ${value}`]]);
const withBackend = (keys: string, site = SITE) => edited(site, [['Type: vxlan', keys]]);
const withRouteDomain = (value: string) => `${SITE}    management: { routeDomain: ${value} }\n`;

function listFindings(text: string, file = FILE): string[] {
  return checkDocument(text, file).findings.map(({ rule, path }) => `${rule} ${path}`);
}

describe('a quoted integer in a site file', () => {
  it.each<[string, number, (value: string) => string]>([
    ['SubnetLen', 24, withSubnetLen],
    ['subnetlen', 24, (value) => edited(SITE, [['SubnetLen: 24', `subnetlen: ${value}`]])],
    [
      'IPv6SubnetLen',
      64,
      (value) => edited(DUAL, [['  Backend', `  IPv6SubnetLen: ${value}\n  Backend`]]),
    ],
    ['VNI', 4096, (value) => withBackend(`Type: vxlan, VNI: ${value}`)],
    ['Port', 4789, (value) => withBackend(`Type: vxlan, Port: ${value}`)],
    ['MTU', 1400, (value) => withBackend(`Type: vxlan, MTU: ${value}`)],
    [
      'ListenPort',
      51_820,
      (value) => withBackend(`Type: wireguard, ListenPort: ${value}`, ROUTED_PAIR),
    ],
    ['routeDomain', 0, withRouteDomain],
    ['routeDomain', 7, withRouteDomain],
  ])('gives the same site as the number, for %s: %i', (_, number, render) => {
    const { site } = checkDocument(render(String(number)), FILE);

    expect(site).not.toBeNull();
    expect(checkDocument(render(`"${number}"`), FILE).site).toEqual(site);
    expect(checkDocument(render(`'${number}'`), FILE).site).toEqual(site);
  });

  it.each([
    ['31', withSubnetLen],
    ['65535', withRouteDomain],
    ['-1', withRouteDomain],
  ])('gets the same error as the number, if %s is out of range', (number, render) => {
    const listMessages = (value: string) =>
      checkDocument(render(value), FILE).findings.map(({ message }) => message);

    expect(listMessages(number)).toHaveLength(1);
    expect(listMessages(`"${number}"`)).toEqual(listMessages(number));
  });

  it.each([
    ...[
      '24x',
      '0x18',
      '',
      '024',
      ' 24',
      '24 ',
      '24\n',
      '+24',
      '24.0',
      '2.4e1',
      '2_4',
      '-0',
      '２４',
    ],
    '9007199254740993',
  ])('is not taken from %j', (text) => {
    const value = JSON.stringify(text);

    expect(listFindings(withSubnetLen(value))).toContain('flannel-rejects /network/SubnetLen');
    expect(listFindings(withRouteDomain(value))).toContain(
      'wrong-type /bigips/0/management/routeDomain',
    );
  });

  it('stays a string in a key that takes a string', () => {
    const text = edited(ROUTED_PAIR, [
      ['name: site-a', 'name: "24"'],
      ['Type: vxlan', 'Type: ipsec, ESPProposal: "24"'],
      ['10.1.10.245', '10.1.10.245, management: { partition: "24" }'],
    ]);
    const site = checkDocument(text, FILE).parsedSite;

    expect(site?.name).toBe('24');
    expect(site?.network.text).toContain('"ESPProposal":"24"');
    expect(site?.bigips[0]?.names.partition).toBe('24');
  });

  it('keeps its quotes when validate --fix corrects the range', () => {
    const text = edited(withSubnetLen('"24"'), [['10.244.99.0', '10.244.200.0']]);

    expect(applyAutomaticFixes(text, FILE, {}).text).toBe(withSubnetLen('"24"'));
  });

  it('keeps its quotes when init adds a BIG-IP', () => {
    const text = edited(withRouteDomain('"7"'), [['SubnetLen: 24', 'SubnetLen: "24"']]);
    const root = findSiteRoot(text, FILE);
    if (root === null) throw new Error('The text is not a site file.');
    const draft = convertSiteDocumentToDraft(root);
    const bigip = { name: 'bigip-2', mode: 'static-routes', publicIP: '10.1.10.246' } as const;

    expect(validateDraft(draft).findings).toEqual([]);
    expect(addBigipsToSiteText(text, FILE, { ...draft, bigips: [...draft.bigips, bigip] })).toMatch(
      /SubnetLen: "24".*routeDomain: "7".*bigip-2/s,
    );
  });

  it('selects the route domain that init fill reads', () => {
    expect(parseBigipEntries(withRouteDomain('"7"'), FILE)?.map(toPlainValue)).toMatchObject([
      { management: { routeDomain: 7 } },
    ]);
  });

  it.each<[string, (site: string) => string]>([
    [
      'a ConfigMap',
      (site) => stringify({ apiVersion: 'v1', kind: 'ConfigMap', data: { 'site.yaml': site } }),
    ],
    ['Helm values, as text', (site) => stringify({ site })],
    ['Helm values, as YAML', (site) => `site:\n${site.replace(/^/gm, '  ')}`],
  ])('is also a number inside %s', (_, embed) => {
    expect(listFindings(embed(withSubnetLen('"24"')), 'values.yaml')).toEqual([]);
    expect(listFindings(embed(withSubnetLen('"31"')), 'values.yaml')).toEqual([
      expect.stringMatching(/^flannel-rejects .*\/SubnetLen$/),
    ]);
  });
});

describe("a quoted integer in flannel's own config", () => {
  const config = edited(STANDALONE_CONFIG, [['"SubnetLen": 24', '"SubnetLen": "24"']]);

  it.each([
    ['net-conf.json', config],
    ['values.yaml', stringify({ name: 'a', flannel: { network: JSON.parse(config) } })],
  ])('is an error in %s', (file, text) => {
    expect(listFindings(text, file)).toEqual(['flannel-rejects /SubnetLen']);
  });

  it('is an error in a site file that was generated from the config', () => {
    const { findings } = checkDocument(withSubnetLen('"24"'), FILE, { isGenerated: true });

    expect(findings.map(({ rule }) => rule)).toEqual(['flannel-rejects']);
  });

  it('is an error in a draft that copies the config', () => {
    const { findings } = validateDraft({
      name: 'a',
      etcd: {},
      network: JSON.parse(config),
      bigips: [],
    });

    expect(findings.map(({ rule }) => rule)).toEqual(['flannel-rejects']);
  });
});
