import { beforeEach, describe, expect, it } from 'vitest';
import { type NamespaceHost, startHost } from '../support/network/host.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
  storeWith,
} from '../support/sites.ts';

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
