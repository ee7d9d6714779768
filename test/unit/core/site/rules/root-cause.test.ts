import { expect, it } from 'vitest';
import { checkDocument } from '../../../../../src/core/validate/document.ts';
import { edited, PAIR } from './sites.ts';

it.each([
  [
    'a /16 typed for a /24',
    '10.244.100.0/24',
    '10.244.100.0/16',
    'host-bits',
    'Change it to 10.244.100.0/24.',
  ],
  ['a misspelt Backend', 'Backend:', 'Bckend:', 'unknown-key', 'Did you mean Backend?'],
  ['a misspelt Network', 'Network:', 'Netwrok:', 'unknown-key', 'Did you mean Network?'],
  [
    'a misspelt publicIP',
    'publicIP: 10.1.10.245',
    'publicIp: 10.1.10.245',
    'unknown-key',
    'Did you mean publicIP?',
  ],
  [
    'a misspelt url of management',
    '    vtepMAC: 00:0c:29:2e:db:2e\n',
    '    management: { ulr: "https://10.1.1.245", ca: bigip-ca.pem }\n',
    'unknown-key',
    'Did you mean url?',
  ],
])('%s produces a single finding', (_, right, wrong, rule, fix) => {
  const { findings } = checkDocument(edited(PAIR, [[right, wrong]]), 'site.yaml');
  expect(findings.map((finding) => [finding.rule, finding.fix])).toEqual([[rule, fix]]);
});
