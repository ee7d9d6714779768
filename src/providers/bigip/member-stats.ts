/**
 * Detects client traffic to pool members. A BIG-IP's counters are totals since the statistics were reset, and its count of
 * current connections includes attempts that get no reply. Only counters that increase in both directions between two samples
 * show that a member responds now.
 */

import { getPartition } from '../../model/bigip/full-paths.ts';
import type { DeviceClient } from './client.ts';
import { DeviceError } from './errors.ts';
import { parseRestAddress } from './objects.ts';
import { memberStatsUrl } from './urls.ts';

const SAMPLE_INTERVAL_MS = 1_000;

interface MemberStats {
  readonly nestedStats?: {
    readonly entries?: Readonly<
      Record<string, { readonly value?: number; readonly description?: string } | undefined>
    >;
  };
}

interface MemberCounters {
  readonly pool: string;
  /** The member's address, with a `%N` suffix unless its route domain is 0. */
  readonly address: string;
  readonly packetsIn: number;
  readonly packetsOut: number;
}

/**
 * Measures how many packets the members of these pools exchange with clients during a short interval.
 *
 * @returns the packet count of each member, keyed by its address with any `%N` route domain suffix. Members without traffic in
 *   both directions are omitted, and so are
 *   members whose statistics cannot be read.
 */
export async function measureMemberTraffic(
  client: DeviceClient,
  pools: readonly string[],
): Promise<Readonly<Record<string, number>>> {
  const firstSample = await sampleCounters(client, pools);
  const usedMembers = [...firstSample.values()].filter(
    ({ packetsIn, packetsOut }) => packetsIn > 0 && packetsOut > 0,
  );
  if (usedMembers.length === 0) return {};

  await client.sleep(SAMPLE_INTERVAL_MS);
  const usedPools = new Set(usedMembers.map(({ pool }) => pool));
  const secondSample = await sampleCounters(client, [...usedPools]);

  const packetsByAddress: Record<string, number> = {};
  for (const [member, after] of secondSample) {
    const before = firstSample.get(member) ?? after;
    const packetsIn = after.packetsIn - before.packetsIn;
    const packetsOut = after.packetsOut - before.packetsOut;
    if (packetsIn <= 0 || packetsOut <= 0) continue;
    const { address } = after;
    packetsByAddress[address] = (packetsByAddress[address] ?? 0) + packetsIn + packetsOut;
  }
  return packetsByAddress;
}

/** Reads the packet counters of pool members, keyed by the URL of their statistics. Stops at the first pool that cannot be read. */
async function sampleCounters(
  client: DeviceClient,
  pools: readonly string[],
): Promise<ReadonlyMap<string, MemberCounters>> {
  const sample = new Map<string, MemberCounters>();
  try {
    for (const pool of pools) {
      const defaultDomain = await client.defaultRouteDomain(getPartition(pool));
      const reply = await client.get(memberStatsUrl(pool));
      const members = (reply?.['entries'] ?? {}) as Record<string, MemberStats>;
      for (const [member, { nestedStats }] of Object.entries(members)) {
        const { entries = {} } = nestedStats ?? {};
        sample.set(member, {
          pool,
          address: parseRestAddress({ address: entries['addr']?.description }, defaultDomain),
          packetsIn: Number(entries['serverside.pktsIn']?.value ?? 0),
          packetsOut: Number(entries['serverside.pktsOut']?.value ?? 0),
        });
      }
    }
  } catch (error) {
    if (!(error instanceof DeviceError)) throw error;
  }
  return sample;
}
