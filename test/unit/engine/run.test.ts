import { PassThrough, Writable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Plan } from '../../../src/core/model/change.ts';
import { EXIT } from '../../../src/core/model/errors.ts';
import type { Risk } from '../../../src/core/model/risk.ts';
import { EXCLUDED_PROVIDER, ProviderSet } from '../../../src/engine/providers.ts';
import { executeJob } from '../../../src/engine/run.ts';
import { systemClock } from '../../../src/system-clock.ts';
import { createTestRuntime } from '../../support/cli/in-process.ts';
import { waitUntil } from '../../support/wait.ts';
import { buildDevice, planSituation } from '../core/plan/gate/situation.ts';

const CONFIRMED_RISK: Risk = {
  id: 'members-redirected',
  place: 'bigip-1',
  objects: ['10.244.21.0/24'],
  message: 'Pool members are up behind the route.',
};

/**
 * Runs a job whose plan has `CONFIRMED_RISK`, and the same changes with `laterRisks` from the second read on. The user confirms the
 * first prompt only. Returns whether the engine then starts to write or asks again.
 */
async function confirmBeforeRisksBecome(laterRisks: readonly Risk[]): Promise<string> {
  const { observed, plan } = planSituation([buildDevice('down')]);
  let screen = '';
  let isWriting = false;
  const write = (text: unknown, _: unknown, done: () => void) => {
    screen += text;
    done();
  };
  // A prompt ends its output stream, which the next prompt needs.
  const stdout = Object.assign(new Writable({ write }), { isTTY: true, end: vi.fn() });
  const stdin = Object.assign(new PassThrough(), { isTTY: true });
  const interruption = new AbortController();
  const fields = {
    cwd: '/nonexistent',
    env: {},
    clock: systemClock,
    stdin,
    stdout,
    stderr: stdout,
  };
  const runtime = createTestRuntime(fields, interruption.signal);
  vi.spyOn(runtime, 'whileWriting').mockImplementation(async () => {
    isWriting = true;
    return EXIT.done;
  });

  const [etcd, nodes, host] = [EXCLUDED_PROVIDER, EXCLUDED_PROVIDER, EXCLUDED_PROVIDER];
  const providers = new ProviderSet({ etcd, nodes, host, bigips: new Map() }, runtime);
  vi.spyOn(providers, 'read').mockResolvedValue(observed);
  vi.spyOn(providers, 'getWritable').mockImplementation(
    vi.fn().mockReturnValue({ readOnly: null }),
  );
  const planJob = vi
    .fn<() => Plan>()
    .mockReturnValueOnce({ ...plan, risks: [CONFIRMED_RISK] })
    .mockReturnValue({ ...plan, risks: laterRisks });

  const job = { siteName: 'site-a', summaryVerb: 'Applied', plan: planJob };
  const run = Promise.allSettled([executeJob(job, providers, { output: 'table' })]);
  onTestFinished(async () => {
    interruption.abort();
    await run;
  });
  await waitUntil('the prompt', () => screen.includes('continue:'));
  stdin.write('site-a\r');

  return waitUntil('a write or another prompt', () => {
    if (isWriting) return 'writes';
    return /The live state changed.*continue:/s.test(screen) && 'asks again';
  });
}

it.each<[string, string, Risk[]]>([
  ['writes', 'the confirmed risk', [CONFIRMED_RISK]],
  ['writes', 'no risk', []],
  [
    'asks again',
    'an additional risk',
    [CONFIRMED_RISK, { ...CONFIRMED_RISK, id: 'other-cluster' }],
  ],
  [
    'asks again',
    'the risk for another subnet',
    [{ ...CONFIRMED_RISK, objects: ['10.244.22.0/24'] }],
  ],
])('%s if the same changes have %s after the prompt', async (reaction, _, laterRisks) => {
  expect(await confirmBeforeRisksBecome(laterRisks)).toBe(reaction);
});
