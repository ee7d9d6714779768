// The checks write their fixes for a user who has a site file. For a derived site, this file adapts them in one place: a fix that needs
// the site file starts with the `init` command that creates it, and `doctor` repeats the `--bigip` flags.

import type { ProviderFilter } from '../../plan/options.ts';
import type { Check, CheckResults, Observations } from '../check.ts';
import { filterSelectedChecks } from '../check-selection.ts';
import { type Diagnosis, diagnose } from '../diagnose.ts';
import { completeVxlanSettings, reportAssumedVxlanSettings } from './assumed-vxlan.ts';
import type { Derivation } from './derivation.ts';
import { diagnosePoolsOnly } from './diagnose-pools.ts';
import { chooseNextStep } from './next-step.ts';
import { omitAssumptions } from './omit-assumptions.ts';

/** Matches the arguments of `doctor` itself, as opposed to those of its subcommands. */
const DOCTOR_ARGUMENTS = /^doctor($| -)/;

/** These commands work without a site file, or create one. */
const COMMANDS_WITHOUT_SITE_FILE = /^(init|node)\b/;

/** `init` writes a valid site file, so this correction is never needed after it. */
const SITE_FILE_CORRECTION = 'validate --fix';

/** Runs the selected checks on a site that was derived from the live systems, and adds the next step. */
export function diagnoseDerivedSite(
  input: Observations,
  derivation: Derivation,
  isSelected: ProviderFilter,
  formatCommand: CheckResults['formatCommand'],
): Diagnosis {
  const siteFileCommands = new Set<string>();
  const formatDerivedCommand = (args: string) => {
    if (DOCTOR_ARGUMENTS.test(args)) return formatCommand(`${args} ${derivation.bigipFlags}`);
    const command = formatCommand(args);
    if (!COMMANDS_WITHOUT_SITE_FILE.test(args)) siteFileCommands.add(command);
    return command;
  };

  const { site, assumptions, initFlags } = completeVxlanSettings(input);
  const observations = { ...input, site, isSiteDerived: true };
  const diagnosis = derivation.unroutable
    ? diagnosePoolsOnly(observations, derivation.unroutable, formatDerivedCommand)
    : diagnose(observations, formatDerivedCommand);

  const initCommand = formatCommand(['init', derivation.initFlags, ...initFlags].join(' '));
  const correction = formatCommand(SITE_FILE_CORRECTION);
  const prependInit = (check: Check): Check => {
    const { remediation } = check;
    if (!remediation?.commands.some((command) => siteFileCommands.has(command))) return check;
    const commands = remediation.commands.filter((command) => command !== correction);
    return { ...check, remediation: { ...remediation, commands: [initCommand, ...commands] } };
  };
  const verifiedChecks = omitAssumptions(diagnosis.checks, diagnosis).map((check) =>
    reportAssumedVxlanSettings(check, assumptions, diagnosis),
  );
  const checks = filterSelectedChecks(verifiedChecks, isSelected).map(prependInit);

  const commands = { init: initCommand, doctor: formatDerivedCommand('doctor') };
  return { ...diagnosis, checks, nextStep: chooseNextStep(checks, derivation, commands) };
}
