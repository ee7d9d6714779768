import path from 'node:path';
import { advise, nameCommand } from '../../../core/model/advice.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import type { SystemdUnit, SystemdUnitSettings } from '../../../core/plan/host/systemd-units.ts';
import { isFailedResult } from '../../../core/plan/host/unit-results.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import { formatTable } from '../../../io/output/terminal/table.ts';
import { writeAdvice } from '../../../io/output/terminal/write-wrapped.ts';
import { escapeUnprintable } from '../../../util/printable.ts';

/** A row of `node service status`. The property names are released JSON fields. */
export interface UnitStatus {
  readonly unit: string;
  readonly installed: boolean;
  readonly enabled: string;
  readonly active: string;
  readonly result: string;
}

export function writeUnitStatuses(statuses: readonly UnitStatus[], { stdout, env }: Runtime): void {
  const header = ['UNIT', 'INSTALLED', 'ENABLED', 'ACTIVE', 'RESULT'];
  const rows = statuses.map(({ unit, installed, enabled, active, result }) => [
    unit,
    installed ? 'yes' : 'no',
    enabled || '-',
    active || '-',
    result,
  ]);
  writeLine(stdout, formatTable(header, rows, detectStyle(stdout, env)));

  const failedUnits = statuses.filter(({ result }) => isFailedResult(result));
  if (failedUnits.length === 0) return;
  const unitFlags = failedUnits.map(({ unit }) => `-u ${unit}`).join(' ');
  writeLine(stdout, `\nTo see the cause of the failure, run:\n  journalctl -b ${unitFlags}`);
}

/** Prints the content of each systemd unit file, preceded by a comment with its path. */
export function printUnitFiles(
  units: readonly SystemdUnit[],
  folder: string,
  { stdout }: Runtime,
): void {
  for (const { name, text } of units) writeLine(stdout, `# ${path.join(folder, name)}\n${text}`);
}

/** Prints the purpose of each systemd unit. If the units annotate the Node, also prints their etcd and Kubernetes connection settings. */
export function writeUnitSummary(
  units: readonly SystemdUnit[],
  settings: SystemdUnitSettings,
  folder: string,
  { stdout }: Runtime,
): void {
  const nameWidth = Math.max(...units.map(({ name }) => name.length));
  const lines = [
    `Units to install in ${folder}:`,
    ...units.map(({ name, purpose }) => `  ${name.padEnd(nameWidth)}  ${purpose}`),
    ...(settings.annotate ? describeConnections(settings) : []),
    `To see the unit files, run ${nameCommand('node service print')} with the same flags.`,
  ];
  writeLine(stdout, lines.map(escapeUnprintable).join('\n'));
}

function describeConnections({ flanneldFile, etcd, kubeconfig }: SystemdUnitSettings): string[] {
  return [
    'Connection settings for annotating this Node:',
    `  flanneld    ${flanneldFile ?? 'no configuration found'}`,
    `  etcd        ${etcd.join(' ') || 'the default endpoint and prefix'}`,
    `  kubeconfig  ${kubeconfig}`,
  ];
}

/** A reason why a systemd unit would fail at boot. `fix` usually names the flags of `node service install` that correct it. */
export interface UnitProblem {
  readonly message: string;
  readonly fix: string;
}

/** Warns about each reason why a systemd unit would fail at boot. */
export function writeUnitProblems(problems: readonly UnitProblem[], runtime: Runtime): void {
  for (const problem of problems) {
    writeAdvice(runtime.stderr, advise`warning: ${formatErrorWithFix(problem)}`, runtime);
  }
}

/** Says how to annotate the Node before the next boot. Until then, a published pod on this Node keeps CIS from adding any ARP entry. */
export function suggestAnnotatingNow(runtime: Runtime): void {
  const lines = [
    'This Node lacks the annotations that Container Ingress Services (CIS) needs. To add them now, run:',
    '  systemctl start flannel-bigip-annotate',
  ];
  writeAdvice(runtime.stdout, lines.join('\n'), runtime);
}

/** CIS does not notice that a Node has got annotations. */
export function suggestRestartingCis(runtime: Runtime): void {
  const advice =
    'If CIS already publishes pods on this Node, restart CIS once every Node with a published pod is annotated.';
  writeAdvice(runtime.stdout, advice, runtime);
}
