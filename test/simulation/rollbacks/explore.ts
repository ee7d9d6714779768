/** The entry point of the bundle that rollbacks.test.ts loads. */
import type { History } from './history.ts';
import { runHistory } from './run-history.ts';
import type { Store } from './stores.ts';

export { generateHistory } from './history.ts';
export { createMemoryStore, createRealStore } from './stores.ts';
export { runHistory };

/** Removes steps and disturbances for as long as the history violates the same rule, and describes what remains. */
export async function explainFailure(history: History, store: Store): Promise<string> {
  const { violation, trace } = await runHistory(history, store);
  for (const simpler of listSimplerHistories(history)) {
    const outcome = await runHistory(simpler, store);
    if (violation && outcome.violation?.rule === violation.rule)
      return explainFailure(simpler, store);
  }
  return `${violation?.rule}: ${violation?.message}\n\n${JSON.stringify(history)}\n\n${trace}`;
}

function listSimplerHistories({ bounds, steps }: History): History[] {
  const shorter = steps.map((_, index) => steps.toSpliced(index, 1)).reverse();
  const calmer = steps.flatMap((step, index) =>
    'disturbance' in step && step.disturbance
      ? [steps.with(index, { ...step, disturbance: null })]
      : [],
  );
  return [...shorter, ...calmer].map((simplerSteps) => ({ bounds, steps: simplerSteps }));
}
