import { afterAll, beforeAll, expect, it } from 'vitest';
import { DeviceClient } from '../../src/providers/bigip/client.ts';
import { systemClock } from '../../src/system-clock.ts';
import { type BigIpOptions, type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';

// Other tests trust that a write which the simulator accepts would be accepted by a real BIG-IP, too.

const [MAC, OTHER_MAC] = ['5a:7d:2e:91:0c:44', '5a:7d:2e:91:0c:55'];
const RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';
const TUNNEL = { name: 'new', profile: '/Common/fl-vxlan', key: 7, localAddress: '10.1.10.245' };
const SELF = { name: 'new', address: '10.245.0.1/16', vlan: '/Common/fl-tunnel' };
const FLOATING = { trafficGroup: '/Common/traffic-group-1' };
const ROUTE = { name: 'new', network: '10.244.61.0/24', gw: '10.1.10.152' };

const opened: { device: BigIpSimulator; client: DeviceClient }[] = [];

/** A unit as `apply` leaves it, and the program's own client. */
async function started(options: BigIpOptions = {}) {
  const device = await startBigIp(options);
  configureVxlanManually(device, {
    records: { [MAC]: '10.1.10.151' },
    arp: { '10.244.23.5': MAC },
  });
  const route = { name: 'route', network: '10.244.23.0/24', gw: '10.1.10.151' };
  device.put('net/route', route);
  const { url, ca, user, password } = device;
  const trust = { ca, fingerprint: null, insecure: false };
  const client = new DeviceClient({
    url,
    ...trust,
    user,
    password,
    timeout: 5_000,
    clock: systemClock,
  });
  await client.open();
  opened.push({ device, client });
  return { device, client };
}

let unit: Awaited<ReturnType<typeof started>>;
beforeAll(async () => {
  unit = await started();
  const floating = { ...SELF, ...FLOATING, name: 'floating', address: '10.244.100.12/16' };
  unit.device.put('net/self', floating);
});
afterAll(async () => {
  for (const { device, client } of opened) {
    await client.close();
    await device.stop();
  }
});

type Sent = readonly [request: string, body?: object];

function send({ client }: typeof unit, [request, body = {}]: Sent) {
  const [method = '', path] = request.split(' ');
  return client.write(method as 'POST', `/mgmt/tm/${path}`, { ...body });
}

const profile = 'net/tunnels/vxlan/~Common~fl-vxlan';
const tunnel = 'net/tunnels/tunnel/~Common~fl-tunnel';
const self = 'net/self/~Common~overlay';
const arp = 'net/arp/~Common~k8s-10.244.23.5';
const newTunnel = (parts: object): Sent => ['POST net/tunnels/tunnel', { ...TUNNEL, ...parts }];
const newSelf = (parts: object): Sent => ['POST net/self', { ...SELF, ...parts }];
const newRoute = (parts: object): Sent => ['POST net/route', { ...ROUTE, ...parts }];
const newRecord = (name: string, endpoint: string): Sent => [`POST ${RECORDS}`, { name, endpoint }];

it.each<[what: string, sent: Sent, refusal: string]>([
  ['a tunnel twice', newTunnel({ name: 'fl-tunnel' }), '01020066'],
  ['a self IP twice', newSelf({ name: 'overlay' }), '01020066'],
  ['a route twice', newRoute({ name: 'route' }), '01020066'],
  ['an FDB record twice', newRecord(MAC, '10.1.10.9'), '01020066'],
  ['a record in another route domain', newRecord(OTHER_MAC, '10.1.10.9%1'), '01070734'],
  ['a tunnel without its profile', newTunnel({ profile: '/Common/no' }), '01070712'],
  ['a tunnel like another one', newTunnel({ key: 1 }), 'has key and local address of'],
  ['a self IP on no VLAN', newSelf({ vlan: '/Common/no' }), '01070712'],
  ['a self IP that another one is', newSelf({ address: '10.244.100.10/24' }), 'has the address'],
  ['a network on two VLANs', newSelf({ address: '10.1.10.9/24' }), 'same network on'],
  ['two routes to one network', newRoute({ network: '10.244.23.0/24' }), '01070734'],
  ['a route that a self IP implies', newRoute({ network: '10.1.10.0/24' }), '01070666'],
  ['a gateway that is not connected', newRoute({ gw: '10.1.11.1' }), '01070330'],
  ['a gateway that it is itself', newRoute({ gw: '10.1.10.245' }), 'own self IP'],
  ['a field that it does not know', newRoute({ gateway: '10.1.10.152' }), 'no property'],
  ['a tunnel another key', [`PATCH ${tunnel}`, { key: 2 }], 'cannot be changed'],
  ['a self IP another IP', [`PATCH ${self}`, { address: '10.244.100.11/16' }], 'cannot be changed'],
  ['an ARP entry another IP', [`PATCH ${arp}`, { ipAddress: '10.244.23.6' }], 'cannot be changed'],
  ['to lose a profile in use', [`DELETE ${profile}`], '01070265'],
  ['to lose a tunnel in use', [`DELETE ${tunnel}`], '01070265'],
  ['a floating self IP alone', newSelf(FLOATING), 'needs a non-floating one'],
  ['to lose a self IP that a floating one needs', [`DELETE ${self}`], 'needs a non-floating one'],
  ['to lose a self IP that a route needs', ['DELETE net/self/~Common~underlay'], '01070604'],
])('the simulator rejects %s', async (_, sent, refusal) => {
  await expect(send(unit, sent)).rejects.toThrow(refusal);
});

it('the simulator finds no object in a missing partition, or by a name without a partition', async () => {
  expect(await send(unit, newRoute({ partition: 'no' }))).toBeNull();
  expect(await unit.client.get('/mgmt/tm/net/route/route')).toBeNull();
});

it('the simulator times out on more than 1,000 objects in one response', async () => {
  for (let i = 0; i <= 1_000; i++) unit.device.put('ltm/pool', { name: `pool-${i}` });
  const impatient = new DeviceClient({ ...unit.client.access, timeout: 200 });
  await expect(impatient.get('/mgmt/tm/ltm/pool')).rejects.toThrow(/timed out/);
  await impatient.close();
});

it('deleting a tunnel deletes its FDB records, and a new tunnel gets a new MAC', async () => {
  const { device, client } = await started();
  const mac = device.macOf('/Common/fl-tunnel');
  const steps: Sent[] = [
    [`DELETE ${self}`],
    [`DELETE ${tunnel}`],
    newTunnel({ name: 'fl-tunnel' }),
  ];
  for (const step of steps) await send({ device, client }, step);
  expect(device.list(RECORDS)).toEqual([]);
  expect(device.macOf('/Common/fl-tunnel')).not.toBe(mac);
});

it('writing a list of FDB records replaces all existing records', async () => {
  const records = [{ name: OTHER_MAC, endpoint: '10.1.10.152' }];
  await send(unit, ['PATCH net/fdb/tunnel/~Common~fl-tunnel', { records }]);
  expect(unit.device.list(RECORDS)).toMatchObject(records);
});

it('a reboot discards unsaved changes', async () => {
  const { device, client } = await started();
  await send({ device, client }, ['POST sys/config', { command: 'save' }]);
  await send({ device, client }, newRoute({}));
  device.reboot();
  expect(device.list('net/route').map(({ name }) => name)).toEqual(['route']);
});
