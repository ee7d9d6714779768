import { readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { type RecordedSite, startRecordedSite } from '../support/cis/recorded-site.ts';
import { loadRecording, type Recording, vary } from '../support/cis/recordings.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { type CliResult, temporaryFolder } from '../support/cli/process.ts';
import { useWatchedSites } from '../support/kubernetes/watched-site.ts';

const ONLY_CIS = ['doctor', '--only', 'cis'];
const LOG_PATH = '/api/v1/namespaces/kube-system/pods/cis-0/log';
const LOGGED_ERROR = 'Responded with error code';

const startBigip = useBigipSimulators();
const { createSite, startWatch } = useWatchedSites();

async function startSite(recording: string | Recording): Promise<RecordedSite> {
  const site = await startRecordedSite(
    typeof recording === 'string' ? loadRecording(recording) : recording,
  );
  onTestFinished(() => site.stop());
  return site;
}

const listRequests = ({ api }: Pick<RecordedSite, 'api'>, pattern: RegExp) =>
  api.requestedUrls.filter((url) => pattern.test(url));

const parsePublications = ({ stdout }: CliResult) => JSON.parse(stdout).publications;

async function createBundleText(site: RecordedSite, run = site.run): Promise<string> {
  expect(await run('doctor', 'bundle', 'case.tar.gz')).toEndWith(0);
  return gunzipSync(readFileSync(path.join(site.folder, 'case.tar.gz'))).toString();
}

describe('the log of CIS', () => {
  it('is read once, with limits, if the resources show no cause', async () => {
    const site = await startSite('bad-ingress-as3-422');
    expect((await site.run('doctor')).stdout).toContain(LOGGED_ERROR);
    expect(listRequests(site, /\/log/)).toEqual([
      `${LOG_PATH}?container=cis&tailLines=1000&limitBytes=4194304`,
    ]);
  });

  it.each(['ok-ingress', 'bad-no-f5cr-label'])(
    'is not read for %s, and neither are Namespaces or Secrets',
    async (name) => {
      const site = await startSite(name);
      expect(await site.run('doctor')).toEndWith(0);
      expect(listRequests(site, /\/log|namespaces\?|secrets/)).toEqual([]);
    },
  );

  it.each([403, 500])(
    'is left to kubectl after one request that fails with HTTP %i',
    async (status) => {
      const site = await startSite('bad-ingress-as3-422');
      site.api.listFailures.set(LOG_PATH, status);
      expect((await site.run('doctor')).stdout).toMatch(/kubectl .*logs/);
      expect(listRequests(site, /\/log/)).toHaveLength(1);
    },
  );

  it('is not read for a support bundle', async () => {
    const site = await startSite('bad-ingress-as3-422');
    expect(await createBundleText(site)).not.toContain(LOGGED_ERROR);
    expect(listRequests(site, /\/log/)).toEqual([]);
  });
});

describe.each(['run', 'runWithExport'] as const)('a support bundle from %s', (method) => {
  it('has no key of a Route, and no unused label', async () => {
    const recording = loadRecording('ok-route-legacy');
    for (const { kind, metadata, spec } of recording.objects) {
      if (kind === 'Route')
        Object.assign(spec as object, { tls: { termination: 'edge', key: 'confidential' } });
      metadata['labels'] = { ...(metadata['labels'] as object), owner: 'confidential' };
    }
    const site = await startSite(recording);
    const text = await createBundleText(site, site[method]);
    expect(text).toContain('Route/shop/front');
    expect(text).not.toContain('confidential');
  });

  it.each(['bad-ingress-no-class-object', 'bad-wrong-service-port', 'ok-ingresslink'])(
    'gives the publications of the live cluster for %s',
    async (name) => {
      const site = await startSite(name);
      const livePublications = parsePublications(await site.run('doctor', '-o', 'json'));
      await createBundleText(site, site[method]);
      const replay = await runCliFast(['doctor', '--from', 'case.tar.gz', '-o', 'json'], {
        cwd: site.folder,
      });
      expect(livePublications).not.toHaveLength(0);
      expect(parsePublications(replay)).toEqual(livePublications);
    },
  );
});

describe('doctor --only cis', () => {
  it.each([[[]], [['--node-list', 'cluster.json']]])(
    'works on Nodes without pod subnets, with the flags %j',
    async (flags) => {
      const recording = loadRecording('bad-no-f5cr-label');
      for (const node of recording.objects.filter(({ kind }) => kind === 'Node')) {
        node['spec'] = {};
        node.metadata['annotations'] = {};
      }
      const site = await startSite(recording);
      const options = { cwd: site.folder, env: { KUBECONFIG: site.api.kubeconfig('admin') } };
      const result = await runCliFast([...ONLY_CIS, ...flags], options);
      expect(result).toEndWith(0, { stdout: ['f5cr', '--bigip'] });
    },
  );

  it('takes the custom resources as unread if an export has none, although CIS watches them', async () => {
    const recording = loadRecording('bad-no-f5cr-label');
    const objects = recording.objects.filter(({ kind }) => kind !== 'VirtualServer');
    const site = await startSite({ ...recording, objects });
    expect(await site.runOffline(...ONLY_CIS, '--node-list', 'cluster.json')).toEndWith(0, {
      stdout: ['Not read: the resources of the kind VirtualServer, TransportServer, IngressLink.'],
    });
  });

  it('does not rule out another CIS if it may list Deployments only in kube-system', async () => {
    const changes = { '"--insecure=true"': '"--namespace=depot"' };
    const site = await startSite({
      ...vary(loadRecording('ok-vs-one-path'), changes),
      acceptedTenants: {},
    });
    site.api.listFailures.set('/apis/apps/v1/deployments', 403);

    const { stdout } = await site.runWithoutBigip(...ONLY_CIS, '-o', 'json');
    expect(JSON.parse(stdout).verdict).toMatchObject({
      unpublished: 0,
      message: expect.stringMatching(/^Cannot tell whether a CIS watches .* kube-system/),
    });
    const trace = await site.runWithoutBigip('doctor', 'trace', 'shop.example.test');
    expect(trace.stdout).toContain('has no broken hop in the cluster');
    expect(trace.stdout).not.toContain('--namespace=shop');
    expect((await site.run('doctor')).stdout).toContain('Another CIS may watch');
  });

  it('needs no permission to list Nodes', async () => {
    const site = await startSite('bad-no-f5cr-label');
    site.api.listFailures.set('/api/v1/nodes', 403);
    expect(await site.runWithoutBigip(...ONLY_CIS)).toEndWith(0, { stdout: ['f5cr'] });
  });

  it('fails if the API server rejects the credentials', async () => {
    const site = await startSite('ok-ingress');
    site.api.listFailures.set('/api/v1/nodes', 401);
    expect(await site.runWithoutBigip(...ONLY_CIS)).toEndWith(2, { stdout: ['authenticate'] });
  });

  it('also reads the BIG-IP in --bigip or in the site file', async () => {
    const site = await startSite('ok-ingress');
    expect(await site.run(...ONLY_CIS)).toEndWith(0, { stdout: ['published on'] });
    expect(await site.run('init', '--yes')).toEndWith(0);
    expect(await site.runWithoutBigip(...ONLY_CIS)).toEndWith(0, { stdout: ['published on'] });
  });

  it('is suggested, along with --bigip, if there is no site file', async () => {
    expect(await runCliFast(['doctor'], { cwd: temporaryFolder() })).toEndWith(3, {
      stderr: ['doctor --bigip', 'doctor --only cis'],
    });
  });
});

it('apply and watch read neither the resources nor the log of CIS, unlike doctor', async () => {
  const { site, server: api } = await createSite([await startBigip()]);
  api.addObjects(
    loadRecording('bad-ingress-as3-422').objects.filter(({ kind }) =>
      ['Deployment', 'Ingress', 'Service'].includes(kind),
    ),
  );
  const listCisRequests = () =>
    listRequests({ api }, /cis\.f5\.com|ingress|route\.openshift|namespaces\?|\/pods/);

  expect(await site.run(['apply', '--yes'])).toEndWith(0);
  const watch = await startWatch(site);
  await watch.untilLogged('In sync with the site file');
  await watch.until('a read of CIS', () => listRequests({ api }, /deployments/).length > 0);
  await watch.fetchPage();
  await watch.stop();
  expect(listCisRequests()).toEqual([]);

  await site.run(ONLY_CIS);
  expect(listCisRequests()).not.toEqual([]);
});

it('the verdict names a resource with a problem if a remote account cannot tell whether it is published', async () => {
  const site = await startRecordedSite(loadRecording('bad-as3-configmap-json'), { isRemote: true });
  onTestFinished(() => site.stop());
  expect(JSON.parse((await site.run('doctor', '-o', 'json')).stdout).verdict).toMatchObject({
    traffic: 'verified',
    unpublished: 0,
    message: expect.stringContaining('The cluster shows a problem with Service/shop/web-ui.'),
  });
});

it.each(['web-ui', 'VirtualServer/front'])(
  'trace finds %s in the namespace of -n',
  async (target) => {
    const site = await startSite('ok-vs-one-path');
    const { stdout } = await site.runOffline(
      'doctor',
      'trace',
      target,
      '-n',
      'shop',
      '--node-list',
      'cluster.json',
    );
    expect(stdout).toContain('has no broken hop in the cluster');
  },
);
