/** What the last 24 rows of a terminal with 80 columns say. */
import { copyFileSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { putMonitor, putPool } from '../support/bigip/applications.ts';
import type { Scene } from '../support/cis/scene.ts';
import { ExistingSetup } from '../support/existing-setup.ts';
import { leaseNode } from '../support/kubernetes/nodes.ts';
import {
  listUp,
  markNotReady,
  OUTAGES,
  publish,
  startShop,
  WEB_PODS,
  WEB_POOL,
  withoutReplies,
} from './shop-outages.ts';

const COLUMNS = 80;
const TERMINAL = { columns: COLUMNS, env: { NO_COLOR: '1' } };
const LIST_PODS = 'kubectl --kubeconfig config -n shop get pods -l app=web';

const unwrap = (text: string) => text.replace(/\s+/g, ' ');

/** kubectl commands repeat the path, whose length would otherwise depend on the temporary folder. */
function withShortKubeconfigPath({ devices, clusterFlags: [, kubeconfig = ''] }: ExistingSetup) {
  const setup = new ExistingSetup(devices, ['--kubeconfig', 'config']);
  copyFileSync(kubeconfig, path.join(setup.folder, 'config'));
  return setup;
}

/** The shell's prompt takes the last row. The ending is the text from the verdict on. */
async function runInTerminal({ setup }: Scene, ...args: string[]) {
  const { code, stdout } = await withShortKubeconfigPath(setup).doctor(args, TERMINAL);
  const verdict = [...stdout.matchAll(/^(Traffic |\d+ applications? \w+ down\.)/gm)].at(-1);
  const ending = stdout.slice(verdict?.index).trimEnd();
  const rows = ending.split('\n').flatMap((line) => line.match(/.{1,80}/g) ?? ['']);
  expect(rows.length, stdout).toBeLessThanOrEqual(23);
  return { code, stdout, ending, report: unwrap(stdout) };
}

async function startShopWithWeb(pods: string[], options: Parameters<Scene['addService']>[2] = {}) {
  const scene = await startShop();
  scene.addService('web', pods, options);
  publish(scene, 'web', []);
  return scene;
}

function addCrashingService(scene: Scene, name: string, ip: string): void {
  scene.addService(name, [ip], { conditions: { [ip]: { ready: false } } });
  publish(scene, name, []);
}

it.each<[keyof typeof OUTAGES, number, string, string]>([
  ['crashing pods', 0, 'none of its pods is ready', LIST_PODS],
  ['a missing route', 2, 'missing a route to 10.244.13.0/24', 'tmsh create net route'],
  ['a firewall on one node', 2, '1. A host firewall', 'tcpdump -ni any host 10.244.13.'],
  ['a firewall in front of all node ports', 2, '1. A firewall blocks', 'curl -v'],
  [
    'a failing health check',
    2,
    'HTTP status 503',
    'kubectl --kubeconfig config -n shop logs service/web',
  ],
  ['a wrong targetPort', 2, 'port 8080, which is the targetPort of the Service', 'curl -v'],
  [
    'a new NetworkPolicy',
    2,
    'shop/deny-web',
    'kubectl --kubeconfig config -n shop describe networkpolicy/',
  ],
  [
    'a rollout while CIS is stopped',
    2,
    'CIS is not running',
    'kubectl --kubeconfig config -n kube-system scale',
  ],
  ['a lost node', 2, 'lost with their nodes', 'kubectl --kubeconfig config get nodes'],
  [
    'a VirtualServer with a mistyped Service',
    0,
    'shop/wbe does not exist',
    'kubectl --kubeconfig config -n shop get',
  ],
])(
  '%s ends with the application, its cause and the command',
  async (name, status, cause, command) => {
    const { code, ending, report } = await runInTerminal(await OUTAGES[name]());

    expect(code).toBe(status);
    expect(ending).toContain('shop/web');
    expect(unwrap(ending)).toContain(cause);
    expect(ending).toContain(`\n  ${command}`);
    expect(report.split(command)).toHaveLength(2);
    expect(report).not.toMatch(/Next step|Start with|No check failed|--probe|--adopt|bigip init/);
  },
);

describe('an application whose pods crash', () => {
  it('is down, also with --verbose', async () => {
    const scene = await OUTAGES['crashing pods']();
    const { ending } = await runInTerminal(scene);
    expect(
      ending,
    ).toBe(`1 application is down. Traffic is verified for 1 pool on 2 nodes, but not on
  node-13.

shop/web: none of its pods is ready. Look at their events and logs:
  ${LIST_PODS}`);

    const verbose = await runInTerminal(scene, '--verbose');
    expect(verbose.ending).toContain(ending);
    expect(verbose.report).toMatch(/apply --adopt.*flannel-bigip watch.*flannel-bigip init/);
  });

  it('keeps the verdict on the last line of a pipe, and the fields of the JSON output', async () => {
    const { setup } = await OUTAGES['crashing pods']();
    const report = JSON.parse((await setup.doctor(['-o', 'json'])).stdout);
    const message =
      /^Traffic is verified .* 1 application is down\. .*shop\/web has no ready pod\.$/;

    expect(report.verdict).toEqual({
      traffic: 'verified',
      atRisk: false,
      unpublished: 0,
      message: expect.stringMatching(message),
    });
    expect(report.nextStep).toMatch(/^No check failed\. Review the warnings\./);
    expect(report.nextStep).not.toContain('--probe');
    expect((await setup.doctor()).stdout.trimEnd().split('\n').at(-1)).toMatch(message);
  });

  it('leads the HTML report', async () => {
    const { setup } = await OUTAGES['crashing pods']();
    const { stdout } = await setup.doctor(['-o', 'html']);
    expect(stdout).toMatch(/<strong>\S+ 1 application is down<\/strong>/);
    expect(stdout).toMatch(
      /<\/strong><p>1 application is down\. Traffic is verified [^<]*\. shop\/web: none of its pods is ready\.<\/p>/,
    );
  });

  it('is described by its Service in a bundle, which stores no selector', async () => {
    const { setup } = await OUTAGES['crashing pods']();
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    expect(await setup.run(['doctor', '--from', 'case.tar.gz'], TERMINAL)).toEndWith(0, {
      stdout: ['\n  kubectl -n shop describe service web\n'],
    });
  });

  it('does not lead the verdict if it is only scaled to zero', async () => {
    const scene = await startShopWithWeb([]);
    expect((await runInTerminal(scene)).ending).toMatch(/^Traffic is verified/);
    expect((await scene.setup.doctor(['-o', 'html'])).stdout).toMatch(
      /<strong>\S+ Traffic is verified</,
    );
  });

  it("is in a bundle's reports without the path of the kubeconfig", async () => {
    const { setup } = await OUTAGES['crashing pods']();
    expect(await setup.doctor(['bundle', 'case.tar.gz'])).toEndWith(0);
    const archive = gunzipSync(readFileSync(path.join(setup.folder, 'case.tar.gz'))).toString();
    expect(archive).toContain('kubectl -n shop get pods');
    expect(archive).not.toContain(`--kubeconfig ${setup.clusterFlags[1]}`);
  });

  it('is named once for an HA pair', async () => {
    const scene = await startShop({ units: [{}, {}] });
    scene.addService('web', WEB_PODS, markNotReady(WEB_PODS));
    for (const device of scene.devices) publish({ ...scene, device }, 'web', []);

    const { ending } = await runInTerminal(scene);
    expect(unwrap(ending)).toContain('1 application is down');
    expect(ending).toContain('\n\nshop/web: none of its pods is ready.');
  });

  it('stands for others with the same cause', async () => {
    const scene = await startShop();
    const names = ['mail', 'login', 'search', 'payment'];
    for (const [index, name] of names.entries())
      addCrashingService(scene, name, `10.244.11.2${index}`);

    const ending = unwrap((await runInTerminal(scene)).ending);
    expect(ending).toContain('4 applications are down');
    for (const name of names) expect(ending).toContain(`shop/${name}`);
    expect(ending.match(/kubectl/g)).toHaveLength(1);
  });

  it('stays above a cause of lost traffic', async () => {
    const scene = await OUTAGES['a missing route']();
    addCrashingService(scene, 'search', '10.244.11.9');

    const { ending, report } = await runInTerminal(scene);
    expect(unwrap(ending)).toMatch(/shop\/web fail\..*shop\/search has no ready pod.*tmsh create/);
    expect(report).toMatch(/shop\/search: none of its pods is ready.*Traffic is lost/);
  });

  it('leads a failure that loses no traffic yet', async () => {
    const scene = await startShop(withoutReplies('10.244.13.'));
    addCrashingService(scene, 'web', '10.244.11.9');
    scene.device.drop('net/route/~Common~node-13');

    const { code, ending, report } = await runInTerminal(scene);
    expect(code).toBe(2);
    expect(ending).toContain(LIST_PODS);
    expect(report).toMatch(/tmsh create net route.*Traffic is verified/);
  });
});

describe('an application that may be stopped on purpose', () => {
  const terminating = { conditions: { '10.244.12.5': { ready: false, terminating: true } } };

  it.each([
    ['without endpoints', () => startShopWithWeb([])],
    ['whose last pod is terminating', () => startShopWithWeb(['10.244.12.5'], terminating)],
    [
      'with disabled members',
      async () => {
        const scene = await startShopWithWeb(WEB_PODS);
        const members = listUp(WEB_PODS).map((member) => ({ ...member, isDisabled: true }));
        publish(scene, 'web', members);
        return scene;
      },
    ],
  ])('%s is not serving, but not down', async (_, start) => {
    const { code, ending, report } = await runInTerminal(await start());
    expect(code).toBe(0);
    expect(unwrap(ending)).toContain('Not serving: shop/web');
    expect(report).not.toMatch(/is down|--probe/);
  });
});

it('a member that is down leads a Service that is scaled to zero', async () => {
  const scene = await startShop();
  scene.addService('archive', []);
  publish(scene, 'archive', []);
  scene.addService('web', ['10.244.11.5', '10.244.12.5']);
  publish(scene, 'web', [
    ...listUp(['10.244.11.5']),
    { address: '10.244.12.5', port: 8080, state: 'down' },
  ]);

  const { code, stdout } = await scene.setup.doctor([], TERMINAL);
  expect(code).toBe(0);
  expect(unwrap(stdout)).toMatch(/app=archive.*Traffic is verified.*marks 10\.244\.12\.5 /);
});

it('--only says where the cause of an application that is down is', async () => {
  const { ending } = await runInTerminal(
    await OUTAGES['crashing pods'](),
    '--only',
    'bigip-routes',
  );
  expect(unwrap(ending)).toMatch(/Down: shop\/web .* Run all checks: flannel-bigip doctor --bigip/);
});

it('--context does not change a quoted reason', async () => {
  const scene = await startShop();
  const downReason = '/k8s/Shared/health: probe | kubectl get pods failed';
  scene.addService('web', WEB_PODS);
  publish(
    scene,
    'web',
    WEB_PODS.map((address) => ({ address, port: 8080, state: 'down', downReason })),
  );
  expect((await scene.run('--context', 'test')).text).toContain(`"${downReason}"`);
});

it('a healthy site ends with the verdict and a probe', async () => {
  const { code, ending } = await runInTerminal(await startShop());
  expect(code).toBe(0);
  expect(ending).toMatch(/^Traffic is verified.*\n\ndoctor sent no client request.*\n.* --probe/);
});

it('a fix that is too long stays whole above the verdict', async () => {
  const numbers = Array.from({ length: 26 }, (_, index) => 20 + index);
  const scene = await startShop(withoutReplies(...numbers.map((number) => `10.244.${number}.`)));
  scene.addService('web', ['10.244.20.5']);
  publish(scene, 'web', [{ address: '10.244.20.5', port: 8080, state: 'down' }]);
  scene.api.addObjects(numbers.map((number) => leaseNode(number, number)));

  const { ending, stdout } = await runInTerminal(scene);
  expect(stdout.match(/tmsh create net route/g)).toHaveLength(26);
  expect(unwrap(ending)).toMatch(
    /shop\/web fail\. bigip-1 cannot reach.* printed directly above\.$/,
  );
});

it('a fix that interrupts traffic keeps its warning', async () => {
  const { ending } = await runInTerminal(await OUTAGES['a rollout while CIS is stopped']());
  expect(unwrap(ending)).toMatch(/When CIS starts, it replaces its whole partition.*--replicas=1$/);
});

it('one monitor stands for the others, unless --verbose is set', async () => {
  const scene = await startShop();
  const paths = ['one', 'two', 'three'].map((name) => `/k8s/Shared/${name}`);
  for (const path of paths)
    putMonitor(scene.device, 'http', path, { destination: '*:*', send: `GET ${path} HTTP/1.0` });
  scene.addService('web', WEB_PODS);
  publish(scene, 'web', []);
  const members = WEB_PODS.map((address) => ({ address, port: 8080, state: 'down' as const }));
  putPool(scene.device, WEB_POOL, members, paths.join(' and '));

  const countMonitors = async (...args: string[]) => {
    const { report } = await runInTerminal(scene, ...args);
    return [report.match(/has the type/g)?.length, report.match(/curl -v/g)?.length];
  };
  expect(await countMonitors()).toEqual([1, 1]);
  expect(await countMonitors('--verbose')).toEqual([3, 3]);
});

it.each([
  ['crashing pods', [], 'get pods'],
  ['a lost node', [], 'get nodes'],
  ['a VirtualServer with a mistyped Service', [], 'get services'],
  ['a VirtualServer with a mistyped Service', ['trace', 'VirtualServer/shop/web'], 'get services'],
] as const)(
  "kubectl gets the user's --kubeconfig and --context for %s %j",
  async (name, args, words) => {
    const { text } = await (await OUTAGES[name]()).run(...args, '--context', 'test');
    expect(text).toMatch(
      new RegExp(`kubectl --kubeconfig \\S+ --context test (-n shop )?${words}`),
    );
    expect(text).not.toMatch(/kubectl (?!--kubeconfig \S+ --context)/);
  },
);
