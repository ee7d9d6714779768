import type { FakeClock } from '../support/fake-clock.ts';
import type { SimulationEvent, Step } from './histories/history.ts';

type Occurrence = 'requests' | 'writes' | 'prompt' | 'exit';

/** A step happens after this time even if the request, write or prompt that it waits for has not occurred. */
const MAX_WAIT_MS = 65_000;

/** Carries out the steps of a history in order, each when its trigger occurs. */
export class Schedule {
  private readonly clock: FakeClock;
  private readonly carryOut: (event: SimulationEvent) => void;
  private readonly isCommandRunning: () => boolean;
  /** The awaited requests, writes, prompts and exits that never occurred. */
  readonly missedTriggers: Occurrence[] = [];
  #remainingSteps: Step[] = [];
  #awaited: { readonly occurrence: Occurrence; count: number } | null = null;
  #cancelTimer: () => void = () => undefined;

  constructor(
    clock: FakeClock,
    carryOut: (event: SimulationEvent) => void,
    isCommandRunning: () => boolean,
  ) {
    this.clock = clock;
    this.carryOut = carryOut;
    this.isCommandRunning = isCommandRunning;
  }

  get isFinished(): boolean {
    return this.#remainingSteps.length === 0;
  }

  start(steps: readonly Step[]): void {
    this.#remainingSteps = [...steps];
    this.#awaitNextStep();
  }

  notify(occurrence: Occurrence): void {
    if (this.#awaited?.occurrence !== occurrence || --this.#awaited.count > 0) return;
    // The next command starts a moment after the previous one, so that their backups have different names.
    if (occurrence === 'exit') this.#wait(100, null);
    else this.#takeStep();
  }

  #takeStep(): void {
    this.#cancelTimer();
    this.#awaited = null;
    const step = this.#remainingSteps.shift();
    if (step) this.carryOut(step.event);
    this.#awaitNextStep();
  }

  #awaitNextStep(): void {
    const trigger = this.#remainingSteps[0]?.after;
    if (trigger === undefined) return;
    if (typeof trigger === 'string') {
      if (this.isCommandRunning()) this.#wait(MAX_WAIT_MS, trigger);
      else this.#wait(100, trigger === 'prompt' ? trigger : null);
    } else if ('requests' in trigger) this.#wait(MAX_WAIT_MS, 'requests', trigger.requests);
    else if ('writes' in trigger) this.#wait(MAX_WAIT_MS, 'writes', trigger.writes);
    else if (trigger.seconds > 0) this.#wait(trigger.seconds * 1000, null);
    else this.#takeStep();
  }

  #wait(maxDelayMs: number, occurrence: Occurrence | null, count = 1): void {
    this.#cancelTimer();
    this.#awaited = occurrence && { occurrence, count };
    this.#cancelTimer = this.clock.startTimer(maxDelayMs, () => {
      if (occurrence !== null) this.missedTriggers.push(occurrence);
      this.#takeStep();
    });
  }
}
