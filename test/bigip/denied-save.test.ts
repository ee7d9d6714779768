/** No recording shows whether a Resource Administrator may save the configuration, so these tests run with both answers. */
import { renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { readBigipLeaseValue } from '../support/bigip/vxlan-site.ts';
import { useWatch } from '../support/cli/watch.ts';
import { siteFileHeader } from '../support/sites.ts';

const startSimulator = useBigipSimulators();
const startWatch = useWatch();

const APPLY = ['apply', '--yes'];
const EXPLANATION = ['work until the next reboot', '  tmsh save sys config\n'];

const countRoutes = (device: BigIpSimulator) => device.list('net/route').length;

function createRoutedSite(devices: readonly BigIpSimulator[]): BigIpSite {
  const units = devices.map(
    ({ url, ca }, index) => `  - name: bigip-${index + 1}
    mode: static-routes
    publicIP: 10.1.10.${245 + index}
    management: { url: "${url}", ca: "${ca}" }
`,
  );
  const siteFile = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
${units.join('')}`;
  return new BigIpSite(devices, { 'flannel-bigip.yaml': siteFile });
}

function addThirdNode({ folder }: BigIpSite): void {
  const node = { number: 153, subnet: '10.244.77.0', mac: '5a:7d:2e:91:0c:53' };
  const store = bigipStoreJson({}, [...DEFAULT_TEST_NODES, node]);
  const file = path.join(folder, 'store.json');
  writeFileSync(`${file}.new`, store.replaceAll('"revision":', '"revision":1'));
  renameSync(`${file}.new`, file);
}

async function startPair(options: BigIpOptions) {
  const active = await startSimulator({ ...options, hostname: 'a', peer: 'b' });
  const standby = await startSimulator({
    ...options,
    hostname: 'b',
    peer: 'a',
    underlay: '10.1.10.246/24',
    failoverState: 'standby',
  });
  return { active, standby, site: createRoutedSite([active, standby]) };
}

describe.each([true, false])('with letsResourceAdminSave: %s', (letsResourceAdminSave) => {
  const options = { role: 'resource-admin', letsResourceAdminSave } as const;
  const exitStatus = letsResourceAdminSave ? 0 : 1;

  it('apply writes the routes, and says whether they survive a reboot', async () => {
    const device = await startSimulator(options);
    expect(await createRoutedSite([device]).run(APPLY)).toEndWith(exitStatus, {
      stderr: letsResourceAdminSave ? '' : EXPLANATION,
    });
    expect(countRoutes(device)).toBe(2);

    device.reboot();
    expect(countRoutes(device)).toBe(letsResourceAdminSave ? 2 : 0);
  });

  it('apply writes the routes of both units of an HA pair', async () => {
    const { active, standby, site } = await startPair(options);
    expect((await site.run(APPLY)).code).toBe(exitStatus);
    expect([active, standby].map(countRoutes)).toEqual([2, 2]);
  });

  it("apply writes the lease with a new tunnel's MAC", async () => {
    const device = await startSimulator({ ...options, showsMac: true, macs: TUNNEL_MACS });
    const site = new BigIpSite([device]);
    expect((await site.run(APPLY)).code).toBe(exitStatus);
    expect(readBigipLeaseValue(site)).toContain(TUNNEL_MACS[0]);
  });

  it('watch keeps routing on both units after it has tried to save', async () => {
    const { active, standby, site } = await startPair(options);
    const units = [active, standby];
    const running = startWatch(['watch'], { cwd: site.folder, env: site.env });
    await running.clock.advanceUntil('the save', () =>
      letsResourceAdminSave
        ? units.every(({ saves }) => saves > 0)
        : running.stderr().includes('tmsh save sys config'),
    );

    addThirdNode(site);
    await running.clock.advanceUntil('the routes', () =>
      units.every((unit) => countRoutes(unit) === 3),
    );
  });
});

it('gives the fix for a route that failed, rather than for a denied save', async () => {
  const { active, site } = await startPair({
    role: 'resource-admin',
    letsResourceAdminSave: false,
  });
  active.fail({ method: 'POST', path: 'net/route', answer: '403-page' });
  expect(await site.run(APPLY)).toEndWith(1, { stderr: ['next reboot', 'sys httpd allow'] });
});
