import { type AdvisedCommand, mapCommands } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';

/**
 * Rewrites a finding's fix for `diff --tmsh`, so that "Run `flannel-bigip apply`" becomes "Run the commands below".
 *
 * @param isManaged true if `apply` has REST access to the BIG-IP, and so remains an option
 */
export function adaptAdviceToTmsh(finding: Finding, isManaged: boolean): Finding {
  if (finding.fix === undefined) return finding;

  const adapt = (command: AdvisedCommand) => {
    const { name, args } = command;
    if (name !== 'apply') return command;
    if (args.includes('--replace'))
      return 'the commands below, which delete and recreate the tunnel';
    if (isManaged) return command;
    return args.length > 0 ? `this command with ${args.join(' ')}` : 'the commands below';
  };
  return { ...finding, fix: mapCommands(finding.fix, adapt) };
}
