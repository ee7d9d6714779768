import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';
import { createHostChecker } from './host-checks.ts';

const NODE_MAC = '5a:7d:2e:91:0c:44';
const OTHER_MAC = '5a:7d:2e:91:0c:21';
const BIGIP = '00:0c:29:2e:db:2e';

let host: NamespaceHost;
beforeEach(async () => {
  const otherKeys = {
    config: CONFIG_VALUE,
    'subnets/10.244.21.0-24': nodeLease('10.1.10.21', OTHER_MAC),
    'subnets/10.244.100.0-24': LEASE_VALUE,
  };
  const nodeKeys = { 'subnets/10.244.20.0-24': nodeLease('10.1.10.151', NODE_MAC) };
  host = await startHost({
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'etcd.json': storeWith({ ...nodeKeys, ...otherKeys }),
    'elsewhere.json': storeWith(otherKeys),
  });
  host.addFlannelInterface(NODE_MAC);
  host.ip('addr', 'add', '10.244.20.0/32', 'dev', 'flannel.1');
  host.ip('link', 'set', 'flannel.1', 'up');
});

const repair = (store: string, ...args: string[]) =>
  host.run('node', 'repair', '--endpoints', `file:${store}`, ...args);
const tables = () => ({
  routes: host.ip('route', 'show', 'dev', 'flannel.1').trim().split(/ *\n/),
  arp: host.ip('neigh', 'show', 'dev', 'flannel.1', 'nud', 'permanent').trim().split(/ *\n/).sort(),
  fdb: host
    .bridge('fdb', 'show', 'dev', 'flannel.1')
    .trim()
    .split(/ *\n/)
    .filter((line) => line.includes(' dst '))
    .sort(),
});

describe('node repair', () => {
  it('creates missing entries, corrects wrong ones, deletes stale ones, and is idempotent', async () => {
    host.ip('route', 'add', '10.244.21.0/24', 'dev', 'eth0');
    for (const mac of [BIGIP, '0e:de:ad:be:ef:01']) {
      host.bridge(...`fdb add ${mac} dev flannel.1 dst 10.1.10.9 self permanent`.split(' '));
    }

    const before = tables();
    const dry = await repair('etcd.json', '--dry-run', '-o', 'json');
    expect(dry).toEndWith(0, { stderr: '' });
    expect(tables()).toEqual(before);
    const { changes } = JSON.parse(dry.stdout);
    expect(
      changes.map(({ action, object, about }: Record<string, string>) => [action, object, about]),
    ).toEqual([
      ['create', `${OTHER_MAC} dst 10.1.10.21 dev flannel.1 self permanent`, null],
      ['create', `10.244.21.0 lladdr ${OTHER_MAC} dev flannel.1 nud permanent`, null],
      ['update', '10.244.21.0/24 via 10.244.21.0 dev flannel.1 onlink', null],
      ['delete', `${BIGIP} dev flannel.1 dst 10.1.10.9 self`, 'bigip-1'],
      ['update', `${BIGIP} dst 10.1.10.245 dev flannel.1 self permanent`, 'bigip-1'],
      ['create', `10.244.100.0 lladdr ${BIGIP} dev flannel.1 nud permanent`, 'bigip-1'],
      ['create', '10.244.100.0/24 via 10.244.100.0 dev flannel.1 onlink', 'bigip-1'],
      ['delete', '0e:de:ad:be:ef:01 dev flannel.1 dst 10.1.10.9 self', null],
    ]);
    expect(await repair('etcd.json', '--yes')).toEndWith(0, { stderr: '' });
    expect(await repair('etcd.json', '--yes')).toEndWith(0, {
      stdout: ["No changes. This host's routes, ARP entries and FDB entries match the leases."],
      stderr: '',
    });
    expect(tables()).toEqual({
      routes: ['10.244.21.0/24 via 10.244.21.0 onlink', '10.244.100.0/24 via 10.244.100.0 onlink'],
      arp: [`10.244.100.0 lladdr ${BIGIP} PERMANENT`, `10.244.21.0 lladdr ${OTHER_MAC} PERMANENT`],
      fdb: [
        `${BIGIP} dst 10.1.10.245 self permanent`,
        `${OTHER_MAC} dst 10.1.10.21 self permanent`,
      ],
    });
  });

  it.each([
    ['an empty store', 'new.json'],
    ['another network', 'elsewhere.json'],
  ])('changes nothing when given the leases of %s', async (_, store) => {
    await repair('etcd.json', '--yes');
    const before = tables();
    expect(await repair(store, '--yes')).toEndWith(1, {
      stderr: ['Cannot repair this node.', 'Nothing was changed.'],
    });
    expect(tables()).toEqual(before);
  });
});

describe.each([99, 101])("a former lease 10.244.%i.0/24 with the BIG-IP's MAC", (octet) => {
  const [CURRENT_IP, FORMER_IP] = ['10.1.10.245', '10.9.0.245'];
  const { checkHost } = createHostChecker(() => host);
  const listDestinations = () => tables().fdb.map((entry) => entry.split(' ')[2]);
  const setEntry = (dst: string) =>
    host.bridge(...`fdb replace ${BIGIP} dev flannel.1 dst ${dst} self permanent`.split(' '));
  const runPrintedMove = (output: string) =>
    host.exec('sh', '-c', /^ +bridge fdb replace .*/m.exec(output)?.[0] ?? 'false');

  function writeStore(config = CONFIG_VALUE, formerIP = FORMER_IP): void {
    const keys = {
      config,
      'subnets/10.244.20.0-24': nodeLease('10.1.10.151', NODE_MAC),
      'subnets/10.244.100.0-24': LEASE_VALUE,
      [`subnets/10.244.${octet}.0-24`]: nodeLease(formerIP, BIGIP),
    };
    writeFileSync(path.join(host.folder, 'etcd.json'), storeWith(keys));
  }
  beforeEach(() => writeStore());

  it('does not get the FDB entry from node repair, but from the command that it prints', async () => {
    setEntry(CURRENT_IP);
    expect(await repair('etcd.json', '--yes')).toEndWith(0, {
      stdout: ['[vtep-mac-shared]', 'Repaired and verified: 4 changes'],
    });
    expect(listDestinations()).toEqual([CURRENT_IP]);

    const repeated = await repair('etcd.json', '--yes');
    expect(repeated).toEndWith(0, { stdout: ['No changes.', `can cut off ${CURRENT_IP}`] });
    expect(repeated.stdout).not.toContain('match the leases');
    const report = JSON.parse((await repair('etcd.json', '--yes', '-o', 'json')).stdout);
    expect(report.outcome).toBe('differs');

    runPrintedMove(repeated.stdout);
    expect(await repair('etcd.json', '--yes')).toEndWith(0, { stdout: ['No changes.'] });
    expect(listDestinations()).toEqual([FORMER_IP]);
  });

  it.each([
    ['is missing', () => {}],
    ['leads to neither lease', () => setEntry('10.1.10.9')],
  ])("leaves the entry to the site file's BIG-IP if it %s", async (_, prepare) => {
    prepare();
    expect(await repair('etcd.json', '--yes')).toEndWith(0, {
      stdout: ['[vtep-mac-shared]', 'Repaired and verified'],
    });
    expect(listDestinations()).toEqual([CURRENT_IP]);
  });

  it('keeps its entry if DirectRouting bypasses the tunnel for the other lease', async () => {
    const config = JSON.parse(CONFIG_VALUE);
    writeStore(JSON.stringify({ ...config, Backend: { ...config.Backend, DirectRouting: true } }));
    setEntry(FORMER_IP);

    const result = await repair('etcd.json', '--yes');
    expect(result).toEndWith(0);
    expect(result.stdout).not.toContain('warning');
    expect(listDestinations()).toEqual([FORMER_IP]);
  });

  it('causes no warning if it has the current IP too', async () => {
    writeStore(CONFIG_VALUE, CURRENT_IP);
    await repair('etcd.json', '--yes');
    expect(await repair('etcd.json', '--yes')).toEndWith(0, { stdout: ['match the leases'] });
  });

  it('loses the entry through the command that doctor prints instead of node repair', async () => {
    setEntry(FORMER_IP);
    await repair('etcd.json', '--yes');

    const { stdout } = await checkHost();
    expect(stdout).not.toContain('node repair');
    runPrintedMove(stdout);
    expect(listDestinations()).toEqual([CURRENT_IP]);
  });
});
