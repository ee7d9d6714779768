// The rollback of a replacement needs the new device. Without that device, its error names another way back.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import type { CliResult } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { CONFIG_VALUE, siteFileHeader } from '../support/sites.ts';

const startDevice = useBigipSimulators();
const OLD_IP = '10.1.10.245';
const NEW_IP = '10.1.10.246';
const WAY_BACK = /10\.1\.10\.245.*`flannel-bigip (apply --confirm site-a[^`]*)`/;

const joinOutput = ({ stdout, stderr }: CliResult) => `${stdout} ${stderr}`.replace(/\s+/g, ' ');

describe.each(['etcd', 'kubernetes'] as const)('with leases in %s', (store) => {
  async function createSite() {
    const [oldDevice, newDevice] = [await startDevice(), await startDevice()];
    for (const device of [oldDevice, newDevice]) {
      const address = `${NEW_IP}/24`;
      device.put('net/self', {
        name: 'u2',
        partition: 'Common',
        address,
        vlan: '/Common/internal',
      });
    }
    const site = new BigIpSite([oldDevice, newDevice]);
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    const server = await startApiServer([]);
    onTestFinished(() => server.stop());
    const leaseStore =
      store === 'etcd'
        ? 'etcd: { endpoints: ["file:store.json"] }'
        : `subnetManager: kubernetes\nkubernetes: { kubeconfig: ${server.kubeconfig('admin')} }`;

    const declare = ({ url, ca }: BigIpSimulator, publicIP: string) => {
      const tunnel = { subnet: '10.244.100.0/24', selfIP: '10.244.100.10', vtepMAC: 'device' };
      const bigip = JSON.stringify({
        name: 'bigip-1',
        publicIP,
        ...tunnel,
        management: { url, ca },
      });
      const sections = `${leaseStore}\nnetwork: ${CONFIG_VALUE}\nbigips: [${bigip}]\n`;
      writeFileSync(file, `${siteFileHeader('site-a')}${sections}`);
    };
    const confirm = (...args: string[]) => site.run([...args, '--confirm', 'site-a']);
    const apply = async (device: BigIpSimulator, publicIP: string, ...flags: string[]) => {
      declare(device, publicIP);
      const result = await confirm('apply', ...flags);
      expect(result).toEndWith(0);
      return extractRollbackArgs(result);
    };

    /** Puts the old values in the site file, and runs the `apply` that a failed rollback has printed. */
    const followWayBack = async (failure: CliResult) => {
      expect(failure.code).not.toBe(0);
      expect(joinOutput(failure)).toMatch(WAY_BACK);
      const [, command = ''] = WAY_BACK.exec(joinOutput(failure)) ?? [];
      declare(oldDevice, OLD_IP);
      expect(await site.run(command.split(' '))).toEndWith(0);
      expect(await site.run(['diff'])).toEndWith(0);
    };
    const firstRollback = await apply(oldDevice, OLD_IP);
    const devices = { oldDevice, newDevice };
    return { ...devices, site, file, firstRollback, declare, confirm, apply, followWayBack };
  }

  it('names the way back if the new device is dead', async () => {
    const { newDevice, confirm, apply, followWayBack } = await createSite();
    const rollback = await apply(newDevice, NEW_IP);
    await newDevice.stop();

    const failure = await confirm(...rollback);

    expect(joinOutput(failure)).toContain('Run the command again when bigip-1 can be read');
    await followWayBack(failure);
  });

  it('names the way back if the site file has the old device', async () => {
    const { oldDevice, newDevice, declare, confirm, apply, followWayBack } = await createSite();
    const rollback = await apply(newDevice, NEW_IP);
    declare(oldDevice, OLD_IP);

    await followWayBack(await confirm(...rollback));
  });

  it('names the way back if the old entry has no account', async () => {
    const { newDevice, file, confirm, apply, followWayBack } = await createSite();
    const rollback = await apply(newDevice, NEW_IP);
    const oldEntry = readFileSync(file, 'utf8').replace(
      /"device","management":\{.*?\}/,
      '"00:0c:29:2e:db:2e"',
    );
    writeFileSync(file, oldEntry.replace(NEW_IP, OLD_IP));

    await followWayBack(await confirm(...rollback));
  });

  it('pairs no other IP with the MAC in the lease if the way back has no credentials', async () => {
    const { site, oldDevice, newDevice, declare, apply } = await createSite();
    await apply(newDevice, NEW_IP);
    declare(oldDevice, OLD_IP);

    const env = { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' };
    const result = await site.run(['apply', '--confirm', 'site-a'], { env });

    expect(result).toEndWith(1, { stdout: ['[tunnel-missing]'] });
    expect(joinOutput(result)).not.toContain('--only');
    declare(newDevice, NEW_IP);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it.each([
    ['IP', '10.244.100.'],
    ['IP and subnet', '10.244.101.'],
  ])('keeps the lease if the device with another %s is dead', async (_, subnet) => {
    const { site, oldDevice, newDevice, file, declare, confirm } = await createSite();
    declare(newDevice, NEW_IP);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('10.244.100.', subnet));
    await newDevice.stop();

    expect(await confirm('apply', '--prune')).toEndWith(1, { stdout: ['[tunnel-missing]'] });

    declare(oldDevice, OLD_IP);
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('changes the IP of a dead device if --only excludes that device', async () => {
    const { oldDevice, declare, confirm } = await createSite();
    declare(oldDevice, NEW_IP);
    await oldDevice.stop();

    const result = await confirm('apply', '--only', store === 'etcd' ? 'etcd' : 'nodes');

    expect(result).toEndWith(0, { stdout: [`${OLD_IP} -> ${NEW_IP}`] });
  });

  it('names none for a first setup, or for a tunnel that moved on the same device', async () => {
    const { oldDevice, firstRollback, confirm, apply } = await createSite();
    const moveRollback = await apply(oldDevice, NEW_IP, '--replace');
    await oldDevice.stop();

    for (const rollback of [firstRollback, moveRollback]) {
      const failure = await confirm(...rollback);
      expect(failure).toEndWith(1);
      expect(joinOutput(failure)).not.toContain('apply --confirm');
    }
  });
});
