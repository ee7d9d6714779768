import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import https from 'node:https';
import type net from 'node:net';
import type { KubernetesObject, V1Deployment } from '@kubernetes/client-node';
import { getTestCertificates } from '../network/certificates.ts';
import { reservePort } from '../network/ports.ts';
import { formatLog, hasLabels, listDeploymentPods } from './deployment-pods.ts';
import { handleDiscovery } from './discovery.ts';
import { createCertificateCredentials, writeKubeconfig } from './kubeconfig.ts';
import { type NodeObject, NodeStore } from './node-store.ts';
import { parseNodeRequest, readBody } from './request.ts';
import { ApiStatusError } from './status.ts';
import {
  authenticate,
  authorize,
  ROLES,
  resolveImpersonation,
  type User,
  type Verb,
} from './users.ts';
import { streamWatch } from './watch-stream.ts';

/** A Node request that the server received. */
interface ApiRequest {
  readonly user: string;
  readonly traits?: User['traits'];
  readonly verb: Verb;
  readonly name: string | null;
}

type Hook = (request: ApiRequest) => Promise<void> | void;

/** A failure to inject into the next `times` requests with the given verb. */
interface InjectedFailure {
  readonly verb: Verb;
  readonly times: number;
  /** Restricts the failure to requests for this Node. */
  readonly name?: string;
  /** The HTTP status to return, or `reset` to drop the connection. */
  readonly answer: number | 'reset';
  /** The value of the Retry-After header, in seconds. */
  readonly retryAfter?: number;
  /** Executes the request first, so that only its response is lost. */
  readonly afterwards?: boolean;
}

/** Matches the path that lists Deployments, in all namespaces or in one. */
const DEPLOYMENTS_PATH = /^\/apis\/apps\/v1\/(?:namespaces\/([^/]+)\/)?deployments$/;

/** Matches the path that lists the pods of a namespace, and the path of a pod's log. */
const PODS_PATH = /^\/api\/v1\/namespaces\/([^/]+)\/pods(?:\/([^/]+)\/log)?$/;

/** Matches the path that lists Ingresses. A 404 would mean Kubernetes 1.18, so the list is empty unless a test sets it. */
const INGRESSES_PATH = /^\/apis\/networking\.k8s\.io\/v1\/(?:namespaces\/[^/]+\/)?ingresses$/;

/** Matches the path that lists the NetworkPolicies of a namespace. Tests add them with `addObjects`. */
const POLICIES_PATH = /^\/apis\/networking\.k8s\.io\/v1\/namespaces\/([^/]+)\/networkpolicies$/;

/**
 * A fake Kubernetes API server. It implements Nodes, and serves a few other resources read-only.
 */
export interface ApiServer {
  /** Tests add Deployments here. Administrators can list all, and `helper` those in kube-system. */
  readonly deployments: V1Deployment[];
  /**
   * The data of ConfigMaps, keyed by `NAMESPACE/configmaps/NAME`. Only administrators can read
   * them.
   */
  readonly configMaps: Map<string, Readonly<Record<string, string>>>;
  /** Other objects that administrators may list, by path, e.g. `/apis/discovery.k8s.io/v1/endpointslices` or `/api/v1/services`. */
  readonly lists: Map<string, readonly object[]>;
  /** The HTTP status with which every request for one of these paths fails, such as 403 for a missing permission. */
  readonly listFailures: Map<string, number>;
  /** Every request for one of these paths waits for the promise. */
  readonly listDelays: Map<string, Promise<void>>;
  /** The log lines of Deployments, by `NAMESPACE/NAME`. Each of these Deployments has one pod, which administrators can read. */
  readonly logs: Map<string, readonly string[]>;
  /** The path and query of all requests so far, for any resource. */
  readonly requestedUrls: readonly string[];
  readonly url: string;
  readonly store: NodeStore;
  readonly requests: readonly ApiRequest[];
  /** The HTTP methods of all requests so far, for any resource. */
  readonly methods: ReadonlySet<string>;
  /**
   * Writes a kubeconfig and returns its path. `admin` and kubelets (`system:node:NAME`) get a
   * client certificate. The other test users get a bearer token.
   */
  kubeconfig(user: string): string;
  /** Serves objects of any kind, each under the path that its `apiVersion` and `kind` imply. */
  addObjects(objects: readonly object[]): void;
  fail(failure: InjectedFailure): void;
  /** Sets a hook that is called before each Node request is executed. */
  before(hook: Hook | null): void;
  /** Ends every watch as if it had timed out, with a bookmark if the client requested bookmarks. */
  endWatches(): void;
  /** Closes all connections and refuses new ones until `listen` is called. */
  goOffline(): Promise<void>;
  listen(): Promise<void>;
  stop(): Promise<void>;
}

/** @param port 0 selects a free port */
export async function startApiServer(
  nodes: readonly NodeObject[] = [],
  port = 0,
): Promise<ApiServer> {
  const server = new FakeApiServer(port);
  for (const node of nodes) server.store.create(node);
  await server.listen();
  return server;
}

class FakeApiServer implements ApiServer {
  readonly store = new NodeStore();
  readonly deployments: V1Deployment[] = [];
  readonly configMaps = new Map<string, Readonly<Record<string, string>>>();
  readonly lists = new Map<string, readonly object[]>();
  readonly listFailures = new Map<string, number>();
  readonly listDelays = new Map<string, Promise<void>>();
  readonly logs = new Map<string, readonly string[]>();
  readonly requestedUrls: string[] = [];
  readonly requests: ApiRequest[] = [];
  readonly methods = new Set<string>();
  readonly #certificates = getTestCertificates();
  readonly #tokens = new Map<string, User>();
  readonly #failures: { failure: InjectedFailure; remaining: number }[] = [];
  readonly #sockets = new Set<net.Socket>();
  readonly #watchClosers = new Set<() => void>();
  #hook: Hook | null = null;
  #server: https.Server | null = null;
  #port: number;

  constructor(port: number) {
    this.#port = port;
  }

  get url(): string {
    return `https://127.0.0.1:${this.#port}`;
  }

  kubeconfig(user: string): string {
    const group = user.startsWith('system:node:') ? 'system:nodes' : 'system:masters';
    const credentials =
      user === 'admin' || group === 'system:nodes'
        ? createCertificateCredentials(this.#certificates, user, group)
        : { token: this.#issueToken(user) };
    return writeKubeconfig(this.url, this.#certificates, user, credentials);
  }

  #issueToken(user: string): string {
    if (!(user in ROLES)) throw new Error(`${user} has no role`);
    const token = `token-${user}-${randomUUID()}`;
    this.#tokens.set(token, { name: user, groups: ['system:authenticated'] });
    return token;
  }

  addObjects(objects: readonly KubernetesObject[]): void {
    for (const object of objects) {
      const path = buildListPath(object);
      if (object.kind === 'Node') this.store.create(object as NodeObject);
      else if (object.kind === 'Deployment') this.deployments.push(object);
      else this.lists.set(path, [...(this.lists.get(path) ?? []), object]);
    }
  }

  fail(failure: InjectedFailure): void {
    this.#failures.push({ failure, remaining: failure.times });
  }

  before(hook: Hook | null): void {
    this.#hook = hook;
  }

  endWatches(): void {
    for (const end of this.#watchClosers) end();
  }

  async listen(): Promise<void> {
    const { ca, server } = this.#certificates;
    const options = {
      ca: readFileSync(ca),
      cert: readFileSync(server.cert),
      key: readFileSync(server.key),
      requestCert: true,
      rejectUnauthorized: false,
    };
    this.#server = https.createServer(options, (request, response) => {
      void this.#receiveRequest(request, response);
    });
    this.#server.on('connection', (socket: net.Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    const listening = this.#server;
    // The port is reserved, so that no other process takes it while the server is offline.
    this.#port ||= await reservePort();
    await new Promise<void>((resolve) => listening.listen(this.#port, '127.0.0.1', resolve));
  }

  async goOffline(): Promise<void> {
    const server = this.#server;
    this.#server = null;
    for (const socket of this.#sockets) socket.destroy();
    await new Promise<void>((resolve) => (server ? server.close(() => resolve()) : resolve()));
  }

  stop(): Promise<void> {
    return this.goOffline();
  }

  async #receiveRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.methods.add(request.method ?? '');
    this.requestedUrls.push(request.url ?? '');

    // Other requests must not wait at all, because a listener that records their bodies would consume them meanwhile.
    const delay = this.listDelays.get(new URL(request.url ?? '', this.url).pathname);
    if (delay) await delay;
    await this.#handleRequest(request, response);
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const user = resolveImpersonation(authenticate(request, this.#tokens), request);
      const url = new URL(request.url ?? '', this.url);
      this.#throwListFailure(url.pathname);

      const [, configMap] =
        /^\/api\/v1\/namespaces\/(.+\/configmaps\/.+)$/.exec(url.pathname) ?? [];
      if (configMap !== undefined) {
        send(response, 200, this.#getConfigMap(user, configMap));
      } else if (DEPLOYMENTS_PATH.test(url.pathname)) {
        const [, namespace] = DEPLOYMENTS_PATH.exec(url.pathname) ?? [];
        send(response, 200, this.#listDeployments(user, namespace));
      } else if (this.lists.has(url.pathname)) {
        this.#handleListRequest(response, url, user);
      } else if (INGRESSES_PATH.test(url.pathname)) {
        send(response, 200, { kind: 'IngressList', items: [] });
      } else if (POLICIES_PATH.test(url.pathname)) {
        send(response, 200, this.#listObjects(user, url, this.#listPolicies(url.pathname)));
      } else if (PODS_PATH.test(url.pathname)) {
        this.#handlePodRequest(response, url, user);
      } else if (!handleDiscovery(response, url.pathname, [...this.lists.keys()])) {
        await this.#handleNodeRequest(request, response, url, user);
      }
    } catch (error) {
      if (!(error instanceof ApiStatusError)) throw error;
      send(response, error.code, error.status);
    }
  }

  #throwListFailure(path: string): void {
    const status = this.listFailures.get(path);
    if (status !== undefined) throw new ApiStatusError(status, 'injected');
  }

  #handleListRequest(response: ServerResponse, url: URL, user: User): void {
    const list = this.#listObjects(user, url);
    // These collections send no events, so their watches stay open and idle.
    if (url.searchParams.has('watch')) response.flushHeaders();
    else send(response, 200, list);
  }

  #handlePodRequest(
    response: ServerResponse,
    { pathname, searchParams: query }: URL,
    user: User,
  ): void {
    if (!user.groups.includes('system:masters')) {
      throw new ApiStatusError(403, `pods is forbidden: User "${user.name}" cannot read it`);
    }
    const [, namespace, podName] = PODS_PATH.exec(pathname) ?? [];
    const pods = listDeploymentPods(this.deployments, this.logs).filter(
      ({ pod }) => pod.metadata?.namespace === namespace,
    );
    if (podName === undefined) {
      const items = pods
        .map(({ pod }) => pod)
        .filter((pod) => hasLabels(pod, query.get('labelSelector')));
      send(response, 200, { kind: 'PodList', items });
      return;
    }

    const lines = pods.find(({ pod }) => pod.metadata?.name === podName)?.logLines;
    if (lines === undefined) throw new ApiStatusError(404, `pods "${podName}" not found`);
    response.writeHead(200, { 'content-type': 'text/plain' });
    response.end(formatLog(lines, query));
  }

  #listDeployments(user: User, namespace: string | undefined): object {
    const isHelper = user.name === 'helper' && namespace === 'kube-system';
    if (!isHelper && !user.groups.includes('system:masters')) {
      throw new ApiStatusError(
        403,
        `deployments.apps is forbidden: User "${user.name}" cannot list it`,
      );
    }
    const items = this.deployments.filter(({ metadata }) =>
      [undefined, metadata?.namespace].includes(namespace),
    );
    return { kind: 'DeploymentList', items };
  }

  #listPolicies(path: string): readonly object[] {
    const [, namespace] = POLICIES_PATH.exec(path) ?? [];
    const policies: readonly KubernetesObject[] =
      this.lists.get('/apis/networking.k8s.io/v1/networkpolicies') ?? [];
    return policies.filter(({ metadata }) => metadata?.namespace === namespace);
  }

  #listObjects(
    user: User,
    { pathname: path, searchParams: query }: URL,
    objects = this.lists.get(path) ?? [],
  ): object {
    if (!user.groups.includes('system:masters')) {
      throw new ApiStatusError(
        403,
        `${path.replace(/^.*\//, '')} is forbidden: "${user.name}" cannot list it`,
      );
    }
    const start = Number(query.get('continue') ?? 0);
    const end = start + Number(query.get('limit') ?? objects.length);
    const metadata = end < objects.length ? { continue: String(end) } : {};
    return { kind: 'List', metadata, items: objects.slice(start, end) };
  }

  #getConfigMap(user: User, name: string): object {
    if (!user.groups.includes('system:masters')) {
      throw new ApiStatusError(403, `configmaps is forbidden: User "${user.name}" cannot get it`);
    }
    const data = this.configMaps.get(name);
    if (data === undefined) throw new ApiStatusError(404, `configmaps "${name}" not found`);
    return { kind: 'ConfigMap', apiVersion: 'v1', data };
  }

  async #handleNodeRequest(
    request: IncomingMessage,
    response: ServerResponse,
    url: URL,
    user: User,
  ): Promise<void> {
    const query = url.searchParams;
    const { verb, name } = parseNodeRequest(request.method ?? '', url);
    const { name: userName, traits } = user;
    const apiRequest = { user: userName, verb, name, ...(traits && { traits }) };
    this.requests.push(apiRequest);
    const body = await readBody(request);
    if (body === null) return;
    await this.#hook?.(apiRequest);
    authorize(user, verb, name);
    const failure = this.#takeFailure(apiRequest);
    if (failure && !failure.afterwards) return failRequest(response, failure);
    if (verb === 'watch') return streamWatch(response, query, this.store, this.#watchClosers);
    const reply = this.#execute(verb, name ?? '', query, JSON.parse(body || '{}'));
    if (failure) return failRequest(response, failure);
    return send(response, verb === 'create' ? 201 : 200, reply);
  }

  #takeFailure({ verb, name }: ApiRequest): InjectedFailure | null {
    const pending = this.#failures.find(
      ({ failure, remaining }) =>
        remaining > 0 &&
        failure.verb === verb &&
        (failure.name === undefined || failure.name === name),
    );
    if (!pending) return null;
    pending.remaining -= 1;
    return pending.failure;
  }

  #execute(verb: Verb, name: string, query: URLSearchParams, body: NodeObject): object {
    const { store } = this;
    switch (verb) {
      case 'list':
        return this.#listNodes(query);
      case 'get':
        return store.get(name);
      case 'create':
        return store.create(body);
      case 'patch': {
        // Only a resourceVersion in the patch is a precondition, so drop the stored one.
        const { resourceVersion: _, ...metadata } = store.get(name).metadata;
        return store.update(applyMergePatch({ ...store.get(name), metadata }, body) as NodeObject);
      }
      default: {
        const { preconditions } = body as { preconditions?: { resourceVersion?: string } };
        store.remove(name, preconditions?.resourceVersion);
        return {};
      }
    }
  }

  #listNodes(query: URLSearchParams): object {
    const limit = Number(query.get('limit') ?? Number.POSITIVE_INFINITY);
    const { items, revision, next } = this.store.list(limit, query.get('continue'));
    const metadata = { resourceVersion: String(revision), ...(next && { continue: next }) };
    return { kind: 'NodeList', apiVersion: 'v1', metadata, items };
  }
}

function buildListPath({ apiVersion = 'v1', kind = '' }: KubernetesObject): string {
  const plural = `${kind.toLowerCase()}s`
    .replace(/sss$/, 'sses')
    .replace(/tss$/, 'ts')
    .replace(/(?<!a)ys$/, 'ies');
  return `/${apiVersion === 'v1' ? 'api' : 'apis'}/${apiVersion}/${plural}`;
}

/** Applies a JSON merge patch (RFC 7386). */
function applyMergePatch(target: unknown, patch: unknown): unknown {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return patch;
  const merged: Record<string, unknown> = { ...(target as object) };
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key];
    else merged[key] = applyMergePatch(merged[key], value);
  }
  return merged;
}

function failRequest(response: ServerResponse, { answer, retryAfter }: InjectedFailure): void {
  if (answer === 'reset') return void response.socket?.destroy();
  if (retryAfter !== undefined) response.setHeader('Retry-After', String(retryAfter));
  throw new ApiStatusError(answer, 'injected');
}

function send(response: ServerResponse, code: number, body: object): void {
  response.writeHead(code, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
