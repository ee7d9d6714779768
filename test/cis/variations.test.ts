/** Changes the recordings into situations that were not recorded. The BIG-IP's objects follow the source of CIS 2.20.2. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { putPool } from '../support/bigip/applications.ts';
import { type RecordedSite, startRecordedSite } from '../support/cis/recorded-site.ts';
import {
  loadRecording,
  type RecordedObject,
  type Recording,
  vary,
} from '../support/cis/recordings.ts';
import { parseDoctorReport } from './doctor-report.ts';

const FRONT = 'VirtualServer/shop/front';

function listObjects({ objects }: Recording, ...kinds: string[]): RecordedObject[] {
  return objects.filter(({ kind }) => kinds.includes(kind));
}

async function start(recording: Recording): Promise<RecordedSite> {
  const site = await startRecordedSite(recording);
  onTestFinished(() => site.stop());
  return site;
}

async function expectStates(site: RecordedSite, ...states: string[]) {
  const report = parseDoctorReport(await site.run('doctor', '-o', 'json'));
  expect(report.states).toEqual(new Set(states));
  expect(report.code).toBe(0);
  return report;
}

describe('a default pool that already exists on the BIG-IP', () => {
  async function startWithSorryPool(state: 'up' | 'down', replacements = {}) {
    const site = await start(
      vary(loadRecording('ok-vs-default-pool'), {
        '"reference":"service","service":"web-ui","servicePort":80':
          '"reference":"bigip","name":"/Common/sorry"',
        '/k8s/Shared/web_ui_80_shop_shop_example_test': '/Common/sorry',
        ...replacements,
      }),
    );
    putPool(site.device, '/Common/sorry', [{ address: '203.0.113.9', port: 80, state }]);
    return site;
  }

  it.each(['up', 'down'] as const)(
    'is not a problem of the cluster while it is %s',
    async (state) => {
      await expectStates(await startWithSorryPool(state), `${FRONT} published`);
    },
  );

  it('does not publish a path that has no rule', async () => {
    const site = await startWithSorryPool('down', { '"path":"/cart"': '"path":"/basket"' });
    await expectStates(site, `${FRONT} unpublished`);
  });
});

describe('a working resource is not reported as unpublished', () => {
  it('if its root path redirects to rewriteAppRoot', async () => {
    const site = await start(
      vary(loadRecording('ok-vs-default-pool'), {
        '"pools":[{"path":"/cart"': '"rewriteAppRoot":"/cart","pools":[{"path":"/"',
      }),
    );
    await expectStates(site, `${FRONT} published`);
  });

  it('if the selector of an IngressLink matches several Services', async () => {
    const recording = loadRecording('ok-ingresslink');
    recording.objects.push(
      ...vary(listObjects(recording, 'Service'), { '"name":"gate"': '"name":"gate-internal"' }),
    );
    await expectStates(await start(recording), 'IngressLink/shop/gate published');
  });

  it('if a TransportServer has a host, and its status has lost the IPAM address', async () => {
    const site = await start(
      vary(loadRecording('ok-ts-tcp'), {
        '"--insecure=true"': '"--ipam=true"',
        '"virtualServerAddress":"198.51.100.20"': '"ipamLabel":"prod","host":"db.example.test"',
        '"status":"OK","vsAddress":"198.51.100.20"': '"status":"ERROR","vsAddress":"None"',
      }),
    );
    await expectStates(site, 'TransportServer/shop/db not-checked');
  });

  it('if its address is unknown, and the data group with its host cannot be read', async () => {
    const site = await start(
      vary(loadRecording('ok-vs-ab'), {
        '"--insecure=true"': '"--ipam=true"',
        '"virtualServerAddress":"198.51.100.10"': '"ipamLabel":"prod"',
        '"status":"OK","vsAddress":"198.51.100.10"': '"status":"ERROR","vsAddress":"None"',
      }),
    );
    site.device.fail({ path: '/data-group', answer: 'role' });
    await expectStates(site, `${FRONT} not-checked`);
  });

  it('if it has a wildcard host', async () => {
    const site = await start(
      vary(loadRecording('ok-vs-one-path'), {
        '"host":"shop.example.test"': '"host":"*.example.test"',
        '["shop.example.test:80","shop.example.test"],"operand":"equals"':
          '[".example.test:80",".example.test"],"operand":"ends-with"',
      }),
    );
    await expectStates(site, `${FRONT} published`);
  });
});

describe('a resource is unpublished', () => {
  it('if all of its backends have a weight of 0', async () => {
    const site = await start(
      vary(loadRecording('ok-vs-ab'), {
        '"weight":20': '"weight":0',
        '"weight":80': '"weight":0',
        'web_ui_80_shop_shop_example_test,0.800;web_next_80_shop_shop_example_test,1.000': '',
      }),
    );
    const { checks } = await expectStates(site, `${FRONT} unpublished`);
    expect(checks.find(({ id }) => id === 'cis-publications')?.message).toContain('weight of 0');
  });

  it('if its address leads to the same pods on the port of another Service', async () => {
    const recording = loadRecording('ok-ts-tcp');
    recording.objects.push(
      ...vary(listObjects(recording, 'Service', 'EndpointSlice', 'TransportServer'), {
        '"db': '"pooler',
        '5432': '6432',
      }),
    );
    const site = await start(
      vary(recording, { '"virtualServerPort":6432': '"virtualServerPort":5432' }),
    );
    const { causes } = await expectStates(
      site,
      'TransportServer/shop/db published',
      'TransportServer/shop/pooler unpublished',
    );
    expect(causes).toEqual({ 'TransportServer/shop/pooler': 'conflict' });
  });
});
