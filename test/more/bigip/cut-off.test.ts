import { readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import {
  applyBigipsOnly,
  EXPECTED_VXLAN_OBJECTS,
  readBigipLeaseValue,
  readVxlanObjects,
} from '../../support/bigip/vxlan-site.ts';
import { FastForwardClock } from '../../support/fast-forward-clock.ts';
import { waitUntil } from '../../support/wait.ts';

const device = useBigipSimulators();
const APPLY_BIGIPS = ['apply', '--only', 'bigip', '--yes'];

describe('an interrupted apply', () => {
  it('resumes and saves the configuration when it is run again', async () => {
    const one = await device();
    const site = new BigIpSite([one]);
    const running = site.start(APPLY_BIGIPS);
    one.before(async ({ method, path: at }) => {
      if (method !== 'POST' || !at.endsWith('/net/self')) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
    expect((await running.result).signal).toBe('SIGKILL');
    one.before(null);
    // The write in flight was not taken back by the kill.
    expect(await applyBigipsOnly(site)).toEndWith(0, {
      stdout: /~ sys config {4}save the changes of an interrupted run \(\S+\)/,
    });
    one.reboot();
    expect(readVxlanObjects(one)).toEqual(EXPECTED_VXLAN_OBJECTS);
    expect((await applyBigipsOnly(site)).stdout).toContain(
      'No changes. The live state matches the site file.',
    );
    // No note is left behind that would outlast its save.
    const state = path.join(site.env['XDG_STATE_HOME'] ?? '', 'flannel-bigip/unsaved');
    expect({ readdirSync: readdirSync(state), saves: one.saves }).toEqual({
      readdirSync: [],
      saves: 1,
    });
    expect(await applyBigipsOnly(site, '--save')).toEndWith(0);
    expect(one.saves).toBe(2);
  });

  it('restores the FDB records and writes the new MAC when it resumes --replace', async () => {
    const one = await device();
    const site = new BigIpSite([one]);
    await applyBigipsOnly(site);
    one.put('net/fdb/tunnel/~Common~fl-tunnel/records', {
      name: '5a:7d:2e:91:0c:44',
      endpoint: '10.1.10.151',
    });
    const text = bigipSiteYaml([one], { backend: '{ Type: vxlan, VNI: 7 }' });
    const changed = new BigIpSite([one], { 'flannel-bigip.yaml': text });
    const running = changed.start(['apply', '--confirm', 'site-a', '--replace']);
    one.before(async ({ method, path: at }) => {
      if (method !== 'POST' || !at.endsWith('/net/tunnels/tunnel')) return;
      running.child.kill('SIGKILL');
      await running.result;
    });
    await running.result;
    one.before(null);
    expect(await changed.run(['apply', '--confirm', 'site-a'])).toEndWith(0, { stderr: '' });
    expect(one.list('net/fdb/tunnel/~Common~fl-tunnel/records')).toMatchObject([
      { name: '5a:7d:2e:91:0c:44', endpoint: '10.1.10.151' },
    ]);
    expect(readBigipLeaseValue(changed)).toContain(one.macOf('/Common/fl-tunnel'));
  });

  it('finishes the current write on Ctrl-C, deletes its token and reports its progress', async () => {
    const one = await device();
    const site = new BigIpSite([one]);
    const running = site.start(APPLY_BIGIPS);
    one.before(async ({ method, path: at }) => {
      if (method !== 'POST' || !at.endsWith('/net/tunnels/vxlan')) return;
      running.child.kill('SIGINT');
      await waitUntil('the signal to be heard', () => running.stderr().includes('Stopping'));
    });
    expect(await running.result).toEndWith(130, {
      stderr: ['Interrupted. 1 of 4 changes was applied (/Common/fl-vxlan).'],
    });
    expect(listWriteRequests(one)).toEqual(['POST net/tunnels/vxlan']);
    expect([...one.tokens]).toEqual([]);
  });

  it('deletes its token on Ctrl-C while it waits for a response', async () => {
    const one = await device();
    const running = new BigIpSite([one]).start(['diff']);
    one.fail({ method: 'GET', path: 'net/arp', answer: 'hang' });
    one.before(({ path: at }) => {
      if (at.endsWith('net/arp')) running.child.kill('SIGINT');
    });
    expect(await running.result).toEndWith(130);
    expect(one.issued.length).toBe(1);
    expect([...one.tokens]).toEqual([]);
  });
});

it('apply checks whether a write succeeded before retrying it after a lost response', async () => {
  const one = await device();
  // The first self IP was not made, everything else was.
  one.fail({ method: 'POST', path: 'net/self', answer: 'reset' });
  const made = ['net/tunnels/vxlan', 'net/tunnels/tunnel', 'net/self', 'sys/config'];
  const lost = ['reset', '502-page', 'reset', '502-page'] as const;
  for (const [i, answer] of lost.entries())
    one.fail({ method: 'POST', path: made[i] ?? '', answer, afterwards: true });
  const clock = new FastForwardClock();
  expect(await new BigIpSite([one]).run(APPLY_BIGIPS, { clock })).toEndWith(0, { stderr: '' });
  expect(readVxlanObjects(one)).toEqual(EXPECTED_VXLAN_OBJECTS);
  const [profile, tunnel, selfIp, save] = made.map((at) => `POST ${at}`);
  // A save is no harm when it comes twice.
  expect(listWriteRequests(one)).toEqual([profile, tunnel, selfIp, selfIp, save, save]);
});

it('apply does not say that nothing was changed if it cannot read what it has written', async () => {
  const one = await device();
  const path = 'net/tunnels/vxlan';
  one.fail({ method: 'POST', path, answer: '502-page', afterwards: true });
  one.before(({ method, path: at }) => {
    if (method !== 'POST' || !at.endsWith(path)) return;
    one.fail({ method: 'GET', path, answer: '503-html', times: 99 });
  });
  const args = [...APPLY_BIGIPS, '--timeout', '300ms'];
  expect(await new BigIpSite([one]).run(args, { clock: new FastForwardClock() })).toEndWith(1, {
    stderr: [
      'The write to /Common/fl-vxlan may or may not have been applied. Nothing else was changed.',
    ],
  });
});
