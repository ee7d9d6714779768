// `doctor --only etcd,nodes` needs no site file, because it derives a site from the leases. The checks assume a site file, so this
// module adapts the commands in their fixes.

import {
  type Advice,
  type AdvisedCommand,
  advise,
  asCommandLine,
  asksForSiteEdit,
  citeCommand,
  listCommands,
  mapCommands,
  onOwnLine,
} from '../../../../core/model/advice.ts';
import type { ProviderFilter } from '../../../../core/plan/options.ts';
import { TMSH_PING_COMMAND } from '../../../../core/traffic/tunnel-test.ts';
import { type Check, isHealthy, type Observations } from '../check.ts';
import { type Diagnosis, diagnose, mapDiagnosisAdvice } from '../diagnose.ts';
import { deriveSiteFromReservations } from './leased-bigips.ts';

const INIT_COMMAND = citeCommand('init', '--from-live');

/** The ping runs on a node, which may not have this host's kubeconfig. */
const PING_COMMAND: AdvisedCommand = {
  ...citeCommand('doctor ping', 'SELF-IP'),
  overrides: { kubeconfig: undefined, context: undefined },
};

const PING_STEP = advise`To test a BIG-IP's tunnel, ping a pool member with \`${TMSH_PING_COMMAND}\`. If it does not reply, run as root on its node, with the tunnel's self IP:${onOwnLine(PING_COMMAND)}`;

/** Checks etcd and the Nodes for a user who has no site file. It reads no BIG-IP. */
export function diagnoseFromLeases(
  input: Observations,
  isSelected: ProviderFilter,
): Diagnosis<Advice> {
  const site = deriveSiteFromReservations(input.site, input.observed);
  const observations = { ...input, site, isSiteDerived: true };
  const diagnosis = diagnose(observations, { extent: { kind: 'leases' }, isSelected });

  const checks = diagnosis.checks.map(adaptFix);
  const nextStep = isHealthy(checks) ? PING_STEP : undefined;
  const onlyFlag = `--only ${['etcd', 'nodes'].filter((name) => isSelected(name)).join(',')}`;
  return mapDiagnosisAdvice({ ...diagnosis, checks, nextStep }, (advice) =>
    mapCommands(advice, (command) =>
      command.name === 'doctor' && !command.args.some((arg) => /^--(only|bigip)/.test(arg))
        ? { ...command, args: [onlyFlag, ...command.args] }
        : command,
    ),
  );
}

/** `apply --only nodes` repairs annotations without a site file. Any other `apply` needs `init` first. */
function adaptFix(check: Check<Advice>): Check<Advice> {
  const { id, remediation, advice = '' } = check;
  const commands = remediation?.commands ?? [];
  if (id === 'nodes-annotations' && remediation) {
    const repair = asCommandLine(citeCommand('apply', '--only nodes'));
    return { ...check, remediation: { ...remediation, commands: [repair] } };
  }

  const cited = [...commands, advice].flatMap(listCommands);
  if (cited.some(({ name }) => name === 'init')) return check;
  if (remediation && commands.flatMap(listCommands).some(needsSiteFile)) {
    const commandsWithInit = [asCommandLine(INIT_COMMAND), ...commands];
    return { ...check, remediation: { ...remediation, commands: commandsWithInit } };
  }
  if (asksForSiteEdit(advice) && !cited.some(needsSiteFile)) {
    const hint = advise`There is no site file yet. To create it, run:${onOwnLine(INIT_COMMAND)}`;
    return { ...check, advice: advise`${advice}\n${hint}` };
  }

  const firstCommand = cited.find(needsSiteFile);
  const adviceWithInit = mapCommands(advice, (command) =>
    command === firstCommand ? advise`${INIT_COMMAND} and then ${command}` : command,
  );
  return { ...check, advice: adviceWithInit };
}

function needsSiteFile({ name }: AdvisedCommand): boolean {
  return name === 'apply' || name === 'diff' || name === 'watch';
}
