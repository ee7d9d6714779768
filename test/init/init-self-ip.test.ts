// The wizard cannot read the BIG-IP, whose tunnel already has a self IP outside the proposed subnet.

import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  DOWN,
  ENTER,
  INTERRUPT,
  type PromptResponse,
} from '../support/cli/prompts.ts';
import { LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';

const SITE = 'init --endpoints file:store.json --prefix /coreos.com/network --without-cis';
const BIGIP = '--bigip name=f5,publicIP=10.1.10.9,vtepMAC=00:0c:29:2e:db:99';
const OTHER_BIGIP = '--bigip name=other,publicIP=10.1.10.8,vtepMAC=00:0c:29:2e:db:98';
const NOTE = 'If the tunnel already has a self IP';
const OFFER = 'instead?';
const ACCEPT_SUBNET: PromptResponse = ['f5: pod subnet to reserve:', ENTER];
const WRITE: readonly PromptResponse[] = [['Write flannel-bigip.yaml?', ENTER], DECLINE_APPLY];
const typeSelfIp = (address: string): PromptResponse => ['f5: overlay self IP', address + ENTER];
const ACCEPT_OFFER: readonly PromptResponse[] = [
  ACCEPT_SUBNET,
  typeSelfIp('10.244.100.10'),
  [`Reserve 10.244.100.0/24 ${OFFER}`, ENTER],
];

/** Runs the wizard against a store in which nodes have the subnets 23 and 61. */
async function init(
  flags: string,
  exchanges: readonly PromptResponse[],
  keys: Record<string, string> = {},
) {
  const config = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
  const nodes = {
    'subnets/10.244.23.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'),
    'subnets/10.244.61.0-24': nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'),
  };
  const folder = temporaryFolder({ 'store.json': storeWith({ config, ...keys }, nodes) });
  const { code, screen } = await runWithPromptsInProcess(`${SITE} ${flags}`.split(' '), folder, [
    ['Site name:', ENTER],
    ...exchanges,
  ]);
  const site = code === 0 ? parse(readFileSync(`${folder}/flannel-bigip.yaml`, 'utf8')) : null;
  return { code, screen, site };
}

describe('the offer to reserve the subnet of the typed self IP', () => {
  const MOVED = { subnet: '10.244.100.0/24', selfIP: '10.244.100.10' };

  it('changes the subnet and the allocation range by default', async () => {
    const { site } = await init(BIGIP, [[NOTE, ''], ...ACCEPT_OFFER, ACCEPT_RANGE, ...WRITE]);
    expect(site).toMatchObject({ network: { SubnetMax: '10.244.99.0' }, bigips: [MOVED] });
  });

  it('asks for the self IP again after No', async () => {
    const { site } = await init(BIGIP, [
      ACCEPT_SUBNET,
      typeSelfIp('10.244.100.10'),
      [OFFER, DOWN + ENTER],
      ['(10.244.255.1)', ENTER],
      ACCEPT_RANGE,
      ...WRITE,
    ]);
    expect(site.bigips).toMatchObject([{ subnet: '10.244.255.0/24', selfIP: '10.244.255.1' }]);
  });

  it('keeps both values as the defaults after going back', async () => {
    const { site } = await init(BIGIP, [
      ...ACCEPT_OFFER,
      ['Allocation range for nodes:', `<${ENTER}`],
      ['(10.244.100.10)', `<${ENTER}`],
      ['(10.244.100.0/24)', ENTER],
      ['(10.244.100.10)', ENTER],
      ACCEPT_RANGE,
      ...WRITE,
    ]);
    expect(site.bigips).toMatchObject([MOVED]);
  });

  it('is made again if the user goes back to correct the self IP', async () => {
    const { site } = await init(BIGIP, [
      ...ACCEPT_OFFER,
      ['Allocation range for nodes:', `<${ENTER}`],
      ['(10.244.100.10)', `10.244.101.10${ENTER}`],
      [`Reserve 10.244.101.0/24 ${OFFER}`, ENTER],
      ACCEPT_RANGE,
      ...WRITE,
    ]);
    expect(site.bigips).toMatchObject([{ subnet: '10.244.101.0/24', selfIP: '10.244.101.10' }]);
  });

  it('is not repeated after another value was changed', async () => {
    const { site } = await init(BIGIP, [
      ...ACCEPT_OFFER,
      ACCEPT_RANGE,
      ['Write flannel-bigip.yaml?', DOWN + ENTER],
      ['Which value do you want to change?', 'Site'],
      ['❯ Site name', ENTER],
      ['Site name: (', `renamed${ENTER}`],
      ...WRITE,
    ]);
    expect(site).toMatchObject({ name: 'renamed', bigips: [MOVED] });
  });

  it('puts the new subnet in the command that resumes after Ctrl-C', async () => {
    const { screen } = await init(BIGIP, [...ACCEPT_OFFER, ['range for nodes:', INTERRUPT]]);
    expect(screen).toContain('subnet=10.244.100.0/24,selfIP=10.244.100.10');
  });

  it('changes only the second BIG-IP', async () => {
    const flags = `${OTHER_BIGIP},subnet=10.244.101.0/24,selfIP=10.244.101.10 ${BIGIP}`;
    const { site } = await init(flags, [...ACCEPT_OFFER, ACCEPT_RANGE, ...WRITE]);
    expect(site.bigips).toMatchObject([{ subnet: '10.244.101.0/24' }, MOVED]);
  });

  it('is made for each address family', async () => {
    const config =
      '{"Network":"10.244.0.0/16","EnableIPv6":true,"IPv6Network":"fd00:244::/56","Backend":{"Type":"vxlan"}}';
    const exchanges: PromptResponse[] = [
      ...ACCEPT_OFFER,
      ['IPv6 pod subnet to reserve:', ENTER],
      ['overlay IPv6 self IP:', `fd00:244:0:f0::10${ENTER}`],
      [`Reserve fd00:244:0:f0::/64 ${OFFER}`, ENTER],
      ACCEPT_RANGE,
      ['IPv6 allocation range for nodes:', ENTER],
      ...WRITE,
    ];
    const flags = `${BIGIP},publicIPv6=fd00:10::9,vtepMACv6=00:0c:29:2e:db:97`;
    expect((await init(flags, exchanges, { config })).site).toMatchObject({
      network: { SubnetMax: '10.244.99.0', IPv6SubnetMax: 'fd00:244:0:ef::' },
      bigips: [{ ...MOVED, ipv6Subnet: 'fd00:244:0:f0::/64' }],
    });
  });
});

describe('init makes no offer', () => {
  const REJECTED: PromptResponse = ['is outside', INTERRUPT];
  const LEASE = { 'subnets/10.244.100.0-24': LEASE_VALUE };
  const DECLARED = `${OTHER_BIGIP},subnet=10.244.100.0/24,selfIP=10.244.100.1`;

  it('for a self IP in the proposed subnet', async () => {
    const exchanges = [ACCEPT_SUBNET, typeSelfIp('10.244.255.10'), ACCEPT_RANGE, ...WRITE];
    expect((await init(BIGIP, exchanges)).site.bigips[0].selfIP).toBe('10.244.255.10');
  });

  it.each([
    ["in a node's subnet", '10.244.61.10', BIGIP, {}],
    ["between the nodes' subnets", '10.244.40.10', BIGIP, {}],
    ["in another BIG-IP's lease", '10.244.100.10', BIGIP, LEASE],
    ["in the previous BIG-IP's subnet", '10.244.100.10', `${DECLARED} ${BIGIP}`, {}],
    ["in the next BIG-IP's subnet", '10.244.100.10', `${BIGIP} ${DECLARED}`, {}],
  ])('for a self IP %s, and says why', async (_, address, flags, keys) => {
    const reason: PromptResponse = ['which cannot be reserved.', INTERRUPT];
    const { screen } = await init(flags, [ACCEPT_SUBNET, typeSelfIp(address), reason], keys);
    expect(screen).not.toContain(OFFER);
    expect(screen.includes('--keep-range')).toBe(address === '10.244.40.10');
  });

  it('for a self IP outside the network', async () => {
    const { screen } = await init(BIGIP, [ACCEPT_SUBNET, typeSelfIp('10.245.100.10'), REJECTED]);
    expect(screen).not.toContain(OFFER);
  });

  it('if the user typed the subnet', async () => {
    const typed: PromptResponse = ['pod subnet to reserve:', `10.244.200.0/24${ENTER}`];
    const { screen } = await init(BIGIP, [typed, typeSelfIp('10.244.100.10'), REJECTED]);
    expect(screen).not.toContain(OFFER);
  });

  it.each([
    ['a flag', `${BIGIP},subnet=10.244.255.0/24`],
    ["the BIG-IP's lease", '--bigip name=f5,publicIP=10.1.10.245,vtepMAC=00:0c:29:2e:db:2e'],
  ])('if %s sets the subnet', async (_, flags) => {
    const { screen } = await init(flags, [typeSelfIp('10.244.120.10'), REJECTED], LEASE);
    expect(screen).not.toContain(OFFER);
    expect(screen).not.toContain(NOTE);
  });
});

describe('a self IP as tmsh prints it', () => {
  const DUAL_STACK = {
    config:
      '{"Network":"10.244.0.0/16","EnableIPv6":true,"IPv6Network":"fd00:244::/56","Backend":{"Type":"vxlan"}}',
  };
  const WITH_IPV4_VALUES = `${BIGIP},subnet=10.244.100.0/24,selfIP=10.244.100.10,publicIPv6=fd00:10::9,vtepMACv6=00:0c:29:2e:db:97`;
  const WITHOUT_PUBLIC_IP = '--bigip name=f5,vtepMAC=00:0c:29:2e:db:99';

  it.each(['/16', '%0', '%0/16', '/8', '/255.255.0.0', '%0/255.0.0.0'])(
    'is stored without %s',
    async (suffix) => {
      const exchanges = [
        ACCEPT_SUBNET,
        typeSelfIp(`10.244.255.10${suffix}`),
        ACCEPT_RANGE,
        ...WRITE,
      ];
      expect((await init(BIGIP, exchanges)).site.bigips[0].selfIP).toBe('10.244.255.10');
    },
  );

  it('gets the offer of its subnet, and is plain in the command that resumes', async () => {
    const { screen } = await init(BIGIP, [
      ACCEPT_SUBNET,
      typeSelfIp('10.244.100.10%0/16'),
      [`Reserve 10.244.100.0/24 ${OFFER}`, ENTER],
      ['range for nodes:', INTERRUPT],
    ]);
    expect(screen).toMatch(/subnet=10\.244\.100\.0\/24,selfIP=10\.244\.100\.10(?![%/])/);
  });

  it.each([
    ['10.244.255.10/24', 'With the mask /24'],
    ['10.244.100.10%0/17', 'With the mask /17'],
    ['10.244.255.10/255.255.255.0', 'With the mask /24'],
    ['10.244.100.10/255.0.255.0', 'The mask 255.0.255.0 is not contiguous'],
    ['10.244.100.10%0/0.0.255.255', 'The mask 0.0.255.255 is not contiguous'],
    ['10.244.100.10/255.255.0', 'is not an IPv4 address'],
    ['10.244.100.10%2/255.255.0.0', 'is in route domain 2'],
    ['10.244.100.10%2/16', 'is in route domain 2'],
    ['10.1.10.9/24', "is outside flannel's network"],
    ['10.244.100.10/33', 'is not an IPv4 address'],
    ['10.244.100.10/', 'is not an IPv4 address'],
    ['%0', 'is not an IPv4 address'],
    ['10.244.61.10/16', 'which cannot be reserved.'],
    ['10.244.61.10/255.255.0.0', 'which cannot be reserved.'],
  ])('is rejected if it is %s', async (input, reason) => {
    const { screen } = await init(BIGIP, [ACCEPT_SUBNET, typeSelfIp(input), [reason, INTERRUPT]]);
    expect(screen).not.toContain(OFFER);
  });

  it.each([
    ['/56', 'Reserve fd00:244:0:f0::/64'],
    ['/64', 'With the mask /64'],
    ['/255.255.0.0', 'is not an IPv6 address'],
  ])('is compared with the IPv6 network if its mask is %s', async (mask, response) => {
    const exchanges: PromptResponse[] = [
      ['IPv6 pod subnet to reserve:', ENTER],
      ['overlay IPv6 self IP:', `fd00:244:0:f0::10${mask}${ENTER}`],
      [response, INTERRUPT],
    ];
    expect((await init(WITH_IPV4_VALUES, exchanges, DUAL_STACK)).screen).toContain(response);
  });

  it.each([
    ['10.1.10.9', '%0/24'],
    ['10.1.10.9', '/255.255.255.0'],
    ['10.1.10.0', '/16'],
    ['10.1.10.0', '/31'],
    ['10.1.10.0', '/32'],
    ['10.1.10.0', ''],
  ])('is accepted for the underlay if it is %s%s', async (address, suffix) => {
    const { site } = await init(WITHOUT_PUBLIC_IP, [
      ['underlay self IP', address + suffix + ENTER],
      ...ACCEPT_OFFER,
      ACCEPT_RANGE,
      ...WRITE,
    ]);
    expect(site.bigips[0].publicIP).toBe(address);
  });

  it.each([
    ['10.1.10.9%2/24', WITHOUT_PUBLIC_IP, 'is in route domain 2'],
    ['10.1.10.0/24', WITHOUT_PUBLIC_IP, 'is a network address'],
    ['10.1.10.0/255.255.255.0', WITHOUT_PUBLIC_IP, 'is a network address'],
    ['10.1.10.9/255.0.255.0', '--bigip name=f5,mode=static-routes', 'is not contiguous'],
    ['10.1.10.8%0/30', WITHOUT_PUBLIC_IP, 'is a network address'],
    ['10.1.10.0/24', '--bigip name=f5,mode=static-routes', 'is a network address'],
    ['10.1.10.9/33', WITHOUT_PUBLIC_IP, 'is not an IPv4 address'],
    ['10.1.10.9%2/24', '--bigip name=f5,mode=static-routes', 'is not an IPv4 address'],
  ])('is rejected for the underlay if it is %s, with %s', async (input, flags, reason) => {
    const { screen } = await init(flags, [
      ['f5: ', input + ENTER],
      [reason, INTERRUPT],
    ]);
    expect(screen).toContain(reason);
  });

  it.each([
    ['10.244.100.10/16', '10.244.100.0/24', BIGIP, {}],
    ['10.244.100.10/255.255.0.0', '10.244.100.0/24', BIGIP, {}],
    ['10.244.120.10%0/16', '10.244.120.0/24', BIGIP, {}],
    ['fd00:244:0:f0::10/56', 'fd00:244:0:f0::/64', WITH_IPV4_VALUES, DUAL_STACK],
  ])("is corrected from %s to %s at the subnet's prompt", async (input, subnet, flags, keys) => {
    const exchanges: PromptResponse[] = [
      ['pod subnet to reserve:', input + ENTER],
      ["looks like the tunnel's self IP", INTERRUPT],
    ];
    const { screen } = await init(flags, exchanges, keys);
    expect(screen).toContain(subnet);
    expect(screen).not.toContain('Change it to');
  });
});
