import { openClusterWithoutSite } from '../../engine/connect/nodes.ts';
import { loadPlaceholderSite } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { parseCheckFilter } from './connect.ts';
import type { DiagnosisFlags } from './options.ts';
import { observeCisOnly } from './probes/cis-only.ts';
import { diagnoseUntilHealthy } from './probes/recheck.ts';
import { type Diagnosis, diagnose } from './pure/diagnose.ts';

/** Implements `doctor --only cis` for a user who has neither a site file nor access to a BIG-IP. */
export async function diagnoseCisWithoutSite(
  flags: DiagnosisFlags,
  { runtime, formatCommand }: CommandContext,
  timeLimitMs: number,
): Promise<Diagnosis> {
  const { site } = await loadPlaceholderSite('kubernetes', flags, runtime);
  const isSelected = parseCheckFilter(flags.only, site);
  const nodes = openForReading(openClusterWithoutSite(flags, runtime));
  const options = { extent: { kind: 'cis' }, isSelected } as const;
  const nextStep = `Only the BIG-IP shows whether the virtual servers and pools exist, and whether it reaches the pods. To check that too, run:\n  ${formatCommand('doctor --bigip https://BIGIP-ADDRESS')}`;
  return withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) =>
    diagnoseUntilHealthy(providers, {
      observe: () => observeCisOnly(providers, site),
      runChecks: (observations) => ({
        ...diagnose(observations, formatCommand, options),
        nextStep,
      }),
      timeLimitMs,
      mayReadCisLogs: true,
    }),
  );
}
