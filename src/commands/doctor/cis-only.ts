import { openClusterWithoutSite } from '../../engine/connect/nodes.ts';
import { loadPlaceholderSite } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { parseCheckFilter } from './connect.ts';
import type { DiagnosisFlags } from './options.ts';
import { observeCisOnly } from './probes/cis-only.ts';
import { diagnoseUntilHealthy } from './probes/recheck.ts';
import type { Diagnosis } from './pure/diagnose.ts';
import { diagnoseCisOnly } from './pure/diagnose-cis.ts';

/** Implements `doctor --only cis` for a user who has neither a site file nor access to a BIG-IP. */
export async function diagnoseCisWithoutSite(
  flags: DiagnosisFlags,
  { runtime, formatCommand }: CommandContext,
  timeLimitMs: number,
): Promise<Diagnosis> {
  const { site } = await loadPlaceholderSite('kubernetes', flags, runtime);
  const isSelected = parseCheckFilter(flags.only, site);
  const nodes = openForReading(openClusterWithoutSite(flags, runtime));
  return withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) =>
    diagnoseUntilHealthy(providers, {
      observe: () => observeCisOnly(providers, site),
      runChecks: (observations) => diagnoseCisOnly(observations, formatCommand, { isSelected }),
      timeLimitMs,
      mayReadCisLogs: true,
    }),
  );
}
