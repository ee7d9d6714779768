import { expect, it } from 'vitest';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';

const startDevice = useBigipSimulators();

it.each(['constructor', 'toString', '__proto__'])('manages a BIG-IP named %s', async (name) => {
  const devices = [await startDevice()];
  const siteFile = bigipSiteYaml(devices).replace('bigip-1', name);
  const site = new BigIpSite(devices, { 'flannel-bigip.yaml': siteFile });

  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  expect(await site.run(['diff'])).toEndWith(0);
  expect(await site.run(['list', name])).toEndWith(0);

  const removal = await site.run(['remove', name, '--yes', '-o', 'json']);
  expect(removal).toEndWith(0);
  expect(JSON.parse(removal.stdout).problems).toContainEqual(
    expect.objectContaining({ rule: 'still-declared', place: 'etcd' }),
  );
});

it.each(['hosting-lb1', 'packets-lb', 'linux-lb', 'linux'])(
  'doctor --only %s selects the BIG-IP and not this host',
  async (name) => {
    const site = `apiVersion: flannel-bigip/v1
kind: Site
name: site-a
cni: pod-cidr
network: { Network: 10.244.0.0/16 }
kubernetes: { nodeList: nodes.json }
bigips:
  - { name: ${name}, mode: static-routes, publicIP: 10.1.10.245 }
`;
    const nodes = '{ "kind": "List", "items": [] }';
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': site, 'nodes.json': nodes });
    const result = await runBuiltCli(['doctor', '--only', name, '-o', 'json'], { cwd });
    expect(result).toEndWith(0);
    expect(JSON.parse(result.stdout).checks).toContainEqual(
      expect.objectContaining({ id: 'bigip-reachable', subject: name }),
    );
  },
);

it.each(['--constructor', '--to-string'])('rejects the unknown option %s', async (flag) => {
  expect(await runBuiltCli(['list', '--endpoints', 'file:store.json', flag, 'x'])).toEndWith(64);
});
