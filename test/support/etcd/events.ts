import { Etcd3 } from 'etcd3';

/** An event as flanneld would receive it when watching the v2 store. */
export interface V2Event {
  readonly action: string;
  readonly key: string;
  /** Present only if the key is a folder. */
  readonly isFolder?: true;
}

interface EventReply {
  readonly action: string;
  readonly node: { readonly key: string; readonly dir?: true; readonly modifiedIndex: number };
}

/** Returns all events below a v2 folder after the given index, in order. */
export async function readV2Events(
  endpoint: string,
  folder: string,
  afterIndex: number,
): Promise<V2Event[]> {
  const events: V2Event[] = [];
  const rootResponse = await fetch(`${endpoint}/v2/keys/`);
  const latestIndex = Number(rootResponse.headers.get('x-etcd-index'));
  for (let index = afterIndex + 1; index <= latestIndex;) {
    const url = `${endpoint}/v2/keys${folder}?wait=true&recursive=true&waitIndex=${index}`;
    // etcd sends the headers immediately, but blocks the body until there is an event.
    const event = await fetch(url, { signal: AbortSignal.timeout(1_000) })
      .then((reply) => reply.json() as Promise<EventReply>)
      .catch(() => null);
    if (event === null) break;
    const { action, node } = event;
    events.push({ action, key: node.key, ...(node.dir && { isFolder: true }) });
    index = node.modifiedIndex + 1;
  }
  return events;
}

/** Returns the current index of the v2 store. */
export async function readV2Index(endpoint: string): Promise<number> {
  const reply = await fetch(`${endpoint}/v2/keys/`);
  return Number(reply.headers.get('x-etcd-index'));
}

/** The events in one v3 watch response. Before v0.21.3, flanneld handles only the first of them. */
export type V3Response = readonly { readonly type: string; readonly key: string }[];

/** Watches a v3 key prefix and records the events, grouped by response. */
export async function watchV3(
  endpoint: string,
  folder: string,
): Promise<{ readonly responses: V3Response[]; stop(): Promise<void> }> {
  const client = new Etcd3({ hosts: endpoint });
  const responses: V3Response[] = [];
  const watcher = await client.watch().prefix(folder).create();
  watcher.on('data', (response) => {
    responses.push(
      response.events.map((event) => ({ type: event.type, key: event.kv.key.toString('utf8') })),
    );
  });
  return {
    responses,
    async stop() {
      await watcher.cancel();
      client.close();
    },
  };
}
