/**
 * One simulated run of flannel-bigip. Its code continues only when a timer fires or a reply arrives. Both stop when the process
 * is killed, so none of its code runs again: no cleanup, no `finally` block and no further request.
 */
import { Readable, Writable } from 'node:stream';
import type { Transport } from '../../../src/core/model/transport.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { DEFAULT_SIMULATOR_SETTINGS } from '../../support/bigip/device.ts';
import { createTestRuntime } from '../../support/cli/in-process.ts';
import { FakeClock } from '../../support/fake-clock.ts';
import type { Actor } from '../oracle/actor.ts';
import type { SimulatedUser } from '../replacements/prompts.ts';
import type { SiteFolder } from './site-folder.ts';

/** The time limit of every request expires eventually, and creating an error for each would be slow. */
const TIMEOUT_ERROR = new DOMException('The operation timed out.', 'TimeoutError');

/** Shows the time of the world's clock, and fires timers only while a process is running. */
export class ProcessClock extends FakeClock {
  private readonly worldClock: FakeClock;
  private readonly actor: Actor;

  constructor(worldClock: FakeClock, actor: Actor) {
    super();
    this.worldClock = worldClock;
    this.actor = actor;
  }

  override now(): Date {
    return this.worldClock.now();
  }

  override monotonicMs(): number {
    return this.worldClock.monotonicMs();
  }

  override timeoutSignal(delayMs: number): AbortSignal {
    const controller = new AbortController();
    this.startTimer(delayMs, () => controller.abort(TIMEOUT_ERROR));
    return controller.signal;
  }

  override startTimer(delayMs: number, fire: () => void): () => void {
    return this.worldClock.startTimer(delayMs, () => {
      if (this.actor.isRunning) fire();
    });
  }
}

interface ProcessSettings {
  readonly actor: Actor;
  readonly clock: ProcessClock;
  readonly transport: Transport;
  readonly folder: SiteFolder;
  /** Null if the process has no terminal. */
  readonly user: SimulatedUser | null;
}

/** Creates the runtime of a process. Its standard output and error are collected in `actor.output`. */
export function createProcessRuntime({
  actor,
  clock,
  transport,
  folder,
  user,
}: ProcessSettings): Runtime {
  const terminal = { isTTY: user !== null };
  const output = new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      actor.output += text;
      done();
    },
  });
  const env = {
    BIGIP_USERNAME: DEFAULT_SIMULATOR_SETTINGS.user,
    BIGIP_PASSWORD: DEFAULT_SIMULATOR_SETTINGS.password,
    XDG_STATE_HOME: folder.stateHome,
    // A dumb terminal shows no progress line, which would use real timers.
    TERM: 'dumb',
  };
  const stdin = Object.assign(new Readable(), terminal, user);
  const stdout = Object.assign(output, terminal);
  return {
    ...createTestRuntime({ cwd: folder.path, env, clock, stdin, stdout, stderr: stdout }),
    transport,
  };
}
