import type { DeviceClient, DeviceReader } from './client.ts';

/** The requests that a read of a whole BIG-IP makes. */
export type StateReader = DeviceReader &
  Pick<DeviceClient, 'access' | 'listPartitions' | 'probeHttpStatus'>;

/** Wraps a client so that each URL is requested only once. A repeated request gets the first reply or error. */
export function recordReplies(client: DeviceClient): StateReader {
  const record = <Reply, Options extends unknown[]>(
    request: (url: string, ...options: Options) => Promise<Reply>,
  ) => {
    const replies = new Map<string, Promise<Reply>>();
    return (url: string, ...options: Options) => {
      const reply = replies.get(url) ?? request(url, ...options);
      replies.set(url, reply);
      return reply;
    };
  };

  return {
    access: client.access,
    get: record(client.get.bind(client)),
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
