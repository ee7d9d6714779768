// Runs `watch` for a site with static routes, against the fake API server and the BIG-IP simulator.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const getGateway = (index) => `10.1.10.${index + 10}`;
export const getSubnet = (index) => `10.244.${index}.0/24`;

export function addRoutes(device, nodeIndexes) {
  for (const index of nodeIndexes) {
    const network = getSubnet(index);
    const name = `flannel-bench-${network.replace('/', '-')}`;
    const description = 'flannel-bigip bench';
    device.put('net/route', { name, network, gw: getGateway(index), description });
  }
}

export function startWatch([command, ...programArgs], folder, device, apiServer) {
  const management = { url: device.url, ca: device.ca };
  const site = {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'bench',
    subnetManager: 'kubernetes',
    kubernetes: { kubeconfig: apiServer.kubeconfig('admin') },
    network: { Network: '10.244.0.0/16', Backend: { Type: 'vxlan' } },
    bigips: [{ name: 'bigip-1', mode: 'static-routes', publicIP: '10.1.10.245', management }],
  };
  writeFileSync(path.join(folder, 'flannel-bigip.yaml'), JSON.stringify(site));
  const env = {
    ...process.env,
    BIGIP_USERNAME: device.user,
    BIGIP_PASSWORD: device.password,
    XDG_STATE_HOME: path.join(folder, 'state'),
  };
  return spawn(command, [...programArgs, 'watch'], {
    cwd: folder,
    env,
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
