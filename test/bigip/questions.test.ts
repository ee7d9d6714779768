import { describe, expect, it } from 'vitest';
import { BigIpSite, listWriteRequests } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { openTerminal } from '../support/cli/terminal.ts';

const device = useBigipSimulators();
const APPLY = ['apply', '--only', 'bigip'];

describe('apply on a BIG-IP at a terminal', () => {
  it('prompts for credentials without echoing the password, then applies the plan after confirmation', async () => {
    const bigip = await device();
    const { folder } = new BigIpSite([bigip]);
    const terminal = openTerminal(APPLY, folder);
    await terminal.waitForText('User name for BIG-IPs:');
    terminal.sendKeys(`${bigip.user}\r`);
    await terminal.waitForText('Password for fluser on BIG-IPs:');
    terminal.sendKeys(`${bigip.password}\r`);
    await terminal.waitForText('Apply these changes?');
    terminal.sendKeys('y\r');
    const result = await terminal.ended;
    expect(result).toEndWith(0, { screen: [expect.not.stringContaining(bigip.password)] });
    expect(bigip.saves).toBe(1);
    expect([...bigip.tokens]).toEqual([]);
    expect(result.screen.indexOf('+ /Common/fl-tunnel')).toBeLessThan(
      result.screen.indexOf('Apply these changes?'),
    );
  });

  it('prompts only once more for a wrong password, even if several BIG-IPs reject it', async () => {
    const units = [await device(), await device()];
    const { folder } = new BigIpSite(units);
    const question = 'Password for fluser on BIG-IPs:';
    const { code, screen } = await runWithPromptsInProcess(
      ['diff', '--only', 'bigip'],
      folder,
      [
        [question, 'wrong\r'],
        ['rejected the user name or password. Try again', ''],
        [question, `${units[0]?.password}\r`],
      ],
      { env: { BIGIP_USERNAME: 'fluser' } },
    );
    const logins = units.map(({ requests }) =>
      requests.filter(({ path }) => path.endsWith('/login')),
    );
    expect({ code, screen }).toEndWith(2);
    expect(logins.map(({ length }) => length)).toEqual([2, 2]);
  });

  it('does not prompt for a password in watch, and exits instead', async () => {
    const { folder } = new BigIpSite([await device()]);
    const env = { BIGIP_USERNAME: 'fluser' };
    expect(await runWithPromptsInProcess(['watch'], folder, [], { env })).toEndWith(64, {
      screen: ['No password is set for the'],
    });
  });

  it('changes nothing after Ctrl-C, and deletes its token', async () => {
    const bigip = await device();
    const site = new BigIpSite([bigip]);
    const terminal = openTerminal(APPLY, site.folder, { env: site.env });
    await terminal.waitForText('Apply these changes?');
    terminal.sendKeys('\u0003');
    expect(await terminal.ended).toEndWith(130, {
      screen: ['Interrupted at the prompt. Nothing was changed.'],
    });
    expect(listWriteRequests(bigip)).toEqual([]);
    expect([...bigip.tokens]).toEqual([]);
  });
});
