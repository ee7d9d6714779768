// Fills the BIG-IP simulator for a site with static routes, and runs `watch` for that site.
import { spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

export function addRoute(device, network, gateway) {
  const name = `flannel-bench-${network.replace('/', '-')}`;
  device.put('net/route', { name, network, gw: gateway, description: 'flannel-bigip bench' });
}

/** Returns a pool member with the fields that BIG-IPs send, because the simulator adds only those that flannel-bigip reads. */
function createMember(poolName, address) {
  return {
    address,
    port: 8080,
    state: 'up',
    generation: 1,
    selfLink: `https://localhost/mgmt/tm/ltm/pool/~Common~${poolName}/members/~Common~${address}:8080?ver=17.5.1`,
    connectionLimit: 0,
    dynamicRatio: 1,
    fqdn: { autopopulate: 'disabled' },
    inheritProfile: 'enabled',
    logging: 'disabled',
    priorityGroup: 0,
    rateLimit: 'disabled',
    ratio: 1,
  };
}

/** Returns the last two octets of an address that is unique to an application. */
export const getHostPart = (index) => `${Math.floor(index / 250)}.${(index % 250) + 1}`;

/** Adds a pool with its virtual server. */
export function addApplication(device, index, memberAddresses) {
  const name = `application-${index}`;
  const members = memberAddresses.map((address) => createMember(name, address));
  device.put('ltm/pool', { name, monitor: '/Common/http', members });

  const address = `198.18.${getHostPart(index)}`;
  const trafficGroup = '/Common/traffic-group-1';
  device.put('ltm/virtual-address', { name: address, address, trafficGroup });
  device.put('ltm/virtual', {
    name,
    destination: `/Common/${address}:443`,
    pool: `/Common/${name}`,
    sourceAddressTranslation: { type: 'automap' },
  });
}

export function createEnvironment(folder, device) {
  return {
    ...process.env,
    BIGIP_USERNAME: device.user,
    BIGIP_PASSWORD: device.password,
    XDG_STATE_HOME: path.join(folder, 'state'),
  };
}

/**
 * @param site the self IP of the BIG-IP as `publicIP`, and the keys of the site file that describe the cluster
 * @param flags further arguments for `watch`
 */
export function startWatch([command, ...programArgs], folder, device, site, flags = []) {
  const { publicIP, ...clusterKeys } = site;
  const management = { url: device.url, ca: device.ca };
  const siteFile = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'bench',
    ...clusterKeys,
    bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP, management }],
  };
  writeFileSync(path.join(folder, 'flannel-bigip.yaml'), JSON.stringify(siteFile));
  return spawn(command, [...programArgs, 'watch', ...flags], {
    cwd: folder,
    env: createEnvironment(folder, device),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
}

/** Returns a function that waits for a condition. It throws with the log of `watch` if that exits or takes too long. */
export function createWaiter(watchProcess, timeoutMs) {
  let log = '';
  watchProcess.stderr.on('data', (chunk) => {
    log += chunk;
  });
  return async (isMet) => {
    const deadline = performance.now() + timeoutMs;
    while (!isMet(log)) {
      if (watchProcess.exitCode !== null || performance.now() > deadline) {
        throw new Error(`watch exited or took too long. Its log:\n${log}`);
      }
      await sleep(10);
    }
  };
}

/** @param field `VmRSS` for the current resident memory, or `VmHWM` for its peak */
export function readMegabytes(pid, field) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)[1]) / 1024;
}

/** Returns the user and system time of a process. Linux counts both in hundredths of a second. */
export function readCpuSeconds(pid) {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}
