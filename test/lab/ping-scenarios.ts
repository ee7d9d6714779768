/**
 * Pings over links that delay or drop packets, and prints the results as JSON. ping.test.ts runs
 * this file in new namespaces.
 */

import { waitUntil } from '../support/wait.ts';
import { startLabInfrastructure } from './infrastructure.ts';
import { pingOnce, startPinging } from './ping.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

const fromBigip = (to: string) => ({ from: BIGIP_NAMESPACE, to });

/** Adds an address after the first ARP request for it. Linux repeats the request a second later. */
async function addAddressLate(address: string): Promise<void> {
  await waitUntil(`an ARP request for ${address}`, () =>
    runInNamespaceOrThrow(BIGIP_NAMESPACE, `ip neigh show ${address} nud incomplete`),
  );
  await runInNamespaceOrThrow(null, `ip addr add ${address}/24 dev lab0`);
}

/** Adds an address that drops its first ping. */
async function addLossyAddress(address: string): Promise<void> {
  await runInNamespaceOrThrow(
    null,
    `ip addr add ${address}/24 dev lab0
     iptables -A INPUT -d ${address} -m statistic --mode nth --every 100000 --packet 0 -j DROP`,
  );
}

async function pingOnceWithLateReply(): Promise<boolean[]> {
  const [replies] = await Promise.all([
    pingOnce([fromBigip('10.1.10.1')]),
    addAddressLate('10.1.10.1'),
  ]);
  return replies;
}

async function pingOnceWithLoss(): Promise<boolean[]> {
  await addLossyAddress('10.1.10.2');
  return pingOnce([fromBigip('10.1.10.2'), fromBigip('10.1.10.150')]);
}

async function countLossesWithLateReplies(): Promise<number> {
  const stopPinging = await startPinging(fromBigip('10.1.10.3'));
  const [{ sent, received }] = await Promise.all([stopPinging(), addAddressLate('10.1.10.3')]);
  return sent - received;
}

async function countLosses(address: string): Promise<number> {
  const stopPinging = await startPinging(fromBigip(address));
  const { sent, received } = await stopPinging();
  return sent - received;
}

async function countLossesInBurst(): Promise<number> {
  await runInNamespaceOrThrow(null, `ip netns attach underlay ${process.pid}`);
  const replies = await pingOnce(Array(50).fill({ from: 'underlay', to: '10.1.10.245' }));
  return replies.filter((hasReply) => !hasReply).length;
}

await startLabInfrastructure(process.cwd(), null);
await addLossyAddress('10.1.10.4');
const results = {
  singleLate: await pingOnceWithLateReply(),
  singleLost: await pingOnceWithLoss(),
  continuousLate: await countLossesWithLateReplies(),
  continuousLost: await countLosses('10.1.10.4'),
  withoutRoute: await countLosses('10.9.9.9'),
  burst: await countLossesInBurst(),
};
console.log(JSON.stringify(results));
process.exit(0);
