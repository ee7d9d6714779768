import type { V1Deployment, V1Pod } from '@kubernetes/client-node';

/** Gives one running pod, named `DEPLOYMENT-0`, to each Deployment that has a log. */
export function listDeploymentPods(
  deployments: readonly V1Deployment[],
  logs: ReadonlyMap<string, readonly string[]>,
): { pod: V1Pod; logLines: readonly string[] }[] {
  return deployments.flatMap(({ metadata: { namespace = 'default', name } = {}, spec }) => {
    const logLines = logs.get(`${namespace}/${name}`);
    const labels = spec?.selector?.matchLabels ?? {};
    const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${name}-5d8f7c`, uid: '' };
    const pod = {
      ...spec?.template,
      metadata: { namespace, name: `${name}-0`, labels, ownerReferences: [owner] },
      status: { phase: 'Running' },
    };
    return logLines ? [{ pod, logLines }] : [];
  });
}

/** Supports only selectors of the form `KEY=VALUE,KEY=VALUE`. */
export function hasLabels({ metadata }: V1Pod, selector: string | null): boolean {
  const labels = Object.entries(metadata?.labels ?? {}).map((label) => label.join('='));
  return selector?.split(',').every((term) => labels.includes(term)) ?? true;
}

/** Like a kubelet, it takes the last `tailLines` lines, and then their first `limitBytes` bytes. */
export function formatLog(lines: readonly string[], query: URLSearchParams): Buffer {
  const tail = lines.slice(-Number(query.get('tailLines') ?? lines.length));
  const log = Buffer.from(tail.map((line) => `${line}\n`).join(''));
  return log.subarray(0, Number(query.get('limitBytes') ?? log.length));
}
