import type { DeviceClient, DeviceReader } from './client.ts';

/** The requests that a read of a whole BIG-IP makes. */
export type StateReader = DeviceReader &
  Pick<DeviceClient, 'access' | 'listPartitions' | 'probeHttpStatus'>;

export interface ReadRequest {
  readonly method: 'get' | 'list' | 'listIfAvailable' | 'probeHttpStatus';
  readonly url: string;
}

export interface RecordingReader extends StateReader {
  /** The requests that were sent, in order. */
  readonly requests: readonly ReadRequest[];
}

/** Wraps a client so that each URL is requested only once. A repeated request gets the first reply or error. */
export function recordReplies(client: DeviceClient): RecordingReader {
  const requests: ReadRequest[] = [];
  const record = <Reply, Options extends unknown[]>(
    method: ReadRequest['method'],
    request: (url: string, ...options: Options) => Promise<Reply>,
  ) => {
    const replies = new Map<string, Promise<Reply>>();
    return (url: string, ...options: Options) => {
      return replies.getOrInsertComputed(url, () => {
        requests.push({ method, url });
        return request(url, ...options);
      });
    };
  };

  return {
    requests,
    access: client.access,
    get: record('get', client.get.bind(client)),
    list: record('list', (url) => client.list(url)),
    listIfAvailable: record('listIfAvailable', (url) => client.listIfAvailable(url)),
    probeHttpStatus: record('probeHttpStatus', (url) => client.probeHttpStatus(url)),
    // The client caches these replies itself.
    listPartitions: () => client.listPartitions(),
    version: () => client.version(),
    defaultRouteDomain: (partition) => client.defaultRouteDomain(partition),
    // The shell command that shows a tunnel's MAC is polled, so it needs a new reply each time.
    write: (method, url, body) => client.write(method, url, body),
    sleep: (delayMs) => client.sleep(delayMs),
  };
}
