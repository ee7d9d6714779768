import path from 'node:path';
import { describe, expect, it } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { systemClock } from '../../src/system-clock.ts';
import type { BigIpOptions, BigIpSimulator } from '../support/bigip/device.ts';
import {
  findResult,
  HOSTNAME,
  listIds,
  readConfiguration,
  rememberConfiguration,
  runSuite,
  useLabDevices,
  type Variables,
  variablesFor,
} from '../support/bigip/lab-device.ts';
import { listWriteRequests } from '../support/bigip/site.ts';
import { startCli, temporaryFolder } from '../support/cli/process.ts';
import { requireChangesInPartition } from './lifecycle.ts';
import { redactForReport } from './report.ts';
import { readRealTarget } from './target.ts';

const startLabDevice = useLabDevices();

const startScript = (env: Variables, args: string[] = []) =>
  startCli(args, {
    command: [process.execPath, path.resolve('scripts/test/test-device.mjs')],
    env,
  });

/** Runs `npm run test:device` without its build, which would replace files that other tests use. */
function startWithNpm(variables: Variables, npmFlags: string[] = []) {
  const script = packageJson.scripts['test:device']
    .replace('npm run build', 'true')
    .replace('scripts/', `${path.resolve('scripts')}/`);
  const cwd = temporaryFolder({ 'package.json': JSON.stringify({ scripts: { device: script } }) });
  const env = { ...variables, HOME: cwd, npm_config_update_notifier: 'false' };
  return startCli(['run', 'device', ...npmFlags], { command: ['npm'], cwd, env });
}

describe('without the opt-in', () => {
  it('runs against the simulator, and does not contact BIGIP_URL', async () => {
    const device = await startLabDevice();
    const { code, stdout, stderr } = await startScript({
      ...variablesFor(device),
      BIGIP_TEST_HOSTNAME: '',
    }).result;

    expect(code, `${stdout}${stderr}`).toBe(0);
    expect(device.requests).toEqual([]);
    expect(stdout).toContain('confirms nothing about real devices');
    expect(listIds(stdout, 'confirmed').slice(0, 2)).toEqual([
      'lifecycle-static-routes',
      'lifecycle-vxlan',
    ]);
    expect(stdout).toContain(' 0 refuted,');
    expect(stderr).toMatch(
      /^\[1\/\d+\] lifecycle-static-routes\n( {2}flannel-bigip .*\n)+ {2}confirmed\n\[2\//m,
    );
    expect(listIds(stdout, 'not testable')).toEqual([
      'bgp-instances',
      'member-of-down-node',
      'udp-monitor-without-reply',
      'icmp-monitor-list',
      'mac-from-rest',
      'route-beats-connected-network',
      'static-arp-is-used',
      'snat-irule',
      'mac-as-auditor',
      'mac-as-guest',
      'inaccessible-partition',
      'configsync-skips-local-folder',
      'snat-pool-per-unit',
      'partition-list-restricted',
      'onboarding-401',
      'ping-locked-self-ip',
      'ping-without-arp',
      'member-counter-direction',
      'reset-counts-as-reply',
      'unanswered-with-automap',
      'unanswered-counts-as-connection',
      'accepts-before-member',
      'monitor-reason-has-status',
      'no-probes-through-management',
      'fqdn-template',
    ]);
  });
});

describe('--help and --list', () => {
  it.each([
    ['--help', 'Usage: npm run test:device'],
    ['--list', '  net route-domain /flannel-test/test\n'],
  ])('%s contacts nothing, and needs no credentials', async (flag, text) => {
    const device = await startLabDevice();
    const variables = { ...variablesFor(device), BIGIP_USERNAME: '', BIGIP_PASSWORD: '' };
    expect(await startWithNpm(variables, ['--', flag]).result).toEndWith(0, { stdout: [text] });
    expect(device.requests).toEqual([]);
  });

  it('lists only the selected tests', async () => {
    const args = ['--list', '--only', 'ping6', '--only', 'clear-description'];
    const { stdout } = await runSuite(await startLabDevice(), {}, { args });
    expect(stdout.match(/^[\w-]+(?=: )/gm)).toEqual(['clear-description', 'ping6']);
  });

  it('lists exactly the objects that each test creates', async () => {
    const device = await startLabDevice();
    const listed: Record<string, string[]> = {};
    let section = 'shared';
    for (const line of (await runSuite(device, {}, { args: ['--list'] })).stdout.split('\n')) {
      section = /^([\w-]+): /.exec(line)?.[1] ?? section;
      // A BIG-IP creates the translation address of a SNAT pool implicitly, but the simulator does not.
      if (!line.startsWith('  ') || line.includes('snat-translation')) continue;
      listed[section] = [
        ...(listed[section] ?? []),
        line.trim().replace('HOSTNAME', HOSTNAME),
      ].sort();
    }

    const created: Record<string, string[]> = {};
    let lastPost = { section, collection: '', existing: [] as string[] };
    const listObjects = (collection: string) => {
      const kind = collection.replaceAll('/', ' ').replaceAll('~', '/');
      return device
        .list(collection)
        .map(({ fullPath }) => `${kind} ${fullPath}`.replace(/-[\da-f]{8}-/, '-RANDOM-'));
    };
    section = 'shared';
    // Each request reveals what the previous POST has added to its collection.
    device.before(({ method, path: requestPath }) => {
      const added = listObjects(lastPost.collection).filter(
        (object) => !lastPost.existing.includes(object),
      );
      for (const object of added)
        created[lastPost.section] = [...(created[lastPost.section] ?? []), object].sort();
      const collection = method === 'POST' ? requestPath.replace('/mgmt/tm/', '') : '';
      lastPost = { section, collection, existing: listObjects(collection) };
    });
    const onLog = (line: string) => {
      section = /^\[\d+\/\d+\] (.+)/.exec(line)?.[1] ?? section;
    };
    const { code, stdout } = await runSuite(device, {}, { onLog });
    expect(code, stdout).toBe(0);
    expect(created).toEqual(listed);
  });
});

describe('before the first write', () => {
  const existingObjects = [
    ['auth/partition', { name: 'flannel-test' }],
    ['net/route-domain', { name: 'other', id: 65000 }],
  ] as const;

  it.each<[string, BigIpOptions, Variables, string]>([
    ['another hostname', { hostname: 'prod.corp.example' }, {}, 'hostname of the BIG-IP'],
    ['a shortened hostname', {}, { BIGIP_TEST_HOSTNAME: 'lab-7' }, 'hostname of the BIG-IP'],
    ['a device with a peer', { peer: 'lab-8.corp.example' }, {}, 'has peers'],
    ['a missing password', {}, { BIGIP_PASSWORD: '' }, 'BIGIP_PASSWORD is not'],
    ['a missing URL', {}, { BIGIP_URL: '' }, 'BIGIP_URL is not'],
  ])('rejects %s', async (_, options, overrides, message) => {
    const device = await startLabDevice(options);
    const { code, stderr } = await runSuite(device, overrides);
    expect({ code, writes: listWriteRequests(device) }).toEqual({ code: 3, writes: [] });
    expect(stderr).toContain(message);
  });

  it.each(existingObjects)('rejects an existing %s', async (collection, object) => {
    const device = await startLabDevice();
    device.put(collection, object);
    const { code, stderr } = await runSuite(device);
    expect({ code, writes: listWriteRequests(device) }).toEqual({ code: 3, writes: [] });
    expect(stderr).toContain('already exists');
  });

  it.each<[string, (device: BigIpSimulator) => Variables]>([
    ['an untrusted certificate', () => ({ BIGIP_CA: '' })],
    ['another fingerprint', () => ({ BIGIP_CA: '', BIGIP_FINGERPRINT: 'AB'.repeat(32) })],
    ['a URL without TLS', ({ url }) => ({ BIGIP_URL: url.replace('https', 'http') })],
  ])('sends no request after %s', async (_, buildOverrides) => {
    const device = await startLabDevice();
    const { code, stderr } = await runSuite(device, buildOverrides(device));
    expect({ code, requests: device.requests }).toEqual({ code: 3, requests: [] });
    expect(stderr).not.toContain('site file');
  });

  it('rejects unknown arguments', async () => {
    const device = await startLabDevice();
    const { code } = await startScript(variablesFor(device), ['--dry-run']).result;
    expect({ code, requests: device.requests }).toEqual({ code: 3, requests: [] });
  });

  it.each([
    ['ping6,ping7', 'No test has the ID "ping7"'],
    ['', 'No test has the ID ""'],
    ['ping-without-arp', 'manual tests'],
  ])('rejects --only "%s"', async (ids, message) => {
    const device = await startLabDevice();
    const { code, stderr } = await runSuite(device, {}, { args: ['--only', ids] });
    expect({ code, requests: device.requests }).toEqual({ code: 3, requests: [] });
    expect(stderr).toContain(message);
  });

  it('names `sys httpd allow` if the login gets an HTML 403 page', async () => {
    const device = await startLabDevice();
    device.fail({ answer: '403-page' });
    expect(await runSuite(device)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('sys httpd allow'),
    });
  });

  it.each(['--dry-run', '--list'])('rejects %s if npm takes the flag for itself', async (flag) => {
    const device = await startLabDevice();
    const { code } = await startWithNpm(variablesFor(device), [flag]).result;
    expect({ code, requests: device.requests }).toEqual({ code: 3, requests: [] });
  });

  it('warns about the save, and can be cancelled at a terminal', async () => {
    const device = await startLabDevice();
    const cancel = new AbortController();
    const onLog = (text: string) => void (text.includes('Ctrl-C') && cancel.abort());
    const options = { isInteractive: true, onLog, signal: cancel.signal };
    const { code, stderr } = await runSuite(device, {}, options);
    expect({ code, writes: listWriteRequests(device) }).toEqual({ code: 130, writes: [] });
    expect(stderr).toContain('configuration will be saved');
  });
});

describe('the cleanup', () => {
  it.each([
    ['the partition', 'sys/folder', 1],
    // The test is repeated, so the lost reply refutes nothing.
    ['a tunnel', 'net/tunnels/tunnel', 0],
  ])(
    'restores the configuration if the reply to creating %s is lost',
    async (_, collection, expectedCode) => {
      const device = await startLabDevice();
      const expectRestored = rememberConfiguration(device);
      device.fail({ method: 'POST', path: collection, answer: 'reset', afterwards: true });

      const { code, stdout } = await runSuite(device, {}, { args: ['--only', 'tunnel-entries'] });
      expect(code, stdout).toBe(expectedCode);
      expect(listIds(stdout, 'confirmed')).toHaveLength(1 - expectedCode);
      expect(stdout).not.toContain('127.0.0.1');
      expect(device.tokens.size).toBe(0);
      expectRestored();
    },
  );

  it('restores the configuration after Ctrl-C while `apply` saves', async () => {
    const device = await startLabDevice();
    const expectRestored = rememberConfiguration(device);
    // npm must forward the signal to the suite, and must not exit before the cleanup is complete.
    const { child, result } = startWithNpm(variablesFor(device));
    // The signal is repeated in the cleanup, as an impatient user would do.
    device.before(({ method, path: requestPath }) => {
      const isDeletingVlan = method === 'DELETE' && requestPath.includes('net/vlan');
      const isFirstSave = requestPath.endsWith('sys/config') && device.saves === 1;
      if (isFirstSave || isDeletingVlan) child.kill('SIGINT');
    });

    expect((await result).code).toBe(130);
    expectRestored();
  });

  it('keeps a partition that another client created after the check', async () => {
    const device = await startLabDevice();
    device.before(({ method, path: requestPath }) => {
      if (method !== 'POST' || !requestPath.endsWith('sys/folder')) return;
      device.put('auth/partition', { name: 'flannel-test' });
    });
    expect((await runSuite(device)).code).toBe(1);
    expect(listWriteRequests(device)).toEqual(['POST sys/folder']);
  });

  it("keeps another client's object in the partition, and says what is left", async () => {
    const device = await startLabDevice();
    device.before(({ path: requestPath }) => {
      if (!requestPath.endsWith('net/vlan')) return;
      device.put('ltm/rule', { name: 'foreign', partition: 'flannel-test' });
    });
    device.fail({ method: 'POST', path: 'net/self', answer: 'reset' });

    const { code, stdout, stderr } = await runSuite(device);
    expect(code).toBe(1);
    expect(stdout).toContain('Left on the BIG-IP: ltm rule /flannel-test/foreign\n');
    expect(device.list('ltm/rule')).toHaveLength(1);
    expect(device.list('net/vlan')).toEqual([]);
    expect(stderr).toContain(':\n  tmsh delete sys folder /flannel-test\n  tmsh save sys config\n');
  });

  it('names an object that survives its deletion, and continues with the other tests', async () => {
    const device = await startLabDevice();
    device.fail({ method: 'DELETE', path: '~pods', answer: '200-ignored', times: 99 });
    const args = ['--only', 'clear-description,ping6,tunnel-entries,fdb-description'];

    const { code, stdout, stderr } = await runSuite(device, {}, { args });
    expect(code).toBe(1);
    expect(listIds(stdout, 'confirmed')).toEqual(['clear-description', 'ping6', 'fdb-description']);
    expect(findResult(stdout, 'tunnel-entries')).toEqual([
      'not testable',
      expect.stringContaining('in the way (net route /flannel-test/pods)'),
    ]);
    expect(stdout).toContain('Cannot delete net route /flannel-test/pods. It still exists');
    expect(stdout.match(/(?<=^Left on the BIG-IP: ).*/gm)).toEqual([
      'net route /flannel-test/pods',
      'net self /flannel-test/underlay',
      'net vlan /flannel-test/nodes',
      'sys folder /flannel-test',
    ]);
    expect(stderr).toContain(':\n  tmsh delete net route /flannel-test/pods\n');
  });

  it('names the temporary account if it cannot be deleted', async () => {
    const device = await startLabDevice();
    device.fail({ method: 'DELETE', path: 'auth/user', answer: 'role', times: 99 });
    const { code, stdout, stderr } = await runSuite(
      device,
      {},
      { args: ['--only', 'read-only-role'] },
    );
    expect(code).toBe(1);
    expect(stdout.match(/(?<=^Left on the BIG-IP: ).*/gm)).toEqual([
      'auth user flannel-test-auditor',
    ]);
    expect(stderr).toContain(
      ':\n  tmsh delete auth user flannel-test-auditor\n  tmsh save sys config\n',
    );
  });

  it('is complete if a deletion that failed during the tests succeeds at the end', async () => {
    const device = await startLabDevice();
    const expectRestored = rememberConfiguration(device);
    device.fail({ method: 'DELETE', path: '~pods', answer: '200-ignored' });
    expect((await runSuite(device, {}, { args: ['--only', 'clear-description'] })).code).toBe(0);
    expectRestored();
  });
});

describe('a run on a lab device', () => {
  it('reports refuted and untestable assumptions, and changes only its own objects', async () => {
    const device = await startLabDevice({ disableBash: true, showsMac: true });
    const expectRestored = rememberConfiguration(device);
    device.fail({ method: 'POST', path: 'ltm/snatpool', answer: 'role' });
    // This device does not keep the description of an FDB record.
    const records = 'net/fdb/tunnel/~flannel-test~test-tunnel/records';
    const readOutside = () =>
      Object.values(readConfiguration(device))
        .flat()
        .filter(({ fullPath }) => !String(fullPath).includes('flannel-test'));
    const statesOutside = new Set<string>();
    device.before(() => {
      for (const record of device.list(records)) {
        device.put(records, { ...record, description: '' });
      }
      statesOutside.add(JSON.stringify(readOutside()));
    });

    const pinned = { BIGIP_CA: '', BIGIP_FINGERPRINT: device.fingerprint };
    const { code, stdout } = await runSuite(device, pinned);
    expect(code, stdout).toBe(2);
    expect(listIds(stdout, 'refuted')).toEqual(['fdb-description']);
    expect(listIds(stdout, 'confirmed')).toEqual(
      expect.arrayContaining(['mac-from-rest', 'lifecycle-static-routes']),
    );
    expect(listIds(stdout, 'not testable')).toEqual(
      expect.arrayContaining(['mac-from-tmsh', 'snat-irule', 'lifecycle-vxlan']),
    );
    for (const secret of [device.password, device.user, ...device.issued, '127.0.0.1', 'lab-7']) {
      expect(stdout).not.toContain(secret);
    }
    expect(statesOutside.size).toBe(1);
    expectRestored();
  });

  it('does not apply a plan that leaves the partition', () => {
    const changes = [{ place: 'lab', action: 'delete', object: '/Common/route', after: null }];
    expect(() => requireChangesInPartition({ changes }, 'delete')).toThrow('/Common/route');
  });

  it("redacts everything but the suite's own addresses from quoted errors", () => {
    const target = readRealTarget(
      {
        BIGIP_URL: 'https://mgmt.corp.example:8443',
        BIGIP_USERNAME: 'alice',
        BIGIP_PASSWORD: 'p4ss|word',
        BIGIP_TEST_HOSTNAME: HOSTNAME,
      },
      systemClock,
    );
    const secrets = `mgmt.corp.example:8443 ${HOSTNAME} LAB-7 alice p4ss|word ${'Q7'.repeat(13)} 10.1.1.245 fd00::5`;
    const textWithoutSecrets = '01070734:3: 192.0.2.1%65000';
    expect(target && redactForReport(`${secrets} ${textWithoutSecrets}`, target)).toBe(
      `${'[redacted] '.repeat(8)}${textWithoutSecrets}`,
    );
  });
});
