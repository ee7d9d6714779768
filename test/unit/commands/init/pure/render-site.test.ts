import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { renderSiteFile } from '../../../../../src/commands/init/pure/render-site.ts';
import {
  draftToDocument,
  type SiteDraft,
} from '../../../../../src/commands/init/pure/site-draft.ts';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import { BIGIP, DUAL_BIGIP, DUAL_NETWORK, NETWORK } from '../../../snapshots.ts';

const NO_NOTES = { network: [], bigips: [] };

const DRAFT: SiteDraft = {
  name: 'site-a',
  etcd: { endpoints: ['https://10.1.10.151:2379'], api: 'v3', prefix: '/coreos.com/network' },
  network: NETWORK,
  bigips: [BIGIP],
};

describe('the text of a site file', () => {
  it('parses back to the same document, without findings', () => {
    for (const draft of [
      DRAFT,
      { ...DRAFT, bigips: [] },
      { ...DRAFT, network: DUAL_NETWORK, bigips: [DUAL_BIGIP] },
    ]) {
      const text = renderSiteFile(draft, NO_NOTES);

      expect(parse(text)).toEqual(draftToDocument(draft));
      expect(checkDocument(text, 'site.yaml').findings).toEqual([]);
    }
  });

  it('explains how to rename the site only if it has static routes', () => {
    const routed = { name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245' } as const;
    const renameComment = 'After renaming, run apply --adopt=OLDNAME';
    expect(renderSiteFile({ ...DRAFT, bigips: [BIGIP, routed] }, NO_NOTES)).toContain(
      renameComment,
    );
    expect(renderSiteFile(DRAFT, NO_NOTES)).not.toContain(renameComment);
  });

  it('preserves arbitrary strings, in YAML 1.2 and 1.1', async () => {
    const word = fc.oneof(
      fc.string({ unit: 'grapheme', minLength: 1 }),
      fc.constantFrom('yes', 'null', '1e3', '0x10', '12:30:45', '# no', '- x', 'a: b', '~', 'on'),
      fc.constantFrom('fd00::', 'fd00:10:244::/48', '11:22:33:44:55:11', '2026-11-23'),
    );
    await fc.assert(
      fc.property(word, word, word, (name, key, value) => {
        const network = { ...NETWORK, Backend: { Type: 'vxlan', Name: value } };
        const draft = { ...DRAFT, name, etcd: { ...DRAFT.etcd, key }, network };
        const text = renderSiteFile(draft, NO_NOTES);
        expect(parse(text)).toEqual(draftToDocument(draft));
        expect(parse(text, { version: '1.1' })).toEqual(draftToDocument(draft));
      }),
      { numRuns: 300 },
    );
  });

  it('keeps arbitrary notes inside comments', async () => {
    const note = fc.string({ unit: 'binary' });
    await fc.assert(
      fc.property(note, note, note, (network, range, bigips) => {
        const notes = { network: [network], range: [range], bigips: [bigips] };
        for (const draft of [DRAFT, { ...DRAFT, bigips: [] }]) {
          const text = renderSiteFile(draft, notes);
          expect(parse(text)).toEqual(draftToDocument(draft));
          expect(text).toMatch(/^[\x20-\x7e\n]*$/);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('quotes IPv6 addresses, and strings that YAML 1.1 would read as numbers', () => {
    const bigip = { ...DUAL_BIGIP, vtepMAC: '10:20:30:40:50:12' };
    const text = renderSiteFile({ ...DRAFT, network: DUAL_NETWORK, bigips: [bigip] }, NO_NOTES);

    expect(text).toContain('IPv6Network: "fd00:10:244::/48"');
    expect(text).toContain('IPv6SubnetMin: "fd00:10:244:10::"');
    expect(text).toContain('publicIPv6: "fd00:10:1::245"');
    expect(text).toContain('vtepMAC: "10:20:30:40:50:12"');
    expect(text).toContain('vtepMACv6: 00:0c:29:2e:db:2f');
  });

  it('places each comment next to its section', () => {
    const notes = { network: ['about the network'], bigips: ['about the others'] };
    const { selfIP: _, ...bigip } = BIGIP;

    expect(renderSiteFile({ ...DRAFT, bigips: [bigip] }, notes)).toBe(`apiVersion: flannel-bigip/v1
kind: Site
name: site-a # Disruptive changes ask you to type this name

# Flags and variables (ETCDCTL_*, FLANNELD_*) override these settings.
etcd:
  endpoints:
    - https://10.1.10.151:2379
  api: v3 # flannel up to v0.17 uses v2, later releases use v3
  prefix: /coreos.com/network

# flannel's network config, with the same keys that flannel uses.
# about the network
network:
  Network: 10.244.0.0/16
  SubnetMin: 10.244.10.0
  SubnetMax: 10.244.99.0 # The last subnet that flannel allocates to nodes
  SubnetLen: 24
  Backend: { Type: vxlan }

bigips:
  - name: bigip-1
    subnet: 10.244.100.0/24
    publicIP: 10.1.10.245 # The self IP from which the BIG-IP reaches nodes
    vtepMAC: 00:0c:29:2e:db:2e # The MAC address of the BIG-IP's tunnel
  # about the others
`);
  });
});
