import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, bigipSiteYaml } from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { ENTER } from '../support/cli/prompts.ts';
import { siteFileHeader } from '../support/sites.ts';

const startBigip = useBigipSimulators();
const QUESTION = 'Trust this certificate';

/** Creates a site file that has no self IP, and nothing to verify the BIG-IP's certificate with. */
async function createUntrustedSite({ hasTunnel = true, isFlowStyle = false } = {}) {
  const bigip = await startBigip();
  if (hasTunnel) configureVxlanManually(bigip);
  const management = isFlowStyle ? ` { url: "${bigip.url}" }` : `\n      url: ${bigip.url}`;
  const text = bigipSiteYaml([bigip], { selfIP: null }).replace(
    /management:.*/s,
    `management:${management}\n`,
  );
  const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });
  return {
    bigip,
    site,
    text,
    readSiteFile: () => readFileSync(path.join(site.folder, 'flannel-bigip.yaml'), 'utf8'),
    fill: (input: string) =>
      runWithPromptsInProcess(['init', 'fill'], site.folder, [[QUESTION, `${input}${ENTER}`]], {
        env: site.env,
      }),
  };
}

describe('init fill with an untrusted certificate', () => {
  it.each([false, true])(
    'stores the accepted fingerprint (flow style: %s)',
    async (isFlowStyle) => {
      const { bigip, site, fill, readSiteFile } = await createUntrustedSite({ isFlowStyle });
      const result = await fill('y');
      expect(result).toEndWith(0);
      expect(result.screen.split(QUESTION)[0]).toContain(bigip.fingerprint);
      expect(parse(readSiteFile()).bigips).toMatchObject([
        { selfIP: '10.244.100.10', management: { url: bigip.url, fingerprint: bigip.fingerprint } },
      ]);
      expect(await site.run(['init', 'fill'])).toEndWith(0, { stdout: ['No changes.'] });
    },
  );

  it('stores the accepted fingerprint even if the tunnel does not exist yet', async () => {
    const { bigip, fill, readSiteFile } = await createUntrustedSite({ hasTunnel: false });
    expect(await fill('y')).toEndWith(1);
    expect(readSiteFile()).toContain(bigip.fingerprint);
  });

  it('sends no credentials if the user declines', async () => {
    const { bigip, text, fill, readSiteFile } = await createUntrustedSite();
    expect(await fill('')).toEndWith(1);
    expect(bigip.requests).toEqual([]);
    expect(readSiteFile()).toBe(text);
  });

  it('shows the fingerprint with --yes, but does not accept it', async () => {
    const { bigip, site, text, readSiteFile } = await createUntrustedSite();
    const result = await site.run(['init', 'fill', '--yes']);
    expect(result).toEndWith(1, { stderr: [bigip.fingerprint, 'management.fingerprint'] });
    expect(bigip.requests).toEqual([]);
    expect(readSiteFile()).toBe(text);
  });
});

it('init fill writes no selfIP for a BIG-IP whose subnet Kubernetes allocates', async () => {
  const bigip = await startBigip();
  configureVxlanManually(bigip);
  const text = `${siteFileHeader('site-a')}subnetManager: kubernetes
network: { Network: 10.244.0.0/16, Backend: { Type: vxlan } }
bigips:
  - name: bigip-1
    management: { url: "${bigip.url}", fingerprint: "${bigip.fingerprint}" }
`;
  const site = new BigIpSite([bigip], { 'flannel-bigip.yaml': text });

  expect(await site.run(['init', 'fill'])).toEndWith(0, { stdout: ['publicIP: 10.1.10.245'] });
  const validation = await runCliFast(['validate', '--strict'], { cwd: site.folder });
  expect(validation).toEndWith(0);
});
