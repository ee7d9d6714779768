/**
 * Sends the lab's pings, and tells a lost packet from a late reply.
 *
 * The summary that `ping` prints cannot do that. It counts a request as lost if the reply has not
 * been read when `ping` exits, and on a busy machine that depends on scheduling.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { runInNamespaceOrThrow } from './shell.ts';
import { waitForStep } from './time-limits.ts';

/** Linux holds a packet for up to 3 seconds while it resolves the next hop, and then drops it. */
const MAX_DELAY_SECONDS = 4;

const REQUESTS_PER_SECOND = 10;

/** How often a ping that has no reply yet is examined. */
const POLL_INTERVAL_MS = 100;

export interface PingRequest {
  /** The name of the sender's network namespace. */
  readonly from: string;
  readonly to: string;
  readonly flags?: readonly string[];
}

export interface PacketCounts {
  readonly sent: number;
  readonly received: number;
}

/** A running `ping`. */
class PingProcess {
  readonly closed: Promise<unknown>;
  readonly #child: ChildProcess;
  #output = '';
  #isClosed = false;

  constructor({ from, to, flags = [] }: PingRequest, options: readonly string[]) {
    const args = [`--net=/run/netns/${from}`, 'ping', '-n', ...options, ...flags, to];
    this.#child = spawn('nsenter', args, { stdio: ['ignore', 'pipe', 'ignore'] });
    this.#child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
      this.#output += chunk;
    });
    this.closed = once(this.#child, 'close').then(() => {
      this.#isClosed = true;
    });
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The sequence numbers of the requests that got a reply. */
  get repliedRequests(): ReadonlySet<number> {
    const replies = this.#output.matchAll(/bytes from \S+ icmp_seq=(\d+) /g);
    return new Set([...replies].map(([, number]) => Number(number)));
  }

  /** The highest sequence number in the output, or 0. */
  get lastReportedRequest(): number {
    const reports = this.#output.matchAll(/icmp_seq=(\d+)\s/g);
    return Math.max(0, ...[...reports].map(([, number]) => Number(number)));
  }

  /**
   * True if `ping` has sent a request and has nothing to read. It sleeps (state S) only to wait
   * for a reply, and a reply makes it runnable at once, however busy the machine is.
   */
  get isWaitingForReply(): boolean {
    try {
      return readFileSync(`/proc/${this.#child.pid}/stat`, 'utf8').includes('(ping) S ');
    } catch {
      // The process has exited.
      return false;
    }
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.closed;
  }
}

/**
 * Sends one packet for each request, and returns which of them got a reply. A packet is lost if its
 * sender is still waiting although no packet is queued anywhere.
 */
export async function pingOnce(requests: readonly PingRequest[]): Promise<boolean[]> {
  const options = ['-c', '1', '-W', `${MAX_DELAY_SECONDS}`];
  const pings = requests.map((request) => new PingProcess(request, options));
  const allClosed = Promise.all(pings.map(({ closed }) => closed));
  const areIdle = () => pings.every((ping) => ping.isClosed || ping.isWaitingForReply);

  while (true) {
    const wereIdle = areIdle();
    await Promise.race([allClosed, pause(POLL_INTERVAL_MS)]);
    if (pings.every(({ isClosed }) => isClosed)) break;
    if (wereIdle && !(await hasQueuedPackets()) && areIdle()) break;
  }

  await Promise.all(pings.map((ping) => ping.stop()));
  return pings.map(({ repliedRequests }) => repliedRequests.size > 0);
}

/** Returns whether a packet is waiting for the MAC of its next hop, or for a CPU. */
async function hasQueuedPackets(): Promise<boolean> {
  const unresolvedNeighbours = await runInNamespaceOrThrow(
    null,
    'for namespace in /run/netns/*; do nsenter --net=$namespace ip neigh show nud incomplete; done',
  );
  // The file has a line for each CPU. Since Linux 5.10, column 12 is the length of its input queue.
  const cpuLines = readFileSync('/proc/net/softnet_stat', 'utf8').trim().split('\n');
  const hasBacklog = cpuLines.some((line) => Number.parseInt(line.split(' ')[11] ?? '0', 16) > 0);
  return unresolvedNeighbours !== '' || hasBacklog;
}

/**
 * Starts pinging continuously, and waits for the result of the first request. The returned function
 * counts the requests up to the time of its call, after waiting for their replies, and stops `ping`.
 */
export async function startPinging(request: PingRequest): Promise<() => Promise<PacketCounts>> {
  // With -O, ping also prints a line for a request that has no reply when the next one is due.
  const ping = new PingProcess(request, ['-O', '-i', `${1 / REQUESTS_PER_SECOND}`]);
  const path = `from ${request.from} to ${request.to}`;
  // ping exits immediately if there is no route. That counts as one lost packet.
  await waitForStep(`the first ping ${path}`, () => ping.lastReportedRequest > 0 || ping.isClosed);

  return async () => {
    // The request after the last reported one may already have been sent.
    const sent = ping.lastReportedRequest + 1;
    const listUnreplied = () => {
      const { repliedRequests } = ping;
      const numbers = Array.from({ length: sent }, (_, index) => index + 1);
      return numbers.filter((number) => !repliedRequests.has(number));
    };
    // The age of a request is measured in later requests, so it does not grow while ping is stalled.
    const isLost = (number: number) =>
      ping.isClosed || ping.lastReportedRequest > number + MAX_DELAY_SECONDS * REQUESTS_PER_SECOND;

    await waitForStep(`the last replies ${path}`, () => listUnreplied().every(isLost));
    await ping.stop();
    return { sent, received: sent - listUnreplied().length };
  };
}
