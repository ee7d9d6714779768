import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { useWatch } from '../support/cli/watch.ts';
import { freePorts } from '../support/network/ports.ts';

const startSimulator = useBigipSimulators();
const startWatch = useWatch();

it('watch serves valid metrics if the name of a pool has control characters', async () => {
  const bigip = await startSimulator();
  configureVxlanManually(bigip);
  const members = [{ address: '10.244.23.5', state: 'up' }];
  bigip.put('ltm/pool', { name: 'a\u001bb\\\tc"d\ne\u202eé', members });
  const site = new BigIpSite([bigip]);
  const [port] = await freePorts(1);
  const args = ['watch', '--dry-run', '--listen', `127.0.0.1:${port}`];
  const running = startWatch(args, { cwd: site.folder, env: site.env });

  let metrics = '';
  await running.clock.advanceUntil('the metrics of the pool', async () => {
    if (!running.stderr().includes('Serving the status page')) return false;
    metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return metrics.includes('pool="');
  });

  expect(metrics).toContain('pool="/Common/a\\\\u001bb\\\\\\\\u0009c\\"d\\ne\\\\u202eé"');
  const { status, stderr } = spawnSync('promtool', ['check', 'metrics'], { input: metrics });
  expect({ status, stderr: String(stderr) }).toEqual({ status: 0, stderr: '' });
});
