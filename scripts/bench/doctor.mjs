// Measures `doctor --bigip` with a real API server and the BIG-IP simulator, which responds without a delay. To run only this benchmark:
//   npm run build && node scripts/bench/bench.mjs doctor
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { createEnvironment } from './routed-site.mjs';
import { startDevice, withCluster } from './served-cluster.mjs';

const RUNS = 3;

/** @returns the milliseconds of each run, and the requests to the BIG-IP in one */
export function benchDoctor([command, ...programArgs], parentFolder, size) {
  return withCluster(parentFolder, size, async ({ folder, kubernetes }) => {
    const device = await startDevice(size, true);
    const args = [
      ...programArgs,
      ...['doctor', '--bigip', `${device.url},ca=${device.ca}`],
      ...['--kubeconfig', kubernetes.kubeconfig, '-o', 'json'],
    ];
    const options = { cwd: folder, env: createEnvironment(folder, device), maxBuffer: 2 ** 28 };
    try {
      const durations = [];
      while (durations.length < RUNS) {
        const startTime = performance.now();
        // `doctor` exits with status 2 if a check fails.
        const { stdout } = await promisify(execFile)(command, args, options).catch((error) => {
          if (error.code !== 2) throw error;
          return error;
        });
        durations.push(performance.now() - startTime);
        const { pools } = JSON.parse(stdout);
        if (pools.length !== size.poolCount)
          throw new Error(`doctor reported ${pools.length} of ${size.poolCount} pools.`);
      }
      return { durations, requests: device.requests.length / RUNS };
    } finally {
      await device.stop();
    }
  });
}
