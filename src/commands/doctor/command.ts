import { EXIT } from '../../core/model/errors.ts';
import { defineCommand } from '../../io/command-line/define-command.ts';
import { parseDuration } from '../../io/command-line/duration.ts';
import { defineOutputOption } from '../../io/command-line/options.ts';
import { COMMAND_DESCRIPTIONS } from '../descriptions.ts';
import { doctorBundleCommand } from './bundle.ts';
import { DIAGNOSIS_OPTIONS, IGNORE_OPTION, NAMESPACE_OPTION } from './options.ts';
import { writeDiagnosis } from './output/write.ts';
import { doctorPingCommand } from './ping.ts';
import { isHealthy } from './pure/check.ts';
import { runDiagnosis } from './run-diagnosis.ts';
import { doctorTraceCommand } from './trace.ts';

export const doctorCommand = defineCommand({
  usage: 'doctor',
  describe: COMMAND_DESCRIPTIONS.doctor,
  options: {
    ...DIAGNOSIS_OPTIONS,
    ...IGNORE_OPTION,
    ...NAMESPACE_OPTION,
    wait: {
      type: 'string',
      describe: 'DURATION: Retry until no check fails, for at most this long, e.g. 2m',
    },
    from: {
      type: 'string',
      describe: 'FILE: Check a support bundle from doctor bundle instead of the live state',
      conflicts: ['wait', 'bigip'],
    },
    ...defineOutputOption('text', 'json', 'junit', 'html'),
    verbose: {
      type: 'boolean',
      describe: 'List every check in a terminal, including those that passed',
    },
  },
  examples: [
    ['flannel-bigip doctor', 'Run all checks (the host checks require root on a node)'],
    [
      'flannel-bigip doctor --bigip https://10.1.1.245',
      'Check an existing setup without a site file, and change nothing',
    ],
    [
      'flannel-bigip doctor --only cis',
      'Check Container Ingress Services (CIS) with only a kubeconfig',
    ],
    [
      'flannel-bigip doctor --only host --wait 2m',
      'Wait up to 2 minutes for this node to become healthy (needs no site file)',
    ],
    [
      'flannel-bigip doctor -o html > site.html',
      'Write an HTML report, for example for a change request',
    ],
    ['flannel-bigip doctor bundle case.tar.gz', 'Collect diagnostics for a support case'],
  ],
  subcommands: [doctorTraceCommand, doctorPingCommand, doctorBundleCommand],
  async run(flags, context) {
    const limit = flags.wait === undefined ? 0 : parseDuration(flags.wait, 'wait');
    const diagnosis = await runDiagnosis(flags, context, limit);
    await writeDiagnosis(diagnosis, flags.output, context.runtime, flags.verbose);
    return isHealthy(diagnosis.checks) ? EXIT.done : EXIT.found;
  },
});
