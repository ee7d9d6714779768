// flannel rejects a quoted number or boolean in the network config, so a plan must show the quotes that it removes.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { BigIpSite, bigipStoreJson } from '../support/bigip/site.ts';
import { CONFIG_KEY } from '../support/etcd/etcd-site.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML } from '../support/sites.ts';

it.each([
  [{ Port: '8472' }, /Backend\.Port +"8472" -> 8472 \(default\)/],
  [{ GBP: 'true' }, /Backend\.GBP +"true" -> \(not set\)/],
  [{ Port: 4789 }, /Backend\.Port +4789 -> 8472/],
  [{ GBP: true }, /Backend\.GBP +true -> \(not set\)/],
  [{ Type: 'host-gw' }, /Backend\.Type +host-gw -> vxlan/],
  [{ Type: 'ipsec', PSK: '12345678' }, /Backend\.PSK +[^"\d]+ -> \(not set\)/],
])('a plan quotes only a string that looks like another type: %j', async (backend, line) => {
  const site = new BigIpSite([], {
    'flannel-bigip.yaml': DEFAULT_SITE_YAML,
    'store.json': bigipStoreJson(),
  });
  const file = path.join(site.folder, 'store.json');
  const store = JSON.parse(readFileSync(file, 'utf8'));
  const config = { ...JSON.parse(CONFIG_VALUE), Backend: { Type: 'vxlan', ...backend } };
  store.keys[CONFIG_KEY].value = JSON.stringify(config);
  writeFileSync(file, JSON.stringify(store));

  const { stdout } = await site.run(['diff', '--endpoints', 'file:store.json']);

  expect(stdout).toMatch(line);
});
