// The parts of test/support that the comparison uses. None of them imports from src/.
export { putPool, putVirtualServer } from '../../test/support/bigip/applications.ts';
export { loadAs3Tenants } from '../../test/support/bigip/as3.ts';
export { startBigIp } from '../../test/support/bigip/device.ts';
export { startEtcd } from '../../test/support/etcd/server.ts';
export { createEtcdTestClient } from '../../test/support/etcd/test-client.ts';
export { startApiServer } from '../../test/support/kubernetes/api-server.ts';
export { leaseNode, nodeObject } from '../../test/support/kubernetes/nodes.ts';
export { serviceOf } from '../../test/support/kubernetes/services.ts';
export { sliceOf } from '../../test/support/kubernetes/slices.ts';
export { freePorts } from '../../test/support/network/ports.ts';
export { SHORT_PROCESS_OPTIONS } from '../../test/support/node-options.ts';
export { waitUntil } from '../../test/support/wait.ts';
