import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import {
  ACCEPT_RANGE,
  DECLINE_APPLY,
  DOWN,
  ENTER,
  INTERRUPT,
  type PromptResponse,
  UP,
} from '../support/cli/prompts.ts';
import { LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';

const CLEAR = '\u0015';
const BIGIP = 'name=f5,publicIP=10.1.10.9,vtepMAC=00:0c:29:2e:db:99';
const SITE = 'init --endpoints file:store.json --prefix /coreos.com/network --name a --without-cis';
const INIT = `${SITE} --bigip ${BIGIP},subnet=10.244.100.0/24,selfIP=10.244.100.1`.split(' ');
const NARROWED = '10.244.1.0 to 10.244.99.0: room for 99 nodes, 2 in use';
const WRITE: readonly PromptResponse[] = [['Write flannel-bigip.yaml?', ENTER], DECLINE_APPLY];
const CHANGE_A_VALUE: PromptResponse = ['Write flannel-bigip.yaml?', `${DOWN}${ENTER}`];

/** Creates a folder with a store that has two nodes, with the subnets 23 and 61. */
function createFolder(bounds: object = {}, reservations: Record<string, string> = {}): string {
  const config = JSON.stringify({
    Network: '10.244.0.0/16',
    ...bounds,
    Backend: { Type: 'vxlan' },
  });
  const nodes = {
    'subnets/10.244.23.0-24': nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'),
    'subnets/10.244.61.0-24': nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'),
  };
  return temporaryFolder({ 'store.json': storeWith({ config, ...reservations }, nodes) });
}

const readNetwork = (folder: string) =>
  parse(readFileSync(`${folder}/flannel-bigip.yaml`, 'utf8')).network;

describe("init, if the allocation range includes the BIG-IP's subnet,", () => {
  it('shows the current and the proposed range, and the effect of an entered one', async () => {
    const folder = createFolder();
    const result = await runWithPromptsInProcess(INIT, folder, [
      ['Current: 10.244.1.0 to 10.244.255.0: room for 255 nodes, 2 in use', ''],
      [`Proposed: ${NARROWED}`, ''],
      ['(10.244.1.0 to 10.244.99.0)', `10.244.10.0-10.244.69.0${ENTER}`],
      ['Allocation range: 10.244.10.0 to 10.244.69.0: room for 60 nodes, 2 in use', ''],
      ...WRITE,
    ]);

    expect(result).toEndWith(0);
    expect(readNetwork(folder)).toMatchObject({
      SubnetMin: '10.244.10.0',
      SubnetMax: '10.244.69.0',
    });
  });

  it.each([
    ['10.244.1.0', 'Enter the addresses of the first and the last subnet'],
    ['fd00::1 to fd00::2', 'Enter the addresses of the first and the last subnet'],
    ['10.244.1.0 to 10.244.200.0', 'flannel could allocate 10.244.100.0/24 to a node'],
    ['10.244.1.5 to 10.244.99.0', 'SubnetMin 10.244.1.5 is not on a subnet boundary'],
    ['10.244.99.0 to 10.244.1.0', 'is greater than SubnetMax'],
    ['10.245.1.0 to 10.245.9.0', 'flannel rejects this config'],
    ['10.244.1.0 to 10.244.50.0', '1 running node would get a different subnet'],
  ])('objects to the range %s', async (input, objection) => {
    const folder = createFolder();
    const result = await runWithPromptsInProcess(INIT, folder, [
      ['Allocation range for nodes:', `${input}${ENTER}`],
      [objection, `${CLEAR}${ENTER}`],
      ...WRITE,
    ]);

    expect(result).toEndWith(0);
    expect(readNetwork(folder)).toMatchObject({
      SubnetMin: '10.244.1.0',
      SubnetMax: '10.244.99.0',
    });
  });

  it('does not ask if a flag sets the range', async () => {
    const args = [...INIT, '--subnet-max', '10.244.80.0'];
    const { screen } = await runWithPromptsInProcess(args, createFolder(), WRITE);

    expect(screen).toContain('10.244.1.0 to 10.244.80.0: room for 80 nodes, 2 in use');
    expect(screen).not.toContain('Allocation range for nodes');
  });

  it('prints the range with --yes, apart from the site file on standard output', async () => {
    const result = await runBuiltCli([...INIT, '--yes', '-f', '-'], { cwd: createFolder() });

    expect(result).toEndWith(0, { stderr: `Allocation range: ${NARROWED}\n` });
    expect(result.stdout).not.toContain('room for');
  });

  it('includes an entered range in the command that resumes after Ctrl-C', async () => {
    const result = await runWithPromptsInProcess(INIT, createFolder(), [
      ['Allocation range for nodes:', `10.244.10.0 10.244.69.0${ENTER}`],
      ['Write flannel-bigip.yaml?', INTERRUPT],
    ]);

    expect(result).toEndWith(130, {
      screen: ['--subnet-min 10.244.10.0 --subnet-max 10.244.69.0'],
    });
  });
});

describe("init, if the allocation range excludes the BIG-IP's subnet,", () => {
  const BOUNDS = { SubnetMax: '10.244.79.0' };

  it('neither mentions nor changes the range', async () => {
    const folder = createFolder(BOUNDS);
    const { screen } = await runWithPromptsInProcess(INIT, folder, WRITE);

    expect(screen).not.toContain('Allocation range');
    expect(readNetwork(folder)).toEqual({
      Network: '10.244.0.0/16',
      ...BOUNDS,
      Backend: { Type: 'vxlan' },
    });
  });

  it('offers the range but not SubnetLen for a change, and warns about another reservation', async () => {
    const folder = createFolder(BOUNDS, { 'subnets/10.244.90.0-24': LEASE_VALUE });
    const { screen } = await runWithPromptsInProcess(INIT, folder, [
      CHANGE_A_VALUE,
      ['Which value do you want to change?', `${UP}${UP}`],
      ['❯ Allocation range for nodes: 10.244.1.0 to 10.244.79.0', ENTER],
      ['(10.244.1.0 to 10.244.79.0)', `10.244.1.0 to 10.244.99.0${ENTER}`],
      ['This range includes 10.244.90.0/24', `${CLEAR}10.244.1.0 to 10.244.89.0${ENTER}`],
      ...WRITE,
    ]);

    expect(screen).not.toContain('SubnetLen');
    expect(readNetwork(folder)).toMatchObject({ SubnetMax: '10.244.89.0' });
  });
});

describe('init for a new network', () => {
  const args = `${SITE} --network 10.244.0.0/16 --bigip ${BIGIP}`.split(' ');

  it("offers SubnetLen for a change, and then asks again for the BIG-IP's subnet and the range", async () => {
    const folder = temporaryFolder();
    const result = await runWithPromptsInProcess(args, folder, [
      ['pod subnet to reserve: (10.244.255.0/24)', ENTER],
      ['overlay self IP', ENTER],
      ['10.244.1.0 to 10.244.254.0: room for 254 nodes, 0 in use', ''],
      ACCEPT_RANGE,
      CHANGE_A_VALUE,
      ['❯ SubnetLen, the prefix length of node subnets: (24)', ENTER],
      ['(Enter: 24):', `31${ENTER}`],
      ['SubnetLen must be at most 30', `${CLEAR}26${ENTER}`],
      ['pod subnet to reserve: (10.244.255.192/26)', ENTER],
      ['overlay self IP', ENTER],
      ['10.244.0.64 to 10.244.255.128: room for 1022 nodes, 0 in use', ''],
      ACCEPT_RANGE,
      ...WRITE,
    ]);

    expect(result).toEndWith(0);
    expect(readNetwork(folder)).toMatchObject({ SubnetLen: 26, SubnetMax: '10.244.255.128' });
  });

  it('does not count the subnets in use if etcd was not read', async () => {
    expect(
      await runBuiltCli([...args, '--yes', '--offline'], { cwd: temporaryFolder() }),
    ).toEndWith(0, {
      stderr: 'Allocation range: 10.244.1.0 to 10.244.254.0: room for 254 nodes\n',
    });
  });

  it('asks for the range of each address family', async () => {
    const folder = temporaryFolder();
    const dualStack = `${SITE} --network 10.244.0.0/16 --ipv6-network fd00:10::/56 --without-bigip`;
    await runWithPromptsInProcess(dualStack.split(' '), folder, [
      ACCEPT_RANGE,
      ['IPv6 allocation range for nodes:', `fd00:10:0:1:: - fd00:10:0:9::${ENTER}`],
      ['room for 9 nodes', ''],
      ...WRITE,
    ]);

    expect(readNetwork(folder)).toMatchObject({ IPv6SubnetMax: 'fd00:10:0:9::' });
    expect(readNetwork(folder)).not.toHaveProperty('SubnetMax');
  });
});

describe('init --from-live', () => {
  const importNetwork = (subnetMax: string) => {
    const config = { Network: '10.244.0.0/16', SubnetMax: subnetMax, Backend: { Type: 'vxlan' } };
    const store = storeWith({
      config: JSON.stringify(config),
      'subnets/10.244.100.0-24': LEASE_VALUE,
    });
    return runBuiltCli(['init', '--from-live', '--yes', '--endpoints', 'file:store.json'], {
      cwd: temporaryFolder({ 'store.json': store }),
    });
  };

  it("says if the range that it writes differs from etcd's", async () => {
    expect(await importNetwork('10.244.120.0')).toEndWith(0, {
      stderr: [
        'Allocation range: 10.244.1.0 to 10.244.99.0',
        'differs from the one in etcd, which is 10.244.1.0 to 10.244.120.0.',
      ],
    });
  });

  it('says nothing about a range that it copies', async () => {
    expect(await importNetwork('10.244.99.0')).toEndWith(0, {
      stderr: expect.not.stringContaining('range'),
    });
  });
});
