import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { runCliFast, runWithPromptsInProcess } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { openTerminal } from '../support/cli/terminal.ts';
import {
  BIGIP_LEASE_KEY,
  buildFlannelKeys,
  CONFIG_KEY,
  formatLeaseKey,
  useEtcdSites,
} from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  withReplacedList,
} from '../support/sites.ts';

type Edit = readonly [from: string, to: string];

const OTHER_IP: Edit = ['10.1.10.245', '10.1.10.246'];
const OTHER_MAC: Edit = ['db:2e', 'db:3e'];
const OTHER_SUBNET: Edit = ['10.244.100.', '10.244.101.'];
const OTHER_NAME: Edit = ['bigip-1', 'bigip-2'];
const WITH_GBP: Edit = ['Type: vxlan', 'Type: vxlan, GBP: true'];

const LOSS = 'may no longer reach any pod';
const CURRENT_LEASE = '10.244.100.0/24 (public IP 10.1.10.245)';
const WORKING_KEYS = {
  ...buildFlannelKeys({ 55: 152, 66: 153 }),
  [BIGIP_LEASE_KEY]: { value: LEASE_VALUE, expires: false },
};

const etcd = useEtcd({ v2: true });
const clients = { v2: createEtcdTestClient(etcd, 'v2'), v3: createEtcdTestClient(etcd, 'v3') };
let cwd: string;

beforeEach(async () => {
  cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML });
  await clients.v2.fill({});
  await clients.v3.fill({});
});

function editSiteFile(edits: readonly Edit[], folder = cwd): void {
  const file = path.join(folder, 'flannel-bigip.yaml');
  const text = readFileSync(file, 'utf8');
  writeFileSync(
    file,
    edits.reduce((edited, edit) => edited.replaceAll(...edit), text),
  );
}

const withEndpoints = (args: readonly string[]) => [...args, '--endpoints', etcd.endpoints.join()];
const run = (...args: string[]) =>
  runCliFast(withEndpoints(args), { cwd, env: { XDG_STATE_HOME: cwd } });

async function report(status: number, ...args: string[]) {
  const result = await run(...args, '-o', 'json');
  expect(result).toEndWith(status);
  return JSON.parse(result.stdout);
}

const selectLosses = ({ problems }: { problems: { message: string }[] }) =>
  problems.filter(({ message }) => message.includes(LOSS));
const write = async (...args: string[]) => selectLosses(await report(0, ...args, '--yes'));

async function writeConfirmed(...args: string[]) {
  await report(64, ...args, '--yes');
  return report(0, ...args, '--confirm', 'site-a');
}

const confirm = async (...args: string[]) => selectLosses(await writeConfirmed(...args));
const lossOfCurrentLease = (rule: string) => [
  {
    rule,
    severity: 'warning',
    object: BIGIP_LEASE_KEY,
    message: expect.stringContaining(CURRENT_LEASE),
  },
];

describe.each(['v2', 'v3'] as const)('a working BIG-IP on etcd %s', (api) => {
  const client = clients[api];
  beforeEach(() => client.fill(WORKING_KEYS));

  it.each([
    ['another public IP', [OTHER_IP], 'lease-redirected'],
    ['a second unit with its MAC', [OTHER_NAME, OTHER_IP, OTHER_SUBNET], 'lease-redirected'],
    ['a second unit with its subnet', [OTHER_NAME, OTHER_IP, OTHER_MAC], 'vtep-mac-unverified'],
  ] as const)('is named once by diff and apply for %s', async (_, edits, rule) => {
    editSiteFile(edits);
    expect(selectLosses(await report(2, 'diff'))).toMatchObject(lossOfCurrentLease(rule));
    const losses = await confirm('apply');
    expect(losses).toMatchObject(lossOfCurrentLease(rule));
    expect(JSON.stringify(losses)).not.toContain('bigip-2');
  });

  it('is told how to delete its former lease after a move with the same MAC', async () => {
    editSiteFile([OTHER_IP, OTHER_SUBNET]);
    const [{ fix }] = selectLosses(await report(2, 'diff')) as [{ message: string; fix: string }];
    expect(fix).toMatch(/moved from the lease 10\.244\.100\.0-24.*apply --prune/);
    expect(fix).toContain('If other site files share this network');

    expect(JSON.stringify(await confirm('apply', '--prune'))).not.toContain('--prune');
    expect(await client.all()).not.toHaveProperty([BIGIP_LEASE_KEY]);
  });

  it('is not offered to be pruned while the site file declares it', async () => {
    editSiteFile([OTHER_IP]);
    expect(JSON.stringify(selectLosses(await report(2, 'diff')))).not.toContain('--prune');
  });

  it('gets no warning for a second unit with values of its own', async () => {
    editSiteFile([OTHER_NAME, OTHER_IP, OTHER_MAC, OTHER_SUBNET]);
    expect(await write('apply')).toEqual([]);
  });

  it('gets no warning if its lease is rewritten in another spelling', async () => {
    await client.put(
      BIGIP_LEASE_KEY,
      LEASE_VALUE.replace('00:0c:29:2e:db:2e', '00-0C-29-2E-DB-2E'),
    );
    expect(await write('apply', '--rewrite')).toEqual([]);
    expect(await client.all()).toEqual(WORKING_KEYS);
  });

  it('gets no warning for a second subnet, but for pruning the first', async () => {
    editSiteFile([OTHER_SUBNET]);
    expect(await write('apply')).toEqual([]);
    expect(await confirm('apply', '--prune')).toMatchObject(
      lossOfCurrentLease('bigip-lease-removed'),
    );
  });

  it.each([
    ['file', OTHER_IP, 'lease-redirected'],
    ['run', OTHER_MAC, 'vtep-mac-unverified'],
  ] as const)(
    'is named as a condition by the restore of a %s with an earlier value',
    async (source, edit, rule) => {
      await client.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(...edit));
      const applied = await writeConfirmed('apply');
      const losses = await confirm('restore', source === 'file' ? applied.backups[0] : applied.run);
      expect(losses).toMatchObject(lossOfCurrentLease(rule));
      expect(losses[0]?.message).toContain(`bigip-1 ${LOSS} if`);
    },
  );

  it('gets no warning if restore brings back its deleted lease', async () => {
    const removed = await report(0, 'remove', 'bigip-1', '--yes');
    expect(await write('restore', removed.run)).toEqual([]);
    expect(await client.all()).toEqual(WORKING_KEYS);
  });
});

describe('the warning about a lease', () => {
  const client = clients.v3;
  beforeEach(() => client.fill(WORKING_KEYS));

  it('is repeated by the prompt', async () => {
    editSiteFile([OTHER_IP]);
    const { screen } = await runWithPromptsInProcess(withEndpoints(['apply']), cwd, [
      ['Type site-a', 'n\r'],
    ]);
    expect(screen.slice(screen.indexOf('Plan: '))).toContain(LOSS);
  });

  it.each([true, false])('is shown once for a saved plan (stored: %s)', async (isStored) => {
    editSiteFile([OTHER_IP]);
    await report(2, 'diff', '--save', 'plan.json');
    const file = path.join(cwd, 'plan.json');
    const saved = JSON.parse(readFileSync(file, 'utf8'));
    expect(selectLosses(saved)).toHaveLength(1);
    if (!isStored) writeFileSync(file, JSON.stringify({ ...saved, problems: [], dangers: [] }));
    expect(await confirm('apply', '--plan', file)).toMatchObject(
      lossOfCurrentLease('lease-redirected'),
    );
  });

  it('is omitted if a risk names the loss, also in a saved plan', async () => {
    editSiteFile([OTHER_NAME, OTHER_IP, OTHER_MAC, OTHER_SUBNET]);
    const planned = await report(2, 'diff', '--prune', '--save', 'plan.json');
    expect(planned.dangers).toEqual([expect.stringMatching(/10\.244\.100\.0-24.*another BIG-IP/)]);
    expect(selectLosses(planned)).toEqual([]);
    expect(await write('apply', '--plan', 'plan.json', '--confirm', 'site-a')).toEqual([]);
  });

  it.each([
    ['another backend', ['vxlan', 'host-gw']],
    ['no valid MAC', [':db:2e', '']],
    ['no public IP', ['"PublicIP":"10.1.10.245",', '']],
  ] as const)('is omitted for a lease with %s', async (_, [from, to]) => {
    await client.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(from, to));
    editSiteFile([OTHER_IP]);
    expect(await write('apply')).toEqual([]);
  });

  it.each(['subnets/10.244.101.0-24', '10.244.101.7-24'])(
    'is omitted for the key %s',
    async (name) => {
      await client.put(`${ETCD_PREFIX}/subnets/${name}`, LEASE_VALUE);
      expect(await write('remove', name)).toEqual([]);
    },
  );

  it('concerns a MAC that was already shared only if its destination may change', async () => {
    await client.put(formatLeaseKey(101), LEASE_VALUE.replace(...OTHER_IP));
    editSiteFile([['10.244.99.0', '10.244.98.0']]);
    expect(await write('apply')).toEqual([]);
    expect(await confirm('apply', '--rewrite')).toMatchObject([{ object: formatLeaseKey(101) }]);
  });

  it.each(['10.244.100.128/25', '10.244.100.0/23'])(
    'names a lease whose packets the subnet %s takes',
    async (subnet) => {
      editSiteFile([
        OTHER_NAME,
        OTHER_IP,
        OTHER_MAC,
        ['10.244.100.0/24', subnet],
        ['100.10', '100.130'],
      ]);
      expect(await confirm('apply')).toMatchObject(lossOfCurrentLease('lease-redirected'));
    },
  );

  it('is followed by the cure for the first unit when a copied MAC is corrected', async () => {
    editSiteFile([OTHER_NAME, OTHER_IP, OTHER_SUBNET]);
    await confirm('apply');
    editSiteFile([OTHER_MAC]);
    expect(await run('apply', '--confirm', 'site-a')).toEndWith(0, {
      stdout: [
        'packets for the lease 10.244.100.0-24',
        'apply --rewrite',
        expect.not.stringContaining('harmless'),
      ],
    });
  });

  it('makes the command ask again if the loss appears during the prompt', async () => {
    await client.remove(BIGIP_LEASE_KEY);
    const terminal = openTerminal(withEndpoints(['apply']), cwd);
    const firstPrompt = await terminal.waitForText('Apply these changes?');
    await client.put(formatLeaseKey(101), LEASE_VALUE.replace(...OTHER_IP));
    terminal.sendKeys('y\r');

    const warning = await terminal.waitForText('[lease-redirected]', firstPrompt);
    await terminal.waitForText('Type site-a', warning);
    terminal.sendKeys('n\r');
    expect(await terminal.ended).toMatchObject({ code: 1 });
    expect(Object.keys(await client.all())).not.toContain(BIGIP_LEASE_KEY);
  });

  it('is omitted if a risk says that unchecked routes replace the tunnel', async () => {
    const text = DEFAULT_SITE_YAML.replace(
      / {4}subnet:.*/s,
      '    mode: static-routes\n    publicIP: 10.1.10.245\n',
    );
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), text);
    const planned = await report(2, 'diff', '--prune');
    expect(planned.dangers).toEqual([expect.stringContaining('disconnects the VXLAN tunnel')]);
    expect(selectLosses(planned)).toEqual([]);
  });

  it('is omitted if a wider subnet of the same BIG-IP replaces the lease', async () => {
    editSiteFile([['100.0/24', '100.0/23']]);
    expect(await write('apply', '--prune')).toEqual([]);
    expect(Object.keys(await client.all())).not.toContain(BIGIP_LEASE_KEY);
  });

  it.each([
    [OTHER_IP, CURRENT_LEASE],
    [WITH_GBP, 'with a new MAC'],
    [['10.244.99.0', '10.244.98.0'], 'nothing'],
  ] as const)("is the impact of doctor's fix after the edit %j", async (edit, impact) => {
    editSiteFile([edit]);
    const { checks } = await report(2, 'doctor', '--only', 'etcd');
    const failures = checks.filter(({ status }: { status: string }) => status === 'fail');
    expect(failures).toHaveLength(1);
    expect(/"interrupts":"(.*?)"/.exec(JSON.stringify(failures))?.[1]).toContain(impact);
    expect(JSON.stringify(checks)).not.toMatch(/lease-redirected|gbp-changed|tunnel settings/);
  });

  it("is the impact of doctor's fix that prunes a lease", async () => {
    editSiteFile([OTHER_SUBNET]);
    await write('apply');
    const { stdout } = await run('doctor', '--only', 'etcd', '-o', 'json');
    expect(/"interrupts": "(.*?)"/.exec(stdout)?.[1]).toContain(CURRENT_LEASE);
  });
});

describe('a BIG-IP that was read', () => {
  const createSite = useEtcdSites();
  async function createWorkingSite() {
    await clients.v3.fill(buildFlannelKeys({ 55: 152 }));
    const created = await createSite({ etcd });
    expect(await created.run('apply', '--yes')).toEndWith(0);
    return created;
  }

  function formatRepairedLease(edit: readonly [string, string]): string {
    const { PublicIP, BackendData } = JSON.parse(LEASE_VALUE.replace(...edit));
    const oldAddress = edit === OTHER_IP ? PublicIP : BackendData.VtepMAC;
    return withReplacedList(LEASE_VALUE, oldAddress);
  }

  it.each([[OTHER_IP], [OTHER_MAC]])(
    'gets no warning for the repair of its lease after %j',
    async (edit) => {
      const site = await createWorkingSite();
      await clients.v3.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(...edit));
      expect((await site.run('apply', '--yes')).output).not.toContain(LOSS);
      expect((await clients.v3.all())[BIGIP_LEASE_KEY]?.value).toBe(formatRepairedLease(edit));
    },
  );

  it("does not vouch for overwriting another unit's lease", async () => {
    const site = await createWorkingSite();
    await clients.v3.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(...OTHER_IP).replace(...OTHER_MAC));
    expect((await site.run('apply', '--yes')).output).toContain('(public IP 10.1.10.246)');
  });

  it('does not vouch for taking the packets of another unit that has its MAC', async () => {
    const site = await createWorkingSite();
    await clients.v3.remove(BIGIP_LEASE_KEY);
    await clients.v3.put(formatLeaseKey(101), LEASE_VALUE.replace(...OTHER_IP));
    expect((await site.run('diff')).output).toContain('10.244.101.0/24 (public IP 10.1.10.246)');
  });

  it('gets no warning if its lost tunnel is recreated with a new MAC', async () => {
    await clients.v3.fill(WORKING_KEYS);
    await clients.v3.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(...OTHER_MAC));
    const site = await createSite({ etcd });
    expect((await site.run('apply', '--yes')).output).not.toContain(LOSS);
    expect((await clients.v3.all())[BIGIP_LEASE_KEY]?.value).toBe(formatRepairedLease(OTHER_MAC));
  });

  it('prints no MAC for a tunnel that does not exist yet', async () => {
    const value = LEASE_VALUE.replace(...OTHER_IP).replace(...OTHER_MAC);
    await clients.v3.fill({ ...WORKING_KEYS, [BIGIP_LEASE_KEY]: { value, expires: false } });
    const { output } = await (await createSite({ etcd })).run('diff');
    expect(output).toContain('from the MAC 00:0c:29:2e:db:3e to that of the new tunnel');
  });

  it('gets no warning for pruning the subnet that it has left', async () => {
    const site = await createWorkingSite();
    await clients.v3.put(formatLeaseKey(101), LEASE_VALUE);
    expect((await site.run('apply', '--prune', '--yes')).output).not.toContain(LOSS);
    expect(Object.keys(await clients.v3.all())).not.toContain(formatLeaseKey(101));
  });
});

describe('migrate', () => {
  const migrate = (approve = write) => approve('migrate', '--from', 'v2', '--to', 'v3');
  beforeEach(async () => {
    await clients.v2.fill(WORKING_KEYS);
    expect(await migrate()).toEqual([]);
  });

  it.each([true, false])(
    'warns about a new value only if a node uses the target (%s)',
    async (isUsed) => {
      const nodeKey = formatLeaseKey(55);
      if (isUsed)
        await clients.v3.put(nodeKey, (await clients.v3.all())[nodeKey]?.value ?? '', 3600);
      await clients.v2.put(BIGIP_LEASE_KEY, LEASE_VALUE.replace(...OTHER_IP));
      expect(await migrate(isUsed ? confirm : write)).toMatchObject(
        isUsed ? lossOfCurrentLease('lease-redirected') : [],
      );
    },
  );

  it('retires a store without a warning', async () => {
    await clients.v2.fill({
      ...buildFlannelKeys({}),
      [BIGIP_LEASE_KEY]: { value: LEASE_VALUE, expires: false },
    });
    expect(await write('migrate', '--retire', 'v2')).toEqual([]);
    expect(await clients.v2.all()).toEqual({});
  });
});

describe('a change of GBP', () => {
  beforeEach(() => clients.v3.fill(WORKING_KEYS));

  it('says that a restart gives the device a new MAC, and so does its rollback', async () => {
    editSiteFile([WITH_GBP]);
    const applied = await writeConfirmed('apply');
    const restored = await writeConfirmed('restore', applied.run);
    for (const { problems } of [applied, restored]) {
      expect(JSON.stringify(problems)).toMatch(/with a new MAC.*until the BIG-IP has/);
      expect(JSON.stringify(problems)).not.toContain('interrupts no traffic');
    }
  });

  it('is not reported if the config only spells out the default', async () => {
    const config = CONFIG_VALUE.replace('"vxlan"', '"vxlan","gbp":false').replace('99.0', '98.0');
    await clients.v3.put(CONFIG_KEY, config);
    const { problems } = await report(0, 'apply', '--yes');
    expect(problems).toEqual([]);
  });
});
