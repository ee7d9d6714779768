/**
 * Reads the statistics of pool members: their client traffic, and why they are down. A BIG-IP's counters are totals since the
 * statistics were reset, and its count of current connections includes attempts that get no reply. Only counters that increase in
 * both directions between two samples show that a member responds now.
 */

import { getPartition } from '../../../core/model/bigip/full-paths.ts';
import type { DownReason, MemberKey, OneWayMember } from '../../../core/model/state.ts';
import type { DeviceClient } from '../client.ts';
import { DeviceError } from '../errors.ts';
import { parseRestAddress } from '../objects.ts';
import { memberStatsUrl } from '../urls.ts';

const SAMPLE_INTERVAL_MS = 1_000;

/** Fewer packets without a reply are normal: a reset gets none, and a reply may arrive just after the second sample. */
const MIN_UNANSWERED_PACKETS = 3;

const MAX_REASON_LENGTH = 200;

/** Matches the time that follows a monitor's last error, such as ` @2020/07/27 08:12:23.` */
const REASON_TIMESTAMP = / ?@\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d\.?/g;

export interface PoolsToSample {
  /** The pools whose client traffic is measured, with up to three requests each. */
  readonly forTraffic: readonly string[];
  /** The pools without SNAT. Their replies can bypass the BIG-IP, so two samples suffice to show that replies are missing. */
  readonly withoutSnat: readonly string[];
  /** Further pools, which are read once to learn why their members are down. */
  readonly forDownReasons: readonly string[];
}

export interface MemberStatistics {
  /** The members that exchanged client packets in both directions. */
  readonly activeMembers: readonly MemberKey[];
  readonly oneWayMembers: readonly OneWayMember[];
  /** The pools in which some member sent packets to clients. */
  readonly replyingPools: readonly string[];
  readonly downReasons: readonly DownReason[];
  /** A sentence that names the request that the BIG-IP denied. Absent if it denied none. */
  readonly denial?: string;
}

type StatsFields = Readonly<
  Record<string, { readonly value?: number; readonly description?: string } | undefined>
>;

interface StatsEntry {
  readonly nestedStats?: { readonly entries?: StatsFields };
}

interface MemberSample {
  readonly member: MemberKey;
  readonly packetsToMember: number;
  readonly packetsFromMember: number;
  readonly totalConnections: number;
  readonly downReason: DownReason | null;
}

/**
 * Samples the members of some pools twice, a short interval apart. With SNAT, a third sample must confirm that packets get no reply,
 * because a burst of resets from the BIG-IP gets none either. Members whose statistics cannot be read are omitted.
 */
export async function readMemberStatistics(
  client: DeviceClient,
  { forTraffic, withoutSnat, forDownReasons }: PoolsToSample,
): Promise<MemberStatistics> {
  const { samples: firstSamples, denial } = await sampleMembers(client, [
    ...forTraffic,
    ...forDownReasons,
  ]);
  const downReasons = [...firstSamples.values()].flatMap(({ downReason }) => downReason ?? []);

  const usedPools = new Set(
    [...firstSamples.values()]
      .filter(({ packetsToMember, packetsFromMember }) => packetsToMember + packetsFromMember > 0)
      .map(({ member }) => member.pool),
  );
  const secondSamples = await sampleAgain(
    client,
    forTraffic.filter((pool) => usedPools.has(pool)),
  );
  const isUnanswered = ([url, sample]: [string, MemberSample]) =>
    hasUnansweredPackets(firstSamples.get(url) ?? sample, sample);
  const suspects = [...secondSamples].filter(isUnanswered);

  const suspectPools = new Set(suspects.map(([, { member }]) => member.pool));
  const poolsToConfirm = [...suspectPools].filter((pool) => !withoutSnat.includes(pool));
  const thirdSamples = await sampleAgain(client, poolsToConfirm);
  const isConfirmed = ([url, second]: [string, MemberSample]) => {
    if (withoutSnat.includes(second.member.pool)) return true;
    const { packets, replies } = countNewPackets(second, thirdSamples.get(url) ?? second);
    return packets > 0 && replies === 0;
  };

  const lastSamples = new Map([...secondSamples, ...thirdSamples]);
  const increases = [...lastSamples].map(([url, last]) => ({
    member: last.member,
    ...countNewPackets(firstSamples.get(url) ?? last, last),
  }));
  const replying = increases.filter(({ replies }) => replies > 0);
  const oneWayMembers = suspects
    .filter(isConfirmed)
    .map(([url, second]) =>
      describeOneWayMember(firstSamples.get(url) ?? second, lastSamples.get(url) ?? second),
    );
  return {
    activeMembers: replying.filter(({ packets }) => packets > 0).map(({ member }) => member),
    oneWayMembers,
    replyingPools: [...new Set(replying.map(({ member }) => member.pool))],
    downReasons,
    ...(denial && { denial }),
  };
}

async function sampleAgain(
  client: DeviceClient,
  pools: readonly string[],
): Promise<ReadonlyMap<string, MemberSample>> {
  if (pools.length > 0) await client.sleep(SAMPLE_INTERVAL_MS);
  return (await sampleMembers(client, pools)).samples;
}

/** The counts are negative after a reset of the statistics. */
function countNewPackets(before: MemberSample, after: MemberSample) {
  return {
    packets: after.packetsToMember - before.packetsToMember,
    replies: after.packetsFromMember - before.packetsFromMember,
  };
}

function hasUnansweredPackets(before: MemberSample, after: MemberSample): boolean {
  const { packets, replies } = countNewPackets(before, after);
  if (packets <= 0 || replies !== 0) return false;

  // If the member has never replied, its earlier packets count too. That reveals the problem in a pool with few clients.
  const unansweredPackets = after.packetsFromMember === 0 ? after.packetsToMember : packets;
  return unansweredPackets >= MIN_UNANSWERED_PACKETS;
}

function describeOneWayMember(first: MemberSample, last: MemberSample): OneWayMember {
  const hasEverReplied = last.packetsFromMember > 0;
  const hasNewConnections = last.totalConnections > first.totalConnections;
  return hasEverReplied && !hasNewConnections
    ? { ...last.member, hasOnlyOldConnections: true }
    : last.member;
}

/** Reads the statistics of pool members, keyed by their URL. Stops at the first pool that cannot be read. */
async function sampleMembers(
  client: DeviceClient,
  pools: readonly string[],
): Promise<{ readonly samples: ReadonlyMap<string, MemberSample>; readonly denial?: string }> {
  const samples = new Map<string, MemberSample>();
  try {
    for (const pool of pools) {
      const defaultDomain = await client.defaultRouteDomain(getPartition(pool));
      const reply = await client.get(memberStatsUrl(pool));
      const entries = (reply?.['entries'] ?? {}) as Record<string, StatsEntry>;
      for (const [url, { nestedStats }] of Object.entries(entries)) {
        samples.set(url, parseMemberSample(nestedStats?.entries ?? {}, pool, defaultDomain));
      }
    }
  } catch (error) {
    if (!(error instanceof DeviceError)) throw error;
    if (error.kind === 'role') return { samples, denial: error.message };
  }
  return { samples };
}

function parseMemberSample(fields: StatsFields, pool: string, defaultDomain: number): MemberSample {
  const address = parseRestAddress({ address: fields['addr']?.description }, defaultDomain);
  const port = Number(fields['port']?.value ?? 0);
  const member = { pool, address, ...(port > 0 && { port }) };
  return {
    member,
    // The directions are the member's. F5-BIGIP-LOCAL-MIB defines `ltmPoolMemberStatServerPktsIn` as the packets that it receives.
    packetsToMember: Number(fields['serverside.pktsIn']?.value ?? 0),
    packetsFromMember: Number(fields['serverside.pktsOut']?.value ?? 0),
    totalConnections: Number(fields['serverside.totConns']?.value ?? 0),
    downReason: parseDownReason(fields, member),
  };
}

/** Returns null unless a monitor has marked the member as down. A member that is not down can still have the text of its last error. */
function parseDownReason(fields: StatsFields, member: MemberKey): DownReason | null {
  const status = fields['monitorStatus']?.description;
  const text = shortenReason(String(fields['status.statusReason']?.description ?? ''));
  if (status === 'down') return text === '' ? null : { ...member, cause: 'member-monitor', text };

  // A node that is forced offline may give its members the same status as a node whose monitor fails.
  const isNodeDisabled = fields['status.enabledState']?.description === 'disabled-by-parent';
  if (status !== 'address-down' || isNodeDisabled) return null;
  return { ...member, cause: 'node-monitor', text: text || status };
}

/** Reduces a reason to one short line. Without its timestamp, the text is the same for members that fail in the same way. */
function shortenReason(reason: string): string {
  const line = reason
    .replace(REASON_TIMESTAMP, '')
    .replace(/[\s\p{C}]+/gu, ' ')
    .trim();
  return line.length > MAX_REASON_LENGTH ? `${line.slice(0, MAX_REASON_LENGTH - 3)}...` : line;
}
