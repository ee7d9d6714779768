/** Tests the flow that clients use: a TCP connection from the BIG-IP to a pod. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { LabMachine } from './machine.ts';
import { runInNamespaceOrThrow } from './shell.ts';
import { BIGIP_NAMESPACE } from './vtep.ts';

/** Makes a node's pod accept connections on port 80 until the lab stops. */
export async function listenInPod({ podNamespace }: LabMachine): Promise<void> {
  const script = 'net.createServer((socket) => socket.destroy()).listen(80, () => console.log())';
  const server = spawn('ip', ['netns', 'exec', podNamespace, process.execPath, '-e', script]);
  await once(server.stdout, 'data');
}

/** The kernel completes the handshake by itself, and the client reads the result before it gives up, so a busy machine does not matter. */
export async function canBigipConnect({ podIP }: LabMachine): Promise<boolean> {
  const script = `const finish = (result) => { console.log(result); process.exit(); };
    net.connect(80, "${podIP}", () => finish("open")).on("error", () => finish("rejected"));
    setTimeout(() => setImmediate(finish, "dropped"), 1500);`;
  const result = await runInNamespaceOrThrow(BIGIP_NAMESPACE, `${process.execPath} -e '${script}'`);
  return result.trim() === 'open';
}
