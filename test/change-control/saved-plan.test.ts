import { readFileSync, writeFileSync } from 'node:fs';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { beforeEach, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import {
  CONFIG_VALUE,
  DEFAULT_SITE_YAML,
  ETCD_PREFIX,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

const CONFIG = `${ETCD_PREFIX}/config`;
const NODE = `${ETCD_PREFIX}/subnets/10.244.23.0-24`;
const BEFORE = {
  '/somebody/else': { value: 'untouched', expires: false },
  [CONFIG]: { value: '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}', expires: false },
  [NODE]: { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires: true },
};

const etcd = useEtcd();

let file: string;
const command = (...args: string[]) =>
  runBuiltCli([...args, '--endpoints', etcd.endpoints.join(',')], {
    cwd: file.replace('/plan.json', ''),
  });

beforeEach(async () => {
  await createEtcdTestClient(etcd, 'v3').fill(BEFORE);
  file = `${temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML })}/plan.json`;
  expect(await command('diff', '--save', 'plan.json')).toEndWith(2);
});

it('a saved plan matches its schema, and summarizes its changes', () => {
  const plan = JSON.parse(readFileSync(file, 'utf8'));
  const schema = JSON.parse(readFileSync('schemas/plan.schema.json', 'utf8'));

  expect(new Ajv2020({ allowUnionTypes: true }).compile(schema)(plan)).toBe(true);
  expect(plan.summary).toEqual({
    inSync: false,
    add: 1,
    change: 1,
    remove: 0,
    rewrite: 0,
    errors: 0,
    dangers: 0,
  });
  expect(Object.keys(plan.read).toSorted()).toEqual([CONFIG, NODE]);
});

it('a saved plan is applied even if a node has renewed its lease since', async () => {
  const client = createEtcdTestClient(etcd, 'v3');
  await client.put(NODE, BEFORE[NODE]?.value ?? '', 7200);
  expect(await command('apply', '--plan', 'plan.json')).toEndWith(0, { stderr: '' });
  expect(await client.all()).toEqual({
    ...BEFORE,
    [CONFIG]: { value: CONFIG_VALUE, expires: false },
    [`${ETCD_PREFIX}/subnets/10.244.100.0-24`]: { value: LEASE_VALUE, expires: false },
  });
});

it('a saved plan is rejected by a different etcd cluster', async () => {
  writeFileSync(
    file,
    readFileSync(file, 'utf8').replace(/"clusterId": "\w+"/, '"clusterId": "abc"'),
  );
  expect(await command('apply', '--plan', 'plan.json')).toEndWith(1, {
    stderr:
      /^error: The plan was created for a different flannel network: its etcd cluster ID is abc instead of [0-9a-f]+/,
  });
  expect(await createEtcdTestClient(etcd, 'v3').all()).toEqual(BEFORE);
});
