import type { Diagnosis } from '../../doctor/diagnose.ts';
import { diagnoseCisOnly } from '../../doctor/diagnose-cis.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import { observeCisOnly } from '../../probes/cis-only.ts';
import { diagnoseUntilHealthy } from '../../probes/recheck.ts';
import type { CommandContext } from '../command.ts';
import { parseCheckFilter } from '../connect/doctor.ts';
import { openClusterWithoutSite } from '../connect/nodes.ts';
import { loadPlaceholderSite } from '../connect/site-file.ts';
import type { DiagnosisFlags } from './options.ts';

/** Implements `doctor --only cis` for a user who has neither a site file nor access to a BIG-IP. */
export async function diagnoseCisWithoutSite(
  flags: DiagnosisFlags,
  { runtime, loadCommandFormatter }: CommandContext,
  timeLimitMs: number,
): Promise<Diagnosis> {
  const { site } = await loadPlaceholderSite('kubernetes', flags, runtime);
  const isSelected = parseCheckFilter(flags.only, site);
  const nodes = openForReading(openClusterWithoutSite(flags, runtime));
  const formatCommand = await loadCommandFormatter();
  return withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) =>
    diagnoseUntilHealthy(providers, {
      observe: () => observeCisOnly(providers, site),
      runChecks: (observations) => diagnoseCisOnly(observations, formatCommand, { isSelected }),
      timeLimitMs,
      mayReadCisLogs: true,
    }),
  );
}
