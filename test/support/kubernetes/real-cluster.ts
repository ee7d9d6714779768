import { LabCluster } from '../../lab/kubernetes/cluster.ts';
import { temporaryFolder } from '../cli/process.ts';
import { freePorts } from '../network/ports.ts';

/** Prepares a real API server on a free port, which keeps its data in the given etcd. The caller starts and stops it. */
export async function createRealCluster(
  etcd: { readonly endpoints: readonly string[] },
  cidr = '10.244.0.0/16',
): Promise<LabCluster> {
  const [port = 0] = await freePorts(1);
  return new LabCluster(temporaryFolder(), cidr, { etcd: etcd.endpoints[0] ?? '', port });
}
