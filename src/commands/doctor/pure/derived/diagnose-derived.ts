// A derived site is one that `doctor --bigip` builds from the live systems, without a site file. The checks assume a site file, so this
// module adapts their fixes: it puts `init` before commands that need the file, and adds the `--bigip` flags to `doctor` commands.

import {
  type Advice,
  type AdvisedCommand,
  asCommandLine,
  citeCommand,
  listCommands,
  mapCommands,
} from '../../../../core/model/advice.ts';
import type { ProviderFilter } from '../../../../core/plan/options.ts';
import type { Check, Observations } from '../check.ts';
import { sharesTunnelWithPeer } from '../checks/bigip/shared-tunnel.ts';
import { type Diagnosis, diagnose, mapDiagnosisAdvice } from '../diagnose.ts';
import type { Extent } from '../diagnosis-basis.ts';
import { inferMissingVxlanSettings } from './assumed-vxlan.ts';
import type { Derivation } from './derivation.ts';
import { chooseNextStep, readsSiteFile } from './next-step.ts';

/** Runs the selected checks for `doctor --bigip`, which has no site file, and adds advice on what to do next. */
export function diagnoseDerivedSite(
  input: Observations,
  derivation: Derivation,
  isSelected: ProviderFilter,
): Diagnosis<Advice> {
  const { site, assumptions, initFlags } = inferMissingVxlanSettings(input);
  const observations = { ...input, site, assumptions, isSiteDerived: true };
  const extent: Extent = derivation.unroutable
    ? { kind: 'pools', routesUncheckedBecause: derivation.unroutable.message }
    : { kind: 'site' };
  const diagnosis = diagnose(observations, { extent, isSelected });

  const init = citeCommand('init', derivation.initFlags, ...initFlags);
  const hasSharedTunnel = diagnosis.trafficByBigip
    .values()
    .some(
      ({ bigip, device }) => bigip.mode === 'vxlan' && sharesTunnelWithPeer(device, observations),
    );
  const checks = diagnosis.checks
    .map((check) => (hasSharedTunnel ? replaceApplyWithManualFix(check) : check))
    .map((check) => startFixWithInit(check, init));
  const nextStep = chooseNextStep(diagnosis, derivation, {
    init,
    hasVxlanFlags: initFlags.length > 0,
  });
  return mapDiagnosisAdvice({ ...diagnosis, checks, nextStep }, (advice) =>
    mapCommands(advice, (command) =>
      command.name === 'init'
        ? { ...command, args: init.args }
        : addBigipFlags(command, derivation),
    ),
  );
}

function addBigipFlags(command: AdvisedCommand, { bigipFlags }: Derivation): AdvisedCommand {
  if (!command.name.startsWith('doctor')) return command;
  const otherArgs = command.args.filter((arg) => arg !== '--bigip URL');
  return { ...command, args: [...otherArgs, bigipFlags] };
}

/** `apply` assumes one tunnel for each unit, and could make the self IP of a shared tunnel non-floating. */
function replaceApplyWithManualFix(check: Check<Advice>): Check<Advice> {
  const commands = check.remediation?.commands.flatMap(listCommands) ?? [];
  if (!commands.some(({ name }) => name === 'apply')) return check;
  const advice =
    'Correct this manually, because flannel-bigip cannot manage an HA pair that shares one tunnel.';
  const impact = ' Replacing a self IP interrupts the connections that use it.';
  const isAboutSelfIp = check.id === 'bigip-self-ip';
  return { ...check, remediation: undefined, advice: isAboutSelfIp ? advice + impact : advice };
}

/** Puts `init` before a fix that needs a site file. It replaces `validate --fix`, because `init` writes a valid file. */
function startFixWithInit(check: Check<Advice>, init: AdvisedCommand): Check<Advice> {
  const { remediation } = check;
  if (!remediation?.commands.some(readsSiteFile)) return check;
  const steps = remediation.commands.filter((line) => listCommands(line)[0]?.name !== 'validate');
  return { ...check, remediation: { ...remediation, commands: [asCommandLine(init), ...steps] } };
}
