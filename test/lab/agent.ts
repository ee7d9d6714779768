/**
 * The agent is a process that runs in a node's network namespace until the lab stops. It has two jobs:
 *
 * - It runs flannel-bigip commands in-process, because startup takes longer than most commands.
 * - It acts as the node's management network, by forwarding ports to the simulated servers that
 *   listen on the lab's loopback interface.
 *
 * One more agent runs `watch` in the lab's own namespace, and forwards no ports.
 */

import net from 'node:net';
import path from 'node:path';
import type { main } from '../../src/cli/main.ts';
import { systemClock } from '../../src/system-clock.ts';
import { runInProcess } from '../support/cli/in-process.ts';
import '../support/network/fast-key-exchange.ts';
import { pipeSockets } from './pipe.ts';

/** A flannel-bigip command that the lab sends to an agent. */
export interface AgentRequest {
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

const [root = '', folder = '', ...ports] = process.argv.slice(2);
/** The output of `npm run build`. Importing the sources would load every library at once. */
const bundle: { readonly main: typeof main } = await import(path.join(root, 'dist/start.js'));

for (const port of ports) {
  const server = net.createServer((client) =>
    pipeSockets(client, net.connect(path.join(folder, port))),
  );
  server.listen(Number(port), '127.0.0.1');
}

// SIGTERM ends the current command instead of the agent.
let termination = new AbortController();
process.on('SIGTERM', () => termination.abort());

process.on('message', async ({ words, env }: AgentRequest) => {
  termination = new AbortController();
  const context = { cwd: folder, env, clock: systemClock, termination: termination.signal };
  process.send?.(await runInProcess(words, context, bundle.main));
});
process.send?.('ready');
