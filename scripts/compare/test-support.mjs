// The parts of test/support that the comparison uses. None of them imports from src/.
import { importTypeScript } from '../lib/bundle-typescript.mjs';

export const {
  createEtcdTestClient,
  freePorts,
  leaseNode,
  loadAs3Tenants,
  nodeObject,
  putPool,
  putVirtualServer,
  SHORT_PROCESS_OPTIONS,
  serviceOf,
  sliceOf,
  startApiServer,
  startBigIp,
  startEtcd,
  waitUntil,
} = await importTypeScript(
  'test/support/bigip/applications.ts',
  'test/support/bigip/as3.ts',
  'test/support/bigip/device.ts',
  'test/support/etcd/server.ts',
  'test/support/etcd/test-client.ts',
  'test/support/kubernetes/api-server.ts',
  'test/support/kubernetes/nodes.ts',
  'test/support/kubernetes/services.ts',
  'test/support/kubernetes/slices.ts',
  'test/support/network/ports.ts',
  'test/support/node-options.ts',
  'test/support/wait.ts',
);
