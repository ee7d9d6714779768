/** A management URL that is the floating self IP of an HA pair leads to whichever unit is active. */
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite, bigipSiteYaml, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { extractRollbackArgs, listBackupFilesOfRun } from '../support/cli/rollback-command.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startProxy } from '../support/network/proxy.ts';
import { CONFIG_VALUE, ETCD_PREFIX, nodeLease } from '../support/sites.ts';

const etcd = useEtcd();
const startBigip = useBigipSimulators();

const [A, B] = ['a.example.com', 'b.example.com'];
const ROUTES = ['10.244.23.0/24', '10.244.61.0/24'];

const listRoutes = (unit: BigIpSimulator) => unit.list('net/route').map(({ network }) => network);

function fillEtcd() {
  const lease = (node: number) => nodeLease(`10.1.10.${node}`, `5a:7d:2e:91:0c:${node}`);
  return createEtcdTestClient(etcd, 'v3').fill({
    [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, expires: false },
    [`${ETCD_PREFIX}/subnets/10.244.23.0-24`]: { value: lease(51), expires: true },
    [`${ETCD_PREFIX}/subnets/10.244.61.0-24`]: { value: lease(52), expires: true },
  });
}

function editFile(file: string, edit: (text: string) => string): void {
  writeFileSync(file, edit(readFileSync(file, 'utf8')));
}

/** Changes what a unit reports about the device with this name. */
function editDevice(unit: BigIpSimulator, name: string, fields: Record<string, string>): void {
  const device = unit.list('cm/device').find((listed) => listed['name'] === name);
  unit.put('cm/device', { ...device, ...fields });
}

/** Gives a unit another self IP than the `publicIP` in the site file. */
function changeSelfIp(unit: BigIpSimulator): void {
  const selfIp = unit.list('net/self').find(({ address }) => address === '10.1.10.245/24');
  unit.put('net/self', { ...selfIp, address: '10.1.10.246/24' });
}

/** Runs `apply` on unit A, through a proxy that takes the place of the floating self IP. */
async function applyThroughFloatingUrl(optionsOfA: BigIpOptions = {}) {
  await fillEtcd();
  const unitA = await startBigip({ hostname: A, peer: B, ...optionsOfA });
  const unitB = await startBigip({ hostname: B, peer: A, failoverState: 'standby' });
  let activeUnit = unitA;
  const proxy = await startProxy(() => activeUnit.url);
  onTestFinished(() => proxy.stop());
  const floatingUrl = `https://${proxy.host}`;

  const siteText = bigipSiteYaml([unitA])
    .replace(unitA.url, floatingUrl)
    .replace('file:store.json', String(etcd.endpoints[0]))
    .replace(/^ +(vtepMAC|selfIP): .*\n/gm, '')
    .replace(/subnet: .*/, 'mode: static-routes');
  const site = new BigIpSite([unitA], { 'flannel-bigip.yaml': siteText });
  const runArgs = extractRollbackArgs(await site.run(['apply', '--yes']));
  expect(listRoutes(unitA)).toEqual(ROUTES);

  const moveUrlTo = (unit: BigIpSimulator) => {
    activeUnit = unit;
    proxy.cut();
  };
  const failOverAndApply = async (unit: BigIpSimulator) => {
    for (const reporter of [unitA, unitB]) {
      editDevice(reporter, A, { failoverState: unit === unitA ? 'active' : 'standby' });
      editDevice(reporter, B, { failoverState: unit === unitB ? 'active' : 'standby' });
    }
    moveUrlTo(unit);
    expect(await site.run(['apply', '--yes'])).toEndWith(0);
    expect(listRoutes(unit)).toEqual(ROUTES);
  };
  const files = listBackupFilesOfRun(site.folder, runArgs);
  return { site, unitA, unitB, floatingUrl, runArgs, files, moveUrlTo, failOverAndApply };
}

describe.each(['RUN', 'FILE'])('restore %s through a floating URL', (form) => {
  async function prepare(optionsOfA?: BigIpOptions) {
    const history = await applyThroughFloatingUrl(optionsOfA);
    const args = form === 'RUN' ? history.runArgs : ['restore', ...history.files];
    const restore = (...flags: string[]) =>
      history.site.run([...args, '--confirm', 'site-a', ...flags]);
    return { ...history, restore };
  }

  it('writes nothing after a failover, and its advice rolls back the unit of the run', async () => {
    const { site, unitA, unitB, floatingUrl, runArgs, failOverAndApply, restore } = await prepare();
    await failOverAndApply(unitB);
    const writes = [unitA, unitB].map(listWriteRequests);

    expect(await restore()).toEndWith(1, {
      stderr: [
        `Run ${runArgs[1]} changed ${A}, but the URL of bigip-1 now leads to its HA peer ${B}.`,
        `Set management.url of bigip-1 to the management address of ${A}.`,
      ],
    });
    expect([unitA, unitB].map(listWriteRequests)).toEqual(writes);

    editFile(`${site.folder}/flannel-bigip.yaml`, (text) => text.replace(floatingUrl, unitA.url));
    expect(await restore('--other-cluster')).toEndWith(0);
    expect([unitA, unitB].map(listRoutes)).toEqual([[], ROUTES]);
  });

  it('rolls back the unit of the run after a failback', async () => {
    const { unitA, unitB, failOverAndApply, restore } = await prepare();
    await failOverAndApply(unitB);
    await failOverAndApply(unitA);
    expect(await restore()).toEndWith(0);
    expect([unitA, unitB].map(listRoutes)).toEqual([[], ROUTES]);
  });

  it.each<[string, BigIpOptions, (unit: BigIpSimulator) => void]>([
    ['a unit that has not failed over', {}, () => {}],
    ['a renamed unit', {}, (unit) => editDevice(unit, A, { hostname: 'new.example.com' })],
    ['a unit whose peer has the same hostname', {}, (unit) => editDevice(unit, B, { hostname: A })],
    ['a standalone BIG-IP', { peer: null }, () => {}],
  ])('rolls back %s', async (_, options, change) => {
    const { unitA, restore } = await prepare(options);
    change(unitA);
    expect(await restore()).toEndWith(0);
    expect(listRoutes(unitA)).toEqual([]);
  });

  it.each([
    ['both units have', A, B],
    ['neither unit has', 'new.example.com', A],
  ])(
    'rejects the unit without the publicIP if %s the hostname of the run',
    async (_, newHostname, renamedDevice) => {
      const { site, unitA, unitB, floatingUrl, failOverAndApply, restore } = await prepare();
      await failOverAndApply(unitB);
      changeSelfIp(unitB);
      for (const unit of [unitA, unitB]) editDevice(unit, renamedDevice, { hostname: newHostname });
      const writes = [unitA, unitB].map(listWriteRequests);

      expect(await restore()).toEndWith(1, {
        stderr: ['has no self IP 10.1.10.245', 'management.url', '--other-cluster'],
      });
      expect([unitA, unitB].map(listWriteRequests)).toEqual(writes);

      editFile(`${site.folder}/flannel-bigip.yaml`, (text) => text.replace(floatingUrl, unitA.url));
      expect(await restore('--other-cluster')).toEndWith(0);
      expect([unitA, unitB].map(listRoutes)).toEqual([[], ROUTES]);
    },
  );

  it('rolls back a unit with a new self IP and the hostname of its peer with --other-cluster', async () => {
    const { unitA, restore } = await prepare();
    editDevice(unitA, B, { hostname: A });
    changeSelfIp(unitA);
    expect(await restore()).toEndWith(1, { stderr: ['--other-cluster'] });
    expect(await restore('--other-cluster')).toEndWith(0);
    expect(listRoutes(unitA)).toEqual([]);
  });

  it.each<[string, BigIpOptions, string]>([
    ['a unit with a hostname of its own', {}, A],
    ['a standalone BIG-IP', { peer: null }, A],
    ['a renamed standalone BIG-IP', { peer: null }, 'new.example.com'],
  ])('rolls back %s that has a new self IP', async (_, options, hostname) => {
    const { unitA, restore } = await prepare(options);
    editDevice(unitA, A, { hostname });
    changeSelfIp(unitA);
    expect(await restore()).toEndWith(0);
    expect(listRoutes(unitA)).toEqual([]);
  });

  it('rolls back a device that has replaced the unit of the run', async () => {
    const { site, moveUrlTo, restore } = await prepare();
    const replacement = await startBigip({ hostname: 'c.example.com', peer: B });
    moveUrlTo(replacement);
    await site.run(['apply', '--yes']);
    expect(listRoutes(replacement)).toEqual(ROUTES);
    expect(await restore()).toEndWith(0);
    expect(listRoutes(replacement)).toEqual([]);
  });

  it('changes the HA peer with --other-cluster', async () => {
    const { unitA, unitB, failOverAndApply, restore } = await prepare();
    await failOverAndApply(unitB);
    expect(await restore('--other-cluster')).toEndWith(0);
    expect([unitA, unitB].map(listRoutes)).toEqual([ROUTES, []]);
  });

  it('accepts a backup of 0.11, which names no device, on either unit', async () => {
    const { unitA, unitB, files, failOverAndApply, restore } = await prepare();
    for (const file of files)
      editFile(file, (text) => JSON.stringify({ ...JSON.parse(text), hostname: undefined }));
    await failOverAndApply(unitB);
    changeSelfIp(unitB);
    expect(await restore()).toEndWith(0);
    expect([unitA, unitB].map(listRoutes)).toEqual([ROUTES, []]);
  });
});

describe('init', () => {
  const FLOATING = '/Common/traffic-group-1';
  const NON_FLOATING = '/Common/traffic-group-local-only';

  it.each([
    ['warns about the floating self IP of an HA pair', B, '127.0.0.1/8', FLOATING, true],
    ['accepts a non-floating self IP', B, '127.0.0.1/8', NON_FLOATING, false],
    [
      'accepts the management address beside a floating self IP',
      B,
      '10.1.10.247/24',
      FLOATING,
      false,
    ],
    ['accepts a floating self IP of a standalone BIG-IP', null, '127.0.0.1/8', FLOATING, false],
  ])('%s', async (_, peer, address, trafficGroup, isWarned) => {
    await fillEtcd();
    const unit = await startBigip({ hostname: A, peer });
    unit.put('net/self', { name: 'extra', address, vlan: '/Common/internal', trafficGroup });

    const result = await new BigIpSite([unit]).run([
      ...['init', '--endpoints', String(etcd.endpoints[0]), '--name', 'site-a', '--yes', '--force'],
      ...['--bigip', `${unit.url},fingerprint=${unit.fingerprint},publicIP=10.1.10.245`],
    ]);

    expect(result).toEndWith(0, { stdout: ['Wrote flannel-bigip.yaml'] });
    expect(result.stderr.includes(`${unit.url}, is a floating self IP.`)).toBe(isWarned);
  });
});
