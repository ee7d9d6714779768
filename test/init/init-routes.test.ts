import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { BigIpSite } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runBuiltCli, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { DECLINE_APPLY, DOWN, ENTER, INTERRUPT, UP } from '../support/cli/prompts.ts';

const device = useBigipSimulators();
const INIT = ['init', '--endpoints', 'file:store.json', '--yes', '--force', '--name', 'site-a'];

const runInSite = (site: BigIpSite, args: readonly string[]) =>
  runBuiltCli(args, { cwd: site.folder, env: site.env });

describe('init', () => {
  it('proposes static routes for a BIG-IP that is in the network of the nodes', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const refused = await runInSite(site, [...INIT, '--bigip', bigip.url]);
    const fingerprint = /[0-9A-F]{2}(:[0-9A-F]{2}){31}/.exec(refused.stderr)?.[0];
    expect(refused).toEndWith(64);
    expect(bigip.requests.length).toBe(0);
    expect(
      await runInSite(site, [...INIT, '--bigip', `${bigip.url},fingerprint=${fingerprint}`]),
    ).toEndWith(0);
    const { stdout } = await runInSite(site, ['diff']);
    expect(stdout).toMatch(/\+ \d static routes in \/Common\n {6}10.244.23.0\/24 /);
  });

  it.each([
    ['Enter', ENTER],
    ['n', `n${ENTER}`],
  ])('neither trusts an unknown certificate nor logs in after %s', async (_, input) => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const result = await runWithPromptsInProcess(
      ['init', '--endpoints', 'file:store.json', '--bigip', bigip.url, '-f', 'new.yaml'],
      site.folder,
      [
        ['Site name:', ENTER],
        ['fingerprint to the site file? (y/N)', input],
      ],
      { env: site.env },
    );
    expect(result).toEndWith(64);
    expect(bigip.requests).toEqual([]);
    expect(existsSync(path.join(site.folder, 'new.yaml'))).toBe(false);
  });

  it('includes an accepted fingerprint in the command that resumes after Ctrl-C', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const { screen } = await runWithPromptsInProcess(
      ['init', '--endpoints', 'file:store.json', '--bigip', bigip.url, '-f', 'new.yaml'],
      site.folder,
      [
        ['Site name:', ENTER],
        ['Trust this certificate', `y${ENTER}`],
        ['BIG-IP 1: mode:', INTERRUPT],
      ],
      { env: site.env },
    );
    expect(screen).toContain(`fingerprint=${bigip.fingerprint}`);
  });

  it('reuses the site name that owns the existing routes to the nodes', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const unit = ['--bigip', `${bigip.url},fingerprint=${bigip.fingerprint}`];
    await runInSite(site, [...INIT, ...unit]);
    await runInSite(site, ['apply', '--yes']);
    const words = ['init', '--endpoints', 'file:store.json', '--yes', '-f', '-', ...unit];
    const { stdout, stderr } = await runInSite(site, words);
    expect(parse(stdout).name).toBe('site-a');
    expect(stderr).toContain('owned by a site named site-a');
  });

  it('lists the missing fingerprints of all BIG-IPs in one error in non-interactive mode', async () => {
    const units = [await device(), await device()];
    const site = new BigIpSite(units);
    const { stderr } = await runInSite(site, [
      ...INIT,
      ...units.flatMap(({ url }) => ['--bigip', url]),
    ]);
    const [, options] = /non-interactive mode: (.*)\. Nothing was written/.exec(stderr) ?? [];
    expect(options?.split(', ')).toEqual(
      units.map(({ url }) => `--bigip ${url},fingerprint=VALUE`),
    );
  });

  it('offers to add the discovered HA peer, or warns about it in non-interactive mode', async () => {
    const [a, b] = ['lb1.example.com', 'lb2.example.com'];
    const first = await device({ hostname: a, peer: b, peerAddress: '127.0.0.2' });
    const port = Number(new URL(first.url).port);
    const second = { address: '127.0.0.2', port, underlay: '10.1.10.246/24' };
    const peer = await device({ hostname: b, peer: a, peerAddress: '127.0.0.1', ...second });
    const site = new BigIpSite([first]);
    const unit = `${first.url},fingerprint=${first.fingerprint}`;
    const initArgs = ['init', '--endpoints', 'file:store.json', '--bigip', unit];
    expect(
      await runWithPromptsInProcess(
        [...initArgs, '-f', 'new.yaml'],
        site.folder,
        [
          ['Site name:', ENTER],
          ['BIG-IP 1: mode:', ENTER],
          ['BIG-IP 1: name: (bigip-1)', ENTER],
          [`The BIG-IP at ${first.url} can fail over to its HA peer ${b}`, ''],
          ['Add another BIG-IP?', ENTER],
          ['Trust this certificate', `y${ENTER}`],
          ['BIG-IP 2: name: (lb2)', ENTER],
          ['Write new.yaml?', ENTER],
          DECLINE_APPLY,
        ],
        { env: site.env },
      ),
    ).toEndWith(0);
    const { bigips } = parse(readFileSync(path.join(site.folder, 'new.yaml'), 'utf8'));
    expect(bigips).toMatchObject([
      { publicIP: '10.1.10.245', management: { url: first.url } },
      { publicIP: '10.1.10.246', management: { url: peer.url }, mode: 'static-routes' },
    ]);
    expect(await runInSite(site, [...initArgs, '--yes', '-f', 'alone.yaml'])).toEndWith(0, {
      stderr: [`can fail over to its HA peer ${b}`],
    });
    const pairArgs = [...initArgs, '--bigip', `${peer.url},fingerprint=${peer.fingerprint}`];
    const { stderr } = await runInSite(site, [...pairArgs, '--yes', '-f', 'both.yaml']);
    expect(stderr).not.toContain('can fail over');
  });

  it('discovers an HA peer that the site file omits, and adds it', async () => {
    const [a, b] = ['lb1.example.com', 'lb2.example.com'];
    const first = await device({ hostname: a, peer: b, peerAddress: '127.0.0.2' });
    const port = Number(new URL(first.url).port);
    const peerOptions = { address: '127.0.0.2', port, underlay: '10.1.10.246/24' };
    await device({ hostname: b, peer: a, peerAddress: '127.0.0.1', ...peerOptions });
    const site = new BigIpSite([first]);
    const file = path.join(site.folder, 'flannel-bigip.yaml');
    const before = parse(readFileSync(file, 'utf8'));
    expect(
      await runWithPromptsInProcess(
        ['init'],
        site.folder,
        [
          ['flannel-bigip.yaml already defines the site site-a, with bigip-1.', ENTER],
          [`The BIG-IP at ${first.url} can fail over to its HA peer ${b}`, ''],
          [`❯ The HA peer ${b} at https://127.0.0.2:${port}`, ENTER],
          ['Trust this certificate', `y${ENTER}`],
          ['HA peer uses a VXLAN tunnel.', ''],
          ['❯ VXLAN tunnel', UP],
          ['❯ Static routes', ENTER],
          ['BIG-IP 2: name: (lb2)', ENTER],
          ['Add another BIG-IP?', ENTER],
          ['Write these changes to flannel-bigip.yaml?', ENTER],
          DECLINE_APPLY,
        ],
        { env: site.env },
      ),
    ).toEndWith(0);
    const { bigips, ...otherFields } = parse(readFileSync(file, 'utf8'));
    expect({ ...otherFields, bigips: bigips.slice(0, 1) }).toEqual(before);
    expect(bigips[1]).toMatchObject({ mode: 'static-routes', publicIP: '10.1.10.246' });
  });

  it('rejects a BIG-IP that is already in the site file', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    expect(await runWithPromptsInProcess(['init', '--bigip', bigip.url], site.folder)).toEndWith(
      1,
      {
        screen: [`already has the BIG-IP at ${bigip.url}, named bigip-1`, '--file other.yaml'],
      },
    );
    const typed = await runWithPromptsInProcess(['init'], site.folder, [
      ['already defines the site site-a, with bigip-1.', ENTER],
      ['(Enter: do not log in):', ENTER],
      ['BIG-IP 2: management address', `${bigip.url}${ENTER}`],
      [`${bigip.url} has already been added as bigip-1`, INTERRUPT],
    ]);
    expect(typed).toEndWith(130);
  });

  it('prompts for the password of a known user, retries after a typo, and recommends a mode', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const initArgs = [
      'init',
      '--endpoints',
      'file:store.json',
      '--bigip',
      bigip.url,
      '-f',
      'new.yaml',
    ];
    const question = `Password for ${bigip.user} on ${bigip.url}:`;
    const next = 'How do you want to continue?';
    const result = await runWithPromptsInProcess(
      initArgs,
      site.folder,
      [
        ['Site name:', ENTER],
        ['Trust this certificate', `y${ENTER}`],
        [question, `wrong${ENTER}`],
        [next, ENTER],
        [question, ENTER],
        ['No password was entered.', ''],
        // Typed here, it is not shown.
        [next, `${bigip.password}${ENTER}`],
        [question, `<${ENTER}`],
        [next, `${DOWN}${ENTER}`],
        [`User name for ${bigip.url}`, `${bigip.user}${ENTER}`],
        [question, `${bigip.password}${ENTER}`],
        ["is in the nodes' network, so both modes work", ''],
        ["❯ Static routes: requires a self IP in the nodes' network (recommended)", ENTER],
        ['BIG-IP 1: name: (bigip-1)', ENTER],
        ['Write new.yaml?', ENTER],
        DECLINE_APPLY,
      ],
      { env: { BIGIP_USERNAME: bigip.user } },
    );
    expect(result).toEndWith(0);
    expect(result.screen).not.toContain(bigip.password);
    const logins = bigip.requests.filter(({ path: requestPath }) =>
      requestPath.endsWith('/authn/login'),
    );
    expect(logins.length).toBe(2);
  });

  it('prompts for the password again after going back, and reuses it for the second BIG-IP', async () => {
    const units = [await device(), await device({ underlay: '10.1.10.246/24' })];
    const [first, second] = units as [BigIpSimulator, BigIpSimulator];
    const site = new BigIpSite(units);
    const bigipArgs = units.flatMap(({ url, fingerprint }) => [
      '--bigip',
      `${url},fingerprint=${fingerprint}`,
    ]);
    const question = `Password for ${first.user} on ${first.url}:`;
    const { screen } = await runWithPromptsInProcess(
      ['init', '--endpoints', 'file:store.json', '-f', 'new.yaml', ...bigipArgs],
      site.folder,
      [
        ['Site name:', ENTER],
        [question, ENTER],
        ['How do you want to continue?', `${DOWN}${DOWN}${ENTER}`],
        ['BIG-IP 1: mode:', `${UP}${ENTER}`],
        ['Site name:', ENTER],
        [question, `${first.password}${ENTER}`],
        ['BIG-IP 1: mode:', ENTER],
        ['BIG-IP 1: name: (bigip-1)', ENTER],
        ['BIG-IP 2: mode:', ENTER],
        ['BIG-IP 2: name:', ENTER],
        ['Write new.yaml?', ENTER],
        DECLINE_APPLY,
      ],
      { env: { BIGIP_USERNAME: first.user } },
    );
    expect(screen).not.toContain(`on ${second.url}:`);
  });

  it("proposes a tunnel for a BIG-IP outside the nodes' network", async () => {
    const simulator = await device({ underlay: '192.168.5.10/24' });
    const site = new BigIpSite([simulator]);
    const refused = await runInSite(site, [...INIT, '--bigip', simulator.url]);
    const fingerprint = /[0-9A-F]{2}(:[0-9A-F]{2}){31}/.exec(refused.stderr)?.[0];
    const unit = `${simulator.url},fingerprint=${fingerprint},publicIP=192.168.5.10`;
    const { stdout } = await runInSite(site, [...INIT, '-f', '-', '--bigip', unit]);
    const [bigip] = parse(stdout).bigips;
    expect(bigip).toMatchObject({ subnet: expect.anything(), publicIP: '192.168.5.10' });
  });
});
