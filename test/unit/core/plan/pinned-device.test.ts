import { describe, expect, it } from 'vitest';
import {
  decidePinStep,
  formatFlannelDeviceName,
  type PinFacts,
  type VxlanDevice,
} from '../../../../src/core/plan/host/pinned-device.ts';

const DEVICE: VxlanDevice = {
  mac: '5a:7d:2e:91:0c:44',
  vni: 1,
  port: 8472,
  interface: 'eth0',
  local: '10.1.10.151',
  learning: false,
  gbp: false,
  mtu: null,
};
const OTHER = { ...DEVICE, mac: '5a:7d:2e:91:0c:55' };
const RANDOM_MAC = '0a:11:22:33:44:55';
const CONFIGURED = { port: 4789, gbp: true, mtu: 1350 };
const NO_FLAGS = { mac: null, interface: null, local: null, force: false, adopt: false };

const decide = ({ flags, ...parts }: Partial<Omit<PinFacts, 'flags'>> & { flags?: object }) =>
  decidePinStep({
    name: 'flannel.1',
    stored: null,
    current: null,
    addresses: ['10.1.10.151'],
    interfaceWithSavedAddress: null,
    hasUnreadableAddresses: false,
    randomMac: RANDOM_MAC,
    vni: 1,
    configured: null,
    leaseMac: null,
    leasesWithRequestedMac: [],
    flags: { ...NO_FLAGS, ...flags },
    ...parts,
  });
const remember = (device: object) => ({ do: 'remember', device });
const create = (device: object, movedFrom?: string) => ({
  ...{ do: 'create', device, movedFrom: movedFrom ?? null },
});
const wait = (what: string, otherwise: object | null = null) => ({ do: 'wait', what, otherwise });
const refusal = { do: 'refuse', why: expect.any(String), fix: expect.any(String) };

describe('an existing VXLAN device', () => {
  it.each([
    ['is stored if no device is stored yet', { current: DEVICE }, remember(DEVICE)],
    [
      'is left unchanged if it matches the stored device',
      { current: DEVICE, stored: DEVICE },
      { do: 'nothing', device: DEVICE },
    ],
    [
      'is stored again if only its address changed',
      { current: DEVICE, stored: { ...DEVICE, local: '10.1.10.9' } },
      remember(DEVICE),
    ],
    [
      'is stored with the settings of the network config',
      { current: DEVICE, stored: DEVICE, configured: CONFIGURED },
      remember({ ...DEVICE, ...CONFIGURED }),
    ],
    [
      'is not changed if its MAC differs from the stored one',
      { current: OTHER, stored: DEVICE },
      refusal,
    ],
    [
      'gets the stored MAC with --force',
      { current: OTHER, stored: DEVICE, flags: { force: true } },
      { do: 'set-mac', device: DEVICE, from: OTHER.mac },
    ],
    [
      'keeps its own MAC with --adopt',
      { current: OTHER, stored: DEVICE, flags: { adopt: true } },
      remember(OTHER),
    ],
    [
      'with another MAC than --mac is not touched',
      { current: OTHER, flags: { mac: DEVICE.mac } },
      refusal,
    ],
    [
      'gets --mac by force',
      { current: OTHER, stored: OTHER, flags: { mac: DEVICE.mac, force: true } },
      { do: 'set-mac', device: DEVICE, from: OTHER.mac },
    ],
    [
      'is stored if it has the MAC in --mac',
      { current: DEVICE, stored: OTHER, flags: { mac: DEVICE.mac } },
      remember(DEVICE),
    ],
  ])('%s', (_, facts, step) => {
    expect(decide(facts)).toEqual(step);
  });
});

describe('a missing VXLAN device', () => {
  it.each([
    ['is created from the stored device', { stored: DEVICE }, create(DEVICE)],
    ['is created with --mac', { stored: DEVICE, flags: { mac: OTHER.mac } }, create(OTHER)],
    [
      'is created with the MAC of its lease',
      { leaseMac: DEVICE.mac, flags: { interface: 'eth0' } },
      create(DEVICE),
    ],
    [
      'is created with the settings of the network config',
      { stored: DEVICE, vni: 7, configured: CONFIGURED },
      create({ ...DEVICE, ...CONFIGURED, vni: 7 }),
    ],
    [
      'keeps the attributes that flanneld compares',
      { stored: { ...DEVICE, learning: true, gbp: true } },
      create({ ...DEVICE, learning: true, gbp: true }),
    ],
    ['cannot be created without stored settings or flags', {}, refusal],
    ['cannot be created without a MAC', { flags: { interface: 'eth0' } }, refusal],
    ['waits for its interface', { stored: DEVICE, addresses: null }, wait('interface eth0')],
    [
      'waits for an address',
      { stored: DEVICE, addresses: [] },
      wait('address 10.1.10.151 on eth0'),
    ],
    [
      'falls back to the current address and a random MAC if the stored address does not appear',
      { stored: DEVICE, addresses: ['10.1.10.9', '10.1.10.8'] },
      wait('address 10.1.10.151 on eth0', {
        ...create({ ...DEVICE, local: '10.1.10.9', mac: RANDOM_MAC }, '10.1.10.151'),
        replacedMac: DEVICE.mac,
      }),
    ],
    [
      'falls back to the current address and the stored MAC with --force',
      { stored: DEVICE, addresses: ['10.1.10.9', '10.1.10.8'], flags: { force: true } },
      wait('address 10.1.10.151 on eth0', create({ ...DEVICE, local: '10.1.10.9' }, '10.1.10.151')),
    ],
    [
      'falls back to a renamed interface that has the stored address',
      { stored: DEVICE, addresses: null, interfaceWithSavedAddress: 'ens192' },
      wait('interface eth0', create({ ...DEVICE, interface: 'ens192' })),
    ],
    [
      'waits for the address in --local without a fallback',
      { stored: DEVICE, flags: { local: '10.1.10.7' } },
      wait('address 10.1.10.7 on eth0'),
    ],
  ])('%s', (_, facts, step) => {
    expect(decide(facts)).toEqual(step);
  });
});

it('names the device as flannel does', () => {
  expect(formatFlannelDeviceName('ipv4', 1)).toBe('flannel.1');
  expect(formatFlannelDeviceName('ipv6', 7)).toBe('flannel-v6.7');
});
