// A step runs one or more checks, and states which inputs they need. If an input is missing, the step is skipped here, with the reason
// that the input gives.

import type { CheckId } from './check.ts';
import type { CheckDetails, Report } from './findings.ts';

/** Something that checks need, such as the leases. */
export type Input<Value> = { readonly value: Value } | MissingInput;

export interface MissingInput {
  /** The check that says why the input is missing, such as `etcd-reachable`. It is reported once, however many steps need the input. */
  readonly explanation?: { readonly id: CheckId; readonly report: (report: Report) => void };
  /** The result of the checks that need the input. Without it, they have no result. */
  readonly skip?: CheckDetails;
  /** True if the site has no use for the input, so that the checks do not apply to it. */
  readonly isNotApplicable?: true;
}

type Inputs = Readonly<Record<string, Input<unknown>>>;

type Values<Needs extends Inputs> = {
  readonly [Name in keyof Needs]: Extract<Needs[Name], { value: unknown }>['value'];
};

interface StepDefinition<Needs extends Inputs> {
  /** If false, the step neither runs nor is skipped. */
  readonly when?: boolean;
  /** The first missing input is the reason for skipping the step. */
  readonly needs?: Needs;
  /** The checks that are reported as skipped if an input is missing. */
  readonly skips?: readonly CheckId[];
  run?(values: Values<Needs>): void;
}

export type CheckStep = StepDefinition<Inputs>;

/** Defines a step, and infers the argument of `run` from `needs`. */
export function defineStep<Needs extends Inputs>(definition: StepDefinition<Needs>): CheckStep {
  return definition as CheckStep;
}

/** Runs steps, and skips those with a missing input. Each check is skipped only once for the same input. */
export class StepRunner {
  private readonly report: Report;
  readonly #reportedIdsByInput = new Map<MissingInput, Set<CheckId>>();

  constructor(report: Report) {
    this.report = report;
  }

  run({ when = true, needs = {}, skips = [], run }: CheckStep): void {
    if (!when) return;

    const values: Record<string, unknown> = {};
    for (const [name, input] of Object.entries(needs)) {
      if (!('value' in input)) {
        this.skip(skips, input);
        return;
      }
      values[name] = input.value;
    }
    run?.(values);
  }

  private skip(ids: readonly CheckId[], input: MissingInput): void {
    const { explanation, skip, isNotApplicable } = input;
    const reportedIds = this.#reportedIdsByInput.getOrInsertComputed(input, () => new Set());

    if (explanation && !reportedIds.has(explanation.id)) {
      explanation.report(this.report);
      reportedIds.add(explanation.id);
    }
    if (skip === undefined) return;

    const newIds = ids.filter((id) => !reportedIds.has(id));
    for (const id of newIds) reportedIds.add(id);
    if (isNotApplicable) this.report.skipNotApplicable(newIds, skip.message);
    else this.report.skip(newIds, skip);
  }
}
