import { KubernetesClient } from '../../../src/providers/kubernetes/client.ts';
import {
  type KubeAccess,
  loadKubeconfig,
} from '../../../src/providers/kubernetes/credentials/kubeconfig.ts';
import { systemClock } from '../../../src/system-clock.ts';

/** Creates the Kubernetes client that the CLI uses for a kubeconfig when there is no terminal. */
export function createNodesTestClient(
  kubeconfig: string,
  overrides: Partial<KubeAccess> = {},
): KubernetesClient {
  const { stderr } = process;
  const access = {
    kubeconfig,
    env: {},
    stderr,
    lendTerminal: null,
    timeout: 5_000,
    clock: systemClock,
    ...overrides,
  };
  return new KubernetesClient(loadKubeconfig(access), access.timeout, access.clock);
}
