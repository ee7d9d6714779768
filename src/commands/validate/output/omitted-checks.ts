import type { OmittedCheck } from '../../../core/validate/omitted-checks.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { pluralize, truncatedList } from '../../../util/wording.ts';
import type { ValidationResult } from './report.ts';

/** Returns a note for each line that was not checked. */
export function describeUncheckedLines({ files, uncheckedLines = [] }: ValidationResult): string[] {
  // A named file in which nothing could be checked has an error with the same reason.
  const uncheckedFiles = new Set(
    files.filter(({ isUnchecked }) => isUnchecked).map(({ file }) => file),
  );
  return uncheckedLines
    .filter(({ file }) => !uncheckedFiles.has(file))
    .map(({ file, line, reason }) => escapeUnprintable(`${file}:${line}: not checked: ${reason}`));
}

/** Returns the sentences of the summary that say what `validate` did not check. They are not warnings. */
export function describeOmittedChecks({ files, uncheckedLines = [] }: ValidationResult): string[] {
  const countFiles = (check: OmittedCheck) =>
    files.filter(({ omittedChecks }) => omittedChecks?.includes(check)).length;
  const describeUncheckedSubnet = (fileCount: number) =>
    fileCount === files.length
      ? 'No BIG-IP subnet was checked'
      : `No BIG-IP subnet was checked in ${pluralize(fileCount, 'file')}`;

  const sentences: string[] = [];
  const etcdFileCount = countFiles('subnet-not-given');
  if (etcdFileCount > 0) {
    sentences.push(`${describeUncheckedSubnet(etcdFileCount)} (use --bigip-subnet).`);
  }
  const kubernetesFileCount = countFiles('subnet-in-kubernetes');
  if (kubernetesFileCount > 0) {
    sentences.push(
      `${describeUncheckedSubnet(kubernetesFileCount)} (--bigip-subnet applies only to leases in etcd).`,
    );
  }
  const places = new Set(
    uncheckedLines.map(({ file, line }) => escapeUnprintable(`${file}:${line}`)),
  );
  if (places.size > 0) sentences.push(`Not checked: ${truncatedList([...places])}.`);
  return sentences;
}
