// A network config without Backend means udp or vxlan, depending on flannel's release, which flannel-bigip does not know.

import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { nodeLease, siteFileHeader, storeWith } from '../support/sites.ts';

const BOTH_DEFAULTS = 'udp before flannel v0.29.0, vxlan from v0.29.0 on';
const STATE_VXLAN = 'If the leases of all nodes show vxlan, add "Backend": {"Type": "vxlan"}';

const WITHOUT_BACKEND = { Network: '10.244.0.0/16', SubnetMax: '10.244.99.0' };
const UDP = { ...WITHOUT_BACKEND, Backend: { Type: 'udp' } };
const VXLAN = { ...WITHOUT_BACKEND, Backend: { Type: 'vxlan' } };

const VXLAN_LEASE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
const UDP_LEASE = '{"PublicIP":"10.1.10.151"}';

const ROUTED = { name: 'bigip-1', publicIP: '10.1.10.245', mode: 'static-routes' };
const TUNNEL = {
  name: 'bigip-1',
  publicIP: '10.1.10.245',
  subnet: '10.244.200.0/24',
  vtepMAC: '00:0c:29:2e:db:2e',
};

const ETCD = '--endpoints file:store.json';
const BIGIP_FLAGS = '--bigip-public-ip 10.1.10.245 --bigip-vtep-mac 00:0c:29:2e:db:2e';
const ADD = `add ${BIGIP_FLAGS} --yes ${ETCD}`;

interface Setup {
  /** The config in etcd. Null if etcd has none. */
  readonly etcd?: object | null;
  readonly lease?: string;
  /** The config in the site file and in `config.json`. */
  readonly file?: object;
  readonly bigip?: object;
}

async function run(command: string, setup: Setup = {}) {
  const { etcd = WITHOUT_BACKEND, lease = VXLAN_LEASE, file = etcd, bigip = ROUTED } = setup;
  const siteFile = `${siteFileHeader('site-a')}etcd: { endpoints: ["file:store.json"] }
network: ${JSON.stringify(file)}
bigips: [${JSON.stringify(bigip)}]
`;
  const cwd = temporaryFolder({
    // `add` refuses to run beside a site file.
    ...(command === ADD ? {} : { 'flannel-bigip.yaml': siteFile }),
    'config.json': JSON.stringify(file),
    'store.json': storeWith(etcd ? { config: JSON.stringify(etcd) } : {}, {
      'subnets/10.244.61.0-24': lease,
    }),
  });
  const readStore = () => readFileSync(path.join(cwd, 'store.json'), 'utf8');
  const storeBefore = readStore();
  const { code, stdout, stderr } = await runCliFast(command.split(' '), { cwd });
  return { code, output: stdout + stderr, hasWritten: readStore() !== storeBefore };
}

describe.each([
  ['validate', 'validate config.json --bigip-subnet 10.244.200.0/24', 3],
  ['add', ADD, 1],
])('%s for a tunnel', (_, command, status) => {
  it('rejects a config without Backend, names both defaults, and advises stating vxlan', async () => {
    const { code, output } = await run(command);
    expect(output).toContain(BOTH_DEFAULTS);
    expect(output).toContain(STATE_VXLAN);
    expect(output).not.toContain('backend is udp');
    expect(code).toBe(status);
  });

  it('calls a stated udp backend udp', async () => {
    const { code, output } = await run(command, { etcd: UDP });
    expect(output).toContain('backend is udp');
    expect(output).not.toMatch(/v0\.29|If the leases/);
    expect(code).toBe(status);
  });
});

describe('list', () => {
  it('does not claim that flannel ignores a vxlan lease if the config has no Backend', async () => {
    const { code, output } = await run('list');
    expect(output).toContain('[lease-other-backend]');
    expect(output).toContain(BOTH_DEFAULTS);
    expect(output).toContain(STATE_VXLAN);
    expect(output).not.toContain('flannel ignores lease');
    expect(code).toBe(0);
  });

  it('does not advise stating vxlan for a lease of a third backend', async () => {
    const lease = '{"PublicIP":"10.1.10.151","BackendType":"host-gw"}';
    const { output } = await run('list', { lease });
    expect(output).toContain(BOTH_DEFAULTS);
    expect(output).not.toContain(STATE_VXLAN);
  });

  it('says that flannel ignores a vxlan lease if the config states udp', async () => {
    expect((await run('list', { etcd: UDP })).output).toContain(
      "flannel ignores lease 10.244.61.0-24, because its backend is vxlan and the network config's backend is udp.",
    );
  });

  it('does not warn about the leases of udp if the config has no Backend', async () => {
    expect((await run('list', { lease: UDP_LEASE })).output).not.toContain('warning');
  });
});

describe('a site file that states vxlan', () => {
  const setup = { file: VXLAN, bigip: TUNNEL };

  it('needs a confirmation to replace a config without Backend, and names both defaults', async () => {
    const { code, output } = await run('apply --yes', setup);
    expect(output).toContain(`changes from the default (${BOTH_DEFAULTS}) to vxlan`);
    expect(output).not.toMatch(/from udp|Type: udp/);
    expect(code).toBe(64);
  });

  it('needs a confirmation to replace a stated udp', async () => {
    const { code, output } = await run('apply --yes', { ...setup, etcd: UDP });
    expect(output).toContain('changes from udp to vxlan');
    expect(output).not.toContain('v0.29');
    expect(code).toBe(64);
  });

  it('makes validate --live name both defaults', async () => {
    const { code, output } = await run(`validate config.json --live ${ETCD}`, setup);
    expect(output).toContain(`is vxlan in this config, but the default (${BOTH_DEFAULTS}) in etcd`);
    expect(code).toBe(3);
  });
});

describe('a site file without Backend', () => {
  const file = WITHOUT_BACKEND;

  it.each([
    ['replaces vxlan', VXLAN],
    ['replaces a lost config', null],
  ])('names both defaults when it %s', async (_, etcd) => {
    const { output } = await run('diff', { etcd, file });
    expect(output).toContain(BOTH_DEFAULTS);
    expect(output).not.toMatch(/to udp|has another backend/);
  });

  it('does not claim that the nodes have another backend when it changes the range', async () => {
    const { output } = await run('diff', { file: { ...file, SubnetMax: '10.244.120.0' } });
    expect(output).toMatch(/vxlan from v0\.29\.0 on.*\[flanneld-restart\]/);
    expect(output).not.toContain('has another backend');
  });

  it('says that the nodes have another backend if that change also writes udp', async () => {
    const { output } = await run('diff', { file: { ...UDP, SubnetMax: '10.244.120.0' } });
    expect(output).toMatch(/has another backend.*correct it first.*\[flanneld-restart\]/);
  });
});

it.each([
  ['neither has Backend', WITHOUT_BACKEND, WITHOUT_BACKEND],
  ['only the site file states udp', WITHOUT_BACKEND, UDP],
  ['only etcd states udp', UDP, WITHOUT_BACKEND],
])('diff finds no drift between etcd and the site file if %s', async (_, etcd, file) => {
  const { code, output } = await run('diff --only etcd', { etcd, file });
  expect(output).toContain('No changes');
  expect(code).toBe(0);
});

describe.each([
  ['adds', WITHOUT_BACKEND, UDP, `from the default (${BOTH_DEFAULTS}) to udp`],
  ['removes', UDP, WITHOUT_BACKEND, `from udp to the default (${BOTH_DEFAULTS})`],
])('a site file that %s a stated udp', (_, etcd, file, change) => {
  const withNewRange = { etcd, file: { ...file, SubnetMax: '10.244.120.0' }, lease: UDP_LEASE };

  it('needs a confirmation if a new range makes apply write the config', async () => {
    const refused = await run('apply --only etcd --yes', withNewRange);
    expect(refused.output).toContain(`The flannel backend changes ${change}.`);
    expect(refused).toMatchObject({ code: 64, hasWritten: false });

    const confirmed = await run('apply --only etcd --confirm site-a', withNewRange);
    expect(confirmed).toMatchObject({ code: 0, hasWritten: true });
  });

  it('writes nothing, and needs no confirmation, if that is the only difference', async () => {
    const result = await run('apply --only etcd --yes', { etcd, file, lease: UDP_LEASE });
    expect(result).toMatchObject({ code: 0, hasWritten: false });
  });

  it('passes validate --live', async () => {
    const { code, output } = await run(`validate config.json --live ${ETCD}`, withNewRange);
    expect(output).not.toContain('backend-differs');
    expect(code).toBe(0);
  });
});

it.each([
  ['neither has Backend', WITHOUT_BACKEND],
  ['both state udp', UDP],
])('a new range needs no confirmation if %s', async (_, etcd) => {
  const setup = { etcd, file: { ...etcd, SubnetMax: '10.244.120.0' }, lease: UDP_LEASE };
  expect(await run('apply --only etcd --yes', setup)).toMatchObject({ code: 0, hasWritten: true });
});
