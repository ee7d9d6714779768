import type { CisDeployment } from '../../../core/model/cis.ts';
import { createFailedReading, hasFailedTemporarily } from '../../../core/model/reading.ts';
import { getKnownNodes, type ObservedState, type ReadResult } from '../../../core/model/state.ts';
import { getKubernetesProvider } from '../../../engine/providers.ts';
import { type ClusterIdContext, publishClusterId, readClusterId } from '../cluster-id.ts';
import { attemptRead, type WatchSession } from '../session.ts';
import { CIS_POLL_INTERVAL_MS, DEPLOYMENT_READ_INTERVAL_MS, FRESHNESS_MS } from '../timing.ts';
import { OptionalRead } from './optional-read.ts';

type SliceReaderContext = ClusterIdContext &
  Pick<WatchSession, 'clock' | 'hasEnded' | 'lastRelistAt'>;

export type SliceState = Pick<ObservedState, 'serviceSlices' | 'cisDeployments'> &
  Partial<Pick<ObservedState, 'services'>>;

export const NOT_CONNECTED: SliceState = {
  serviceSlices: createFailedReading('watch is not connected to Kubernetes'),
};
const SERVICES_PENDING = {
  services: createFailedReading('the API server has not listed the Services yet'),
};

/** Makes all reads of the cluster's EndpointSlices, Services and CIS Deployments, which show whose pools a BIG-IP has. */
export class SliceReader {
  readonly session: SliceReaderContext;
  /** The finished read that started last. `hasFailed` stands for a failure that may pass, unlike a missing permission. */
  latest = { state: NOT_CONNECTED, startedAt: Number.NEGATIVE_INFINITY, hasFailed: false };
  #sharedRead = { state: Promise.resolve(NOT_CONNECTED), expiresAt: Number.NEGATIVE_INFINITY };
  readonly #services: OptionalRead<Pick<SliceState, 'services'>>;
  readonly #deployments: OptionalRead<ReadResult<readonly CisDeployment[]>>;
  #deploymentsWait = Promise.resolve();
  #deploymentsReadAt = Number.NEGATIVE_INFINITY;

  constructor(session: SliceReaderContext) {
    this.session = session;
    this.#services = new OptionalRead(session);
    this.#deployments = new OptionalRead(session);
  }

  /** Starts a read, unless another poll has just started one. No write may rest on the result. */
  poll(): Promise<SliceState> {
    const now = this.session.clock.monotonicMs();
    if (now >= this.#sharedRead.expiresAt && !this.session.hasEnded)
      this.#sharedRead = { state: this.read(), expiresAt: now + FRESHNESS_MS };
    return this.#sharedRead.state;
  }

  /** Keeps the availability of CIS current. */
  async pollDeployments(): Promise<void> {
    const hasCis = Boolean(this.session.observed.cisDeployments?.length);
    await this.refreshDeployments(hasCis ? CIS_POLL_INTERVAL_MS : DEPLOYMENT_READ_INTERVAL_MS);
  }

  /**
   * Adds the CIS Deployments to the session's observed state, unless they were read recently. A failure is ignored, because not every
   * setup grants the permission.
   */
  refreshDeployments(maxAgeMs = DEPLOYMENT_READ_INTERVAL_MS): Promise<void> {
    const { session } = this;
    const kubernetes = getKubernetesProvider(session.watched.access);
    const now = session.clock.monotonicMs();
    if (kubernetes !== null && now >= this.#deploymentsReadAt + maxAgeMs) {
      this.#deploymentsReadAt = now;
      const read = () => kubernetes.listCisDeployments();
      this.#deploymentsWait = this.#deployments.refresh(async () => {
        const result = await attemptRead({ at: kubernetes.at, read });
        if (result.state === 'read') session.updateObserved({ cisDeployments: result.value });
        return result;
      });
    }
    return this.#deploymentsWait;
  }

  /** Starts a read. */
  async read(): Promise<SliceState> {
    const { watched, observed, clock } = this.session;
    const kubernetes = getKubernetesProvider(watched.access);
    if (kubernetes === null || this.session.hasEnded) return NOT_CONNECTED;

    const startedAt = clock.monotonicMs();
    const deploymentsWait = this.refreshDeployments();
    const [{ serviceSlices }] = await Promise.all([
      kubernetes.readEndpointSlices(getKnownNodes(observed.nodes)),
      this.#services.refresh(() => kubernetes.readServices()),
      deploymentsWait,
      // Matching pods can end the suspicion of a wrong cluster, so the cluster's ID is read together with the pods.
      this.refreshClusterId(),
    ]);
    const deployments = this.#deployments.latest;
    const state = {
      // Plans would wait for a temporary failure without a time limit. `watch` limits that wait itself, by `hasFailed`.
      serviceSlices:
        serviceSlices.state === 'failed' ? createFailedReading(serviceSlices.why) : serviceSlices,
      ...(this.#services.latest ?? SERVICES_PENDING),
      ...(deployments?.state === 'read' && { cisDeployments: deployments.value }),
    };
    if (startedAt >= this.latest.startedAt)
      this.latest = { state, startedAt, hasFailed: hasFailedTemporarily(serviceSlices) };
    return state;
  }

  private async refreshClusterId(): Promise<void> {
    const { session } = this;
    if (session.observed.nodes.state !== 'read') return;
    const { lastRelistAt } = session;
    const clusterId = await readClusterId(session);
    // A list of the Nodes that arrived in the meantime has brought a newer ID.
    if (session.lastRelistAt === lastRelistAt) publishClusterId(session, clusterId);
  }
}
