import {
  type Advice,
  advise,
  citeCommand,
  inFullReport,
  onOwnLine,
} from '../../core/model/advice.ts';
import { usageError } from '../../core/model/errors.ts';
import { openClusterWithoutSite } from '../../engine/connect/nodes.ts';
import { loadPlaceholderSite } from '../../engine/connect/site-file.ts';
import { NO_PROVIDERS, openForReading, withProviders } from '../../engine/providers.ts';
import type { CommandContext } from '../../io/command-line/define-command.ts';
import { parseCheckFilter } from './connect.ts';
import type { DiagnosisFlags } from './options.ts';
import { observeCisOnly } from './probes/cis-only.ts';
import { diagnoseUntilHealthy } from './probes/recheck.ts';
import { isHealthy } from './pure/check.ts';
import { type Diagnosis, diagnose } from './pure/diagnose.ts';
import { hasBrokenApplication } from './pure/probe-offer.ts';

interface CisOnlyOptions {
  readonly timeLimitMs?: number;
  /** Whether to read the EndpointSlices too, which only a trace needs. */
  readonly readsPods?: boolean;
}

const NAMESPACE_NAME = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

/** Checks CIS and its resources, for a user who has neither a site file nor access to a BIG-IP. */
export async function diagnoseCisWithoutSite(
  flags: DiagnosisFlags,
  { runtime }: CommandContext,
  { timeLimitMs = 0, readsPods = false }: CisOnlyOptions,
): Promise<Diagnosis<Advice>> {
  const { namespace, ignore: ignoredNames } = flags;
  if (namespace !== undefined && !NAMESPACE_NAME.test(namespace)) {
    throw usageError(
      `${JSON.stringify(namespace)} is not the name of a namespace.`,
      'Pass one name, which consists of lower-case letters, digits and hyphens.',
    );
  }

  const { site } = await loadPlaceholderSite('kubernetes', flags, runtime);
  const isSelected = parseCheckFilter(flags.only ?? 'cis', site);
  const nodes = openForReading(openClusterWithoutSite(flags, runtime));
  const options = { extent: { kind: 'cis' }, isSelected } as const;
  return withProviders({ ...NO_PROVIDERS, nodes }, runtime, (providers) =>
    diagnoseUntilHealthy(providers, {
      observe: () => observeCisOnly(providers, site, { namespace, readsPods }),
      runChecks(observations) {
        const input = {
          ...observations,
          ignoredNames,
          kubectlTarget: runtime.kubectl?.getTarget(),
        };
        const diagnosis = diagnose(input, options);
        return { ...diagnosis, nextStep: chooseNextStep(diagnosis) };
      },
      timeLimitMs,
      mayReadCisLogs: true,
    }),
  );
}

function chooseNextStep(diagnosis: Diagnosis<Advice>): Advice {
  const { observed, cisResources, checks } = diagnosis;
  if (observed.services.state === 'denied' && cisResources?.namespace === undefined)
    return advise`The account may not read all namespaces. To check one of them, run:${onOwnLine(citeCommand('doctor', '--only cis', '--namespace NAMESPACE'))}`;

  const step = advise`Only the BIG-IP shows whether the virtual servers and pools exist, and whether it reaches the pods. To check that too, run:${onOwnLine(citeCommand('doctor', '--bigip https://BIGIP-ADDRESS'))}`;
  // The abridged report ends with the fix for a problem.
  return isHealthy(checks) && !hasBrokenApplication(diagnosis) ? step : inFullReport(step);
}
