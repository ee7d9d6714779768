/** Runs the device suite against a simulator that plays a lab BIG-IP. */
import path from 'node:path';
import { expect } from 'vitest';
import { runDeviceSuite } from '../../device/suite.ts';
import { FastForwardClock } from '../fast-forward-clock.ts';
import type { BigIpOptions, BigIpSimulator } from './device.ts';
import { listWriteRequests } from './site.ts';
import { useBigipSimulators } from './use-simulators.ts';

export const HOSTNAME = 'lab-7.corp.example';
const COLLECTIONS = [
  'auth/partition',
  'auth/user',
  'sys/folder',
  'sys/db',
  'net/route-domain',
  'net/vlan',
  'net/self',
  'net/route',
  'net/arp',
  'net/tunnels/vxlan',
  'net/tunnels/tunnel',
  'ltm/global-settings',
  'ltm/monitor/http',
  'ltm/node',
  'ltm/pool',
  'ltm/snatpool',
  'ltm/rule',
  'ltm/policy',
  'ltm/data-group/internal',
  'ltm/virtual',
  'ltm/virtual-address',
];

export type Variables = Record<string, string>;

/** Returns a function that starts a lab device. The devices are stopped after each test. */
export function useLabDevices(): (options?: BigIpOptions) => Promise<BigIpSimulator> {
  const startSimulator = useBigipSimulators();
  return async (options = {}) => {
    const device = await startSimulator({ hostname: HOSTNAME, macDelay: 0, ...options });
    device.put('net/route', { name: 'existing', network: '198.51.100.32/27', gw: '10.1.10.1' });
    device.put('ltm/monitor/gateway-icmp', { name: 'gateway_icmp' });
    device.save();
    return device;
  };
}

export function variablesFor({ url, ca, user, password }: BigIpSimulator): Variables {
  return {
    BIGIP_URL: url,
    BIGIP_CA: ca,
    BIGIP_USERNAME: user,
    BIGIP_PASSWORD: password,
    BIGIP_TEST_HOSTNAME: HOSTNAME,
  };
}

export async function runSuite(
  device: BigIpSimulator,
  overrides: Variables = {},
  {
    args = [] as string[],
    isInteractive = false,
    onLog = (_: string) => {},
    signal = new AbortController().signal,
  } = {},
) {
  const output = { stdout: '', stderr: '' };
  const code = await runDeviceSuite({
    root: path.resolve(),
    args,
    clock: new FastForwardClock(),
    env: { ...variablesFor(device), ...overrides },
    signal,
    isInteractive,
    print: (text) => {
      output.stdout += `${text}\n`;
    },
    log: (text) => {
      output.stderr += `${text}\n`;
      onLog(text);
    },
  });
  return { code, ...output };
}

export const readConfiguration = (device: BigIpSimulator) =>
  Object.fromEntries(COLLECTIONS.map((collection) => [collection, device.list(collection)]));

/** Returns a function that checks that the running and the saved configuration are as they are now. */
export function rememberConfiguration(device: BigIpSimulator): () => void {
  const before = readConfiguration(device);
  return () => {
    expect(readConfiguration(device)).toEqual(before);
    expect(listWriteRequests(device).at(-1)).toBe('POST sys/config');
    device.reboot();
    expect(readConfiguration(device)).toEqual(before);
  };
}

const parseRows = (report: string) =>
  report.split('\n').map((line) => line.slice(2, -2).split(' | '));

export function listIds(report: string, result: string): string[] {
  return parseRows(report)
    .filter((cells) => cells[2] === result)
    .map(([id = '']) => id);
}

/** Returns the result and the details of one assumption. */
export function findResult(report: string, id: string): string[] {
  return (
    parseRows(report)
      .find((cells) => cells[0] === id)
      ?.slice(2) ?? []
  );
}
