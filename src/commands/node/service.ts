import path from 'node:path';
import { EXIT } from '../../core/model/errors.ts';
import { buildSystemdUnits } from '../../core/plan/host/systemd-units.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { defineOutputOption, YES_OPTION } from '../../io/command-line/options.ts';
import { writeDocument } from '../../io/output/formats/json-yaml.ts';
import { reportDeclined } from '../../io/output/terminal/ask.ts';
import { writeAdvice } from '../../io/output/terminal/write-wrapped.ts';
import { findMacMismatches } from './jobs/mac-mismatches.ts';
import {
  installUnits,
  readUnitStatuses,
  reloadSystemd,
  requireSystemd,
  runAnnotateUnit,
  uninstallUnits,
} from './jobs/service.ts';
import { formatMacMismatch } from './output/pin.ts';
import {
  printUnitFiles,
  suggestAnnotatingNow,
  suggestRestartingCis,
  writeUnitProblems,
  writeUnitStatuses,
} from './output/units.ts';
import { resolveUnitSettings, SYSTEMD_UNIT_OPTIONS } from './service-settings.ts';
import { tryUnits } from './service-trial.ts';

const UNIT_DIR_OPTION = {
  'unit-dir': {
    type: 'string',
    describe: 'DIR: Directory for the unit files (default /etc/systemd/system)',
    default: '/etc/systemd/system',
  },
} as const;

const printCommand = defineCommand({
  usage: 'print',
  describe: 'Print the systemd units that install would write',
  options: { ...SYSTEMD_UNIT_OPTIONS, ...UNIT_DIR_OPTION },
  examples: [['flannel-bigip node service print', 'Review the units before installing them']],
  async run(flags, { runtime }) {
    const settings = await resolveUnitSettings(flags, runtime);
    printUnitFiles(buildSystemdUnits(settings), flags.unitDir, runtime);
    return EXIT.done;
  },
});

const installCommand = defineCommand({
  usage: 'install',
  describe: 'Install and enable the systemd units, and annotate the Node if needed',
  options: { ...SYSTEMD_UNIT_OPTIONS, ...UNIT_DIR_OPTION, ...YES_OPTION },
  examples: [
    ['flannel-bigip node service install', 'Install the units (run on each node as root)'],
    [
      'flannel-bigip node service install --flanneld-unit flannel.service',
      'Install on a node where flanneld runs as flannel.service',
    ],
  ],
  async run(flags, { runtime }) {
    let settings = await resolveUnitSettings(flags, runtime);
    if (settings.order.isOutdated) {
      await reloadSystemd(runtime);
      settings = await resolveUnitSettings(flags, runtime);
    }
    const units = buildSystemdUnits(settings);
    requireSystemd();
    const trial = await tryUnits(settings, runtime);
    writeUnitProblems(trial.problems, runtime);

    const outcome = await installUnits(units, settings, flags.unitDir, flags.yes, runtime);
    if (outcome === 'declined') return reportDeclined('installed', runtime);
    if (!trial.wouldAddAnnotations) return EXIT.done;

    const isConfirmed = flags.yes || outcome === 'installed';
    if (isConfirmed && trial.hasLeasedDevice) await runAnnotateUnit(runtime);
    else suggestAnnotatingNow(runtime);
    suggestRestartingCis(runtime);
    return EXIT.done;
  },
});

const uninstallCommand = defineCommand({
  usage: 'uninstall',
  describe: 'Disable and remove the systemd units',
  options: { ...UNIT_DIR_OPTION, ...YES_OPTION },
  examples: [
    ['flannel-bigip node service uninstall', 'Remove the units (run on each node as root)'],
  ],
  async run({ unitDir: folder, yes }, { runtime }) {
    return uninstallUnits(folder, yes, runtime);
  },
});

const statusCommand = defineCommand({
  usage: 'status',
  describe: 'Show whether the systemd units are installed, and the result of their last run',
  options: { ...UNIT_DIR_OPTION, ...defineOutputOption('table', 'json') },
  examples: [['flannel-bigip node service status', 'Check the units after a reboot']],
  async run(flags, { runtime }) {
    const statuses = await readUnitStatuses(flags.unitDir);
    if (flags.output === 'json') await writeDocument(runtime.stdout, 'json', statuses);
    else writeUnitStatuses(statuses, runtime);

    for (const mismatch of await findMacMismatches(path.resolve(runtime.cwd, flags.unitDir))) {
      writeAdvice(runtime.stderr, formatMacMismatch(mismatch), runtime);
    }
    return EXIT.done;
  },
});

export const nodeServiceCommand = defineCommand({
  usage: 'service',
  describe: 'Manage the systemd units that restore the MAC address and annotate the Node at boot',
  options: {},
  examples: [
    ['flannel-bigip node service install', 'Install the units (run on each node as root)'],
    ['flannel-bigip node service print', 'Review the units before installing them'],
  ],
  subcommands: [installCommand, uninstallCommand, printCommand, statusCommand],
});
