import { describeLease } from '../../../core/leases/rules.ts';
import { type Advice, advise, citeCommand, ifSiteFile } from '../../../core/model/advice.ts';
import type { CutoverNode, CutoverStatus } from '../../../core/plan/etcd/migrate.ts';
import type { AdviceStyle } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { wrapAfterLabel } from '../../../io/output/terminal/width.ts';
import { formatSubnet } from '../../../util/net/address.ts';
import { formatSecondsAsDuration, pluralize } from '../../../util/wording.ts';

const FLANNEL_RELEASES_BY_API: Record<'v2' | 'v3', string> = {
  v2: 'flannel up to v0.17',
  v3: 'flannel v0.18 and later',
};

const STATE_LABELS: Record<CutoverNode['state'], string> = {
  upgraded: 'Migrated (renews its lease in the new store)',
  copied: 'Not migrated (lease copied to the new store)',
  missing: 'Lease not copied yet',
};

const HEADER = ['PUBLIC IP', 'SUBNET', 'TTL', 'STATE'];

/**
 * Formats the output of `migrate --cutover`: the progress of each node, and the steps for moving
 * flannel from one etcd API to the other.
 */
export function formatCutover(cutover: CutoverStatus, style: AdviceStyle): string {
  const { from, nodes } = cutover;
  const rows = nodes.map(({ publicIP, subnet, ttl, state }) => [
    publicIP ?? '-',
    subnet,
    state === 'upgraded' || ttl === null ? '-' : formatSecondsAsDuration(ttl),
    STATE_LABELS[state],
  ]);
  const nodeTable =
    rows.length === 0
      ? `No node has a lease in the ${from} store.`
      : formatTable(HEADER, rows, style, { keys: ['PUBLIC IP', 'SUBNET'] });

  const progress = `${countUpgradedNodes(nodes)} of ${nodes.length} nodes have been migrated.`;
  const steps = listCutoverSteps(cutover).map((step, index) =>
    wrapAfterLabel(`${index + 1}. `, style.formatAdvice(step), style),
  );
  return [nodeTable, '', progress, '', ...steps].join('\n');
}

function listCutoverSteps({
  from,
  to,
  isPrepared,
  excluded,
  shortest: shortestTtl,
}: CutoverStatus): Advice[] {
  const migrateCommand = citeCommand('migrate', '--from', from, '--to', to);
  const deadline =
    shortestTtl === null
      ? 'All nodes have been migrated.'
      : `The first copied lease expires in ${formatSecondsAsDuration(shortestTtl)}.`;
  const exclusion = `The network config excludes ${pluralize(excluded.length, 'node')}: ${excluded.map(describeLease).join(', ')}. An upgrade restarts flanneld, which would cut off such a node's pods. First include the node in the range, with the same config in both stores, or drain it.`;
  return [
    `Do not add nodes until the migration is complete. flanneld on ${from} and flanneld on ${to} cannot see each other's leases, and may allocate the same subnet.`,
    advise`Run ${migrateCommand} ${isPrepared ? '' : 'now, and '}again before each batch. The command copies renewed leases and skips migrated nodes.`,
    ...(excluded.length > 0 ? [exclusion] : []),
    `Upgrade flanneld (${FLANNEL_RELEASES_BY_API[from]} -> ${FLANNEL_RELEASES_BY_API[to]}) in batches, starting with the node that has the shortest TTL. ${deadline} A copied lease expires together with its original, after at most 24 hours.`,
    advise`After each batch, run ${citeCommand('list', '--etcd-api', to)} and check that each node has the same subnet as before.`,
    advise`When every node has been migrated, set \`etcd.api: ${to}\` in the site file, ${ifSiteFile(advise`and run ${citeCommand('diff')}`, 'if you have one')}.`,
    advise`A day later, when all node leases in the ${from} store have expired, run ${citeCommand('migrate', '--retire', from)}.`,
  ];
}

/** Builds the output of `migrate --cutover -o json`. */
export function cutoverToJson({
  from,
  to,
  prefix,
  isPrepared,
  shortest,
  nodes,
  excluded,
}: CutoverStatus): unknown {
  return {
    from,
    to,
    prefix,
    prepared: isPrepared,
    shortestTtl: shortest,
    upgraded: countUpgradedNodes(nodes),
    excluded: excluded.flatMap(({ subnets }) => subnets.slice(0, 1).map(formatSubnet)),
    nodes: nodes.map(({ publicIP, subnet, state, ttl }) => ({ publicIP, subnet, state, ttl })),
  };
}

function countUpgradedNodes(nodes: readonly CutoverNode[]): number {
  return nodes.filter(({ state }) => state === 'upgraded').length;
}

/**
 * Deleting flannel's v2 keys is not enough for an upgrade to etcd 3.6. Other programs may also have
 * v2 keys, and the deletions themselves remain in etcd's write-ahead log.
 */
export const ETCD_3_6_UPGRADE_NOTE = [
  'etcd 3.6 does not start if the v2 store contains a key or an empty folder.',
  "etcd 3.6 also does not start if the write-ahead log contains v2 requests since the last snapshot. The deletions of flannel's keys are such requests.",
  'Before you upgrade, restart each member once without --enable-v2 and with --snapshot-count=1 to take a snapshot.',
  'Then stop one member and check it with etcdutl 3.5.32 or later (older releases do not inspect the log):\n  etcdutl check v2store --data-dir DIR\nAfterwards, start that member again, and any service that stopped with it.',
].join(' ');
