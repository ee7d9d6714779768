import type { NodeChange } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import type { WriteResult } from '../../core/model/state.ts';
import type { KubernetesClient } from './client.ts';
import { KubeApiError } from './errors.ts';

/** More concurrent Node patches than this could overload the API server. */
const MAX_CONCURRENT_PATCHES = 16;

/** The maximum number of attempts to patch a Node that other clients keep changing. */
const MAX_PATCH_ATTEMPTS = 5;

/**
 * Patches the annotations of several Nodes concurrently, each guarded by its resource version. If
 * the API server stops responding, no further patch is started.
 */
export async function* annotateNodes(
  client: KubernetesClient,
  changes: readonly NodeChange[],
  signal: AbortSignal,
): AsyncGenerator<WriteResult> {
  const pending = changes.toReversed();
  const inFlight = new Map<NodeChange, Promise<WriteResult>>();
  let isServerResponding = true;
  for (;;) {
    while (inFlight.size < MAX_CONCURRENT_PATCHES && isServerResponding && !signal.aborted) {
      const change = pending.pop();
      if (change === undefined) break;
      inFlight.set(change, annotateNode(client, change));
    }
    if (inFlight.size === 0) return;

    const result = await Promise.race(inFlight.values());
    inFlight.delete(result.change as NodeChange);
    if (result.error instanceof KubeApiError && result.error.status === null)
      isServerResponding = false;
    yield result;
  }
}

async function annotateNode(client: KubernetesClient, change: NodeChange): Promise<WriteResult> {
  try {
    const conflict = await patchOrDescribeConflict(client, change);
    if (conflict === null) return { change, status: 'done' };
    const error = new CliError(conflict);
    return { change, status: 'moved', error };
  } catch (error) {
    if (!(error instanceof KubeApiError)) throw error;
    return { change, status: error.mayBeApplied ? 'unknown' : 'failed', error };
  }
}

/** Returns null once the Node has the desired annotations, or else a sentence that describes the conflict. */
async function patchOrDescribeConflict(
  client: KubernetesClient,
  change: NodeChange,
): Promise<string | null> {
  const { object: name, before, after } = change;
  const keys = Object.keys(after);
  let { resourceVersion } = change;
  for (let attempt = 0; attempt < MAX_PATCH_ATTEMPTS; attempt++) {
    if (await tryPatch(client, name, resourceVersion, after)) return null;
    const node = await client.getNode(name);
    if (node === null) return `Node ${name} was deleted after it was read.`;

    // The kubelet constantly updates its Node's status, and `watch` may have made a part of this change. Only an annotation that has
    // neither its old nor its new value is a conflict.
    const hasValue = (key: string, expected: NodeChange['after'] | null) =>
      (node.annotations[key] ?? null) === (expected?.[key] ?? null);
    const pendingKeys = keys.filter((key) => !hasValue(key, after));
    if (pendingKeys.length === 0) return null;
    if (!pendingKeys.every((key) => hasValue(key, before))) break;
    resourceVersion = node.resourceVersion;
  }
  return `Node ${name} was not updated, because another client changed it after it was read.`;
}

/** Returns false if the Node was changed or deleted since it was read. */
async function tryPatch(
  client: KubernetesClient,
  name: string,
  resourceVersion: string,
  annotations: NodeChange['after'],
): Promise<boolean> {
  try {
    await client.patchNodeAnnotations(name, resourceVersion, annotations);
    return true;
  } catch (error) {
    if (error instanceof KubeApiError && [404, 409].includes(error.status ?? 0)) return false;
    throw error;
  }
}
