import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startCli } from '../support/cli/process.ts';
import { startHost } from '../support/network/host.ts';
import { startPollingCommand } from '../support/network/polling.ts';
import { CONFIG_VALUE, nodeLease, storeWith } from '../support/sites.ts';
import { waitUntil } from '../support/wait.ts';

const MAC = '5a:7d:2e:91:0c:44';

it('node annotate --wait waits for the device and for its lease before it asks the API server', async () => {
  const host = await startHost();
  const publish = (mac: string) => {
    const lease = { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', mac) };
    const store = storeWith({ config: CONFIG_VALUE, ...lease });
    writeFileSync(path.join(host.folder, 'etcd.json'), store);
  };
  const annotate = async () => {
    const args = ['--wait', '400ms', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];
    return (await host.run('node', 'annotate', '--yes', ...args)).stderr;
  };

  publish('5a:7d:2e:91:0c:55');
  const withoutDevice = await annotate();
  host.addFlannelInterface(MAC);
  const stale = await annotate();
  publish(MAC);
  const withDevice = await annotate();

  expect(withoutDevice).toMatch(
    /^error: Timed out waiting for flanneld\. The VXLAN device flannel\.1 does not exist\. Nothing was changed/,
  );
  expect(stale).toContain(`No lease has the IP 10.1.10.151 and the MAC ${MAC} of flannel.1`);
  expect(withDevice).toMatch(/^error: The kubeconfig \S+ does not exist/);
});

it('node annotate --wait continues once the device appears', async () => {
  const lease = { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', MAC) };
  const host = await startHost({ 'etcd.json': storeWith({ config: CONFIG_VALUE, ...lease }) });
  const args = ['--wait', '20s', '--kubeconfig', 'none', '--endpoints', 'file:etcd.json'];
  const running = startPollingCommand(host, ['node', 'annotate', '--yes', ...args], 'flannel.1');

  await running.waitForRepeatedPoll();
  host.addFlannelInterface(MAC);

  expect((await running.result).stderr).toMatch(/^error: The kubeconfig \S+ does not exist/);
});

it('node annotate --wait tries an etcd that is not yet available again', async () => {
  let connectionCount = 0;
  const etcd = net.createServer((socket) => {
    connectionCount += 1;
    socket.destroy();
  });
  await once(etcd.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void etcd.close());
  const url = `http://127.0.0.1:${(etcd.address() as net.AddressInfo).port}`;
  const annotate = (wait: string) =>
    startCli(['node', 'annotate', '--wait', wait, '--endpoints', url, '--etcd-api', 'v2']);

  expect(await annotate('1ms').result).toEndWith(1, { stderr: ['etcd at 127.0.0.1'] });
  const connectionsOfOneRead = connectionCount;
  const running = annotate('10m');
  onTestFinished(() => void running.child.kill('SIGKILL'));
  await waitUntil('a further read', () => connectionCount > 2 * connectionsOfOneRead);

  expect(running.child.exitCode).toBeNull();
});
