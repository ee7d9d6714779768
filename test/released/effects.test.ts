import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { configureVxlanManually } from '../support/bigip/manual-setup.ts';
import {
  BigIpSite,
  bigipStoreJson,
  DEFAULT_TEST_NODES,
  listWriteRequests,
  TUNNEL_MACS,
} from '../support/bigip/site.ts';
import { useBigipSimulators } from '../support/bigip/use-simulators.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const device = useBigipSimulators();
const [MAC = '', OTHER_MAC = ''] = TUNNEL_MACS;
const RECORDS = Object.fromEntries(
  DEFAULT_TEST_NODES.map(({ mac, number }) => [mac, `10.1.10.${number}`]),
);

/** Lines of release 0.1 with their exit code and the places that they changed, each in a situation. */
const LINES = readFileSync('test/data/released/0.1/effects.txt', 'utf8').trimEnd().split('\n');

it.each(LINES)('has the same effect as in release 0.1: %s', async (text) => {
  const [, situation = '', line = ''] = /^(.*?): (.*) => /.exec(text) ?? [];
  const hasCondition = (condition: string) => situation.split(', ').includes(condition);
  const unit = await device();
  const staleRecord = hasCondition('FDB record of a node that is gone') && {
    '02:00:00:00:00:99': '10.1.10.99',
  };
  if (!hasCondition('no tunnel'))
    configureVxlanManually(unit, { records: { ...RECORDS, ...staleRecord }, arp: {} });
  const mac = hasCondition('lease with another MAC') ? OTHER_MAC : MAC;
  const store = bigipStoreJson(hasCondition('no lease') ? {} : { '10.244.100.0': mac });
  const site = new BigIpSite([unit], { 'store.json': store });
  const cluster = await startApiServer([nodeObject(151), nodeObject(152)]);
  const kubeconfig = cluster.kubeconfig('annotator');
  const file = path.join(site.folder, 'flannel-bigip.yaml');
  let declared = readFileSync(file, 'utf8').replace('vtepMAC: device', `vtepMAC: ${MAC}`);
  if (hasCondition('no management')) declared = declared.replace(/ {4}management:\n.*\n.*\n/, '');
  if (hasCondition('cluster in the site file'))
    declared += `kubernetes: { kubeconfig: ${kubeconfig} }\n`;
  writeFileSync(file, declared);
  const before = JSON.stringify(cluster.store.all());
  const args = line.replace('URL', unit.url).replace('CA', unit.ca).split(' ');
  const { code } = await site.run(args, {
    env: {
      HOME: site.folder,
      ...(hasCondition('no login') ? { BIGIP_USERNAME: '', BIGIP_PASSWORD: '' } : {}),
      ...(hasCondition('KUBECONFIG') ? { KUBECONFIG: kubeconfig } : {}),
    },
    ...(hasCondition('tunnel as printed') ? { input: `MAC Address  ${MAC}\n` } : {}),
  });
  const changed = [
    ...(readFileSync(path.join(site.folder, 'store.json'), 'utf8') === store ? [] : ['etcd']),
    ...(listWriteRequests(unit).length === 0 ? [] : ['bigip']),
    ...(JSON.stringify(cluster.store.all()) === before ? [] : ['nodes']),
  ];
  await cluster.stop();
  expect(`${situation}: ${line} => ${[code, ...changed].join(' ')}`).toBe(text);
});
