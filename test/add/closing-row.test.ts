// With TLS flags and a kubeconfig, the commands in the remaining steps push the result of `add` off a terminal of 80 columns and 24 rows.

import { describe, expect, it, onTestFinished } from 'vitest';
import { hasScrolledAway } from '../../src/io/output/terminal/scrolling.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { createEtcdTestClient, type Keyspace } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { getTestCertificates } from '../support/network/certificates.ts';
import { ETCD_PREFIX } from '../support/sites.ts';
import {
  BIGIP_FLAGS,
  CONFIG_KEY,
  clusterKeys,
  clusterKeysWithOutdatedVni,
  configWithRange,
  PEER_LEASE,
  permanent,
  WIDE_CONFIG,
} from './keys.ts';

const tls = getTestCertificates();
const etcd = useEtcd({ tls });
const TERMINAL = { columns: 80, env: { NO_COLOR: '1' } };

async function startCluster(keys: Keyspace = clusterKeys()): Promise<string[]> {
  await createEtcdTestClient(etcd, 'v3').fill(keys);
  const api = await startApiServer([nodeObject(151), nodeObject(152)]);
  onTestFinished(() => api.stop());
  return [
    ...['add', '10.244.100.0/24', ...BIGIP_FLAGS, '--kubeconfig', api.kubeconfig('admin'), '--yes'],
    ...['--endpoints', etcd.endpoints.join(','), '--etcd-api', 'v3', '--settle', '1ms'],
    ...['--cacert', tls.ca, '--cert', tls.client.cert, '--key', tls.client.key],
  ];
}

async function readLastRow(args: readonly string[], columns = 80): Promise<string | undefined> {
  const result = await runCliFast(args, { ...TERMINAL, columns });
  expect(result).toEndWith(0);
  return result.stdout.split('\n').at(-2);
}

describe('the closing row of add', () => {
  const READ_EVERYTHING = 'Applied. Scroll up, and read the whole output before you start step 1.';
  const INVALID_KEY = { [`${ETCD_PREFIX}/subnets/junk`]: permanent('{}') };

  it.each([
    ['a new range', clusterKeys(), "Applied. Now check the BIG-IP's tunnel (step 1)."],
    [
      'a new range that excludes a node',
      clusterKeys(configWithRange(50, 255)),
      'Applied. Scroll up to step 1, which names nodes that the config excludes.',
    ],
    [
      'a new range beside an outdated VNI',
      clusterKeysWithOutdatedVni(),
      'Applied. Now restart flanneld (step 1). First scroll up for the precautions.',
    ],
    [
      'a new range that excludes a node beside an outdated VNI',
      clusterKeysWithOutdatedVni(configWithRange(50, 255)),
      'Applied. Now restart flanneld, except on the nodes that step 1 names above.',
    ],
    [
      'only a lease',
      clusterKeys(configWithRange(1, 99)),
      "Applied. Now check the BIG-IP's tunnel (step 1).",
    ],
    ['a new range beside an invalid key', { ...clusterKeys(), ...INVALID_KEY }, READ_EVERYTHING],
    [
      'a write to an etcd without node leases',
      { [CONFIG_KEY]: permanent(WIDE_CONFIG) },
      READ_EVERYTHING,
    ],
    [
      'a new range beside an invalid lease',
      { ...clusterKeys(), [`${ETCD_PREFIX}/subnets/10.244.7.0-24`]: permanent('junk') },
      READ_EVERYTHING,
    ],
    [
      "a new range in an etcd that has only the peer's lease",
      {
        [CONFIG_KEY]: permanent(WIDE_CONFIG),
        [`${ETCD_PREFIX}/subnets/10.244.101.0-24`]: permanent(PEER_LEASE),
      },
      READ_EVERYTHING,
    ],
  ])('repeats the result after %s', async (_, keys, row) => {
    expect(await readLastRow(await startCluster(keys))).toBe(row);
  });

  it('says that a repeated run changed nothing', async () => {
    const args = await startCluster();
    await runCliFast(args);
    // With 80 columns, the result of such a run stays on the screen.
    expect(await readLastRow(args, 60)).toBe("No changes. Now check the BIG-IP's tunnel (step 1).");
    expect(await readLastRow([...args, '--dry-run'], 60)).not.toContain('step 1');
  });

  it.each([
    ['in a dry run', ['--dry-run'], TERMINAL],
    ['in JSON', ['-o', 'json'], TERMINAL],
    ['in a pipe', [], {}],
    ['if the result is still on the screen', [], { columns: 500 }],
  ])('is omitted %s', async (_, flags, options) => {
    const result = await runCliFast([...(await startCluster()), ...flags], options);
    expect(result).toEndWith(0);
    expect(result.stdout + result.stderr).not.toContain('step 1');
  });

  it('is omitted after a failure', async () => {
    const args = await startCluster(clusterKeys(WIDE_CONFIG, { 100: PEER_LEASE }));
    const { code, stdout, stderr } = await runCliFast(args, TERMINAL);
    expect(code).not.toBe(0);
    expect(stdout + stderr).not.toContain('step 1');
  });

  it("counts the rows of a long command, and that of the shell's prompt", () => {
    const texts = ['Applied.\n', `  ${'x'.repeat(79)}`];
    expect(hasScrolledAway(texts, { isTTY: true, columns: 80, rows: 5 }, {})).toBe(false);
    expect(hasScrolledAway(texts, { isTTY: true, columns: 80, rows: 4 }, {})).toBe(true);
  });
});
