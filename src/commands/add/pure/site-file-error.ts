// `add` does not run beside a site file, because the next `apply` would undo the new range, and report the lease as undeclared.
// The error says how to get the same result by editing that file.

import { type Advice, advise, citeCommand, joinAdvice } from '../../../core/model/advice.ts';
import { stripMask } from '../../../core/model/bigip/addresses.ts';
import { type CliError, usageError } from '../../../core/model/errors.ts';
import { type BigIp, listBigipPublicIPs } from '../../../core/site/site.ts';
import { formatListItemLines, suggestSiteEdit } from '../../../core/site/snippets.ts';
import { addressToString, formatSubnet } from '../../../util/net/address.ts';
import { parseMac } from '../../../util/net/mac.ts';
import type { PartialAddRequest } from './request.ts';

/** The keys of a BIG-IP's entry that `add` has flags for. No two entries may share a value. */
const ENTRY_KEYS = ['name', 'subnet', 'publicIP', 'vtepMAC', 'selfIP'] as const;

type EntryValues = { readonly [Key in (typeof ENTRY_KEYS)[number]]?: string | undefined };

const CHECK_RANGE_AND_APPLY = advise`Then run ${citeCommand('doctor', '--only', 'etcd')}, which names an allocation range that keeps the nodes' subnets, and ${citeCommand('apply')}.`;

export function createSiteFileError(
  siteFile: string,
  bigips: readonly BigIp[],
  { name, subnet, publicIP, vtepMAC, selfIP }: PartialAddRequest,
): CliError {
  const requested = {
    name,
    subnet,
    publicIP,
    vtepMAC: vtepMAC && (parseMac(vtepMAC) ?? vtepMAC),
    selfIP: selfIP && stripMask(selfIP),
  };
  return usageError(
    `This folder has the site file ${siteFile}, so its next apply would undo what add writes.`,
    joinAdvice(suggestEdit(bigips, requested), '\n'),
  );
}

function suggestEdit(bigips: readonly BigIp[], requested: EntryValues): Advice[] {
  const matches = bigips.filter((bigip) => listSharedKeys(bigip, requested).length > 0);
  const [match] = matches;
  if (match === undefined) return suggestNewEntry(requested);
  if (matches.length === 1) return suggestEntryChange(match, requested);

  return [
    ...matches.map((bigip) => describeMatch(bigip, requested)),
    advise`Two BIG-IPs cannot share a value. Check the values, edit the right entry, and run ${citeCommand('apply')}.`,
  ];
}

function suggestNewEntry(requested: EntryValues): Advice[] {
  const {
    name = 'NAME',
    subnet = 'SUBNET',
    publicIP = 'PUBLIC-IP',
    vtepMAC = 'MAC',
    selfIP,
  } = requested;
  const entry = { name, subnet, publicIP, vtepMAC, ...(selfIP && { selfIP }) };
  return [
    advise`Run ${citeCommand('init')} to add the BIG-IP to that file, or add this entry under bigips:`,
    ...formatListItemLines(entry).map((line) => `  ${line}`),
    CHECK_RANGE_AND_APPLY,
  ];
}

function suggestEntryChange(bigip: BigIp, requested: EntryValues): Advice[] {
  const match = describeMatch(bigip, requested);
  if (bigip.mode !== 'vxlan')
    return [
      advise`${match} It uses static routes, which need no lease. Run ${citeCommand('apply')}.`,
    ];

  const declared = getEntryValues(bigip);
  const isMacReadFromDevice = declared.vtepMAC === undefined;
  const changedKeys = ENTRY_KEYS.filter((key) => key !== 'name')
    .filter((key) => key !== 'vtepMAC' || !isMacReadFromDevice)
    .filter((key) => requested[key] !== undefined && requested[key] !== declared[key]);
  if (changedKeys.length === 0) {
    const macNote = isMacReadFromDevice ? ' It reads the MAC from the BIG-IP.' : '';
    return [advise`${match} The entry needs no change. Run ${citeCommand('apply')}.${macNote}`];
  }

  const isSubnetChanged = changedKeys.includes('subnet');
  const values = {
    // The old self IP lies outside the new subnet.
    ...(isSubnetChanged && declared.selfIP && { selfIP: 'SELF-IP' }),
    ...Object.fromEntries(changedKeys.map((key) => [key, requested[key]])),
  };
  return [
    match,
    suggestSiteEdit(values, bigip.entry.name),
    isSubnetChanged ? CHECK_RANGE_AND_APPLY : advise`Then run ${citeCommand('apply')}.`,
    ...(changedKeys.includes('publicIP')
      ? [
          advise`If this is another BIG-IP, leave that entry as it is, and run ${citeCommand('init')} instead.`,
        ]
      : []),
  ];
}

function describeMatch(bigip: BigIp, requested: EntryValues): string {
  const sharedKeys = listSharedKeys(bigip, requested).join(', ');
  return `The entry ${bigip.entry.name} already has this ${sharedKeys}.`;
}

function listSharedKeys(bigip: BigIp, requested: EntryValues): string[] {
  const declared = getEntryValues(bigip);
  return ENTRY_KEYS.filter(
    (key) => declared[key] !== undefined && declared[key] === requested[key],
  );
}

function getEntryValues(bigip: BigIp): EntryValues {
  const { name } = bigip.entry;
  const [publicIP] = listBigipPublicIPs(bigip).map(addressToString);
  if (bigip.mode !== 'vxlan') return { name, publicIP };

  const { subnet, vtepMAC, selfIP } = bigip.ipv4;
  return {
    name,
    publicIP,
    subnet: formatSubnet(subnet),
    vtepMAC: vtepMAC ?? undefined,
    selfIP: selfIP ? addressToString(selfIP) : undefined,
  };
}
