import {
  clearHostBits,
  formatAddress,
  formatSubnet,
  hasHostBits,
  parseSubnet,
} from '../../../util/net/address.ts';
import { formatPointerSegment } from '../../../util/syntax/ast.ts';
import { pluralize } from '../../../util/wording.ts';
import type { DecodedConfig } from '../../flannel/config-fields.ts';
import {
  type AllocationRange,
  countAllocatableSubnets,
  getRangeBoundKeys,
  type NetworkConfig,
} from '../../flannel/network-config.ts';
import { type FileFinding, fileError, fileWarning } from '../../model/finding.ts';

/** The smallest allocation range that causes no warning. With fewer subnets, a cluster can neither grow nor replace a node. */
const MIN_RECOMMENDED_SUBNETS = 4n;

/**
 * Reports two mistakes in a cluster CIDR: host bits, which flannel silently clears, and an IPv4
 * CIDR in `IPv6Network`.
 */
export function checkClusterCidrs(decoded: DecodedConfig, configPath: string): FileFinding[] {
  return (['Network', 'IPv6Network'] as const).flatMap((field): FileFinding[] => {
    const entry = decoded[field].at(-1)?.entry;
    if (entry?.value.kind !== 'string') return [];
    const network = parseSubnet(String(entry.value.value));
    if (network === null) return [];

    const path = `${configPath}${formatPointerSegment(entry.key)}`;
    if (field === 'IPv6Network' && network.family === 4) {
      const message = `${entry.key} ${formatSubnet(network)} is an IPv4 CIDR. flannel would misread it as an IPv6 network.`;
      return [fileError('host-bits', path, message, 'Use an IPv6 CIDR.')];
    }
    if (!hasHostBits(network)) return [];

    const effectiveNetwork = formatSubnet(clearHostBits(network));
    const message = `${entry.key} ${formatSubnet(network)} has host bits set. flannel uses ${effectiveNetwork} instead.`;
    const finding = fileError('host-bits', path, message, `Change it to ${effectiveNetwork}.`);
    return [{ ...finding, correction: { value: effectiveNetwork } }];
  });
}

export function checkAnyFamilyEnabled(
  { ipv4, ipv6 }: NetworkConfig,
  configPath: string,
): FileFinding[] {
  if (ipv4 !== null || ipv6 !== null) return [];
  const message =
    'EnableIPv4 and EnableIPv6 are both false, so flannel has no subnets to allocate.';
  // This behavior applies to flannel v0.20 and v0.28.
  return [fileError('range-empty', configPath, message)];
}

/** Checks that an allocation range, after applying flannel's defaults, contains enough subnets. */
export function checkAllocationRange(
  range: AllocationRange,
  decoded: DecodedConfig,
  configPath: string,
): FileFinding[] {
  const [minField, maxField] = getRangeBoundKeys(range.family);
  const declaredBound = (decoded[maxField].at(-1) ?? decoded[minField].at(-1))?.entry;
  const path = `${configPath}${declaredBound ? formatPointerSegment(declaredBound.key) : ''}`;
  const min = `${minField} ${formatAddress(range.family, range.subnetMin)}`;
  const max = `${maxField} ${formatAddress(range.family, range.subnetMax)}`;

  if (range.subnetMin > range.subnetMax) {
    const defaultNote = decoded[minField].length === 0 ? ' (the default)' : '';
    const message = `${min}${defaultNote} is greater than ${max}, so flannel has no subnets to allocate.`;
    // No flannel version can allocate a subnet from a reversed range.
    return [fileError('range-reversed', path, message)];
  }

  const capacity = countAllocatableSubnets(range);
  if (capacity >= MIN_RECOMMENDED_SUBNETS) return [];
  const message = `The allocation range from ${min} to ${max} contains only ${pluralize(Number(capacity), 'subnet')}.`;
  const fix = 'Widen the range, so that you can add and replace nodes.';
  return [fileWarning('range-small', path, message, fix)];
}
