/** Creating a tunnel can switch on `accept-ip-options` for the whole BIG-IP. */
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { TunnelSite } from '../support/bigip/tunnel-site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { waitUntil } from '../support/wait.ts';

const startDevice = useBigipSimulators();
const APPLY = ['apply', '--yes'];
const SETTING = 'traffic-control';
const RESET_COMMAND = 'tmsh modify ltm global-settings traffic-control accept-ip-options disabled';

async function createSite(tunnelsEnableIpOptions = true) {
  const device = await startDevice({ tunnelsEnableIpOptions });
  return { device, site: new TunnelSite(device, 'cis: false') };
}

const readSetting = (device: BigIpSimulator) =>
  device.list('ltm/global-settings')[0]?.['acceptIpOptions'];

const hasWrittenSetting = (device: BigIpSimulator) =>
  listWriteRequests(device).some((request) => request.endsWith(SETTING));

function onTunnelCreation(device: BigIpSimulator, action: () => Promise<void> | void): void {
  device.before(async ({ method, path }) => {
    if (method === 'POST' && path.endsWith('/net/tunnels/tunnel')) await action();
  });
}

describe('a setting that was off', () => {
  it('is off again in the configuration that apply saves', async () => {
    const { device, site } = await createSite();
    const result = await site.run(APPLY);
    expect(result).toEndWith(0);
    expect(result.stderr).not.toContain('accept-ip-options');
    device.reboot();
    expect(readSetting(device)).toBe('disabled');
  });

  it('is off after apply --replace, and after restore has recreated the former tunnel', async () => {
    const { device, site } = await createSite();
    await site.setUp();
    site.changePublicIp();
    const replacement = await site.confirm('apply', '--replace', '-o', 'json');
    expect(replacement).toEndWith(0);
    expect(readSetting(device)).toBe('disabled');

    expect(await site.confirm('restore', JSON.parse(replacement.stdout).run)).toEndWith(0);
    expect(readSetting(device)).toBe('disabled');
  });

  it('is off after Ctrl-C during the creation of the tunnel', async () => {
    const { device, site } = await createSite();
    const running = site.start(APPLY);
    onTunnelCreation(device, async () => {
      running.child.kill('SIGINT');
      await waitUntil('the signal to be heard', () => running.stderr().includes('Stopping'));
    });
    expect(await running.result).toEndWith(130);
    expect(readSetting(device)).toBe('disabled');
  });

  it('is off if the run fails without learning that the tunnel was created', async () => {
    const { device, site } = await createSite();
    device.fail({ method: 'POST', path: 'tunnels/tunnel', answer: 'reset', afterwards: true });
    onTunnelCreation(device, () => device.fail({ path: '~fl-tunnel', answer: 'role' }));
    expect(await site.run(APPLY)).toEndWith(1);
    expect(device.macOf('/Common/fl-tunnel')).not.toBeNull();
    expect(readSetting(device)).toBe('disabled');
  });

  it.each([
    ['refuses to change it', 'PATCH', 'role'],
    ['ignores the change', 'PATCH', '200-ignored'],
    ['no longer shows it', 'GET', 'role'],
  ] as const)(
    'gets a warning with the tmsh command if the BIG-IP %s',
    async (_, method, answer) => {
      const { device, site } = await createSite();
      onTunnelCreation(device, () => device.fail({ method, path: SETTING, answer, times: 99 }));
      expect(await site.run(APPLY)).toEndWith(0, {
        stdout: ['Applied and verified'],
        stderr: [RESET_COMMAND],
      });
    },
  );
});

describe('the setting is not written', () => {
  it('if it was on before', async () => {
    const { device, site } = await createSite();
    device.put('ltm/global-settings', { name: SETTING, acceptIpOptions: 'enabled' });
    expect(await site.run(APPLY)).toEndWith(0);
    expect(hasWrittenSetting(device)).toBe(false);
  });

  it('if the tunnel leaves it off', async () => {
    const { device, site } = await createSite(false);
    expect(await site.run(APPLY)).toEndWith(0);
    expect(hasWrittenSetting(device)).toBe(false);
  });

  it.each(['role', '404-starting', 'reset'] as const)(
    'if its first read fails with %s, which is not repeated',
    async (answer) => {
      const { device, site } = await createSite();
      device.fail({ path: SETTING, answer, times: 99 });
      const result = await site.run(APPLY);
      expect(result).toEndWith(0);
      expect(result.stderr).not.toContain('accept-ip-options');
      expect(device.requests.filter(({ path }) => path.endsWith(SETTING))).toHaveLength(1);
    },
  );
});

it('is not requested by a run that creates no tunnel', async () => {
  const { device, site } = await createSite();
  await site.setUp();
  const earlierCount = device.requests.length;
  expect(await site.confirm('remove', 'bigip-1')).toEndWith(0);
  expect(
    device.requests
      .slice(earlierCount)
      .map(({ path }) => path)
      .join(),
  ).not.toContain(SETTING);
});
