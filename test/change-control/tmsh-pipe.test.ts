// Without input, `diff --tmsh` prints the command that pipes in the BIG-IP's configuration. The tests run that command in a shell.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { BigIpSite, bigipStoreJson, DEFAULT_TEST_NODES } from '../support/bigip/site.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import { DEFAULT_SITE_YAML, HA_PAIR_SITE_YAML } from '../support/sites.ts';

const ETCD = 'etcd: { endpoints: ["file:store.json"] }\n';
const NO_CIS = `${DEFAULT_SITE_YAML}    cis: false\n`;
const POD_ROUTES = `${DEFAULT_SITE_YAML}    podRoutes: true\n`;
const ROUTED = DEFAULT_SITE_YAML.replace(
  /subnet:.*/s,
  'mode: static-routes\n    publicIP: 10.1.10.245\n',
);
const [NODE, OTHER_NODE] = DEFAULT_TEST_NODES;
const NEW_MAC = '5a:7d:2e:91:0c:99';

function diff(site: string, flags: readonly string[] = [], input = '', store = bigipStoreJson()) {
  const files = { 'flannel-bigip.yaml': site + ETCD, 'store.json': store };
  return new BigIpSite([], files).run(['diff', '--tmsh', ...flags], { input });
}

const listPipes = (stderr: string) => stderr.match(/(?<=^ {2})ssh .*/gm) ?? [];

/** Returns what a shell passes to the BIG-IP and to flannel-bigip. */
function runPipe(pipe = '') {
  const stubs = 'ssh() { echo "$2"; }; flannel-bigip() { cat; printf "%s\\n" "$@"; }';
  const output = execFileSync('bash', ['-c', `${stubs}; ${pipe}`], { encoding: 'utf8' });
  const [remoteCommand = '', ...args] = output.trim().split('\n');
  return { remoteCommand, args };
}

/** Converts the `create` commands of `diff --tmsh` to what a list command prints once they have run. */
function simulateListing(script: string, listCommand: string): string {
  const creation = /^create (net (?:tunnels \w+|\w+)) (\S+) (.*)$/gm;
  return [...script.matchAll(creation)]
    .filter(([, kind]) => listCommand.includes(`list ${kind}`))
    .map(([, kind, name, fields]) => `${kind} ${name} { ${fields} }\n`)
    .join('');
}

function formatFdbRecords(nodes: readonly { number: number; mac: string }[]): string {
  const records = nodes.map(({ number, mac }) => `${mac} { endpoint 10.1.10.${number} }`);
  return `net fdb tunnel fl-tunnel { records { ${records.join(' ')} } }\n`;
}

describe('diff --tmsh without input', () => {
  it.each([
    ['with CIS', DEFAULT_SITE_YAML, 0],
    ['without CIS', NO_CIS, 1],
    ['with podRoutes', POD_ROUTES, 1],
  ])("prints the manual's command for a tunnel %s", async (_, site, index) => {
    const manual = readFileSync('docs/reference/vxlan.md', 'utf8').replaceAll('\\\n  ', '');
    const command = manual
      .match(/ssh .*diff --tmsh/g)
      ?.[index]?.replace('10.1.1.245', 'BIGIP-ADDRESS');
    const result = await diff(site);
    expect(result).toEndWith(2);
    expect(listPipes(result.stderr)).toEqual([command]);
    expect(result.stdout).not.toContain('ssh');
  });

  it('prints that command in a terminal too', async () => {
    const files = {
      'flannel-bigip.yaml': DEFAULT_SITE_YAML + ETCD,
      'store.json': bigipStoreJson(),
    };
    expect(await openTerminal(['diff', '--tmsh'], temporaryFolder(files)).ended).toEndWith(2, {
      screen: /assumes that nothing is set up.*ssh root@BIGIP-ADDRESS "tmsh -q list /s,
    });
  });

  it('lists only the routes for static routes', async () => {
    const [pipe] = listPipes((await diff(ROUTED)).stderr);
    expect(runPipe(pipe).remoteCommand).toBe('tmsh -q list net route');
  });

  it.each([
    ['without CIS', NO_CIS],
    ['with podRoutes', POD_ROUTES],
  ])("leads to commands that replace a node's old MAC %s", async (_, site) => {
    const { remoteCommand } = runPipe(listPipes((await diff(site)).stderr)[0]);
    const rebooted = [{ ...NODE, mac: NEW_MAC }, OTHER_NODE];
    const listsRecordsOfCis = site === POD_ROUTES && remoteCommand.includes('list net fdb tunnel');
    // The routes and their ARP entries are the same with podRoutes as without CIS.
    const objects = simulateListing((await diff(NO_CIS)).stdout, remoteCommand);
    const listing = objects + (listsRecordsOfCis ? formatFdbRecords(rebooted) : '');

    const result = await diff(site, [], listing, bigipStoreJson({}, rebooted));
    expect(result.stdout).toMatch(new RegExp(`^modify net arp \\S+ mac-address ${NEW_MAC}$`, 'm'));
    expect(result.stdout).not.toMatch(/^create net (arp|route|self|tunnels)/m);
    expect(result.stderr).toBe('');
  });

  it('selects each of several BIG-IPs, and quotes their commands for the shell', async () => {
    const site = `${HA_PAIR_SITE_YAML.replace('bigip-1', 'etcd')}    cis: false\n`;
    const [first, second] = listPipes((await diff(site)).stderr).map(runPipe);
    expect(first?.args).toEqual(['diff', '--tmsh', '--only', 'bigip/etcd']);
    expect(second?.args).toEqual(['diff', '--tmsh', '--only', 'bigip-2']);
    expect(second?.remoteCommand).toMatch(/^tmsh -q -c "cd \/; .*list net route recursive"$/);
    expect(listPipes((await diff(site, ['--only', 'bigip-2'])).stderr)).toEqual([
      expect.stringMatching(/--only bigip-2$/),
    ]);
  });

  it('repeats --file', async () => {
    const [pipe] = listPipes((await diff(NO_CIS, ['-f', 'flannel-bigip.yaml'])).stderr);
    expect(runPipe(pipe).args).toEqual(['diff', '--tmsh', '--file', 'flannel-bigip.yaml']);
  });

  it('says nothing if the site file occupies standard input', async () => {
    expect(await diff('', ['--file', '-'], DEFAULT_SITE_YAML)).toEndWith(2, { stderr: '' });
  });
});

describe('diff --tmsh with the listing of a BIG-IP that has all objects', () => {
  const PROMPT = 'admin@(bigip1)(cfg-sync Standalone)(Active)(/Common)(tmos)# ';
  const KINDS = ['net tunnels vxlan', 'net tunnels tunnel', 'net self'];

  it.each<[string, (kind: string) => string, string]>([
    ['the output of tmsh -q', () => '', ''],
    ['a shell session with tmsh -q', (kind) => `[root@f5:Active] ~ # tmsh -q list ${kind}\n`, ''],
    ['a shell session without -q', (kind) => `[root@f5:Active] ~ # tmsh list ${kind}\n`, ''],
    [
      'a tmsh session in which the user turned off the pager, and answered y',
      (kind) => `${PROMPT}list ${kind}\nDisplay all 120 items? (y/n) y\n`,
      `${PROMPT}modify cli preference pager disabled\n`,
    ],
  ])('finds no change in %s', async (_, formatCommand, preamble) => {
    const { stdout: script } = await diff(DEFAULT_SITE_YAML);
    const listings = KINDS.map(
      (kind) => formatCommand(kind) + simulateListing(script, `list ${kind}`),
    );
    expect(await diff(DEFAULT_SITE_YAML, [], preamble + listings.join(''))).toEndWith(0);
  });
});
