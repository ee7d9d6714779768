import type { NamespaceHost } from '../support/network/host.ts';

/** Returns functions that run the commands for a node on a host whose folder has the file store `etcd.json`. */
export function createHostChecker(getHost: () => NamespaceHost) {
  const run = (...args: string[]) => getHost().run(...args, '--endpoints', 'file:etcd.json');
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
