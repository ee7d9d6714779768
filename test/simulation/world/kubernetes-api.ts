/** A Kubernetes API server in memory. It serves the views of a lease source as Nodes and Calico's BlockAffinities. */
import type { FakeClock } from '../../support/fake-clock.ts';
import { type NodeObject, NodeStore } from '../../support/kubernetes/node-store.ts';
import { ApiStatusError } from '../../support/kubernetes/status.ts';
import type { NodeRecord } from './cluster.ts';
import type { ServerReply, ServerRequest, StartStream } from './http.ts';
import { buildBlockAffinities, buildCalicoNode, buildFlannelNode } from './kubernetes-objects.ts';
import type { View } from './lease-source.ts';

const NODES_PATH = '/api/v1/nodes';
const CALICO_API_PATH = '/apis/crd.projectcalico.org/v1';
const LISTED_RESOURCES = [
  'daemonsets',
  'deployments',
  'endpointslices',
  'ingresses',
  'pods',
  'services',
];

export class KubernetesApi {
  private readonly clock: FakeClock;
  private readonly isCalico: boolean;
  private readonly isDualStack: boolean;
  /** Responses that never change, by path. */
  readonly fixedResponses = new Map<string, object>();
  /** Lists the objects of the workload, by the name of their resource. */
  readonly listers = new Map<string, () => object[]>();
  /** The resources that the account may not list. */
  readonly deniedResources = new Set<string>();
  readonly #nodes = new NodeStore();
  readonly #affinities = new NodeStore();
  readonly #watchClosers = new Set<() => void>();
  /** The JSON of each object that stands for a record, by name. Other objects were created by clients. */
  readonly #publishedObjects = new Map<string, string>();
  #isDown = false;
  /** Sends the watch events that are being delayed. Null while events are sent at once. */
  #delayedEvents: (() => void)[] | null = null;

  constructor(clock: FakeClock, isCalico: boolean, isDualStack = false) {
    this.clock = clock;
    this.isCalico = isCalico;
    this.isDualStack = isDualStack;
  }

  /** Lists the Nodes that clients have created for BIG-IPs. */
  listBigipLeases(): string[] {
    const names = this.#nodes.all().map(({ metadata }) => metadata.name);
    return names.filter((name) => !this.#publishedObjects.has(name));
  }

  deleteBigipLeases(): void {
    for (const name of this.listBigipLeases()) this.#nodes.remove(name);
  }

  delayEvents(durationMs: number): void {
    this.#delayedEvents ??= [];
    this.clock.startTimer(durationMs, () => {
      for (const sendEvent of this.#delayedEvents ?? []) sendEvent();
      this.#delayedEvents = null;
    });
  }

  show({ records, breaksWatches }: View): void {
    this.#isDown = records === null;
    if (breaksWatches) for (const close of [...this.#watchClosers]) close();
    if (records !== null) this.#publishRecords(records);
    if (breaksWatches) for (const store of [this.#nodes, this.#affinities]) store.compact();
  }

  handle(request: ServerRequest): ServerReply {
    if (this.#isDown) return { errorCode: 'ECONNREFUSED' };
    try {
      return this.#route(request);
    } catch (error) {
      if (!(error instanceof ApiStatusError)) throw error;
      return { status: error.code, body: error.status };
    }
  }

  #route(request: ServerRequest): ServerReply {
    const { method, path, query, body } = request;
    if (path === NODES_PATH && method === 'POST') {
      return { status: 201, body: this.#nodes.create(body as NodeObject) };
    }
    if (path === NODES_PATH) return this.#listOrWatch(this.#nodes, query);
    if (path.startsWith(`${NODES_PATH}/`)) return { status: 200, body: this.#handleNode(request) };
    const fixedResponse = this.fixedResponses.get(path);
    if (fixedResponse) return { status: 200, body: fixedResponse };
    const resource = path.slice(path.lastIndexOf('/') + 1);
    if (this.deniedResources.has(resource))
      throw new ApiStatusError(403, `${resource} is forbidden`);
    if (LISTED_RESOURCES.includes(resource))
      return { status: 200, body: { items: this.listers.get(resource)?.() ?? [] } };
    if (this.isCalico && path === CALICO_API_PATH) {
      return { status: 200, body: { resources: [{ name: 'blockaffinities' }] } };
    }
    if (path === `${CALICO_API_PATH}/blockaffinities`)
      return this.#listOrWatch(this.#affinities, query);
    throw new ApiStatusError(404, `${path} not found`);
  }

  #handleNode({ method, path, body }: ServerRequest): NodeObject {
    const node = this.#nodes.get(path.slice(NODES_PATH.length + 1));
    if (method === 'DELETE') this.#nodes.remove(node.metadata.name);
    if (method !== 'PATCH') return node;

    const patch = (body as NodeObject).metadata;
    const merged = Object.entries({ ...node.metadata.annotations, ...patch.annotations });
    const annotations = Object.fromEntries(merged.filter(([, value]) => value !== null));
    return this.#nodes.update({ ...node, metadata: { ...node.metadata, ...patch, annotations } });
  }

  #listOrWatch(store: NodeStore, query: URLSearchParams): ServerReply {
    if (query.has('watch')) return { stream: this.#createWatch(store, query) };
    const metadata = { resourceVersion: String(store.revision) };
    return { status: 200, body: { metadata, items: store.all() } };
  }

  #createWatch(store: NodeStore, query: URLSearchParams): StartStream {
    return (send, end) => {
      let stopEvents: () => void = () => undefined;
      const close = () => {
        stopEvents();
        cancelTimeout();
        this.#watchClosers.delete(close);
        end();
      };
      const cancelTimeout = this.clock.startTimer(
        Number(query.get('timeoutSeconds')) * 1000,
        close,
      );
      this.#watchClosers.add(close);

      try {
        const revision = Number(query.get('resourceVersion'));
        stopEvents = store.watch(revision, ({ type, object }) => {
          const sendEvent = () => send({ type, object });
          if (this.#delayedEvents) this.#delayedEvents.push(sendEvent);
          else sendEvent();
        });
      } catch (error) {
        if (!(error instanceof ApiStatusError)) throw error;
        send({ type: 'ERROR', object: error.status });
        close();
      }
      return close;
    };
  }

  #publishRecords(records: readonly NodeRecord[]): void {
    const buildNode = this.isCalico ? buildCalicoNode : buildFlannelNode;
    this.#publishObjects(
      this.#nodes,
      records.map((record) => buildNode(record, this.isDualStack)),
    );
    if (this.isCalico)
      this.#publishObjects(this.#affinities, records.flatMap(buildBlockAffinities));
  }

  /** Sends the events that lead to these objects. An object with another UID is deleted and created again. */
  #publishObjects(store: NodeStore, objects: readonly NodeObject[]): void {
    const uids = new Map(objects.map(({ metadata }) => [metadata.name, metadata['uid']]));
    for (const { metadata } of store.all()) {
      const isObsolete =
        this.#publishedObjects.has(metadata.name) && uids.get(metadata.name) !== metadata['uid'];
      if (!isObsolete) continue;
      store.remove(metadata.name);
      this.#publishedObjects.delete(metadata.name);
    }

    for (const object of objects) {
      const previousJson = this.#publishedObjects.get(object.metadata.name);
      const json = JSON.stringify(object);
      if (previousJson === undefined) store.create(object);
      else if (previousJson !== json) store.update(object);
      this.#publishedObjects.set(object.metadata.name, json);
    }
  }
}
