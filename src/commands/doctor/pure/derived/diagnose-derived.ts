// A derived site is one that `doctor --bigip` builds from the live systems, without a site file. The checks assume a site file, so this
// module adapts their fixes: it puts `init` before commands that need the file, and adds the `--bigip` flags to `doctor` commands.

import type { ProviderFilter } from '../../../../core/plan/options.ts';
import type { Observations } from '../check.ts';
import { type Diagnosis, diagnose } from '../diagnose.ts';
import type { Extent } from '../diagnosis-basis.ts';
import type { Report } from '../findings.ts';
import { offerProbe } from '../probe-offer.ts';
import { inferMissingVxlanSettings } from './assumed-vxlan.ts';
import type { Derivation } from './derivation.ts';
import { chooseNextStep, type NextStep } from './next-step.ts';

/** Matches the arguments of the commands that take `--bigip` instead of a site file. */
const DOCTOR_ARGUMENTS = /^doctor($| )/;

/** These commands work without a site file, or create one. */
const COMMANDS_WITHOUT_SITE_FILE = /^(init|node)\b/;

/** This command is dropped from a fix that starts with `init`, because `init` writes a valid site file. */
const SITE_FILE_CORRECTION = 'validate --fix';

/** Runs the selected checks for `doctor --bigip`, which has no site file, and adds advice on what to do next. */
export function diagnoseDerivedSite(
  input: Observations,
  derivation: Derivation,
  isSelected: ProviderFilter,
  formatCommand: Report['formatCommand'],
): Diagnosis & NextStep {
  const siteFileCommands = new Set<string>();
  const formatDerivedCommand = (args: string) => {
    if (DOCTOR_ARGUMENTS.test(args)) return formatCommand(`${args} ${derivation.bigipFlags}`);
    const command = formatCommand(args);
    if (!COMMANDS_WITHOUT_SITE_FILE.test(args)) siteFileCommands.add(command);
    return command;
  };

  const { site, assumptions, initFlags } = inferMissingVxlanSettings(input);
  const initCommand = formatCommand(['init', derivation.initFlags, ...initFlags].join(' '));
  const correction = formatCommand(SITE_FILE_CORRECTION);
  const adaptCommands = (fixCommands: readonly string[]) =>
    fixCommands.some((command) => siteFileCommands.has(command))
      ? [initCommand, ...fixCommands.filter((command) => command !== correction)]
      : fixCommands;

  const observations = { ...input, site, assumptions, isSiteDerived: true };
  const extent: Extent = derivation.unroutable
    ? { kind: 'pools', routesUncheckedBecause: derivation.unroutable.message }
    : { kind: 'site' };
  const diagnosis = diagnose(observations, formatDerivedCommand, {
    extent,
    isSelected,
    adaptCommands,
  });

  const commands = {
    init: initCommand,
    hasVxlanFlags: initFlags.length > 0,
    doctor: formatDerivedCommand('doctor'),
    probeOffer: offerProbe(diagnosis, formatDerivedCommand),
    needingSiteFile: siteFileCommands,
  };
  return { ...diagnosis, ...chooseNextStep(diagnosis, derivation, commands) };
}
