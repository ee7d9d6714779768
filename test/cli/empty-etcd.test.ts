import { expect, it } from 'vitest';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, storeWith } from '../support/sites.ts';

const LIST = ['list', '--endpoints', 'file:store.json'];

it('list says in a terminal how to start with an empty etcd, and mentions restore last', async () => {
  const { screen } = await runWithPromptsInProcess(LIST, temporaryFolder());

  expect(screen.replace(/\s+/g, ' ')).toMatch(
    /To start a new network, run `flannel-bigip add --endpoints file:store.json`\. .* If etcd has lost its keys, run `flannel-bigip restore [^`]*` with the file of its newest backup from before the loss, which `flannel-bigip backup list` shows\. Do that before you restart any flanneld\. Without a backup, let `flannel-bigip add [^`]*` write the network config again\. $/,
  );
});

it('list mentions leases in Kubernetes, unless a site file says that they are in etcd', async () => {
  const readScreen = async (files: Record<string, string>) =>
    (await runWithPromptsInProcess(LIST, temporaryFolder(files))).screen.replace(/\s+/g, ' ');

  expect(await readScreen({})).toMatch(
    /may keep its leases in Kubernetes .* `flannel-bigip init`\./,
  );
  const withSiteFile = await readScreen({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  expect(withSiteFile).toContain('To start a new network');
  expect(withSiteFile).not.toContain('Kubernetes');
});

it('list gives no advice to a script, or if etcd has a network config', async () => {
  const folder = temporaryFolder({ 'store.json': storeWith({ config: CONFIG_VALUE }) });

  expect(await runBuiltCli(LIST, { cwd: temporaryFolder() })).toEndWith(0, {
    stdout: expect.stringMatching(/^No leases or network config found in .*\n$/),
    stderr: '',
  });
  expect((await runWithPromptsInProcess(LIST, folder)).screen).not.toContain('new network');
});

it.each(['init', 'list', 'apply'])(
  '%s --help shows --etcd-api, which an empty etcd may need',
  async (command) => {
    expect(await runBuiltCli([command, '--help'])).toEndWith(0, { stdout: ['--etcd-api'] });
  },
);
