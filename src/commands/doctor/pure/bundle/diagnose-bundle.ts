import { type Advice, nameCommand } from '../../../../core/model/advice.ts';
import { CliError, EXIT } from '../../../../core/model/errors.ts';
import type { ProviderFilter } from '../../../../core/plan/options.ts';
import type { Observations } from '../check.ts';
import { diagnoseDerivedSite } from '../derived/diagnose-derived.ts';
import { type Diagnosis, diagnose } from '../diagnose.ts';
import { decodeObservedState, decodeReading, type SupportBundleRecord } from './bundle.ts';

/**
 * Runs the checks of `doctor` on the observations in a support bundle.
 *
 * @throws CliError with exit status 3 if the record is corrupt
 */
export function diagnoseSupportBundle(
  archivePath: string,
  record: SupportBundleRecord,
  { site, findings, ignoredNames }: Pick<Observations, 'site' | 'findings' | 'ignoredNames'>,
  isSelected: ProviderFilter,
): Diagnosis<Advice> {
  const { takenAt, cisVersion, cisResources, derivation } = record;
  try {
    const pings = new Map(record.pings);
    const observed = decodeObservedState(record);
    const observations = {
      site,
      findings,
      observed,
      pings,
      takenAt,
      cisVersion,
      cisDeployments: decodeReading(record.cisCalls),
      cisResources,
      ignoredNames,
    };
    return derivation
      ? diagnoseDerivedSite(observations, derivation, isSelected)
      : diagnose(observations, { isSelected });
  } catch (cause) {
    throw new CliError(`${archivePath} is not a valid support bundle: the content is corrupt.`, {
      exit: EXIT.invalid,
      fix: `Pass an unmodified file that was created by ${nameCommand('doctor bundle')}.`,
      cause,
    });
  }
}
