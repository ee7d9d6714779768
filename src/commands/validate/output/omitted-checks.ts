import type { OmittedCheck } from '../../../core/validate/omitted-checks.ts';
import { pluralize } from '../../../util/wording.ts';
import type { ValidatedFile } from './report.ts';

/** Returns the sentences of the summary that say what `validate` did not check. They are not warnings. */
export function describeOmittedChecks(files: readonly ValidatedFile[]): string[] {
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
  const templateFileCount = countFiles('template');
  if (templateFileCount > 0) {
    sentences.push(
      `Configs with template placeholders in ${pluralize(templateFileCount, 'file')} were not checked.`,
    );
  }
  return sentences;
}
