import { appendFileSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readSupportBundle } from '../../../src/commands/doctor/files/support-bundle.ts';
import { describeConfigLimit } from '../../../src/core/flannel/exceeded-limits.ts';
import { checkLeases } from '../../../src/core/leases/rules.ts';
import { planStoreRetirement } from '../../../src/core/plan/etcd/migrate.ts';
import { planRemoval } from '../../../src/core/plan/remove.ts';
import { parseListingFromStdin } from '../../../src/providers/bigip/tmsh/listing.ts';
import { parseNodeList } from '../../../src/providers/kubernetes/parse-node-list.ts';
import { MIB } from '../../../src/util/input-limits.ts';
import { buildEtcdOnlyState, buildSnapshot, node, stored } from '../snapshots.ts';

const DEEP_JSON = `{"Note":${'['.repeat(70)}${']'.repeat(70)}}`;
const TOO_DEEP = 'exceeds an input limit of flannel-bigip: it is nested more than 64 levels deep.';

it('an oversized support bundle is reported with the size limit', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'bundle-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'big.tar.gz');
  const limit = 'big.tar.gz is larger than 512 MiB, which is the size limit for a support bundle.';

  const emptyTar = await packTar([{ header: { name: 'report.txt', size: 0 } }]);
  const header = Buffer.from(emptyTar.subarray(0, 512));
  header.write((513 * MIB).toString(8).padStart(11, '0'), 124);
  writeFileSync(file, gzipSync(header));
  appendFileSync(file, Buffer.concat(Array(513).fill(gzipSync(Buffer.alloc(MIB)))));
  await expect(readSupportBundle('big.tar.gz', folder)).rejects.toThrow(
    `The unpacked content of ${limit}`,
  );

  truncateSync(file, 513 * MIB);
  await expect(readSupportBundle('big.tar.gz', folder)).rejects.toThrow(limit);
});

describe('a value in etcd that exceeds a limit', () => {
  const keys = buildSnapshot({ leases: [node(20, DEEP_JSON)] });

  it('is not said to break flannel', () => {
    const findings = [...checkLeases(keys).values()].flat();
    expect(findings.map(({ message, restarts }) => [message, restarts])).toEqual([
      [`Lease 10.244.20.0-24 ${TOO_DEEP}`, undefined],
    ]);
    expect(describeConfigLimit({ config: stored('config', DEEP_JSON) })).toBe(
      `The network config ${TOO_DEEP}`,
    );
    expect(describeConfigLimit({ config: stored('config', '{') })).toBeNull();
  });

  it('prevents the retirement of its store if it is a reservation that was not copied', () => {
    const reservation = { ...node(20, DEEP_JSON), expires: false, ttl: null };
    const { findings } = planStoreRetirement(
      buildSnapshot({ api: 'v2', leases: [reservation] }),
      buildSnapshot({ api: 'v3', leases: [] }),
    );
    expect(findings.map(({ message }) => message)).toEqual([
      "Cannot delete flannel's keys from etcd's v2 store, because reservation 10.244.20.0-24 is missing from the v3 store.",
    ]);
  });

  it("is still a node's lease, which only --force removes", () => {
    const observed = buildEtcdOnlyState(keys);
    const countErrors = (force: boolean) =>
      planRemoval(['10.244.20.0-24'], observed, null, () => true, force).findings.filter(
        ({ severity }) => severity === 'error',
      ).length;
    expect([countErrors(false), countErrors(true)]).toEqual([1, 0]);
  });
});

it('tmsh output and a YAML node list that exceed a limit are not called invalid', () => {
  expect(() => parseListingFromStdin('$ ls\n'.repeat(10_001), 'tmsh list')).toThrow(
    'Standard input exceeds an input limit of flannel-bigip: it has more than 10,000 prompts.',
  );
  expect(() => parseNodeList(`items: ${DEEP_JSON}`, 'nodes.yaml')).toThrow(
    'nodes.yaml exceeds an input limit of flannel-bigip. The document is nested more than 64 levels deep.',
  );
});
