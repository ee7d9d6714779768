import type { DeviceState } from '../../../core/model/bigip/device-state.ts';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import type { ObservedBigip, ReadResult } from '../../../core/model/state.ts';
import type { BigIp } from '../../../core/site/site.ts';
import { describeIdleTunnel } from '../../../core/traffic/routing/idle-tunnel.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../../engine/providers.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import type { BigipProvider } from '../../../providers/bigip/provider.ts';
import type { BigipListEntry } from '../output/bigips.ts';
import { printBigipList } from '../output/write-bigips.ts';

type ConnectedBigip = Pick<BigIp, 'name' | 'mode'> & { readonly provider: BigipProvider };

/** Reads the BIG-IPs and prints their network objects. Returns exit code 1 if any read fails. */
export async function showBigipObjects(
  connectedBigips: readonly ConnectedBigip[],
  output: 'table' | 'json' | 'yaml',
  runtime: Runtime,
): Promise<ExitCode> {
  const bigips = new Map(
    connectedBigips.map(({ name, provider }) => [name, openForReading(provider)]),
  );
  const entries = await withProviders({ ...NO_PROVIDERS, bigips }, runtime, async (providers) => {
    const observed = await providers.read();
    return Promise.all(
      connectedBigips.map((bigip) => buildListEntry(bigip, observed.bigips.get(bigip.name))),
    );
  });

  await printBigipList(entries, output, runtime);
  return entries.some((bigip) => 'error' in bigip) ? EXIT.failed : EXIT.done;
}

async function buildListEntry(
  { name, mode, provider }: ConnectedBigip,
  result: ReadResult<ObservedBigip> | undefined,
): Promise<BigipListEntry> {
  const url = provider.at;
  if (result?.state === 'failed') return { name, url, error: result.why };
  if (result?.state !== 'read') throw new Error(`${name} was not read`);

  const { device } = result.value;
  const macNote = await explainMissingMac(device, provider);
  return { name, url, mode, device, macNote };
}

/** Returns why the tunnel's MAC was not read, or null. Only accounts with the Administrator role may read that MAC. */
async function explainMissingMac(
  device: DeviceState,
  provider: BigipProvider,
): Promise<string | null> {
  if (device.tunnel === null || device.mac !== null) return null;
  const idleTunnel = describeIdleTunnel(provider.name, device);
  if (idleTunnel) return `Not read. ${idleTunnel.cause}`;

  try {
    await provider.readTunnelMac();
    return null;
  } catch (error) {
    if (error instanceof CliError) return error.message;
    throw error;
  }
}
