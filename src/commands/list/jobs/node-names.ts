import { advise } from '../../../core/model/advice.ts';
import { CliError, EXIT, formatErrorWithFix } from '../../../core/model/errors.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import { escapeUnprintableLines } from '../../../util/printable.ts';

export type NodeReader = () => Promise<readonly KubeNode[]>;

/**
 * Returns a function that reads the Nodes, so that `list` can show their names next to the leases in etcd. The names
 * are optional. After a failure, the function warns once and from then on returns the last Nodes that it read.
 *
 * @param provider undefined if no kubeconfig is set, in which case there are no Nodes
 */
export function createOptionalNodeReader(
  provider: KubernetesProvider | undefined,
  runtime: Runtime,
): NodeReader {
  let nodes: readonly KubeNode[] = [];
  let hasFailed = false;
  return async () => {
    if (provider === undefined || hasFailed) return nodes;
    try {
      nodes = await showWhileWaiting(runtime, () => `Waiting for ${provider.at}`, provider.read());
    } catch (error) {
      if (!(error instanceof CliError) || error.exit === EXIT.interrupted) throw error;
      hasFailed = true;
      const warning = advise`warning: Cannot look up the node names. ${formatErrorWithFix(error)}`;
      writeLine(runtime.stderr, escapeUnprintableLines(runtime.formatAdvice(warning)));
    }
    return nodes;
  };
}
