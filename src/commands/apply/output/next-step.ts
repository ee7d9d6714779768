import {
  type Advice,
  advise,
  asCommandLine,
  citeCommand,
  nameCommand,
} from '../../../core/model/advice.ts';
import { citePipedTmshDiff } from '../../../core/plan/bigip/tmsh-list-command.ts';
import { warnsAboutStaleArpEntries } from '../../../core/plan/nodes/cis-restart.ts';
import type { Site } from '../../../core/site/site.ts';
import { printNextStep } from '../../../io/output/next-step.ts';
import type { RunReport } from '../../../io/output/plan/plan-json.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { escapeUnprintable } from '../../../util/printable.ts';

/** Warns that the leases of these BIG-IPs still contain the MAC address of their previous tunnel. */
export function warnAboutStaleMacs(
  bigipNames: readonly string[],
  leaseProvider: string,
  { stderr, formatAdvice }: Runtime,
): void {
  const message = `warning: The tunnel on ${bigipNames.join(' and ')} has a new MAC address, but nodes still send to the old one.`;
  const command = citeCommand('apply', '--only', [leaseProvider, ...bigipNames].join(','));
  writeLine(
    stderr,
    escapeUnprintable(formatAdvice(advise`${message} Run ${command} to update the nodes.`)),
  );
}

/**
 * Reminds the user to rename the site in other copies of the site file. Otherwise a running `watch`
 * would recreate the objects under the former name.
 */
export function printSiteRenameReminder(formerName: string, { stderr }: Runtime): void {
  const reminder = `If ${nameCommand('watch')} is running, also change the site name ${formerName} in its copy of the site file: /etc/flannel-bigip/site.yaml, or the ConfigMap of its Deployment.`;
  writeLine(stderr, escapeUnprintable(reminder));
}

/**
 * Prints the commands to run after `apply` has written changes.
 *
 * @param changedBigips the names of the BIG-IPs that the changes affect; null stands for any other change
 */
export function printStepsAfterApply(
  site: Site,
  changedBigips: ReadonlySet<string | null>,
  { outcome, plan }: RunReport,
  output: string,
  runtime: Runtime,
): void {
  let needsCisRestart = outcome === 'applied' && warnsAboutStaleArpEntries(plan);
  const printStep = (command: Advice, purpose: string) => {
    const step = needsCisRestart ? advise`restart CIS, and then run: ${command}` : command;
    printNextStep(runtime, output, runtime.formatAdvice(step), purpose);
    needsCisRestart = false;
  };

  // A BIG-IP without `management.url` must be configured manually. In VXLAN mode, a change of its lease suggests that it needs a new tunnel.
  // With static routes, any change may require new routes.
  const manualBigips = site.bigips
    .filter(({ management }) => management === null)
    .filter(({ name, mode }) =>
      mode === 'vxlan' ? changedBigips.has(name) : changedBigips.size > 0,
    );
  for (const bigip of manualBigips)
    printStep(citePipedTmshDiff(bigip, site), `print the remaining commands for ${bigip.name}`);
  if (manualBigips.length === 0)
    printStep(asCommandLine(citeCommand('doctor')), 'verify connectivity');
}
