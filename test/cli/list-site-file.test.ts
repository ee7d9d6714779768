import { describe, expect, it } from 'vitest';
import { runCli, temporaryFolder } from '../support/cli/process.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

describe('list with an invalid site file', () => {
  const folder = () =>
    temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML.replace('publicIP', 'publcIP') });

  it('ignores the file if --endpoints is set', async () => {
    expect(await runCli(['list', '--endpoints', 'file:s.json'], { cwd: folder() })).toEndWith(0, {
      stdout: /^No leases /,
      stderr: [
        'Did you mean publicIP?',
        /\nwarning: Ignoring the site file because it is invalid\.\n$/,
      ],
    });
  });

  it.each([[[]], [['-f', 'flannel-bigip.yaml', '--endpoints', 'file:s.json']]])(
    'fails if the file is needed or explicitly selected: %j',
    async (args) => {
      expect(await runCli(['list', ...args], { cwd: folder() })).toEndWith(3);
    },
  );
});

describe('list --node-list', () => {
  const nodes = { 'nodes.json': JSON.stringify({ kind: 'NodeList', items: [leaseNode(151, 23)] }) };
  // Without them, a list that is ignored would be asked for at the default endpoint.
  const env = { ETCDCTL_ENDPOINTS: 'file:s.json' };

  it.each([
    ['json', /"subnet": "10\.244\.23\.0\/24"/],
    ['wide', /^SUBNET .*KEY\n10\.244\.23\.0\/24 .* node-151\n$/],
    [
      'map',
      /^Cannot draw the address map\. The cluster CIDR is unknown because no site file declares it\.\n\nSUBNET/,
    ],
  ])('needs no site file: -o %s', async (format, text) => {
    const line = ['list', '--node-list', 'nodes.json', '-o', format];
    expect(await runCli(line, { cwd: temporaryFolder(nodes), env })).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(text),
      stderr: '',
    });
  });

  it.each([
    ['Cannot watch Nodes that are read from a file', ['--watch'], {}],
    ['site-a stores its leases in etcd', [], { 'flannel-bigip.yaml': DEFAULT_SITE_YAML }],
  ])('fails with "%s"', async (reason, extraArgs, files) => {
    const cwd = temporaryFolder({ ...nodes, ...files });
    expect(
      await runCli(['list', '--node-list', 'nodes.json', ...extraArgs], { cwd, env }),
    ).toEndWith(64, {
      stderr: [reason],
    });
  });
});
