import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { runCli, TUNED_CLI_COMMAND, temporaryFolder } from '../support/cli/process.ts';
import type { NamespaceHost } from '../support/network/host.ts';

/** Runs the CLI with a `ps` that omits the processes of other tests. Their network namespaces are unreadable on the host. */
export function runAmongOwnProcesses(host: NamespaceHost, args: readonly string[]) {
  const folder = temporaryFolder();
  const script = `#!/bin/sh\nPATH=\${PATH#*:} ps "$@" | grep -Ev "^ *[0-9]+ +- "\n`;
  writeFileSync(path.join(folder, 'ps'), script, { mode: 0o755 });
  return runCli(args, {
    cwd: host.folder,
    command: [...host.commandPrefix, ...TUNED_CLI_COMMAND],
    env: { PATH: `${folder}:${process.env['PATH']}` },
  });
}

/** Returns functions that run the commands for a node on a host whose folder has the file store `etcd.json`. */
export function createHostChecker(getHost: () => NamespaceHost) {
  const run = (...args: string[]) =>
    runAmongOwnProcesses(getHost(), [...args, '--endpoints', 'file:etcd.json']);
  // Nothing replies to pings on such a host, so only the checks of its own state are selected.
  const checks = 'linux-flanneld,linux-subnet-env,linux-device,linux-route,linux-arp,linux-fdb';
  const checkHost = (...args: string[]) => run('doctor', '--only', checks, ...args);

  return {
    checkHost,
    repair: () => run('node', 'repair', '--yes'),
    ping: () => run('doctor', 'ping', '10.244.100.10'),
    /** Returns the status of each check, by its id. */
    async readStatuses(): Promise<Record<string, string>> {
      const report: { checks: { id: string; status: string }[] } = JSON.parse(
        (await checkHost('-o', 'json')).stdout,
      );
      return Object.fromEntries(report.checks.map(({ id, status }) => [id, status]));
    },
  };
}
