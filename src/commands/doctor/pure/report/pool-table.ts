/** Arranges the applications of all BIG-IPs as the table of pools that the reports start with. */

import { formatResource } from '../../../../core/cis/publication.ts';
import type { Application, PoolProblem } from '../../../../core/traffic/applications.ts';
import { isPathUnverified } from '../../../../core/traffic/paths/paths.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import {
  type ClusterEvidence,
  listBigipsWithoutPools,
  mayBeWrongCluster,
} from '../cluster-identity.ts';
import type { Diagnosis } from '../diagnose.ts';
import { isUnpublished } from '../publications/results.ts';
import { formatPublishedAddress } from '../publications/wording.ts';
import { describePoolProblem, rankProblem } from './application-wording.ts';
import { describeIgnoredItems, type IgnoreInput } from './ignored-items.ts';

/** One pool on one BIG-IP. The JSON output has these fields, so they must not be renamed. */
export interface PoolRow {
  readonly bigip: string;
  readonly pool: string;
  readonly service: string | null;
  /** The address and port of each virtual server, or its path if the address is unknown. */
  readonly virtualServers: readonly string[];
  readonly serving: number;
  readonly members: number;
  /** `lost` applies only to the active unit. The same problem on a standby unit is `at-risk`. */
  readonly state: 'ok' | 'warning' | 'at-risk' | 'lost';
  readonly loss: Application['loss'];
  readonly problem: PoolProblem | null;
  readonly message: string | null;
}

type TableInput = Pick<Diagnosis, 'applications' | 'trafficByBigip' | 'publications'>;

const STATES_WORST_FIRST: readonly PoolRow['state'][] = ['lost', 'at-risk', 'warning', 'ok'];

export function listPoolRows({ applications, trafficByBigip }: TableInput): PoolRow[] {
  return [...trafficByBigip].flatMap(([bigip, traffic]) =>
    (applications.get(bigip) ?? []).map((application): PoolRow => {
      const { pool, servingCount, members, problem, loss } = application;
      const failedState = traffic.isActive ? 'lost' : 'at-risk';
      const harmlessState = problem === null ? 'ok' : 'warning';
      return {
        bigip,
        pool: pool.path,
        service: pool.service?.name ?? null,
        virtualServers: [
          ...new Set(pool.virtualServers.map(({ destination, path }) => destination ?? path)),
        ],
        serving: servingCount,
        members: members.length,
        state: loss === null ? harmlessState : failedState,
        loss,
        problem,
        message: describePoolProblem(application, traffic),
      };
    }),
  );
}

export const POOL_TABLE_HEADER = [
  'POOL',
  'SERVICE',
  'VIRTUAL SERVER',
  'SERVING',
  'PROBLEM',
] as const;

export interface PoolTableRow {
  readonly state: PoolRow['state'];
  readonly cells: readonly string[];
}

interface PoolTable {
  /** The pools with a problem, worst first, and then the unpublished resources. A pool that several BIG-IPs have appears once, with its worst problem. */
  readonly rows: readonly PoolTableRow[];
  /** The pools without a problem on any BIG-IP. Their last cell is empty. */
  readonly healthyRows: readonly PoolTableRow[];
  /** Sentences about the healthy and the ignored pools, or about the lack of any pool. */
  readonly notes: readonly string[];
}

export function buildPoolTable(diagnosis: TableInput & ClusterEvidence & IgnoreInput): PoolTable {
  const bySeverity = (a: PoolRow, b: PoolRow) =>
    STATES_WORST_FIRST.indexOf(a.state) - STATES_WORST_FIRST.indexOf(b.state) ||
    rankProblem(a.problem) - rankProblem(b.problem);
  const groups = [
    ...groupBy(listPoolRows(diagnosis).toSorted(bySeverity), ({ pool }) => pool).values(),
  ];
  const allRows = groups.map((group) => {
    const [worst] = group;
    const affected = group
      .filter(({ problem, serving }) => problem === worst.problem && serving === worst.serving)
      .map(({ bigip }) => bigip);
    const place = nameUnitsUnlessAll(affected, diagnosis);
    const virtualServers = truncatedList(worst.virtualServers, 2) || '-';
    return {
      state: worst.state,
      cells: [
        worst.pool,
        worst.service ?? '-',
        virtualServers,
        `${worst.serving}/${worst.members}`,
        worst.message === null ? '' : `${worst.message}${place}`,
      ],
    };
  });

  const rows = allRows.filter(({ state }) => state !== 'ok');
  const healthyGroups = groups.filter(([worst]) => worst.state === 'ok');
  return {
    rows: [...rows, ...listUnpublishedRows(diagnosis)],
    healthyRows: allRows.filter(({ state }) => state === 'ok'),
    notes: [
      ...describeHealthyPools(healthyGroups.flat(), rows.length > 0, diagnosis),
      ...describeIgnoredItems(diagnosis),
      ...askAboutContext(diagnosis),
    ],
  };
}

function listUnpublishedRows(diagnosis: TableInput): PoolTableRow[] {
  const groups = groupBy(
    diagnosis.publications.filter((result) => result.bigip !== null && isUnpublished(result)),
    ({ publication: { resource, service } }) => `${formatResource(resource)} ${service}`,
  );
  return [...groups.values()].map((results) => {
    const { publication } = results[0];
    const addresses = new Set(
      results.flatMap((result) => formatPublishedAddress(result.publication) ?? []),
    );
    const units = new Set(results.flatMap(({ bigip }) => bigip ?? []));
    const problem = `${formatResource(publication.resource)} is not published${nameUnitsUnlessAll([...units], diagnosis)}`;
    return {
      state: 'warning',
      cells: [
        publication.poolPath ?? '-',
        publication.service ?? '-',
        truncatedList([...addresses], 2) || '-',
        '-',
        problem,
      ],
    };
  });
}

function nameUnitsUnlessAll(names: readonly string[], { trafficByBigip }: TableInput): string {
  return names.length < trafficByBigip.size ? ` (on ${names.join(', ')})` : '';
}

function describeHealthyPools(
  rows: readonly PoolRow[],
  hasOtherPools: boolean,
  { trafficByBigip }: TableInput,
): string[] {
  const paths = new Set(rows.map(({ pool }) => pool));
  const count = paths.size;
  if (count === 0) return [];
  const pools = pluralize(count, hasOtherPools ? 'other pool' : 'pool');
  const hasUnknownState = trafficByBigip
    .values()
    .some(({ clusterMembers }) =>
      clusterMembers.some(({ pool, unknownState }) => unknownState && paths.has(pool)),
    );
  if (hasUnknownState)
    return [`No problem was found in ${pools}, but some members are in an unknown state.`];
  if (trafficByBigip.values().some((traffic) => traffic.paths.some(isPathUnverified)))
    return [`No problem was found in ${pools}, but the path to the pods is not verified.`];

  const members = rows.every((row) => row.serving === row.members)
    ? 'members'
    : 'available members';
  return [`${pools} ${count === 1 ? 'serves all its' : 'serve all their'} ${members}.`];
}

function askAboutContext(diagnosis: ClusterEvidence): string[] {
  const names = listBigipsWithoutPools(diagnosis);
  if (names.length === 0) return [];
  const statement = `No pool on ${truncatedList(names)} belongs to this cluster`;
  if (names.length < diagnosis.trafficByBigip.size) return [`${statement}.`];
  if (!mayBeWrongCluster(diagnosis)) return [`${statement} yet.`];

  const source = diagnosis.observed.nodes.state === 'read' ? 'Kubernetes context' : 'etcd';
  return [`${statement}. Is this the right ${source}? Check that before you change anything.`];
}
