import path from 'node:path';
import { describe, expect, it } from 'vitest';
import packageJson from '../../../package.json' with { type: 'json' };
import { requireChangesInPartition } from '../../device/lifecycle.ts';
import { redactForReport } from '../../device/report.ts';
import { runDeviceSuite } from '../../device/suite.ts';
import { readRealTarget } from '../../device/target.ts';
import type { BigIpOptions, BigIpSimulator } from '../../support/bigip/device.ts';
import { listWriteRequests } from '../../support/bigip/site.ts';
import { useBigipSimulators } from '../../support/bigip/use-simulators.ts';
import { startCli, temporaryFolder } from '../../support/cli/process.ts';

const HOSTNAME = 'lab-7.corp.example';
const COLLECTIONS = [
  'auth/partition',
  'sys/folder',
  'sys/db',
  'net/route-domain',
  'net/vlan',
  'net/self',
  'net/route',
  'net/arp',
  'net/tunnels/vxlan',
  'net/tunnels/tunnel',
  'ltm/snatpool',
  'ltm/rule',
];

type Variables = Record<string, string>;

const startSimulator = useBigipSimulators();

async function startLabDevice(options: BigIpOptions = {}) {
  const device = await startSimulator({ hostname: HOSTNAME, macDelay: 0, ...options });
  device.put('net/route', { name: 'existing', network: '198.51.100.32/27', gw: '10.1.10.1' });
  device.save();
  return device;
}

function variablesFor({ url, ca, user, password }: BigIpSimulator): Variables {
  return {
    BIGIP_URL: url,
    BIGIP_CA: ca,
    BIGIP_USERNAME: user,
    BIGIP_PASSWORD: password,
    BIGIP_TEST_HOSTNAME: HOSTNAME,
  };
}

async function runSuite(
  device: BigIpSimulator,
  overrides: Variables = {},
  { isInteractive = false, onLog = (_: string) => {}, signal = new AbortController().signal } = {},
) {
  const output = { stdout: '', stderr: '' };
  const code = await runDeviceSuite({
    root: path.resolve(),
    env: { ...variablesFor(device), ...overrides },
    signal,
    isInteractive,
    print: (text) => {
      output.stdout += `${text}\n`;
    },
    log: (text) => {
      output.stderr += `${text}\n`;
      onLog(text);
    },
  });
  return { code, ...output };
}

const startScript = (env: Variables, args: string[] = []) =>
  startCli(args, { command: [process.execPath, path.resolve('scripts/test-device.mjs')], env });

/** Runs `npm run test:device` without its build, which would replace files that other tests use. */
function startWithNpm(variables: Variables, npmFlags: string[] = []) {
  const script = packageJson.scripts['test:device']
    .replace('npm run build', 'true')
    .replace('scripts/', `${path.resolve('scripts')}/`);
  const cwd = temporaryFolder({ 'package.json': JSON.stringify({ scripts: { device: script } }) });
  const env = { ...variables, HOME: cwd, npm_config_update_notifier: 'false' };
  return startCli(['run', 'device', ...npmFlags], { command: ['npm'], cwd, env });
}

const readConfiguration = (device: BigIpSimulator) =>
  Object.fromEntries(COLLECTIONS.map((collection) => [collection, device.list(collection)]));

/** Returns a function that checks that the running and the saved configuration are as they are now. */
function rememberConfiguration(device: BigIpSimulator): () => void {
  const before = readConfiguration(device);
  return () => {
    expect(readConfiguration(device)).toEqual(before);
    expect(listWriteRequests(device).at(-1)).toBe('POST sys/config');
    device.reboot();
    expect(readConfiguration(device)).toEqual(before);
  };
}

function listIds(report: string, result: string): string[] {
  const rows = report.split('\n').map((line) => line.slice(2).split(' | '));
  return rows.filter((cells) => cells[2] === result).map(([id = '']) => id);
}

// A full run starts the CLI ten times, which is slow on a busy machine.
describe('without the opt-in', { timeout: 60_000 }, () => {
  it('runs against the simulator, and does not contact BIGIP_URL', async () => {
    const device = await startLabDevice();
    const { code, stdout, stderr } = await startScript({
      ...variablesFor(device),
      BIGIP_TEST_HOSTNAME: '',
    }).result;

    expect(code, `${stdout}${stderr}`).toBe(0);
    expect(device.requests).toEqual([]);
    expect(stdout).toContain('confirms nothing about real devices');
    expect(listIds(stdout, 'confirmed')).toEqual(
      expect.arrayContaining(['lifecycle-static-routes', 'lifecycle-vxlan']),
    );
    expect(listIds(stdout, 'not testable')).toEqual([
      'mac-from-rest',
      'route-beats-connected-network',
      'static-arp-is-used',
      'snat-irule',
      'configsync-skips-local-folder',
      'snat-pool-per-unit',
      'partition-list-restricted',
      'onboarding-401',
      'ping-locked-self-ip',
    ]);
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

  it('rejects arguments', async () => {
    const device = await startLabDevice();
    const { code } = await startScript(variablesFor(device), ['--dry-run']).result;
    expect({ code, requests: device.requests }).toEqual({ code: 3, requests: [] });
  });

  it('rejects --dry-run if npm takes the flag for itself', async () => {
    const device = await startLabDevice();
    const { code } = await startWithNpm(variablesFor(device), ['--dry-run']).result;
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
    ['the partition', 'sys/folder'],
    ['a tunnel', 'net/tunnels/tunnel'],
  ])('restores the configuration if the reply to creating %s is lost', async (_, collection) => {
    const device = await startLabDevice();
    const expectRestored = rememberConfiguration(device);
    device.fail({ method: 'POST', path: collection, answer: 'reset', afterwards: true });

    const { code, stdout } = await runSuite(device);
    expect(code).toBe(1);
    expect(stdout).not.toContain('127.0.0.1');
    expect(device.tokens.size).toBe(0);
    expectRestored();
  });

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

    const { code, stderr } = await runSuite(device);
    expect(code).toBe(1);
    expect(device.list('ltm/rule')).toHaveLength(1);
    expect(device.list('net/vlan')).toEqual([]);
    expect(stderr).toContain(':\n  tmsh delete sys folder /flannel-test\n  tmsh save sys config\n');
  });
});

describe('a run on a lab device', () => {
  it('reports refuted and untestable assumptions, and changes only its partition', async () => {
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
    const target = readRealTarget({
      BIGIP_URL: 'https://mgmt.corp.example:8443',
      BIGIP_USERNAME: 'alice',
      BIGIP_PASSWORD: 'p4ss|word',
      BIGIP_TEST_HOSTNAME: HOSTNAME,
    });
    const secrets = `mgmt.corp.example:8443 ${HOSTNAME} LAB-7 alice p4ss|word ${'Q7'.repeat(13)} 10.1.1.245 fd00::5`;
    const textWithoutSecrets = '01070734:3: 192.0.2.1%65000';
    expect(target && redactForReport(`${secrets} ${textWithoutSecrets}`, target)).toBe(
      `${'[redacted] '.repeat(8)}${textWithoutSecrets}`,
    );
  });
});
