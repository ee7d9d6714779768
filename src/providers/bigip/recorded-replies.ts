import type { DeviceClient, DeviceReader } from './client.ts';

/** The requests that a read of a whole BIG-IP makes. */
export type StateReader = DeviceReader &
  Pick<DeviceClient, 'access' | 'listPartitions' | 'probeHttpStatus'>;

/** Wraps a client so that each URL is requested only once. A repeated request gets the first reply or error. */
export function recordReplies(client: DeviceClient): StateReader {
  const record = <Reply>(request: (url: string) => Promise<Reply>) => {
    const replies = new Map<string, Promise<Reply>>();
    return (url: string) => {
      const reply = replies.get(url) ?? request(url);
      replies.set(url, reply);
      return reply;
    };
  };

  return {
    access: client.access,
    get: record((url) => client.get(url)),
    list: record((url) => client.list(url)),
    listIfAvailable: record((url) => client.listIfAvailable(url)),
    probeHttpStatus: record((url) => client.probeHttpStatus(url)),
    // The client caches these replies itself.
    listPartitions: () => client.listPartitions(),
    version: () => client.version(),
    defaultRouteDomain: (partition) => client.defaultRouteDomain(partition),
    // The shell command that shows a tunnel's MAC is polled, so it needs a new reply each time.
    write: (method, url, body) => client.write(method, url, body),
    sleep: (delayMs) => client.sleep(delayMs),
  };
}
