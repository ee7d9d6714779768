import path from 'node:path';
import { findLastFlagValue, readUnitInvocation } from '../../../core/flannel/flanneld-start.ts';
import { findServiceUnit } from '../../../io/files/service-units.ts';

/** Returns the absolute path in the `--kubeconfig` flag of the kubelet's systemd unit, or null if it cannot be determined. */
export function findKubeletKubeconfig(unitName: string, folders: readonly string[]): string | null {
  const unit = findServiceUnit(unitName, folders);
  if (unit === null) return null;

  const { words } = readUnitInvocation(unit.text, unit.environmentText);
  const kubeconfig = findLastFlagValue([words], 'kubeconfig');
  const isUnknown = !kubeconfig || kubeconfig.includes('$');
  return isUnknown ? null : path.resolve(unit.workingDirectory, kubeconfig);
}
