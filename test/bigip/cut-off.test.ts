import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import {
  applyBigipsOnly,
  EXPECTED_VXLAN_OBJECTS,
  readBigipLeaseValue,
  readVxlanObjects,
} from '../support/bigip/vxlan-site.ts';
import { FastForwardClock } from '../support/fast-forward-clock.ts';
import { waitUntil } from '../support/wait.ts';

const startSimulator = useBigipSimulators();
const APPLY_BIGIPS = ['apply', '--only', 'bigip', '--yes'];

describe('an interrupted apply', () => {
  it('resumes and saves the configuration when it is run again', async () => {
    const bigip = await startSimulator();
    const site = new BigIpSite([bigip]);
    const running = site.start(APPLY_BIGIPS);
    bigip.before(async ({ method, path: requestPath }) => {
      if (method !== 'POST' || !requestPath.endsWith('/net/self')) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
    expect((await running.result).signal).toBe('SIGKILL');
    bigip.before(null);
    // The BIG-IP still performed the write that was in flight.
    expect(await applyBigipsOnly(site)).toEndWith(0, {
      stdout: /~ sys config {4}save the changes of an interrupted run \(\S+\)/,
    });
    bigip.reboot();
    expect(readVxlanObjects(bigip)).toEqual(EXPECTED_VXLAN_OBJECTS);
    expect((await applyBigipsOnly(site)).stdout).toContain('No changes.\n');
    // Saving the configuration removes the marker for unsaved changes.
    const state = path.join(site.env['XDG_STATE_HOME'] ?? '', 'flannel-bigip/unsaved');
    expect({ readdirSync: readdirSync(state), saves: bigip.saves }).toEqual({
      readdirSync: [],
      saves: 1,
    });
    expect(await applyBigipsOnly(site, '--save')).toEndWith(0);
    expect(bigip.saves).toBe(2);
  });

  it('restores the FDB records and writes the new MAC when it resumes --replace', async () => {
    const bigip = await startSimulator();
    const site = new BigIpSite([bigip]);
    await applyBigipsOnly(site);
    bigip.put('net/fdb/tunnel/~Common~fl-tunnel/records', {
      name: '5a:7d:2e:91:0c:44',
      endpoint: '10.1.10.151',
    });
    const text = bigipSiteYaml([bigip], { backend: '{ Type: vxlan, VNI: 7 }' });
    const changed = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
    const running = changed.start(['apply', '--confirm', 'site-a', '--replace']);
    bigip.before(async ({ method, path: requestPath }) => {
      if (method !== 'POST' || !requestPath.endsWith('/net/tunnels/tunnel')) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
    await running.result;
    bigip.before(null);
    expect(await changed.run(['apply', '--confirm', 'site-a'])).toEndWith(0, { stderr: '' });
    expect(bigip.list('net/fdb/tunnel/~Common~fl-tunnel/records')).toMatchObject([
      { name: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151' },
    ]);
    expect(readBigipLeaseValue(changed)).toContain(bigip.macOf('/Common/fl-tunnel'));
  });

  it('finishes the current write on Ctrl-C, deletes its token and reports its progress', async () => {
    const bigip = await startSimulator();
    const site = new BigIpSite([bigip]);
    const running = site.start(APPLY_BIGIPS);
    bigip.before(async ({ method, path: requestPath }) => {
      if (method !== 'POST' || !requestPath.endsWith('/net/tunnels/vxlan')) return;
      running.child.kill('SIGINT');
      await waitUntil('the signal to be heard', () => running.stderr().includes('Stopping'));
    });
    expect(await running.result).toEndWith(130, {
      stderr: ['Interrupted. 1 of 4 changes was applied (/Common/fl-vxlan).'],
    });
    expect(listWriteRequests(bigip)).toEqual(['POST net/tunnels/vxlan']);
    expect([...bigip.tokens]).toEqual([]);
  });

  it('deletes its token on Ctrl-C while it waits for a response', async () => {
    const bigip = await startSimulator();
    const running = new BigIpSite([bigip]).start(['diff']);
    bigip.fail({ method: 'GET', path: 'net/arp', answer: 'hang' });
    bigip.before(({ path: requestPath }) => {
      if (requestPath.endsWith('net/arp')) running.child.kill('SIGINT');
    });
    const result = await running.result;
    expect(result).toEndWith(130, { stdout: '' });
    expect(result.stderr).not.toMatch(/connection/i);
    expect(bigip.issued.length).toBe(1);
    expect([...bigip.tokens]).toEqual([]);
  });
});

it('apply checks whether a write succeeded before retrying it after a lost response', async () => {
  const bigip = await startSimulator();
  // The first request for the self IP fails. Every other write succeeds, but its response is lost.
  bigip.fail({ method: 'POST', path: 'net/self', answer: 'reset' });
  const writtenPaths = ['net/tunnels/vxlan', 'net/tunnels/tunnel', 'net/self', 'sys/config'];
  const faults = ['reset', '502-page', 'reset', '502-page'] as const;
  for (const [i, answer] of faults.entries())
    bigip.fail({ method: 'POST', path: writtenPaths[i] ?? '', answer, afterwards: true });
  const clock = new FastForwardClock();
  expect(await new BigIpSite([bigip]).run(APPLY_BIGIPS, { clock })).toEndWith(0, { stderr: '' });
  expect(readVxlanObjects(bigip)).toEqual(EXPECTED_VXLAN_OBJECTS);
  const [profile, tunnel, selfIp, save] = writtenPaths.map((requestPath) => `POST ${requestPath}`);
  // Saving twice is harmless.
  expect(listWriteRequests(bigip)).toEqual([profile, tunnel, selfIp, selfIp, save, save]);
});

it('apply does not say that nothing was changed if it cannot read what it has written', async () => {
  const bigip = await startSimulator();
  const path = 'net/tunnels/vxlan';
  bigip.fail({ method: 'POST', path, answer: '502-page', afterwards: true });
  bigip.before(({ method, path: requestPath }) => {
    if (method !== 'POST' || !requestPath.endsWith(path)) return;
    bigip.fail({ method: 'GET', path, answer: '503-html', times: 99 });
  });
  const args = [...APPLY_BIGIPS, '--timeout', '10s'];
  expect(await new BigIpSite([bigip]).run(args, { clock: new FastForwardClock() })).toEndWith(1, {
    stderr: [
      'The write to /Common/fl-vxlan may or may not have been applied. Nothing else was changed.',
    ],
  });
});
