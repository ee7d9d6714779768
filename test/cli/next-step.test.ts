import { describe, expect, it } from 'vitest';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { QUOTED_CLI_COMMAND, temporaryFolder } from '../support/cli/process.ts';
import { openTerminalWithCommand } from '../support/cli/terminal.ts';
import { siteFileHeader } from '../support/sites.ts';

const SITE = `${siteFileHeader('站点甲')}etcd: { endpoints: ["file:store.json"] }
network: { Network: 10.244.0.0/16, SubnetMax: 10.244.99.0, Backend: { Type: vxlan } }
bigips:
  - { name: 负载均衡, subnet: 10.244.100.0/24, publicIP: 10.1.10.245, vtepMAC: "00:0c:29:2e:db:2e" }
`;

/** Files of the folder that a command is started in. */
const FILES = {
  's.yaml': SITE,
  'my site.yaml': SITE,
  'fixable.yaml': SITE.replace('99.0', '255.0'),
  'net-conf.json': '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}',
  'broken.yaml': SITE.replace('publicIP', 'publcIP'),
};

/** What a terminal shows behind `Next: `; null where nothing is suggested. */
async function suggested(args: readonly string[], cwd = temporaryFolder(FILES)) {
  const options = { columns: 400, env: { LC_ALL: 'C.UTF-8' } };
  const { screen } = await runWithPromptsInProcess(args, cwd, [], options);
  return /^Next: (.*)$/m.exec(screen)?.[1] ?? null;
}

describe('the next step that is suggested on a terminal', () => {
  const NEW_NETWORK_WARNING =
    '   # check --prefix first: etcd has no keys there, so this creates a new network';

  it.each([
    [['validate', 's.yaml'], 'flannel-bigip diff --file s.yaml   # preview the changes'],
    [
      ['validate', 'fixable.yaml'],
      'flannel-bigip validate --fix fixable.yaml   # if no node is outside that range',
    ],
    [
      ['validate', 'net-conf.json', '--bigip-subnet', '10.244.100.0/24'],
      'flannel-bigip validate --live net-conf.json --bigip-subnet 10.244.100.0/24',
    ],
    [['validate', 'broken.yaml'], null],
    [['validate', 'none.yaml'], null],
    [
      ['diff', '-f', 'my site.yaml'],
      `flannel-bigip apply --file 'my site.yaml'${NEW_NETWORK_WARNING}`,
    ],
    [
      ['diff', '-f', 's.yaml', '--endpoints', 'file:b.json', '--save', 'p.json'],
      `flannel-bigip apply --plan p.json --file s.yaml --endpoints file:b.json${NEW_NETWORK_WARNING}`,
    ],
    [['apply', '-f', 's.yaml', '--yes'], null],
    [
      ['apply', '-f', 's.yaml', '--only', 'etcd', '--yes'],
      'ssh root@BIGIP-ADDRESS "tmsh -q list net tunnels vxlan; tmsh -q list net tunnels tunnel; tmsh -q list net self" | flannel-bigip diff --tmsh --file s.yaml   # print the remaining commands for 负载均衡',
    ],
    [['list', '--endpoints', 'file:broken.yaml'], null],
  ])('after %j is %s', async (args, step) => {
    expect(await suggested(args)).toBe(step);
  });

  it('is diff --tmsh for a BIG-IP without management access', async () => {
    const site = SITE.replace(/bigips:[\s\S]*/, '');
    const bigip = 'bigips: [{ name: f5, mode: static-routes, publicIP: 10.1.10.245 }]\n';
    const cwd = temporaryFolder({ 's.yaml': site + bigip });
    expect(await suggested(['apply', '-f', 's.yaml', '--yes'], cwd)).toBe(
      'ssh root@BIGIP-ADDRESS "tmsh -q list net route" | flannel-bigip diff --tmsh --file s.yaml   # print the remaining commands for f5',
    );
  });

  it('is omitted if the site is in sync', async () => {
    const cwd = temporaryFolder(FILES);
    await runBuiltCli(['apply', '-f', 's.yaml', '--yes'], { cwd });
    expect(await suggested(['diff', '-f', 's.yaml'], cwd)).toBeNull();
  });

  it('is omitted in a pipe, and for a site file from standard input', async () => {
    const cwd = temporaryFolder(FILES);
    const piped = await runBuiltCli(['diff', '-f', 's.yaml'], { cwd });
    const { screen } = await openTerminalWithCommand(
      ['sh', '-c', `${QUOTED_CLI_COMMAND} diff -f - < s.yaml`],
      cwd,
    ).ended;

    expect(piped).toEndWith(2);
    expect(piped.stdout.includes('Next:')).toBe(false);
    expect(screen).toContain('10.244.100.0');
    expect(screen).not.toContain('Next:');
  });
});
