// Beside a site file, `add` connects to nothing, and says how to edit that file.

import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { DEFAULT_SITE_YAML, HA_PAIR_SITE_YAML } from '../support/sites.ts';
import { BIGIP_FLAGS, PEER_FLAGS } from './keys.ts';

const NEW_ENTRY = 'add this entry under bigips';
const NEW_MAC_FLAGS = ['--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29:2e:db:99'];
const MANAGEMENT = 'management: { url: "https://bigip-1.example.com" }';

const addBeside = (siteFile: string, ...args: string[]) =>
  runCliFast(['add', ...args], { cwd: temporaryFolder({ 'flannel-bigip.yaml': siteFile }) });

describe('add beside a site file', () => {
  it.each([
    ['a new MAC', NEW_MAC_FLAGS, 'Set vtepMAC: 00:0c:29:2e:db:99 for bigip-1 in the site file.'],
    [
      'a new address',
      ['--public-ip', '10.1.10.99', '--vtep-mac', '00-0C-29-2E-DB-2E'],
      /Set publicIP: 10.1.10.99 for bigip-1 .*If this is another BIG-IP/s,
    ],
    [
      'a new subnet',
      ['10.244.120.0/24', ...BIGIP_FLAGS],
      /Set selfIP: SELF-IP, subnet: 10.244.120.0\/24 for bigip-1 .*doctor --only etcd/s,
    ],
    ['the same values', BIGIP_FLAGS, /entry bigip-1 .* needs no change.*flannel-bigip apply/],
  ])('names the entry of a BIG-IP with %s', async (_, args, advice) => {
    const result = await addBeside(HA_PAIR_SITE_YAML, ...args);
    expect(result).toEndWith(64, { stderr: [advice] });
    expect(result.stderr).not.toContain(NEW_ENTRY);
  });

  it('does not replace a MAC that apply reads from the BIG-IP', async () => {
    const siteFile = DEFAULT_SITE_YAML.replace(/vtepMAC: .*/, MANAGEMENT);
    expect(await addBeside(siteFile, ...NEW_MAC_FLAGS)).toEndWith(64, {
      stderr: ['needs no change', 'reads the MAC from the BIG-IP'],
    });
  });

  it('names an entry in static-routes mode', async () => {
    const entry = `{ name: lb, mode: static-routes, publicIP: 10.1.10.245, ${MANAGEMENT} }`;
    const siteFile = DEFAULT_SITE_YAML.replace(/- name.*/s, `- ${entry}\n`);
    expect(await addBeside(siteFile, ...BIGIP_FLAGS)).toEndWith(64, {
      stderr: [/entry lb .* need no lease/],
    });
  });

  it('suggests no edit if the values belong to two entries', async () => {
    const result = await addBeside(HA_PAIR_SITE_YAML, '10.244.100.0/24', ...PEER_FLAGS);
    expect(result).toEndWith(64, { stderr: [/bigip-1 .* subnet.*bigip-2 .* publicIP/s] });
    expect(result.stderr).not.toContain('Set ');
  });

  it.each([
    ['has only the peer', DEFAULT_SITE_YAML],
    ['cannot be parsed', 'bigips: ['],
  ])('prints a new entry if the file %s', async (_, siteFile) => {
    expect(await addBeside(siteFile, ...PEER_FLAGS)).toEndWith(64, { stderr: [NEW_ENTRY] });
  });
});
