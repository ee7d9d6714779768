import { describe, expect, it } from 'vitest';
import {
  addBigipsToSiteText,
  convertSiteDocumentToDraft,
} from '../../../../../src/commands/init/pure/add-bigips.ts';
import { checkDocument, findSiteRoot } from '../../../../../src/core/validate/document.ts';

const HEAD = `# of the Berlin team
apiVersion: flannel-bigip/v1
kind: Site
name: site-a   # do not change
network: { Network: 10.244.0.0/16, SubnetMin: 10.244.10.0, SubnetMax: 10.244.254.0, Backend: { Type: vxlan } }
`;
const FIRST = `  - name: bigip-1
    subnet: 10.244.255.0/24
    publicIP: 10.1.10.245 # rack 3
    vtepMAC: 00:0c:29:2e:db:2e
    selfIP: 10.244.255.1
`;
const SECOND = {
  name: 'bigip-2',
  subnet: '10.244.254.0/24',
  publicIP: '10.1.10.246',
  selfIP: '10.244.254.1',
  management: { url: 'https://10.1.1.246' },
};
const LINES = `  - name: bigip-2
    subnet: 10.244.254.0/24
    publicIP: 10.1.10.246
    selfIP: 10.244.254.1
    management:
      url: https://10.1.1.246
`;

/** A file after `SECOND` was added. Its range must not include that subnet. */
function joined(text: string, file = 'site.yaml'): string | null {
  const root = findSiteRoot(text, file);
  if (root === null) throw new Error('this is no site');
  const { network, bigips, ...draft } = convertSiteDocumentToDraft(root);
  const range = { ...network, SubnetMin: '10.244.10.0', SubnetMax: '10.244.253.0' };
  return addBigipsToSiteText(text, file, { ...draft, network: range, bigips: [...bigips, SECOND] });
}

const narrowed = (text: string) =>
  text.replace('SubnetMax: 10.244.254.0', 'SubnetMax: 10.244.253.0');

describe('a BIG-IP that is added to a site file', () => {
  it.each([
    ['', ''],
    ['', '\n# who may write\nkubernetes: { kubeconfig: admin.conf }\n'],
    ['    # cis: false\n', '# of the cluster\nkubernetes: { kubeconfig: admin.conf }\n'],
  ])('is appended after the existing entries and their comments: %j, %j', (about, tail) => {
    const text = `${HEAD}bigips:\n${FIRST}${about}`;
    expect(joined(`${text}${tail}`)).toBe(`${narrowed(text)}${LINES}${tail}`);
  });

  it('creates the bigips list if the file has none', () => {
    expect(joined(HEAD)).toBe(`${narrowed(HEAD)}\nbigips:\n${LINES}`);
  });

  it('fills an empty bigips key', () => {
    const range = (text: string) =>
      text.replace('SubnetMax: 10.244.254.0', 'SubnetMax: 10.244.253.0');
    expect(joined(`${HEAD}bigips: # both units\n`)).toBe(
      `${range(HEAD)}bigips: # both units\n${LINES}`,
    );
  });

  it('preserves a list of cluster CIDRs', () => {
    const text = `${HEAD.replace(/network: .*/, 'cni: calico\nnetwork: [10.244.0.0/16]')}bigips:
  - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.245 }
`;
    const root = findSiteRoot(text, 'site.yaml');
    if (root === null) throw new Error('this is no site');
    const draft = convertSiteDocumentToDraft(root);
    const other = { name: 'bigip-2', mode: 'static-routes', publicIP: '10.1.10.246' } as const;
    const added = addBigipsToSiteText(text, 'site.yaml', {
      ...draft,
      bigips: [...draft.bigips, other],
    });
    expect(added).toContain('network: [10.244.0.0/16]');
    expect(added).toContain('name: bigip-2');
  });

  it.each([
    ['no ignore list', ''],
    ['a block list', 'ignore:\n  - { rule: vxlan-port, reason: Set manually }\n'],
    ['a flow list', 'ignore: [{ rule: vxlan-port, reason: Set manually }]\n'],
  ])('brings its ignore entry into a file with %s', (_, tail) => {
    const text = `${narrowed(HEAD)}bigips:\n${FIRST}${tail}`;
    const root = findSiteRoot(text, 'site.yaml');
    if (root === null) throw new Error('this is no site');
    const draft = convertSiteDocumentToDraft(root);
    const management = { ...SECOND.management, tunnel: 'k8s-tunnel' };
    const added = addBigipsToSiteText(text, 'site.yaml', {
      ...draft,
      bigips: [...draft.bigips, { ...SECOND, management }],
      ignore: [...(draft.ignore ?? []), { rule: 'tunnel-name-reserved', reason: 'It exists' }],
    });
    expect(checkDocument(added ?? '', 'site.yaml').site?.bigips).toHaveLength(2);
  });

  it('preserves CRLF line endings', () => {
    const windows = (text: string) => text.replaceAll('\n', '\r\n');
    const text = `${HEAD}bigips:\n${FIRST}`;
    expect(joined(windows(text))).toBe(windows(`${narrowed(text)}${LINES}`));
  });

  it.each([
    ['no list', undefined],
    ['an empty list', []],
    ['one BIG-IP', [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' }]],
  ])('is written into JSON with %s', (_, bigips) => {
    const network = { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } };
    const site = { apiVersion: 'flannel-bigip/v1', kind: 'Site', name: 'a', network, bigips };
    for (const text of [JSON.stringify(site), JSON.stringify(site, null, 2)]) {
      const added = joined(text, 'site.json') ?? '';
      expect(JSON.parse(added).bigips).toEqual([...(bigips ?? []), SECOND]);
      expect(checkDocument(added, 'site.json').findings).toEqual([]);
    }
  });

  it('is not added automatically if the last entry has a YAML anchor', () => {
    const text = `${HEAD}bigips:\n  - &one\n    name: bigip-1\n    mode: static-routes\n    publicIP: 10.1.10.245\n`;
    expect(joined(text)).toBeNull();
  });
});
