import { rmSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BigIpSimulator, startBigIp } from '../support/bigip/device.ts';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import { BigIpSite, bigipStoreJson, TUNNEL_MACS } from '../support/bigip/site.ts';
import { measurePage } from '../support/browser.ts';
import { type RunningWatch, startWatch } from '../support/cli/watch.ts';
import { freePorts } from '../support/network/ports.ts';

let device: BigIpSimulator;
let watch: RunningWatch;
let url: string;
/** The status page after a lease was restored, while the network config differs from the site file. */
let page: string;

const fetchPage = async () => (await fetch(url)).text();

beforeAll(async () => {
  device = await startBigIp({ macs: TUNNEL_MACS });
  configureVxlanManually(device);
  const store = bigipStoreJson().replace('10.244.10.0', '10.244.20.0');
  const site = new BigIpSite([device], { 'store.json': store });
  const [port] = await freePorts(1);
  url = `http://127.0.0.1:${port}/`;
  watch = startWatch(['watch', '--listen', `127.0.0.1:${port}`], {
    cwd: site.folder,
    env: site.env,
  });
  await watch.clock.advanceUntil('the lease', () =>
    watch.stderr().includes('action=create object=/coreos.com/network/subnets'),
  );
  await watch.clock.advanceUntil('the page to show both events', async () => {
    page = await fetchPage();
    return page.includes('the lease of bigip-1') && page.includes('does not match the site file');
  });
  return () => rmSync(path.join(site.folder), { recursive: true });
});
afterAll(async () => {
  await watch.stop();
  await device.stop();
});

describe('the page that watch serves', () => {
  it('shows each problem with its age and fix, and the recent changes', () => {
    const text = page.replace(/<[^>]+>/g, ' ').replace(/\s+/g, ' ');

    expect(text).toMatch(
      /site-a Status of flannel-bigip watch at \d\d:\d\d UTC\. .* ✗ (Some t|T)raffic is .* [1-9] failures?/,
    );
    expect(text).toMatch(
      /Problems .*network config in etcd does not match .* Since \d\d:\d\d UTC \(\d+s\) .* flannel-bigip apply/,
    );
    expect(text).toMatch(
      /Recent changes Created the lease of bigip-1, which was already missing when watch connected to etcd\. \d\d:\d\d UTC, \d+s ago, in etcd: \/coreos.com\/network\/subnets\/10.244.100.0-24/,
    );
  });

  it('reloads itself until it is paused', async () => {
    const readReloadControls = async (query: string) => {
      const text = await (await fetch(`${url}${query}`)).text();
      return [
        text.includes('<meta http-equiv="refresh" content="10"/>'),
        /href="(\?\w*)"/.exec(text)?.[1],
      ];
    };
    expect(await readReloadControls('')).toEqual([true, '?paused']);
    expect(await readReloadControls('?paused')).toEqual([false, '?']);
    expect(await readReloadControls('?')).toEqual([true, '?paused']);
    expect(await readReloadControls('?any=thing')).toEqual([true, '?paused']);
  });

  it('sends no extra requests to the BIG-IP for page views, and shows no password', async () => {
    const requestCountBefore = device.requests.length;
    const pages = await Promise.all(Array.from({ length: 100 }, fetchPage));

    // The limit allows for the requests that `watch` sends anyway.
    expect(device.requests.length - requestCountBefore).toBeLessThan(50);
    expect(pages.filter((html) => html.includes(device.password))).toEqual([]);
  });

  it.each([
    ['light', 'a phone', 360],
    ['dark', 'a wall', 1920],
  ] as const)(
    'is readable in %s colours on %s',
    async (scheme, _, width) => {
      const { looked, ground, text, ...measurements } = await measurePage(page, scheme, width);

      expect(looked).toBeGreaterThan(50);
      expect(measurements).toEqual({
        scripts: 0,
        overflowing: [],
        faint: [],
        tiny: [],
        isTooWide: false,
      });
    },
    60_000,
  );
});
