import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { BigIpSimulator } from '../support/bigip/device.ts';
import {
  BigIpSite,
  bigipSiteYaml,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';

const device = useBigipSimulators();
const [NODE_1, NODE_2] = DEFAULT_TEST_NODES;
const RECORDS = 'net/fdb/tunnel/~Common~fl-tunnel/records';

const createSite = (bigip: BigIpSimulator) =>
  new BigIpSite([bigip], {
    'flannel-bigip.yaml': bigipSiteYaml([bigip]).replace(
      '    management',
      '    cis: false\n    management',
    ),
  });

const apply = (site: BigIpSite, ...extraArgs: string[]) =>
  site.run(['apply', '--yes', ...extraArgs]);

async function applied() {
  const bigip = await device();
  const site = createSite(bigip);
  expect(await apply(site)).toEndWith(0);
  return { bigip, site, writeCount: listWriteRequests(bigip).length };
}

/** What leads to pods, as name to value. */
function readTables(bigip: BigIpSimulator) {
  const fields = (object: Record<string, unknown>, value: string) => [
    object['name'],
    [object[value], object['description']].join(' '),
  ];
  return {
    fdb: Object.fromEntries(bigip.list(RECORDS).map((record) => fields(record, 'endpoint'))),
    arp: Object.fromEntries(bigip.list('net/arp').map((entry) => fields(entry, 'macAddress'))),
    routes: Object.fromEntries(bigip.list('net/route').map((route) => fields(route, 'gw'))),
  };
}

const EXPECTED_TABLES = {
  fdb: {
    [NODE_1.mac]: '10.1.10.151 flannel-bigip site-a',
    [NODE_2.mac]: '10.1.10.152 flannel-bigip site-a',
  },
  arp: {
    'flannel-site-a-10.244.100.1': `${NODE_1.mac} flannel-bigip site-a`,
    'flannel-site-a-10.244.100.2': `${NODE_2.mac} flannel-bigip site-a`,
  },
  routes: {
    'flannel-site-a-10.244.23.0-24': '10.244.100.1 flannel-bigip site-a',
    'flannel-site-a-10.244.61.0-24': '10.244.100.2 flannel-bigip site-a',
  },
};

/** Sets the leases of nodes; that of the BIG-IP stays. */
const store = (site: BigIpSite, nodes: Parameters<typeof bigipStoreJson>[1]) =>
  writeFileSync(
    path.join(site.folder, 'store.json'),
    bigipStoreJson({ '10.244.100.0': '00:0c:29:2e:db:2e' }, nodes),
  );

describe('apply with cis: false', () => {
  it('creates an FDB record, an ARP entry and a route for each node, and is idempotent', async () => {
    const { bigip, site } = await applied();
    expect({ tablesOf: readTables(bigip), saves: bigip.saves }).toEqual({
      tablesOf: EXPECTED_TABLES,
      saves: 1,
    });
    expect(await site.run(['diff'])).toEndWith(0);
  });

  it('writes the FDB record for a new MAC before it deletes the old one', async () => {
    const { bigip, site, writeCount } = await applied();
    const mac = '5a:7d:2e:91:0c:45';
    store(site, [{ ...NODE_1, mac }, { ...NODE_2 }]);
    expect(await apply(site)).toEndWith(0);
    expect(listWriteRequests(bigip).slice(writeCount)).toEqual([
      `POST ${RECORDS}`,
      'PATCH net/arp/~Common~flannel-site-a-10.244.100.1',
      `DELETE ${RECORDS}/${NODE_1.mac}`,
      'POST sys/config',
    ]);
    expect(Object.keys(readTables(bigip).fdb)).toEqual([mac, NODE_2.mac]);
  });

  it('leaves the FDB unchanged while another client manages it, and never changes foreign records', async () => {
    const { bigip, site, writeCount } = await applied();
    const foreign = { name: '02:00:00:00:00:09', endpoint: '10.1.10.199' };
    bigip.put(RECORDS, foreign);
    store(site, [NODE_1]);
    expect(await apply(site, '--confirm', 'site-a')).toEndWith(1, {
      stderr: [
        '/Common/fl-tunnel has FDB records without a description (1). Its FDB is left unchanged',
      ],
    });
    expect(listWriteRequests(bigip).slice(writeCount).join()).not.toContain('fdb');
    expect(Object.keys(readTables(bigip).fdb)).toContain(foreign.name);
    bigip.put(RECORDS, { ...foreign, description: 'the backup server' });
    expect(await apply(site, '--confirm', 'site-a')).toEndWith(0);
    expect(readTables(bigip).fdb).toEqual({
      [NODE_1.mac]: '10.1.10.151 flannel-bigip site-a',
      [foreign.name]: '10.1.10.199 the backup server',
    });
  });

  it('never empties a table if there are no leases', async () => {
    const { bigip, site } = await applied();
    store(site, []);
    expect(await apply(site, '--confirm', 'site-a')).toEndWith(1, {
      stderr: [
        'No node has a subnet lease in etcd, so the FDB of /Common/fl-tunnel is left unchanged',
      ],
    });
    expect(readTables(bigip)).toEqual(EXPECTED_TABLES);
  });

  it('requires --confirm to delete more than half of the FDB records', async () => {
    const { bigip, site } = await applied();
    store(site, [NODE_1]);
    expect(await apply(site)).toEndWith(0);
    store(site, [NODE_2]);
    expect(await apply(site)).toEndWith(64, {
      stderr: ['/Common/fl-tunnel would lose more than half of its FDB records (1 of 1)'],
    });
    expect(Object.keys(readTables(bigip).fdb)).toEqual([NODE_1.mac]);
    expect(await apply(site, '--confirm', 'site-a')).toEndWith(0);
    expect(Object.keys(readTables(bigip).fdb)).toEqual([NODE_2.mac]);
  });

  it('reports a BIG-IP version that cannot write individual FDB records', async () => {
    const site = createSite(await device({ version: '12.0.0' }));
    expect(await apply(site)).toEndWith(1, {
      stderr:
        /runs version 12\.0\.0, which cannot write individual FDB records\. 3 of 11 .*\. Upgrade the BIG-IP to 14\.1 or later\.\n$/,
    });
  });
});

describe('after the pod network has changed', () => {
  const listDeletions = (text: string) => [
    ...text.matchAll(/tmsh delete net (route|arp|self) (\S+)/g),
  ];

  async function changeNetwork() {
    const { bigip, site } = await applied();
    for (const name of ['flannel-bigip.yaml', 'store.json']) {
      const file = path.join(site.folder, name);
      const text = readFileSync(file, 'utf8').replaceAll('10.244.', '10.245.');
      writeFileSync(
        file,
        text.replace(NODE_1.mac, '5a:7d:2e:91:0d:01').replace(NODE_2.mac, '5a:7d:2e:91:0d:02'),
      );
    }
    return { bigip, applyConfirmed: () => apply(site, '--confirm', 'site-a') };
  }

  it('the printed deletions and apply leave nothing of the old network', async () => {
    const { bigip, applyConfirmed } = await changeNetwork();
    let { stdout } = await applyConfirmed();
    expect(readTables(bigip)).toMatchObject(EXPECTED_TABLES);

    for (let round = 0; round < 3; round++) {
      for (const [, kind, name] of listDeletions(stdout)) bigip.drop(`net/${kind}/~Common~${name}`);
      ({ stdout } = await applyConfirmed());
    }

    expect(JSON.stringify([readTables(bigip), bigip.list('net/self')])).not.toContain('10.244.');
    expect(Object.keys(readTables(bigip).fdb)).toEqual(['5a:7d:2e:91:0d:01', '5a:7d:2e:91:0d:02']);
  });

  it('no deletion is printed for an ARP entry that another route uses, or that is not ours', async () => {
    const { bigip, applyConfirmed } = await changeNetwork();
    bigip.put('net/route', { name: 'services', network: '10.96.0.0/12', gw: '10.244.100.1' });
    bigip.put('net/arp', { ...bigip.list('net/arp')[1], description: 'flannel-bigip site-b' });

    const deletions = listDeletions((await applyConfirmed()).stdout);
    expect(deletions.map(([, kind]) => kind)).toEqual(['route', 'route']);
  });
});
