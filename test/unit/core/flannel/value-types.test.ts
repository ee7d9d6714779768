import { describe, expect, it } from 'vitest';
import { parseFlannelRelease } from '../../../../src/core/flannel/flannel-release.ts';
import { checkDocument } from '../../../../src/core/validate/document.ts';

/** What each key was set to. */
const VALUES = ['"x"', '"true"', '"1"', '1', '-1', '24.0', '1e1', 'true', 'null', '[]', '{}'];

const RELEASES = ['0.12.0', '0.20.2', '0.28.9'];

/** What flanneld did with each value: x it did not start, . it did, ~ it did with another port. */
const IGNORED = '. . . . . . . . . . .';
const REFUSED = 'x x x x x x x x x x x';
const BOOL = 'x x x x x x x . . x x';
const TEXT = '. . . x x x x x . x x';
const INT = 'x x x . . x x x . x x';
const UINT = 'x x x . x x x x . x x';
const PORT = 'x x x . ~ x x x . x x';
const OTHER = 'x x x x x x x x . x x';

/**
 * Without the backends that would have asked a cloud. What wireguard does with a port is from its source. A secret counts as
 * taken where only its length or spelling was refused.
 */
const ANSWERS: readonly (readonly [keys: string, v12: string, v20: string, v28: string])[] = [
  ['Network SubnetMin SubnetMax Backend Backend.Type', REFUSED, REFUSED, REFUSED],
  ['SubnetLen', OTHER, OTHER, OTHER],
  ['EnableIPv4', IGNORED, BOOL, BOOL],
  ['EnableIPv6 IPv6SubnetMin IPv6SubnetMax', IGNORED, OTHER, OTHER],
  ['IPv6Network', IGNORED, REFUSED, REFUSED],
  ['IPv6SubnetLen', IGNORED, UINT, UINT],
  ['EnableNFTables', IGNORED, IGNORED, BOOL],
  ['vxlan.VNI udp.Port', UINT, UINT, UINT],
  ['vxlan.Port', PORT, PORT, PORT],
  ['vxlan.GBP vxlan.Learning vxlan.DirectRouting', BOOL, BOOL, BOOL],
  ['vxlan.MTU', IGNORED, IGNORED, INT],
  ['vxlan.Name vxlan.MacPrefix host-gw.Name host-gw.DNSServerList', IGNORED, IGNORED, IGNORED],
  ['ipip.DirectRouting ipsec.UDPEncap', BOOL, BOOL, BOOL],
  ['ipsec.ESPProposal ipsec.PSK', TEXT, TEXT, TEXT],
  ['extension.PreStartupCommand extension.PostStartupCommand', TEXT, TEXT, TEXT],
  ['extension.SubnetAddCommand extension.SubnetRemoveCommand', TEXT, TEXT, TEXT],
  ['wireguard.ListenPort wireguard.ListenPortV6', REFUSED, PORT, PORT],
  ['wireguard.PersistentKeepaliveInterval', REFUSED, INT, INT],
  ['wireguard.PSK', REFUSED, TEXT, TEXT],
  ['wireguard.Mode', REFUSED, OTHER, OTHER],
  ['wireguard.MTU', REFUSED, IGNORED, INT],
];

function configWith(key: string, value: string): string {
  const [type = '', name] = key.split('.');
  const known = { Network: '"10.244.0.0/16"', Backend: '{"Type":"vxlan"}' };
  const backend = { Type: JSON.stringify(type) };
  return name === undefined
    ? json({ ...known, [key]: value })
    : json({ ...known, Backend: json({ ...backend, [name]: value }) });
}

const json = (members: Readonly<Record<string, string>>) =>
  `{${Object.entries(members).map(([name, value]) => `"${name}":${value}`)}}`;

describe('a value of any type', () => {
  const cases = ANSWERS.flatMap(([keys, ...answers]) =>
    keys
      .split(' ')
      .flatMap((key) => RELEASES.map((release, i) => ({ key, release, answer: answers[i] }))),
  );

  it.each(cases)(
    'in $key is validated as flanneld v$release validates it',
    ({ key, release, answer }) => {
      const outcomes = VALUES.map((value) => {
        const { findings } = checkDocument(configWith(key, value), 'n.json', {
          release: parseFlannelRelease(release) ?? undefined,
        });
        const errors = findings.filter(({ severity }) => severity === 'error');
        if (errors.length === 0) return '.';
        return errors.every(({ message }) => message.includes('would use a different port'))
          ? '~'
          : 'x';
      });
      expect(outcomes.join(' ')).toBe(answer);
    },
  );
});
