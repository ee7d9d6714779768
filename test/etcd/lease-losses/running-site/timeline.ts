/** Records output and changes of traffic in the order in which they happen, and pairs each loss with what was printed before it. */
import { LOSS_RULE, listMessages } from '../messages.ts';
import type { Entry } from './devices.ts';
import type { Step } from './histories.ts';

export type Speaker = 'apply' | 'watch';

interface Loss {
  readonly device: number;
  readonly step: Step;
  readonly wasNamed: boolean;
}

const LOSS_IN_RISK = /^x disruptive change.*(interrupt|unreachable|no longer reach)/;
const LOSS_AT_TUNNEL =
  /^! warning.*(packets from nodes do not arrive|traffic through the tunnel is interrupted)/;

export class Timeline {
  readonly losses: Loss[] = [];
  transcript = '';
  #step: Step = 'start';
  /** Holds the output of the current step for each device with traffic. A warning does not excuse a second loss after a recovery. */
  readonly #outputByDevice = new Map<number, Record<Speaker, string>>();

  /** @param entries the entries that correctly describe a device, before or after the edit */
  constructor(
    readonly entries: readonly Entry[],
    readonly listReachedDevices: () => number[],
  ) {}

  get #hasOneBigip(): boolean {
    return new Set(this.entries.map(({ name }) => name)).size === 1;
  }

  beginStep(step: Step): void {
    this.#step = step;
    this.transcript += `--- ${step}\n`;
    this.#outputByDevice.clear();
    this.checkTraffic();
  }

  recordOutput(speaker: Speaker, text: string): void {
    this.checkTraffic();
    this.transcript += text;
    for (const output of this.#outputByDevice.values()) output[speaker] += text;
  }

  checkTraffic(): void {
    const reachedDevices = this.listReachedDevices();
    for (const [device, output] of this.#outputByDevice) {
      if (reachedDevices.includes(device)) continue;
      const messages = [...listMessages(output.apply), ...listLoggedWarnings(output.watch)];
      const wasNamed = this.entries
        .filter((entry) => entry.device === device)
        .some((entry) => messages.some((message) => namesLoss(message, entry, this.#hasOneBigip)));
      this.losses.push({ device, step: this.#step, wasNamed });
      this.#outputByDevice.delete(device);
      this.transcript += `>>> Packets no longer reach device ${device}.\n`;
    }
    for (const device of reachedDevices) {
      if (this.#outputByDevice.has(device)) continue;
      this.#outputByDevice.set(device, { apply: '', watch: '' });
      this.transcript += `>>> Packets reach device ${device}.\n`;
    }
  }
}

function listLoggedWarnings(log: string): string[] {
  return log
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
    .filter(({ level, fix }) => level === 'warn' && fix)
    .map(({ msg, rule }) => `${msg} [${rule}]`);
}

function namesLoss(
  message: string,
  { name, subnet, publicIP }: Entry,
  isOnlyBigip: boolean,
): boolean {
  // A plan for a single BIG-IP does not repeat the name in a warning about its tunnel.
  if (LOSS_AT_TUNNEL.test(message)) return isOnlyBigip || message.includes(name);
  if (LOSS_IN_RISK.test(message)) return message.includes(name);
  const phrases = ['no longer reach any pod', `${subnet} (public IP ${publicIP})`];
  return LOSS_RULE.test(message) && phrases.every((phrase) => message.includes(phrase));
}
