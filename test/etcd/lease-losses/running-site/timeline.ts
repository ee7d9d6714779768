/** Records output and changes of traffic in the order in which they happen, and decides for each loss whether anything excuses it. */
import { LOSS_RULE, listMessages } from '../messages.ts';
import type { Entry } from './devices.ts';
import type { Step } from './histories.ts';

/** `apply` stands for every command that the user runs to write, including `restore`. */
export type Speaker = 'apply' | 'watch';

/** A warning alone excuses no loss. */
export type Excuse =
  | 'risk' // `apply --yes` refused with a risk that covers the loss, and the user then confirmed.
  | 'replacement'; // The plan recreates this device's tunnel, as the user asked with `--replace`.

interface Loss {
  readonly device: number;
  readonly step: Step;
  readonly excuse: Excuse | null;
}

/** What the timeline observes, apart from the output of the commands. */
export interface Observations {
  listReachedDevices(): number[];
}

const LOSS_IN_RISK = /^x disruptive change.*(interrupt|unreachable|no longer reach)/;
const LOSS_AT_TUNNEL =
  /^! warning.*(packets from nodes do not arrive|traffic through the tunnel is interrupted)/;
const RISK_FOR_ALL_HOSTS = /^x disruptive change: The (VXLAN port|VNI) changes/;
const RECREATED_TUNNEL = /The tunnel on \S+ would be recreated/;

export class Timeline {
  readonly entries: readonly Entry[];
  readonly site: Observations;
  readonly losses: Loss[] = [];
  transcript = '';
  /** The risks that the user has confirmed for the running `apply`. */
  confirmedRisks: readonly string[] = [];
  #step: Step = 'start';
  /** Holds the output of `apply` in the current step for each device with traffic. A message does not excuse a second loss after a recovery. */
  readonly #outputByDevice = new Map<number, string>();

  /** @param entries the entries that correctly describe a device, before or after the edit */
  constructor(entries: readonly Entry[], site: Observations) {
    this.entries = entries;
    this.site = site;
  }

  get #hasOneBigip(): boolean {
    return new Set(this.entries.map(({ name }) => name)).size === 1;
  }

  /** @param makeManualChange its losses do not count, because flannel-bigip cannot announce them */
  beginStep(step: Step, makeManualChange: () => void): void {
    this.#step = step;
    this.transcript += `--- ${step}\n`;
    this.#outputByDevice.clear();
    makeManualChange();
    this.checkTraffic();
  }

  recordOutput(speaker: Speaker, text: string): void {
    this.checkTraffic();
    this.transcript += text;
    if (speaker === 'watch') return;
    for (const [device, output] of this.#outputByDevice)
      this.#outputByDevice.set(device, output + text);
  }

  checkTraffic(): void {
    const reachedDevices = this.site.listReachedDevices();
    for (const [device, output] of this.#outputByDevice) {
      if (reachedDevices.includes(device)) continue;
      this.losses.push({ device, step: this.#step, excuse: this.#findExcuse(device, output) });
      this.#outputByDevice.delete(device);
      this.transcript += `>>> Packets no longer reach device ${device}.\n`;
    }
    for (const device of reachedDevices) {
      if (this.#outputByDevice.has(device)) continue;
      this.#outputByDevice.set(device, '');
      this.transcript += `>>> Packets reach device ${device}.\n`;
    }
  }

  #findExcuse(device: number, output: string): Excuse | null {
    const entries = this.entries.filter((entry) => entry.device === device);
    const isNamedBy = (messages: readonly string[]) =>
      entries.some((entry) =>
        messages.some((message) => namesLoss(message, entry, this.#hasOneBigip)),
      );

    const messages = listMessages(output);
    if (!isNamedBy(messages)) return null;
    const affectsAllHosts = this.confirmedRisks.some((risk) => RISK_FOR_ALL_HOSTS.test(risk));
    if (affectsAllHosts || isNamedBy(this.confirmedRisks)) return 'risk';

    const recreations = messages.filter((message) => RECREATED_TUNNEL.test(message));
    return isNamedBy(recreations) ? 'replacement' : null;
  }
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
