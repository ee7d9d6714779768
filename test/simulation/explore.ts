/** Turns seeds into histories, and shrinks a history that fails. */
import * as fc from 'fast-check';
import { sampleUnbiased } from '../support/sample.ts';
import { formatHistory } from './histories/format.ts';
import { anyHistory } from './histories/generate.ts';
import type { History } from './histories/history.ts';
import type { Invariant } from './oracle/violation.ts';
import { type Outcome, runHistory } from './run-history.ts';

export { diagnoseSetup } from './doctor/diagnose-setup.ts';
export { generateSetup } from './doctor/setups.ts';
export { EXAMPLES } from './histories/examples/index.ts';
export { KNOWN_LIMITS } from './histories/examples/known-limits.ts';
export { EXEMPTIONS } from './oracle/exemptions.ts';
export { runHistory };

/** Each history has its own seed, so that a failure can be repeated without the histories before it. */
export async function generateHistory(seed: number): Promise<History> {
  const [history] = await sampleUnbiased(anyHistory, seed);
  if (history === undefined) throw new Error(`Seed ${seed} generated no history.`);
  return history;
}

/** Shrinks the history of a seed to a short one that violates the same invariant, and describes it. */
export async function explainFailure(seed: number, invariant: Invariant): Promise<string> {
  const violates = async (history: History) =>
    (await runHistory(history)).violation?.invariant === invariant;
  const property = fc.property(anyHistory, async (history) => !(await violates(history)));
  let history = await generateHistory(seed);
  const keepCounterexample: fc.Plugin<[History]> = () => ({
    onAllRunsComplete({ counterexample }) {
      if (counterexample) [history] = counterexample;
    },
  });
  await fc.assert<[History]>(property, {
    seed,
    numRuns: 1,
    plugins: [fc.unbiased(), keepCounterexample],
    // The default plugin throws when the property fails, which is the expected result here.
    noDefaultPlugins: true,
  });

  // fast-check does not remove the steps that outline a mishap.
  for (const step of history.steps.toReversed()) {
    const shorter = {
      ...history,
      steps: history.steps.toSpliced(history.steps.lastIndexOf(step), 1),
    };
    if (await violates(shorter)) history = shorter;
  }
  return `Seed ${seed} violates the invariant "${invariant}".\n\n${formatOutcome(history, await runHistory(history))}`;
}

export function formatOutcome(history: History, { trace }: Outcome): string {
  return `${formatHistory(history)}\n\n${trace.join('\n')}`;
}
