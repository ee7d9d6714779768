import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { putPool, putVirtualServer } from '../support/bigip/applications.ts';
import { type RecordedSite, startRecordedSite } from '../support/cis/recorded-site.ts';
import { LIVED_IN_RECORDING, loadRecording, vary } from '../support/cis/recordings.ts';
import { createScene } from '../support/cis/scene.ts';
import { runWithPromptsInProcess } from '../support/cli/built-cli.ts';

const LEFTOVERS = Array.from({ length: 25 }, (_, index) => new RegExp(`/old${index}\\b`));
const toOneLine = (text: string) => text.replace(/\s+/g, ' ');
const ignore = (...names: string[]) => names.flatMap((name) => ['--ignore', name]);

describe('a cluster with 150 applications, 25 leftovers and one outage', () => {
  let site: RecordedSite;
  beforeAll(async () => {
    site = await startRecordedSite(loadRecording(LIVED_IN_RECORDING));
  });
  afterAll(() => site.stop());

  it('fits in 60 lines of a terminal, which state each cause once and name every affected application', async () => {
    const { code, screen } = await site.runInTerminal('doctor');
    const lines = screen.trimEnd().split('\n');

    expect(code).toBe(2);
    expect(lines.length).toBeLessThanOrEqual(60);
    // A command stays on one line, however long the path of the user's kubeconfig is.
    const linesWithoutPath = lines.map((line) => line.replace(/(?<=kubectl) --kubeconfig \S+/, ''));
    expect(linesWithoutPath.filter((line) => line.length > 80)).toEqual([]);
    for (const name of [...LEFTOVERS, /payments\/checkout/]) expect(screen).toMatch(name);
    for (const cause of [
      'requires the label',
      'does not exist',
      'TLS profile not found',
      '--ipam.',
    ])
      expect(toOneLine(screen).split(cause)).toHaveLength(2);
    expect(toOneLine(screen)).toMatch(
      /Traffic is lost: all requests to identity\/old21, media\/old22 fail\. Down: payments\/checkout has no ready pod\. Not serving: .* Not published: /,
    );
  });

  it('keeps the finding of an emptied pool, and states each failure once', async () => {
    const other = await startRecordedSite(loadRecording(LIVED_IN_RECORDING));
    onTestFinished(() => other.stop());
    putPool(other.device, '/k8s/Shared/app101_80_search_search_app101_example_test', []);
    putPool(other.device, '/k8s/Shared/app0_80_billing_billing_app0_example_test', [
      { address: '10.244.1.10', port: 8080, state: 'down' },
    ]);
    const text = toOneLine((await other.runInTerminal('doctor')).screen);

    expect(text.split('although search/app101 has ready pods')).toHaveLength(2);
    expect(text).not.toContain('[ERROR]');
    expect(text).toMatch(/marks every member of pool \S+ as down\. Lost: billing\/app0 /);
    expect(text).not.toMatch(/See the failed check bigip-pools|bigip-pools: not checked/);
  });

  it('has a row for each pool and resource with --verbose', async () => {
    const { screen } = await site.runInTerminal('doctor', '--verbose');
    expect(screen.match(/^PROBLEM /gm)).toHaveLength(26);
  });

  it('passes once the leftovers that lose traffic are ignored, by resource or by pool', async () => {
    const pool = '/k8s/Shared/old22_81_media_media_old22_example_test';
    const flags = ignore('virtualserver/identity/old21', pool, 'VirtualServer/media/olt10');
    const { code, stdout } = await site.run('doctor', ...flags);

    expect(code).toBe(0);
    expect(stdout).toContain('Ignored: 1 resource and 2 pools.');
    expect(stdout).toContain('olt10 matches no pool or resource that was read. Did you mean');
    expect(stdout).toContain('Down: payments/checkout has no ready pod');
    expect(stdout).not.toMatch(/(identity\/old21|media\/old22)\b/);
  });

  it('gets its own verdict without a BIG-IP, which counts only the certain causes', async () => {
    const flags = ['--only', 'cis', '-o', 'json', ...ignore('Ingress/depot/old14')];
    const { code, stdout } = await site.runWithoutBigip('doctor', ...flags);

    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({
      ignored: { resources: ['Ingress/depot/old14'], pools: [], unmatched: [] },
      verdict: {
        traffic: 'not-verified',
        unpublished: 9,
        message: expect.stringMatching(/^9 of 175 resources cannot be published: .* 11 more have/),
      },
    });
  });
});

it('a terminal shows a missing route once, after the applications that it cuts off', async () => {
  const scene = await createScene({
    units: [{ isAnswering: (ip) => !ip.startsWith('10.244.12.') }],
  });
  scene.device.drop('net/route/~Common~node-12');
  for (const host of [1, 2, 3, 4, 5]) {
    const [healthy, cutOff] = [`10.244.11.${host + 10}`, `10.244.12.${host + 10}`];
    const pool = `/k8s/Shared/app${host}_80_shop`;
    scene.addService(`app${host}`, [healthy, cutOff]);
    putPool(scene.device, pool, [
      { address: healthy, port: 8080, state: 'up' },
      { address: cutOff, port: 8080, state: 'down' },
    ]);
    putVirtualServer(scene.device, `${pool}_vs`, { pool, destination: `192.0.2.${host}:80` });
  }
  const { folder, flags, env } = scene.setup;
  const { screen } = await runWithPromptsInProcess(['doctor', ...flags], folder, [], { env });

  expect(toOneLine(screen)).toMatch(
    /No correct route to node-12\. See the failed check bigip-routes\. Lost: shop\/app1, shop\/app2, shop\/app3, shop\/app4, shop\/app5.* Traffic is lost: .*tmsh create net route /,
  );
  expect(screen.split('No correct route')).toHaveLength(2);
});

it('a terminal does not merge causes that need different fixes', async () => {
  const recording = loadRecording('ok-vs-one-path');
  const front = recording.objects.find(({ kind }) => kind === 'VirtualServer');
  const specs = {
    a: { host: 'a.test', virtualServerAddress: '198.51.100.10' },
    b: { host: 'b.test', virtualServerAddress: '198.51.100.31' },
    c: { host: 'b.test', virtualServerAddress: '198.51.100.32' },
    d: { host: 'd.test' },
    e: { host: 'e.test', ipamLabel: 'test' },
  };
  for (const [name, spec] of Object.entries(specs)) {
    recording.objects.push({
      apiVersion: 'cis.f5.com/v1',
      kind: 'VirtualServer',
      metadata: { ...front?.metadata, name },
      spec: { ...spec, pools: [{ path: '/', service: 'web-ui', servicePort: 80 }] },
    });
  }
  const site = await startRecordedSite(recording);
  onTestFinished(() => site.stop());
  const text = toOneLine((await site.runInTerminal('doctor')).screen);

  for (const fix of [
    'another address',
    'the same address',
    'without --ipam',
    'has no address. Not published: VirtualServer/shop/d Set',
  ])
    expect(text).toContain(fix);
});

describe('--ignore', () => {
  const FRONT = 'VirtualServer/shop/front';

  async function start(recording: ReturnType<typeof loadRecording>) {
    const site = await startRecordedSite(recording);
    onTestFinished(() => site.stop());
    const diagnose = async (...flags: string[]) =>
      JSON.parse((await site.run('doctor', '-o', 'json', ...flags)).stdout);
    return { site, diagnose };
  }

  it('lets the working members of an ignored resource prove the paths', async () => {
    const recording = loadRecording('bad-vs-own-partition-no-label');
    const { diagnose } = await start(recording);
    const { verdict, ignored } = await diagnose(...ignore(FRONT, 'VirtualServer/shop/cart'));

    expect(ignored.pools).toHaveLength(1);
    expect(verdict).toMatchObject({ traffic: 'verified', unpublished: 0 });
  });

  it.each(['bad-vs-wildcard-ab', 'ok-vs-blue-green'])(
    'takes along the pools that the BIG-IP does not select in %s',
    async (name) => {
      const { diagnose } = await start(loadRecording(name));
      expect((await diagnose(...ignore(FRONT))).ignored.pools).toHaveLength(2);
    },
  );

  it('suggests the resource for the name of a Service, also in JUnit', async () => {
    const { site } = await start(loadRecording('ok-vs-one-path'));
    const { stdout } = await site.run('doctor', '-o', 'junit', ...ignore('shop/web-ui'));
    expect(stdout).toContain(`Did you mean ${FRONT}?`);
  });

  it('does not take along a pool that another virtual server uses', async () => {
    const { site, diagnose } = await start(loadRecording('bad-wrong-service-port'));
    const { ok, ignored } = await diagnose(...ignore(FRONT));
    expect(ok).toBe(true);

    const settings = { destination: '198.51.100.99:80', pool: ignored.pools[0] };
    putVirtualServer(site.device, '/Common/manual', settings);
    expect(await diagnose(...ignore(FRONT))).toMatchObject({ ok: false, ignored: { pools: [] } });
  });

  it('does not take along a pool that another resource uses', async () => {
    const recording = loadRecording('ok-ts-tcp');
    const servers = recording.objects.filter(({ kind }) => kind === 'TransportServer');
    recording.objects.push(...vary(servers, { '"name":"db"': '"name":"copy"' }));
    const { diagnose } = await start(recording);

    expect((await diagnose(...ignore('TransportServer/shop/copy'))).ignored.pools).toEqual([]);
  });

  it('applies to a support bundle, and adds to ignorePools', async () => {
    const { site } = await start(loadRecording('bad-wrong-service-port'));
    expect(await site.run('doctor', 'bundle', 'case.tar.gz')).toEndWith(0);
    expect(await site.runOffline('doctor', '--from', 'case.tar.gz')).toEndWith(2);
    expect(await site.runOffline('doctor', '--from', 'case.tar.gz', ...ignore(FRONT))).toEndWith(0);

    site.device.put('ltm/pool', { name: 'old', members: [] });
    expect(await site.run('init', '--yes')).toEndWith(0);
    const siteFile = path.join(site.folder, 'flannel-bigip.yaml');
    writeFileSync(siteFile, 'ignorePools: [/Common/old]\n', { flag: 'a' });
    expect((await site.runWithoutBigip('doctor', ...ignore(FRONT))).stdout).toContain(
      'Ignored: 1 resource and 2 pools.',
    );
  });
});
