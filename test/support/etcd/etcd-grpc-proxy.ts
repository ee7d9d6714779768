import { spawn } from 'node:child_process';
import { onTestFinished } from 'vitest';
import { temporaryFolder } from '../cli/process.ts';
import { freePorts } from '../network/ports.ts';
import { waitUntil } from '../wait.ts';
import { ETCD_BINARY } from './server.ts';

/**
 * Starts a real `etcd grpc-proxy` in front of a member, and returns its endpoint. It responds to the v2 API with status 404, and stops
 * when the test ends.
 */
export async function startEtcdGrpcProxy(member: string): Promise<string> {
  const [port] = await freePorts(1);
  const host = `127.0.0.1:${port}`;
  const args = ['grpc-proxy', 'start', `--endpoints=${member}`, `--listen-addr=${host}`];
  const child = spawn(ETCD_BINARY, args, { cwd: temporaryFolder(), stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));

  await waitUntil('the gRPC proxy to listen', async () => {
    const { status } = await fetch(`http://${host}/v2/keys`);
    return status === 404;
  });
  return `http://${host}`;
}
