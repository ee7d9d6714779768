import { appendRouteDomain } from '../../core/model/bigip/addresses.ts';
import type { BigipPingResults } from '../../core/model/state.ts';
import { parseAddress } from '../../util/net/address.ts';
import { withoutFullStop } from '../../util/wording.ts';
import type { DeviceClient } from './client.ts';
import { MAX_DEVICE_CONNECTIONS } from './connection.ts';
import { DeviceError } from './errors.ts';
import { PING_URL, PING6_URL } from './urls.ts';

/** Unexpected output of `ping` is truncated to this length in messages. */
const MAX_QUOTED_LENGTH = 100;

/** Matches the sender in `64 bytes from fd00::5%2: icmp_seq=1`, without its route domain. */
const REPLY_SENDER = / bytes from ([\da-f.:]+?)(?:%\w+)?:?\s/i;

/**
 * Pings each address once from a BIG-IP, until all are done or `--timeout` expires.
 *
 * @returns whether each pinged address replied within a second, and why any others were not pinged.
 *   `failure` is a lower-case phrase for use inside a message.
 */
export async function pingFromDevice(
  client: DeviceClient,
  addresses: readonly string[],
  routeDomain: number,
): Promise<Pick<BigipPingResults, 'answers' | 'failure'>> {
  const queue = addresses.filter(
    (address) => /^[\da-f.:]+$/i.test(address) && parseAddress(address) !== null,
  );
  const total = queue.length;
  const { clock, timeout } = client.access;
  const deadline = clock.monotonicMs() + timeout;
  const answers: Record<string, boolean> = {};
  let failure: string | null = null;

  const runWorker = async () => {
    while (clock.monotonicMs() < deadline) {
      const address = queue.shift();
      if (address === undefined) return;
      const result = await pingOnce(client, address, routeDomain);
      if (typeof result === 'string') failure = `ping on the BIG-IP printed ${result}`;
      else answers[address] = result;
    }
  };

  try {
    await Promise.all(Array.from({ length: MAX_DEVICE_CONNECTIONS }, runWorker));
  } catch (error) {
    if (!(error instanceof DeviceError)) throw error;
    // Stop the other workers. Without permission to ping, the BIG-IP would reject every remaining request too.
    queue.length = 0;
    return { answers, failure: describePingError(error) };
  }
  if (queue.length > 0)
    failure = `--timeout expired before ${queue.length} of ${total} pings were sent`;
  return { answers, failure };
}

/**
 * Returns true if the address replied, and false if it did not. If the output of `ping` is not recognized, returns that
 * output.
 */
async function pingOnce(
  client: DeviceClient,
  address: string,
  routeDomain: number,
): Promise<boolean | string> {
  const body = {
    command: 'run',
    utilCmdArgs: `-n -c 1 -W 1 ${appendRouteDomain(address, routeDomain)}`,
  };
  const target = parseAddress(address);
  const reply = await client.write('POST', target?.family === 6 ? PING6_URL : PING_URL, body);
  const output = String(reply?.['commandResult'] ?? '');

  // Only a reply from the pinged address counts. Another sender means that SNAT rewrites the return traffic.
  const sender = parseAddress(REPLY_SENDER.exec(output)?.[1] ?? '');
  if (sender !== null && sender.value === target?.value) return true;
  if (/packets transmitted|unreachable/i.test(output)) return false;
  return output.trim() === '' ? 'nothing' : `"${output.trim().slice(0, MAX_QUOTED_LENGTH)}"`;
}

/**
 * Explains why a BIG-IP did not send pings. Permission errors get a specific text, because the
 * generic one would suggest that the user has no access at all.
 */
function describePingError({ kind, message }: DeviceError): string {
  const isDenied = ['role', 'refused', 'refused-token'].includes(kind);
  return isDenied
    ? 'the BIG-IP account does not have permission to run ping'
    : withoutFullStop(message);
}
