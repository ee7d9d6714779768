/** Varies the recordings around features of CIS that look like faults, to show where the intended setup ends and a fault begins. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { putPool } from '../support/bigip/applications.ts';
import { type RecordedSite, startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording, type Recording, vary } from '../support/cis/recordings.ts';
import { parseDoctorReport } from './doctor-report.ts';

const WEB_POOL = '/k8s/Shared/web_ui_80_shop_shop_example_test';

async function start(recording: Recording): Promise<RecordedSite> {
  const site = await startRecordedSite(recording);
  onTestFinished(() => site.stop());
  return site;
}

async function diagnose(site: RecordedSite) {
  const report = parseDoctorReport(await site.run('doctor', '-o', 'json'));
  return { ...report, warnedIds: report.warnedIds.filter((id) => id !== 'bigip-routes') };
}

const WITHOUT_PROBLEM = { code: 0, warnedIds: [], causes: {} };

function findObject({ objects }: Recording, kind: string, name?: string) {
  const object = objects.find(
    (candidate) =>
      candidate.kind === kind && (name ?? candidate.metadata.name) === candidate.metadata.name,
  );
  if (object === undefined) throw new Error(`The recording has no ${kind}`);
  return object;
}

function removeService(recording: Recording, name: string): Recording {
  const objects = recording.objects.filter(
    ({ kind, metadata }) =>
      !(['Service', 'EndpointSlice'].includes(kind) && metadata.name.startsWith(name)),
  );
  return { ...recording, objects };
}

describe('which Deployments are a CIS', () => {
  it("F5's operator is none", async () => {
    const recording = loadRecording('bad-missing-tlsprofile');
    const operator = structuredClone(findObject(recording, 'Deployment'));
    operator.metadata.name = 'operator';
    const image = 'f5networks/k8s-bigip-ctlr-operator:1.21.0';
    operator['spec'] = { template: { spec: { containers: [{ name: 'manager', image }] } } };
    const site = await start({ ...recording, objects: [...recording.objects, operator] });

    const { checks } = await diagnose(site);
    expect(checks.find(({ id }) => id === 'cis-running')?.message).toBe(
      'CIS is running: kube-system/cis',
    );
  });

  it('the log of another release with the same pod selector is not quoted', async () => {
    const recording = loadRecording('bad-ingress-as3-422');
    const other = vary(findObject(recording, 'Deployment'), {
      '"metadata":{"name":"cis"': '"metadata":{"name":"cis-b"',
      '"--insecure=true"': '"--namespace=depot"',
    });
    const site = await start({ ...recording, objects: [other, ...recording.objects] });
    site.api.logs.set('kube-system/cis-b', ['[ERROR] a problem of the other release']);

    const { stdout } = await site.run('doctor');
    expect(stdout).toContain('422');
    expect(stdout).not.toContain('other release');
  });
});

it('an IngressLink needs a label if --custom-resource-label is not the default', async () => {
  const recording = vary(loadRecording('ok-il-unlabelled'), {
    '"--insecure=true"': '"--custom-resource-label=edge=yes"',
  });
  const { causes } = await diagnose(await start({ ...recording, acceptedTenants: {} }));
  expect(causes).toEqual({ 'IngressLink/shop/gate': 'not-watched' });
});

it('before CIS 2.20.4, bigipRouteDomain does not apply in cluster mode', async () => {
  const recording = vary(loadRecording('ok-derived-2204-route-domain'), { ':2.20.4': ':2.20.3' });
  expect((await diagnose(await start(recording))).verdict.unpublished).toBe(1);
});

describe('a second Service with the same AS3 labels', () => {
  async function startWithTwin(labelChanges: Record<string, string> = {}) {
    const recording = loadRecording('ok-as3-configmap');
    const renaming = { 'web-ui': 'web-v2' };
    const service = vary(findObject(recording, 'Service'), { ...renaming, ...labelChanges });
    const slice = vary(findObject(recording, 'EndpointSlice'), { ...renaming, '.10"': '.40"' });
    return start({ ...recording, objects: [...recording.objects, service, slice] });
  }

  it('is not served', async () => {
    const site = await startWithTwin();

    expect(await site.run('doctor', 'trace', 'shop/web-ui')).toEndWith(0);
    expect(await site.run('doctor', 'trace', 'shop/web-v2')).toEndWith(2, {
      stdout: ['only the oldest'],
    });
    expect(await diagnose(site)).toMatchObject({
      causes: { 'Service/shop/web-v2': 'conflict' },
      verdict: { unpublished: 1 },
    });
  });

  it('is named as the one with ready pods, and the conflict is stated once', async () => {
    const recording = loadRecording('ok-as3-configmap');
    const backend = ['Service', 'EndpointSlice'].map((kind) => findObject(recording, kind));
    recording.objects.push(...vary(backend, { 'web-ui': 'web-v2', '.10"': '.40"' }));
    findObject(recording, 'EndpointSlice')['endpoints'] = null;
    const site = await start(recording);
    putPool(site.device, '/retail/store/store_pool', []);

    expect((await site.run('doctor')).stdout).toContain('although shop/web-v2 has ready pods');
    const result = await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json');
    expect(parseDoctorReport(result).checks.filter(({ status }) => status === 'warn')).toHaveLength(
      1,
    );
  });

  it('is no conflict in another priority group', async () => {
    const site = await startWithTwin({
      '"labels":{': '"labels":{"cis.f5.com/as3-pool-member-priorityGroup":"5",',
    });
    const result = await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json');
    expect(parseDoctorReport(result).causes).toEqual({});
  });
});

describe.each(['ok-vs-static-members-no-pods', 'ok-vs-external-endpoints'])('%s', (name) => {
  it('has no problem if CIS reads the URL of its BIG-IP from a Secret', async () => {
    const recording = vary(loadRecording(name), { '"--bigip-url=https://127.0.0.1:8443",': '' });
    expect(await diagnose(await start(recording))).toMatchObject(WITHOUT_PROBLEM);
  });

  it('loses traffic if the monitor is down', async () => {
    const site = await start(loadRecording(name));
    putPool(site.device, WEB_POOL, [{ address: '192.0.2.80', port: 80, state: 'down' }]);

    const result = await site.run('doctor');
    expect(result).toEndWith(2, { stdout: ['are outside the cluster: 192.0.2.80'] });
    expect(result.stdout).not.toMatch(/restart|nother cluster/);
  });

  it('loses traffic if the BIG-IP has no route to the member', async () => {
    const site = await start(vary(loadRecording(name), { '192.0.2.80': '203.0.113.80' }));
    site.device.put('net/route-domain', { name: '0', id: 0 });
    putPool(site.device, WEB_POOL, [{ address: '203.0.113.80', port: 80 }]);

    expect(await site.run('doctor')).toEndWith(2, { stdout: ['has no route to these members'] });
  });

  it('still warns about a member that nothing declares', async () => {
    const site = await start(loadRecording(name));
    putPool(site.device, WEB_POOL, [{ address: '192.0.2.81', port: 80, state: 'up' }]);
    expect((await diagnose(site)).warnedIds).toEqual(['bigip-pools']);
  });
});

describe('a static member', () => {
  it('needs no Service', async () => {
    const site = await start(
      removeService(loadRecording('ok-vs-static-members-no-pods'), 'web-ui'),
    );
    const result = await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json');
    expect(parseDoctorReport(result).causes).toEqual({});

    const { stdout } = await site.runWithoutBigip('doctor', 'trace', 'shop.example.test');
    expect(stdout).toContain('has no broken hop in the cluster');
  });

  it('is not taken for a member of another cluster while no pod is ready', async () => {
    const site = await start(
      vary(loadRecording('ok-vs-one-path'), {
        '"ready":true': '"ready":false',
        '"service":"web-ui"':
          '"service":"web-ui","staticPoolMembers":[{"address":"192.0.2.80","port":80}]',
      }),
    );
    putPool(site.device, WEB_POOL, [{ address: '192.0.2.80', port: 80, state: 'up' }]);
    expect(await site.run('doctor')).toEndWith(0, {
      stdout: ['Only static members serve clients: 192.0.2.80', 'No pod is ready'],
    });
  });
});

describe('a split', () => {
  it('may have a backend with weight 0 whose Service was deleted', async () => {
    const site = await start(removeService(loadRecording('ok-vs-blue-green'), 'cart'));
    expect(await diagnose(site)).toMatchObject(WITHOUT_PROBLEM);

    const result = await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json');
    expect(parseDoctorReport(result).causes).toEqual({});
  });

  it.each([
    ['its pods are not ready', false, [], []],
    [
      'its monitor is down',
      true,
      [{ address: '10.244.1.20', port: 8080, state: 'down' as const }],
      ['bigip-pools'],
    ],
  ])('loses no traffic at a backend with weight 0 if %s', async (_, ready, members, warnedIds) => {
    const recording = loadRecording('ok-vs-blue-green');
    const slice = recording.objects.find(
      ({ kind, metadata }) => kind === 'EndpointSlice' && metadata.name.startsWith('cart'),
    );
    const targetRef = { kind: 'Pod', namespace: 'shop', name: 'cart-1' };
    Object.assign(slice ?? {}, {
      endpoints: [
        { addresses: ['10.244.1.20'], conditions: { ready }, targetRef, nodeName: 'worker-1' },
      ],
      ports: [{ name: 'http', protocol: 'TCP', port: 8080 }],
    });
    const site = await start(recording);
    putPool(site.device, '/k8s/Shared/cart_80_shop_shop_example_test', members);

    const report = await diagnose(site);
    expect(report).toMatchObject({ code: 0, warnedIds, verdict: { traffic: 'verified' } });
    expect(report.verdict.message).not.toContain('Not serving');
  });

  it('needs its Services if every weight is 0', async () => {
    const recording = removeService(
      removeService(loadRecording('ok-vs-blue-green'), 'cart'),
      'web-ui',
    );
    const site = await start(vary(recording, { '"weight":100': '"weight":0' }));
    const result = await site.runWithoutBigip('doctor', '--only', 'cis', '-o', 'json');
    expect(parseDoctorReport(result).causes).toEqual({
      'VirtualServer/shop/front': 'service-missing',
    });
  });

  it('is reported if none of its pools serves', async () => {
    const site = await start(removeService(loadRecording('ok-vs-blue-green'), 'web-ui'));
    putPool(site.device, WEB_POOL, []);
    expect((await diagnose(site)).verdict.message).toContain('shop/cart has no endpoints');
  });

  it.each([
    ['serves', [{ address: '10.42.1.5', port: 8080, state: 'up' as const }], []],
    ['is empty too', [], ['bigip-pools']],
  ])(
    "with a Service that only another cluster has gets a warning only without a serving pool: that cluster's pool %s",
    async (_, members, warnedIds) => {
      const site = await start(removeService(loadRecording('ok-multicluster-ratio'), 'web-ui'));
      const [localPool = '', otherPool = ''] = site.device
        .list('ltm/pool')
        .map(({ fullPath }) => String(fullPath))
        .sort();
      putPool(site.device, localPool, []);
      putPool(site.device, otherPool, members);
      expect(await diagnose(site)).toMatchObject({ code: 0, warnedIds });
    },
  );
});

describe('in multi-cluster mode, a Service that only another cluster has', () => {
  const remoteMember = { address: '10.42.1.5', port: 8080 };

  it('may fill the only pool', async () => {
    const changes = {
      '"--insecure=true"': '"--multi-cluster-mode=primary","--local-cluster-name=east"',
    };
    const site = await start(
      removeService(vary(loadRecording('ok-vs-one-path'), changes), 'web-ui'),
    );
    putPool(site.device, WEB_POOL, [{ ...remoteMember, state: 'up' }]);
    expect(await diagnose(site)).toMatchObject(WITHOUT_PROBLEM);
  });

  it('serves the host from a pool of its own, which is named once it is down', async () => {
    const site = await start(removeService(loadRecording('ok-multicluster-ratio'), 'web-ui'));
    putPool(site.device, `${WEB_POOL}_east`, []);
    putPool(site.device, `${WEB_POOL}_west`, [{ ...remoteMember, state: 'up' }]);
    expect(await site.run('doctor', 'trace', 'shop.example.test')).toEndWith(0, {
      stdout: ['is served only by a pool of its split that was not traced'],
    });

    putPool(site.device, `${WEB_POOL}_west`, [{ ...remoteMember, state: 'down' }]);
    expect((await site.run('doctor')).stdout).toContain(
      `No member is available in pool ${WEB_POOL}_west`,
    );
  });
});
