/** Notices are findings about the command line of `validate`, rather than about a file. */

import {
  type FileFinding,
  fileError,
  fileWarning,
  type RuleId,
} from '../../../core/model/finding.ts';
import type { CheckedDocument } from '../../../core/validate/document.ts';
import type { Subnet } from '../../../util/net/address.ts';
import { pluralize } from '../../../util/wording.ts';
import { explainUncheckedFiles, type UncheckedFiles } from './unchecked-files.ts';

interface FileSummary extends Pick<CheckedDocument, 'kind' | 'ignored'> {
  readonly file: string;
  readonly inKubernetes?: boolean | undefined;
}

interface RunSummary {
  readonly files: readonly FileSummary[];
  readonly skipped: number;
  readonly unchecked: UncheckedFiles;
}

/** Reports `--ignore` and `--bigip-subnet` flags that had no effect, and a run of `validate` that found no file to check. */
export function checkValidateArguments(
  { files, skipped, unchecked }: RunSummary,
  bigipSubnets: readonly Subnet[],
  ignoredRules: readonly RuleId[],
): FileFinding[] {
  if (files.length === 0) {
    const { message, fix } = explainUncheckedFiles(unchecked) ?? {
      message: `No site file or flannel network config was found (${pluralize(skipped, 'file')} skipped).`,
      fix: 'Check the directory path.',
    };
    return [fileError('no-files', '', message, fix)];
  }
  // A file that could not be read or identified has an error of its own, and may be the one that the flags are meant for.
  if (files.some(({ kind }) => kind === null)) return [];

  const configFiles = files.filter(({ kind }) => kind === 'network-config' || kind === 'manifest');
  const unusedRules = ignoredRules.filter(
    (rule) => !configFiles.some((file) => hasIgnoredFinding(file, rule)),
  );
  const notices = unusedRules.map((rule): FileFinding => {
    const message = `--ignore ${rule} matches no finding in any network config.`;
    return fileWarning('unused-ignore', '', message, 'Remove the flag.');
  });

  if (bigipSubnets.length > 0 && configFiles.length === 0) {
    const message =
      '--bigip-subnet has no effect, because none of the files is a flannel network config.';
    const fix = 'Remove --bigip-subnet. A site file already lists the subnets of its BIG-IPs.';
    notices.push(fileWarning('unused-option', '', message, fix));
  }
  return notices;
}

/** Warns that `--bigip-subnet` has no effect on files whose flannel stores its leases in Kubernetes. */
export function checkBigipSubnetFlagApplies({ files }: RunSummary): FileFinding[] {
  const fileNames = files.filter(({ inKubernetes }) => inKubernetes).map(({ file }) => file);
  if (fileNames.length === 0) return [];

  const message = `--bigip-subnet has no effect on ${fileNames.join(', ')}, where flannel stores its leases in Kubernetes. Kubernetes allocates a BIG-IP's subnet as the podCIDR of a Node, so the network config cannot reserve it.`;
  const fix = 'If you set mode: static-routes in a site file, the BIG-IP needs no pod subnet.';
  return [fileWarning('unused-option', '', message, fix)];
}

function hasIgnoredFinding({ ignored }: FileSummary, rule: RuleId): boolean {
  return ignored.some(({ finding }) => finding.rule === rule);
}
