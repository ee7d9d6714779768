import { createSocket } from 'node:dgram';
import type { UnderlayProbe } from '../../core/model/host.ts';
import type { Clock } from '../../util/clock.ts';
import { runHostProgram } from './run.ts';

/** The time to wait for an ICMP error in response to the UDP probe. */
const UDP_TIMEOUT_MS = 300;

/** Tests an underlay address with one ping, and with one UDP packet to its VXLAN port. */
export async function probeUnderlay(
  address: string,
  port: number,
  clock: Clock,
): Promise<UnderlayProbe> {
  const [ping, udp] = await Promise.all([
    probeWithPing(address),
    probeUdpPort(address, port, clock),
  ]);
  return { ping, udp };
}

async function probeWithPing(address: string): Promise<UnderlayProbe['ping']> {
  // Wait 4 s: the kernel tries three times, 1 s each, to resolve the MAC before it reports "unreachable".
  const args = ['-n', '-c', '1', '-W', '4', address];
  const { error, stdout, stderr } = await runHostProgram('ping', args);
  if (error === null) return 'answers';
  if (/unreachable/i.test(stdout + stderr)) return 'unreachable';
  return /transmitted/.test(stdout) ? 'silent' : null;
}

/**
 * Sends an all-zero VXLAN header. VXLAN devices ignore it, because its valid-VNI flag is not set
 * (RFC 7348). If nothing listens on the port, the remote host responds with "port unreachable".
 */
function probeUdpPort(address: string, port: number, clock: Clock): Promise<UnderlayProbe['udp']> {
  return new Promise((resolve) => {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    const finish = (result: UnderlayProbe['udp']) => {
      cancelTimer();
      socket.removeAllListeners('error').on('error', () => {});
      socket.close();
      resolve(result);
    };
    const cancelTimer = clock.startTimer(UDP_TIMEOUT_MS, () => finish('silent'));
    socket.on('error', (error: NodeJS.ErrnoException) => finish(classifyUdpError(error)));
    socket.connect(port, address, () => socket.send(Buffer.alloc(8)));
  });
}

function classifyUdpError({ code }: NodeJS.ErrnoException): UnderlayProbe['udp'] {
  if (code === 'ECONNREFUSED') return 'refused';
  return code === 'EHOSTUNREACH' || code === 'ENETUNREACH' ? 'unreachable' : 'silent';
}
