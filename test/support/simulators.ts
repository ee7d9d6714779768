// The BIG-IP simulator and fake API server, for `npm run demo` and `npm run release:keep`.
export { ENDPOINT_SLICES_PATH } from '../../src/providers/kubernetes/endpoint-slices.ts';
export { SERVICES_PATH } from '../../src/providers/kubernetes/services.ts';
export { putPool, putVirtualServer } from './bigip/applications.ts';
export { startBigIp } from './bigip/device.ts';
export { startApiServer } from './kubernetes/api-server.ts';
export { leaseNode, nodeObject } from './kubernetes/nodes.ts';
export { serviceOf } from './kubernetes/services.ts';
export { sliceOf } from './kubernetes/slices.ts';
