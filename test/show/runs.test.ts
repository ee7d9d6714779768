import { describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import {
  BIGIP_URL,
  buildEtcdBackup,
  buildKey,
  buildOrigin,
  buildRecord,
  CONFIG_KEY,
  createSite,
  formatLease,
  LEASE_KEY,
  NODE_KEY,
  RUN,
  STORE,
  showFile,
  showRun,
} from './files.ts';

const VXLAN = { Type: 'vxlan' };
const ROUTE = {
  object: '/Common/pods',
  target: 'route',
  before: { network: '10.244.23.0/24', gateway: '10.1.10.151' },
  after: { gateway: '10.1.10.161' },
};
const PROFILE = {
  object: '/Common/fl-vxlan',
  target: 'profile',
  before: null,
  after: { port: 8472 },
};

async function listStatuses(backups: readonly unknown[]): Promise<string[]> {
  const { changes } = JSON.parse((await showRun(backups, '-o', 'json')).stdout);
  return changes.map(({ status }: { status: string }) => status);
}

describe('a finished run', () => {
  it('is shown with its old and new values, although the site file and the store are unreadable', async () => {
    const site = createSite(VXLAN, { ...VXLAN, VNI: 7 });
    const [, runId = ''] = extractRollbackArgs(await site.run('apply', '--confirm', 'site-a'));
    site.write('store.json', '{');
    site.write('flannel-bigip.yaml', '{');

    const result = await site.run('show', runId);
    expect(result).toEndWith(0, {
      stdout: [
        `Run ${runId}`,
        '1 (default) -> 7',
        '+ subnets/10.244.100.0-24',
        '1 added, 1 changed, 0 removed',
      ],
    });
    expect(result.stdout).not.toContain('10.244.23.0');
    expect(JSON.parse((await site.run('show', runId, '-o', 'json')).stdout)).toMatchObject({
      kind: 'run',
      site: 'site-a',
      command: 'apply',
      run: runId,
      finished: true,
      changes: [
        { object: CONFIG_KEY, action: 'update', status: 'done', after: { Backend: { VNI: 7 } } },
        { object: LEASE_KEY, action: 'create', status: 'done', before: null, expires: false },
      ],
    });
  });

  it('is found in another folder with --backup-dir, and by the name of its file', async () => {
    const site = createSite(VXLAN, VXLAN);
    const { run } = JSON.parse(
      (await site.run('apply', '--yes', '--backup-dir', 'b', '-o', 'json')).stdout,
    );
    const [{ file }] = JSON.parse(
      (await site.run('backup', 'list', '--backup-dir', 'b', '-o', 'json')).stdout,
    );

    expect(await site.run('show', run)).toEndWith(3, { stderr: ['--backup-dir'] });
    expect(await site.run('show', run, '--backup-dir', 'b')).toEndWith(0);
    expect(await site.run('show', file.replace(/.*\//, ''), '--backup-dir', 'b')).toEndWith(0);
    expect(await site.run('show', run.slice(0, 4), '--backup-dir', 'b')).toEndWith(3, {
      stderr: [`Did you mean the run ${run}`],
    });
    expect(await site.run('show', 'latest', '--backup-dir', 'b')).toEndWith(3, {
      stderr: ['backup list --backup-dir b'],
    });
  });

  it('takes the old value of a key that it wrote twice from its first write', async () => {
    const changes = [
      { key: LEASE_KEY, value: null, expires: false },
      { key: LEASE_KEY, value: formatLease('10.1.10.246'), expires: false },
    ];
    const leases = [buildKey(LEASE_KEY, formatLease('10.1.10.245'))];
    expect(await showRun([buildEtcdBackup({ leases, changes })])).toEndWith(0, {
      stdout: [
        '- subnets/10.244.100.0-24',
        '+ subnets/10.244.100.0-24',
        '10.1.10.245',
        '10.1.10.246',
      ],
    });
  });

  it('does not invent the TTL of a lease that expires', async () => {
    const changes = [{ key: NODE_KEY, value: formatLease('10.1.10.151'), expires: true }];
    expect(await showRun([buildEtcdBackup({ changes })])).toEndWith(0, {
      stdout: ['+ subnets/10.244.23.0-24    expires\n'],
    });
  });

  it('shows the values of a deleted Node, and the subnet of a created one', async () => {
    const annotations = { 'flannel.alpha.coreos.com/public-ip': '10.1.10.245' };
    const objects = [
      { object: 'old', target: 'node', before: annotations, after: {} },
      { object: 'new', target: 'node', before: null, after: annotations, podCIDR: '10.244.9.0/24' },
    ];
    expect(await showRun([buildRecord(objects, { place: 'nodes' })])).toEndWith(0, {
      stdout: [
        '- old    public-ip 10.1.10.245',
        '+ new    podCIDR 10.244.9.0/24, public-ip 10.1.10.245',
      ],
    });
  });

  it('warns about an unreadable file that may belong to it', async () => {
    expect(await showRun([buildRecord([ROUTE]), 'damaged'])).toEndWith(0, {
      stdout: ['56.101Z-1.json cannot be read'],
    });
    const otherRun = buildRecord([ROUTE], { origin: { ...buildOrigin(), run: '00000000' } });
    const { stdout } = await showRun([buildRecord([ROUTE]), otherRun, 'damaged']);
    expect(stdout).toContain('via 10.1.10.151 -> 10.1.10.161');
    expect(stdout).not.toContain('cannot be read');
  });
});

describe('a run that did not finish', () => {
  it('separates the writes that it is known to have made from the others', async () => {
    const pending = [`update /Common/pods (${BIGIP_URL})`, `create ${LEASE_KEY} (${STORE})`];
    const backups = [buildRecord([PROFILE, ROUTE], { origin: buildOrigin(pending) })];

    const { stdout } = await showRun(backups);
    const [made, unknown] = stdout.split('may or may not have been made');
    expect(made).toContain('/Common/fl-vxlan');
    expect(made).not.toContain('10.1.10.161');
    expect(unknown).toContain('10.1.10.161');
    expect(unknown).toContain(`create ${LEASE_KEY}`);
    expect(stdout).not.toContain('1 changed');
    expect(await listStatuses(backups)).toEqual(['done', 'unknown']);
  });

  it('tells the units of an HA pair apart', async () => {
    const origin = buildOrigin(['update /Common/pods (https://10.1.1.246)']);
    const peer = buildRecord([ROUTE], { origin, place: 'bigip-2', at: 'https://10.1.1.246' });
    expect(await listStatuses([buildRecord([ROUTE], { origin }), peer])).toEqual([
      'done',
      'unknown',
    ]);
  });

  it('claims no write whose name was not known when it was planned', async () => {
    const origin = buildOrigin([`create /Common/podCIDR+10 (${BIGIP_URL})`]);
    const selfIp = { object: '/Common/10.244.9.10', target: 'self-ip', before: null, after: {} };
    expect(await listStatuses([buildRecord([selfIp], { origin })])).toEqual(['unknown']);
  });

  it('shows a temporary route, which may still exist', async () => {
    const half = { network: '10.244.23.0/25', gateway: '10.1.10.151' };
    const objects = [
      { object: '/Common/half', target: 'route', before: null, after: half },
      { object: '/Common/half', target: 'route', before: half, after: null },
    ];
    const origin = buildOrigin([`delete /Common/half (${BIGIP_URL})`]);
    expect((await showRun([buildRecord(objects, { origin })])).stdout).toContain('10.244.23.0/25');
    expect((await showRun([buildRecord(objects)])).stdout).not.toContain('10.244.23.0/25');
  });
});

describe('a backup', () => {
  it('is shown with the network config and every lease', async () => {
    const site = createSite(VXLAN, VXLAN);
    await site.run('apply', '--yes');
    await site.run('backup', 'b.json');

    expect(await site.run('show', 'b.json')).toEndWith(0, {
      stdout: [
        '10.244.0.0/16',
        '00:0c:29:2e:db:2e',
        '5a:7d:2e:91:0c:44',
        '1 reservation and 1 node lease',
      ],
    });
    const json = await runBuiltCli(['show', '-', '-o', 'json'], { input: site.read('b.json') });
    expect(JSON.parse(json.stdout)).toMatchObject({
      kind: 'backup',
      changes: [],
      values: [
        { object: CONFIG_KEY, value: { Network: '10.244.0.0/16' } },
        { object: LEASE_KEY, value: { PublicIP: '10.1.10.245' }, expires: false },
        { object: NODE_KEY, expires: true },
      ],
    });
  });

  it('is shown if its run only made that backup', async () => {
    const origin = { site: null, command: 'backup', run: RUN };
    const result = await showRun([
      buildEtcdBackup({ origin, leases: [buildKey(LEASE_KEY, 'junk')] }),
    ]);
    expect(result).toEndWith(0, { stdout: ['junk'] });
    expect(result.stdout).not.toContain('earlier release');
  });

  it('is shown completely with 25,000 leases that its run has all written', async () => {
    const keys = Array.from(
      { length: 25_000 },
      (_, index) => `/coreos.com/network/subnets/10.${index >> 8}.${index & 255}.0-24`,
    );
    const leases = keys.map((key) => buildKey(key, formatLease('10.1.10.151'), true));
    const changes = keys.map((key) => ({ key, value: formatLease('10.1.10.152'), expires: true }));
    const origin = buildOrigin(keys.slice(10_000).map((key) => `update ${key} (${STORE})`));

    const { stdout } = await showFile(buildEtcdBackup({ leases, changes, origin }));
    expect(stdout.match(/10\.1\.10\.151 -> 10\.1\.10\.152/g)).toHaveLength(25_000);
  });
});

describe.each([['table'], ['json']])('with -o %s', (format) => {
  const config = (PSK: string) =>
    JSON.stringify({ Network: '10.244.0.0/16', Backend: { Type: 'ipsec', PSK } });

  it.each([
    ['a config', CONFIG_KEY, config('s3cret-old'), config('s3cret-new')],
    ['a deleted config', CONFIG_KEY, config('s3cret-old'), null],
    ['a config that is not JSON', CONFIG_KEY, config('s3cret-old').slice(1), config('s3cret-new')],
    ['a config in quotes', CONFIG_KEY, JSON.stringify(config('s3cret-old')), config('s3cret-new')],
    ['a backend in quotes', CONFIG_KEY, JSON.stringify({ Backend: '{"PSK":"s3cret"}' }), null],
    ['a config among the leases', LEASE_KEY, config('s3cret-old'), null],
  ])('masks the PSK of %s', async (_, key, before, value) => {
    const stored = buildKey(key, before);
    const contents = key === CONFIG_KEY ? { config: stored } : { leases: [stored] };
    const backup = buildEtcdBackup({ ...contents, changes: [{ key, value, expires: false }] });

    const result = await showFile(backup, '-o', format);
    expect(result).toEndWith(0, { stdout: ['***'] });
    expect(result.stdout).not.toContain('s3cret');
  });

  it('prints no control character from a file', async () => {
    const text = '$&\u001b[2J\u009b';
    const origin = { ...buildOrigin([text]), site: text, command: text, undoes: [text] };
    const entry = { object: text, target: 'annotations', before: null, after: { [text]: text } };
    const record = buildRecord([entry, { object: text, before: { [text]: text } }], {
      place: 'nodes',
      at: text,
      createdAt: text,
      origin,
    });

    const result = await showRun([record], '-o', format);
    expect(result).toEndWith(0, { stdout: ['$&'] });
    expect(result.stdout.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  });
});

describe('another file', () => {
  it.each([
    ['a site file', 'name: site-a\n'],
    ['a network config', '{"Network":"10.244.0.0/16"}'],
    ['an empty file', ''],
    ['a JSON value', 'null'],
    ['a binary file', '\0\0\0'],
  ])('is rejected: %s', async (_, text) => {
    expect(await showFile(text)).toEndWith(3, {
      stderr: ['file.json is neither a backup nor a saved plan', 'diff --save'],
    });
  });

  it.each([
    [[null], {}],
    [[{ ...ROUTE, target: 'pool' }], {}],
    [[{ ...ROUTE, object: 7 }], {}],
    [[{ ...ROUTE, after: 'text' }], {}],
    [[ROUTE], { at: 7 }],
    [[ROUTE], { origin: { ...buildOrigin(), pending: [7] } }],
  ])('is rejected if it is a damaged backup: %j %j', async (objects, overrides) => {
    expect(await showFile(buildRecord(objects, overrides))).toEndWith(3, {
      stderr: ['file.json is not a valid backup'],
    });
  });
});

it('backup show suggests show', async () => {
  expect(await runBuiltCli(['backup', 'show', RUN])).toEndWith(64, {
    stderr: [`\`flannel-bigip show ${RUN}\``],
  });
  expect(await runBuiltCli(['backup', 'show'])).toEndWith(64, {
    stderr: ['`flannel-bigip show RUN`'],
  });
});
