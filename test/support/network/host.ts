import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { onTestFinished, type TestOptions } from 'vitest';
import {
  type CliProcess,
  type CliResult,
  EXECUTABLE,
  startCli,
  TUNED_CLI_COMMAND,
  temporaryFolder,
} from '../cli/process.ts';

/**
 * A simulated host with its own network and mount namespaces. Its `eth0` has the address
 * 10.1.10.151/24, and there are no other hosts on that network.
 */
export interface NamespaceHost {
  /** The working directory of programs that run on the host. */
  readonly folder: string;
  /** The command prefix that runs a program inside the host's namespaces. */
  readonly commandPrefix: readonly [string, ...string[]];
  /** Runs a system program on the host and returns its stdout. */
  exec(program: string, ...args: string[]): string;
  ip(...args: string[]): string;
  bridge(...args: string[]): string;
  /** Creates a VXLAN interface like the one that flanneld creates. */
  addFlannelInterface(mac: string, name?: string, local?: string): void;
  start(...args: string[]): CliProcess;
  run(...args: string[]): Promise<CliResult>;
}

/** A user namespace lets an unprivileged user act as root. */
const NAMESPACE_FLAGS = ['--map-root-user', '--net', '--mount'];
/** sysfs shows the interfaces of the network namespace in which it was mounted. */
const MOUNT_SYSFS = 'mount -t sysfs sysfs /sys';

/**
 * Returns the options for a test that calls `startHost`. Some distributions and most containers
 * forbid user namespaces. There, the test is skipped, unless CI=true.
 */
export function requireNamespaces(): TestOptions {
  if (process.env['CI'] === 'true') return {};

  const { status } = spawnSync('unshare', [...NAMESPACE_FLAGS, 'sh', '-c', MOUNT_SYSFS]);
  if (status === 0) return {};
  return { skip: true, meta: { skipReason: 'this user cannot create network namespaces' } };
}

/** Root loses its access to other users' folders in a user namespace. Node.js would only report that it cannot find the CLI. */
function assertCliIsReadable([program, ...args]: NamespaceHost['commandPrefix']): void {
  if (spawnSync(program, [...args, 'test', '!', '-r', EXECUTABLE]).status !== 0) return;
  throw new Error(
    `Cannot read ${EXECUTABLE} in a user namespace, where even root cannot enter another user's private folder. Run \`chmod o+x\` on each such folder in that path, or move the checkout.`,
  );
}

/**
 * Starts a host that is destroyed when the test finishes.
 *
 * @param files the files to create in its working directory
 */
export async function startHost(
  files: Readonly<Record<string, string>> = {},
): Promise<NamespaceHost> {
  const folder = temporaryFolder(files);
  const setupScript = [
    MOUNT_SYSFS,
    'ip link set lo up',
    'ip link add eth0 up type veth peer peer0',
    'ip link set peer0 up',
    'ip addr add 10.1.10.151/24 dev eth0',
    'echo ready',
    'exec sleep infinity',
  ].join(' && ');
  const namespaceHolder = spawn('unshare', [...NAMESPACE_FLAGS, 'sh', '-c', setupScript], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void namespaceHolder.kill('SIGKILL'));
  const failOnExit = once(namespaceHolder, 'exit').then(() => {
    throw new Error('this machine, or this container, allows no namespaces: see above');
  });
  await Promise.race([once(namespaceHolder.stdout, 'data'), failOnExit]);

  const targetFlags = [`--target=${namespaceHolder.pid}`, `--wd=${folder}`];
  const commandPrefix = [
    'nsenter',
    '--user',
    '--preserve-credentials',
    '--net',
    '--mount',
    ...targetFlags,
  ] as const;
  assertCliIsReadable(commandPrefix);

  const execInHost = (program: string, ...args: string[]) =>
    execFileSync(commandPrefix[0], [...commandPrefix.slice(1), program, ...args], {
      encoding: 'utf8',
    });
  const ip = (...args: string[]) => execInHost('ip', ...args);
  const startCliInHost = (...args: string[]) =>
    startCli(args, { cwd: folder, command: [...commandPrefix, ...TUNED_CLI_COMMAND] });
  return {
    folder,
    commandPrefix,
    exec: execInHost,
    ip,
    bridge: (...args) => execInHost('bridge', ...args),
    addFlannelInterface: (mac, name = 'flannel.1', local = '10.1.10.151') => {
      const vxlan = `type vxlan id 1 local ${local} dev eth0 dstport 8472 nolearning`;
      ip(...`link add ${name} address ${mac} ${vxlan}`.split(' '));
    },
    start: startCliInHost,
    run: (...args) => startCliInHost(...args).result,
  };
}
