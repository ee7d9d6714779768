// Renders the verdict on an allocation range as the finding `range-includes-bigip` about a file. Validation sees no leases, so the
// range that it suggests can exclude a running node, as its advice says. A command that has read the leases replaces that advice.

import { formatAddress, formatSubnet, type Subnet } from '../../util/net/address.ts';
import type { ConfigField } from '../flannel/config-fields.ts';
import { type AllocationRange, getRangeBoundKeys } from '../flannel/network-config.ts';
import { type Advice, type AdvisedCommand, advise, citeCommand } from '../model/advice.ts';
import { type FileFinding, fileError } from '../model/finding.ts';
import { assessAllocationRange, type RangeConflict } from './verdict.ts';

/** The JSON pointers of flannel's network config and of its fields, at which findings are reported. */
export interface ConfigLocation {
  /** The JSON pointer of the config: `/network` in a site file, and empty for a standalone config. */
  readonly base: string;
  /** Returns the JSON pointer of a field, or null if the config does not set that field. */
  findFieldPath(field: ConfigField): string | null;
}

export const MOVE_SUBNET_ADVICE =
  'give the BIG-IP a subnet above or below the subnets of all nodes';

export const MOVE_SUBNET_IMPACT = 'Moving a BIG-IP that is in use interrupts its traffic.';

/** Warns of a range that was chosen without the leases, and names a command that reads them. */
export function warnOfUncheckedRange(rangeCheck: AdvisedCommand): Advice {
  const remedy =
    rangeCheck.name === 'validate'
      ? recommendLiveValidation(rangeCheck)
      : advise`In a running cluster, check it first with ${rangeCheck}.`;
  return advise`This range may exclude existing nodes, and cut off their pods. ${remedy}`;
}

function recommendLiveValidation(command: AdvisedCommand): Advice {
  return advise`In a running cluster, ${command} looks for a range that includes every node.`;
}

/** Reports each BIG-IP subnet that flannel could allocate to a node, and suggests an allocation range that avoids them. */
export function checkRangeExcludesBigips(
  reservations: readonly { readonly name: string; readonly subnet: Subnet }[],
  range: AllocationRange,
  location: ConfigLocation,
): FileFinding[] {
  const reservedSubnets = reservations.map(({ subnet }) => subnet);
  const verdict = assessAllocationRange(range, reservedSubnets, null);
  if (verdict.kind === 'excluded') return [];

  const [minField, maxField] = getRangeBoundKeys(range.family);
  const path =
    location.findFieldPath(maxField) ?? location.findFieldPath(minField) ?? location.base;
  const format = (address: bigint) => formatAddress(range.family, address);
  const suggestion = suggestRangeFix(verdict);
  const suggestUncheckedRange = (narrowedRange: AllocationRange, subnet: Subnet) => {
    const isSiteFile = location.base !== '';
    if (isSiteFile) return advise`${suggestion.fix} ${warnOfUncheckedRange(citeCommand('doctor'))}`;
    const live = citeCommand('validate', '--live', `--bigip-subnet ${formatSubnet(subnet)}`);
    return advise`${recommendLiveValidation(live)} In a new cluster, set ${formatRangeEdit(narrowedRange).settings}.`;
  };
  const findings = reservations
    .filter(({ subnet }) => verdict.includedSubnets.includes(subnet))
    .map(({ name, subnet }) => {
      // All flannel versions can allocate any subnet in the range that has no lease.
      const message = `flannel could allocate ${formatSubnet(subnet)} to a node, but that subnet is reserved for ${name}. The allocation range is ${minField} ${format(range.subnetMin)} to ${maxField} ${format(range.subnetMax)}.`;
      const fix =
        verdict.kind === 'can-narrow'
          ? suggestUncheckedRange(verdict.narrowedRange, subnet)
          : suggestion.fix;
      return { ...fileError('range-includes-bigip', path, message), ...suggestion, fix };
    });
  if (verdict.kind !== 'no-room') return findings;

  const message =
    "The BIG-IPs' subnets cover flannel's whole allocation range, so no subnet is left for nodes.";
  return [...findings, fileError('range-empty', path, message)];
}

/** Returns the edit that sets a range, and its text, as in "SubnetMin: 10.244.1.0 and SubnetMax: 10.244.99.0". */
export function formatRangeEdit({ family, subnetMin, subnetMax }: AllocationRange) {
  const [minField, maxField] = getRangeBoundKeys(family);
  const min = formatAddress(family, subnetMin);
  const max = formatAddress(family, subnetMax);
  const correction = { fields: { [minField]: min, [maxField]: max } };
  return { settings: `${minField}: ${min} and ${maxField}: ${max}`, correction };
}

/** Returns the fix for a range that includes a BIG-IP's subnet. If a narrower range exists, it also returns that as an edit. */
export function suggestRangeFix(
  verdict: RangeConflict,
): { fix: string } & Pick<FileFinding, 'correction'> {
  switch (verdict.kind) {
    case 'can-narrow': {
      const { settings, correction } = formatRangeEdit(verdict.narrowedRange);
      return { fix: `Set ${settings}.`, correction };
    }
    case 'between-nodes':
      return {
        fix: `${describeEnclosedSubnets(verdict.includedSubnets)} Instead, ${MOVE_SUBNET_ADVICE}. ${MOVE_SUBNET_IMPACT}`,
      };
    case 'held-by-node':
      return {
        fix: `A node already holds a BIG-IP's subnet. To leave that node's pods running, ${MOVE_SUBNET_ADVICE}. ${MOVE_SUBNET_IMPACT}`,
      };
    case 'no-room':
      return {
        fix: 'Choose other subnets for the BIG-IPs. The current ones leave no room for node subnets.',
      };
  }
}

export function describeEnclosedSubnets(subnets: readonly Subnet[]): string {
  const subnetList = subnets.map(formatSubnet).join(' and ');
  return `A range without ${subnetList} would take subnets from running nodes.`;
}
