import { advise, citeCommand } from '../../../core/model/advice.ts';
import { CliError, EXIT, type ExitCode } from '../../../core/model/errors.ts';
import {
  ANNOTATE_UNIT,
  BOOT_UNIT_NAMES,
  SYSTEMD_UNIT_NAMES,
  type SystemdUnit,
  type SystemdUnitSettings,
} from '../../../core/plan/host/systemd-units.ts';
import {
  describeAnnotateResult,
  describeUnitResult,
  RESULT_PROPERTIES,
} from '../../../core/plan/host/unit-results.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { askConfirmation, reportDeclined } from '../../../io/output/terminal/ask.ts';
import {
  isSystemdHost,
  readUnitProperties,
  runSystemctl,
} from '../../../providers/host/systemd.ts';
import { createStateFolder } from '../files/pinned-state.ts';
import {
  readUnitFile,
  rejectForeignUnitFile,
  removeUnitFile,
  writeUnitFile,
} from '../files/unit-files.ts';
import { type UnitStatus, writeUnitProblems, writeUnitSummary } from '../output/units.ts';

/** Writes and enables the given systemd units, and removes any other flannel-bigip units. */
export async function installUnits(
  units: readonly SystemdUnit[],
  settings: SystemdUnitSettings,
  folder: string,
  yes: boolean | undefined,
  runtime: Runtime,
): Promise<'installed' | 'unchanged' | 'declined'> {
  const names = units.map(({ name }) => name);
  const changedUnits = units.filter(({ name, text }) => readUnitFile(folder, name) !== text);
  const obsoleteNames = listInstalledUnits(folder).filter((name) => !names.includes(name));
  const bootUnits = BOOT_UNIT_NAMES.filter((name) => names.includes(name));
  const disabledNames = changedUnits.length > 0 ? [] : await listDisabledUnits(bootUnits);
  if (changedUnits.length + obsoleteNames.length + disabledNames.length === 0) {
    writeLine(
      runtime.stdout,
      `No changes. These systemd units are already installed: ${names.join(', ')}.`,
    );
    return 'unchanged';
  }

  if (changedUnits.length > 0) writeUnitSummary(changedUnits, settings, folder, runtime);
  const question = [
    ...(changedUnits.length > 0 ? ['Install these units?'] : []),
    ...(disabledNames.length > 0 ? [`Enable ${disabledNames.join(', ')}?`] : []),
    ...(obsoleteNames.length > 0 ? [`Remove ${obsoleteNames.join(', ')}?`] : []),
  ].join(' ');
  if (!yes && !(await askConfirmation(runtime, question, 'Pass --yes to confirm.'))) {
    return 'declined';
  }

  if (obsoleteNames.length > 0) {
    await removeUnits(folder, obsoleteNames);
    writeLine(runtime.stdout, `Removed: ${obsoleteNames.join(', ')}.`);
  }

  for (const unit of changedUnits) await writeUnitFile(folder, unit);
  // A unit can write only to a folder that exists when the unit starts.
  createStateFolder(settings.stateFolder);
  await runSystemctl(['daemon-reload']);
  await runSystemctl(['enable', ...bootUnits]);

  writeLine(
    runtime.stdout,
    `Installed and enabled: ${bootUnits.join(', ')}. The units will run at the next boot.`,
  );
  if (settings.pin) {
    writeLine(
      runtime.stdout,
      runtime.formatAdvice(
        advise`Run ${citeCommand('node pin-mac')} now, while flanneld is running, to save the current MAC address.`,
      ),
    );
  }
  return 'installed';
}

/** Runs the annotate unit and waits for its end. A failure is only a warning, because the units are installed. */
export async function runAnnotateUnit(runtime: Runtime): Promise<void> {
  try {
    // The unit may be ordered after flanneld's unit, which waits for this command if its `ExecStartPost` runs it.
    await runSystemctl(['start', '--job-mode=ignore-dependencies', ANNOTATE_UNIT]);
    writeLine(runtime.stdout, `Ran ${ANNOTATE_UNIT} to annotate this Node.`);
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    const message = `This Node may still lack its annotations. ${error.message}`;
    const fix = `To see the cause, run \`journalctl -b -u ${ANNOTATE_UNIT}\`.`;
    writeUnitProblems([{ message, fix }], runtime);
  }
}

/** Makes systemd load the unit files that the next boot will use. That starts and stops nothing. */
export async function reloadSystemd({ stderr }: Runtime): Promise<void> {
  writeLine(stderr, 'Running `systemctl daemon-reload`, because unit files have changed.');
  await runSystemctl(['daemon-reload']);
}

/** Disables and removes all flannel-bigip systemd units. */
export async function uninstallUnits(
  folder: string,
  yes: boolean | undefined,
  runtime: Runtime,
): Promise<ExitCode> {
  requireSystemd();
  const names = listInstalledUnits(folder);
  if (names.length === 0) {
    writeLine(runtime.stdout, 'No changes. No flannel-bigip units are installed.');
    return EXIT.done;
  }

  if (
    !yes &&
    !(await askConfirmation(runtime, `Remove ${names.join(', ')}?`, 'Pass --yes to confirm.'))
  ) {
    return reportDeclined('removed', runtime);
  }

  await removeUnits(folder, names);
  await runSystemctl(['daemon-reload']);
  writeLine(
    runtime.stdout,
    `Removed these systemd units: ${names.join(', ')}. The MAC address that \`node pin-mac\` saved was not deleted.`,
  );
  return EXIT.done;
}

export async function readUnitStatuses(folder: string): Promise<UnitStatus[]> {
  const hasSystemd = isSystemdHost();
  const query = async (...args: string[]) =>
    hasSystemd ? runSystemctl(args, { mayFail: true }) : 'unknown';
  const units = hasSystemd ? await readUnitProperties(SYSTEMD_UNIT_NAMES, RESULT_PROPERTIES) : null;
  const [pin, annotate, retry] = units ?? [];
  const results = [
    describeUnitResult(pin),
    describeAnnotateResult(annotate, retry),
    describeUnitResult(retry),
  ];

  return Promise.all(
    SYSTEMD_UNIT_NAMES.map(async (name, index) => ({
      unit: name,
      installed: readUnitFile(folder, name) !== null,
      enabled: await query('is-enabled', name),
      active: await query('is-active', name),
      result: results[index] ?? 'unknown',
    })),
  );
}

/** Lists the units that systemd reports as not enabled for the next boot. */
async function listDisabledUnits(names: readonly string[]): Promise<string[]> {
  const states = await Promise.all(
    names.map((name) => runSystemctl(['is-enabled', name], { mayFail: true })),
  );
  return names.filter((_, index) => states[index] !== '' && states[index] !== 'enabled');
}

/**
 * Stops, disables and deletes systemd units.
 *
 * @throws CliError before changing anything, if a unit file was not written by flannel-bigip
 */
async function removeUnits(folder: string, names: readonly string[]): Promise<void> {
  for (const name of names) rejectForeignUnitFile(folder, name);
  await runSystemctl(['disable', '--now', ...names], { mayFail: true });
  for (const name of names) removeUnitFile(folder, name);
}

function listInstalledUnits(folder: string): string[] {
  return SYSTEMD_UNIT_NAMES.filter((name) => readUnitFile(folder, name) !== null);
}

/** @throws CliError (exit 1) if this host does not run systemd */
export function requireSystemd(): void {
  if (isSystemdHost()) return;
  throw new CliError('This host does not use systemd. Nothing was changed.', {
    fix: advise`Run ${citeCommand('node service print')} to see the commands to set up in your init system.`,
  });
}
