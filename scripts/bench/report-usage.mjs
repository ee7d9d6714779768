// A benchmark loads this module into the measured process with `--import`. At exit, it prints the process's resource usage as the last line of stderr.
import { subscribe } from 'node:diagnostics_channel';
import { readMegabytes } from './routed-site.mjs';

let requests = 0;
for (const channel of ['http.client.request.start', 'undici:request:create']) {
  subscribe(channel, () => {
    requests += 1;
  });
}

process.on('exit', () => {
  const { userCPUTime, systemCPUTime } = process.resourceUsage();
  // `maxRSS` would include the memory that the benchmark used when it forked this process.
  const megabytes = readMegabytes(process.pid, 'VmHWM');
  const usage = { cpuTime: (userCPUTime + systemCPUTime) / 1000, megabytes, requests };
  process.stderr.write(`\n${JSON.stringify(usage)}`);
});
