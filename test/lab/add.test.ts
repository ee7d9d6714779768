import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { skipWithoutV2Store } from '../support/vitest/required-programs.ts';
import type { addAndRollBack } from './add.ts';
import { MISTYPED_MAC, WRONG_PUBLIC_IP } from './doctor-ping.ts';
import { LAB_TIMEOUT_MS } from './time-limits.ts';

type LabResult = Awaited<ReturnType<typeof addAndRollBack>>;

const PASSED = ['replies through the tunnel', '0 warnings, 1 passed'];
const REBOOT_CAUSE = ['before a reboot', 'is not 5a:7d:2e:91:0c:44', 'apply --only nodes'];

function expectPingResults(pings: LabResult['pings']): void {
  expect(pings.withCisEntries).toEndWith(0, {
    stdout: ['from pod 10.244.10.2: 3/3 replies', ...PASSED],
  });

  const { withoutEntries, withMistypedMac, onBusyNode } = pings;
  for (const silence of [withoutEntries, withMistypedMac, onBusyNode]) {
    expect(silence).toEndWith(2, {
      stdout: [
        'pings leave this host',
        'wrong MAC',
        'no entries for this pod yet',
        ...REBOOT_CAUSE,
      ],
    });
    expect(silence.stdout).not.toMatch(
      /flannel-bigip (apply(?! --only nodes)|diff|doctor(?! ping))/,
    );
  }
  expect(withMistypedMac.stdout).toContain(MISTYPED_MAC);

  expect(pings.onWrongInterface).toEndWith(2, {
    stdout: [`public IP ${WRONG_PUBLIC_IP}, which the BIG-IP must reach`, '--iface'],
  });
  expect(pings.onOtherPort).toEndWith(2, {
    stdout: ['UDP port 7890', 'no tunnel', 'another port'],
  });
  expect(pings.restartedDevices).toEqual({
    withOtherPort: { port: 7890, hasNewMac: true },
    withoutPort: { port: 7890, hasNewMac: false },
    withDefaultPort: { port: 8472, hasNewMac: true },
  });
  for (const result of [pings.withCisEntries, pings.withoutAutoLastHop, pings.onOtherPort])
    expect(result.stdout).not.toContain('--iface');

  for (const result of [pings.withoutAutoLastHop, pings.withSiteFile]) {
    expect(result).toEndWith(0, { stdout: ['from 10.244.10.0: 0/3 replies', ...PASSED] });
  }
  expect(JSON.parse(pings.asJson.stdout)).toMatchObject({
    ok: true,
    checks: [{ id: 'packets', status: 'pass' }],
  });
  expect(pings.withPodRoutes).toEndWith(0, { stdout: ['1 warning', 'should have an ARP entry'] });
  expect(pings.withOtherPoolMember).toEndWith(0, {
    stdout: ['from pod 10.244.10.3: 3/3 replies'],
  });
}

describe.concurrent('an etcd that requires client certificates', skipWithoutV2Store(), () => {
  it.each(['v2', 'v3'])(
    'lets a pod reach the BIG-IP after add on the %s store, as doctor ping shows, and has its old keys after the printed rollback',
    async (api) => {
      const args = ['scripts/test/lab.mjs', '--add', api];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      const result: LabResult = JSON.parse(stdout);

      expect(result.before.flows).toMatchObject({ podToBigIp: false, podToPod: true });
      expect(result.add).toMatchObject({ code: 0, stdout: expect.stringContaining(`etcd ${api}`) });
      expect(result.afterAdd.flows).toMatchObject({ podToBigIp: true, bigIpToPod: true });

      expectPingResults(result.pings);

      expect(result.rollbackCommand).not.toMatch(/&&|\.json/);
      expect(result.rollback).toMatchObject({ code: 0 });
      expect(result.afterRollback).toEqual(result.before);
    },
    LAB_TIMEOUT_MS,
  );
});
