/** On a host that runs the systemd service of `watch`, users often start commands in a folder without a site file. */
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { CLI_COMMAND, runCli, temporaryFolder } from '../support/cli/process.ts';
import { requireNamespaces, startHost } from '../support/network/host.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const FLAG = '-f /etc/flannel-bigip/site.yaml';

/** Starts a host whose /etc has only the given folder `flannel-bigip`, and returns a function that runs a command line there. */
async function startHostWith(serviceFiles: Record<string, string>, workingFiles = {}) {
  const host = await startHost(workingFiles);
  const etc = temporaryFolder();
  host.exec('cp', '-r', temporaryFolder(serviceFiles), path.join(etc, 'flannel-bigip'));
  host.exec('mount', '--bind', etc, '/etc');

  const isolation = ['unshare', '--pid', '--fork', '--mount-proc'];
  const command = [...host.commandPrefix, ...isolation, ...CLI_COMMAND] as const;
  return (line: string) => runCli(line.split(' '), { cwd: host.folder, command });
}

describe("the site file of watch's service", requireNamespaces(), () => {
  it.each([
    ['doctor', 3],
    ['doctor ping', 3],
    ['doctor --only host', 3],
    ['doctor bundle support.tar.gz', 3],
    ['diff', 3],
    ['apply --yes', 3],
    ['init fill', 3],
    ['validate', 64],
  ])('is named by %s instead of init, and is not used', async (line, status) => {
    const run = await startHostWith({ 'site.yaml': DEFAULT_SITE_YAML });
    const result = await run(line);
    expect(result).toEndWith(status, { stderr: [FLAG] });
    expect(result.stderr).not.toContain('flannel-bigip init');
  });

  it('is used with the flag that the error names', async () => {
    const run = await startHostWith({ 'site.yaml': DEFAULT_SITE_YAML });
    expect(await run(`validate ${FLAG}`)).toEndWith(0);
  });

  it('is not named if it does not exist', async () => {
    const run = await startHostWith({ 'reader.conf': '' });
    const result = await run('doctor');
    expect(result).toEndWith(3, { stderr: ['flannel-bigip init'] });
    expect(result.stderr).not.toContain('/etc/flannel-bigip');
  });

  it('is ignored if the working directory has a site file', async () => {
    const workingFiles = { 'flannel-bigip.yaml': DEFAULT_SITE_YAML };
    const run = await startHostWith({ 'site.yaml': 'invalid' }, workingFiles);
    const result = await run('validate');
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).not.toContain('/etc/flannel-bigip');
  });
});
