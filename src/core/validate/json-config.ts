import { parseJsonText } from '../../util/syntax/json.ts';
import type { NetworkConfig } from '../flannel/network-config.ts';
import type { CheckedDocument } from './document.ts';

/** Returns the config of a file that etcd can hold as it is: one network config in JSON, without errors. Otherwise, returns null. */
export function getValidJsonConfig(text: string, checked: CheckedDocument): NetworkConfig | null {
  const hasErrors = checked.findings.some(({ severity }) => severity === 'error');
  if (hasErrors || checked.kind !== 'network-config' || !parseJsonText(text).ok) return null;
  return checked.etcdNetwork ?? null;
}
