// The BIG-IP simulator for one run of a scenario.
import { loadAs3Tenants, putPool, putVirtualServer, startBigIp } from '../test-support.mjs';

/** Starts a BIG-IP whose pings reach every address but the pool members that are down. */
export async function startDevice(options) {
  const isAnswering = (address) =>
    !device
      .list('ltm/pool')
      .flatMap(({ members = [] }) => members)
      .some((member) => member.address === address && member.state === 'down');
  const device = await startBigIp({ isAnswering, ...options });
  return device;
}

export function changeBigip(device, change) {
  const { objects = {}, deletedPaths = [], pools = {}, virtualServers = {} } = change;
  for (const objectPath of deletedPaths) device.drop(objectPath);
  for (const [collection, items] of Object.entries(objects)) {
    for (const item of items) device.put(collection, item);
  }
  if (change.tenants) loadAs3Tenants(device, change.tenants);
  for (const [name, members] of Object.entries(pools)) putPool(device, name, members);
  for (const [name, fields] of Object.entries(virtualServers)) {
    putVirtualServer(device, name, fields);
  }
  for (const fault of change.faults ?? []) device.fail(fault);
}
