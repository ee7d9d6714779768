// Without REST access, the user runs `tmsh list` on the BIG-IP, and passes in the output. This file builds that command.
// Without `-q`, tmsh asks before it lists more than 100 objects, even in a pipe.

import { formatShellOption, quoteShellWord } from '../../../util/shell-quote.ts';
import { type Advice, advise, asCommandLine, citeCommand, joinAdvice } from '../../model/advice.ts';
import { resolveDeviceNames } from '../../site/route-domain.ts';
import { type BigIp, hasPodRoutes, type Site } from '../../site/site.ts';

/** Cites for each BIG-IP, on a new indented line, the command that pipes its configuration into `diff --tmsh`. */
export function citePipedTmshDiffs(bigips: readonly BigIp[], site: Site): Advice {
  return joinAdvice(bigips.map((bigip) => advise`\n  ${citePipedTmshDiff(bigip, site)}`));
}

export function citePipedTmshDiff(bigip: BigIp, site: Site): Advice {
  const listCommand = buildTmshListCommand(bigip, site);
  const quotedCommand = listCommand.includes('"')
    ? quoteShellWord(listCommand)
    : `"${listCommand}"`;
  const selection = site.bigips.length > 1 ? [formatShellOption('only', bigip.name)] : [];
  const diff = asCommandLine(citeCommand('diff', '--tmsh', ...selection));
  return advise`ssh root@BIGIP-ADDRESS ${quotedCommand} | ${diff}`;
}

/**
 * Builds the shell command that lists all objects that flannel-bigip manages on this BIG-IP.
 *
 * @param hasListedPeer true if earlier output showed an HA peer. The command then lists that peer again.
 */
export function buildTmshListCommand(bigip: BigIp, site: Site, hasListedPeer = false): string {
  const hasRoutes = hasPodRoutes(bigip);
  const { partition, routeDomain } = resolveDeviceNames(bigip);
  const tunnelKinds = [
    'net tunnels vxlan',
    'net tunnels tunnel',
    'net self',
    ...(routeDomain === 0 ? [] : ['net route-domain']),
  ];
  const kinds = [
    ...(bigip.mode === 'vxlan' ? tunnelKinds : []),
    ...(bigip.mode === 'vxlan' && hasRoutes ? ['net fdb tunnel', 'net arp'] : []),
    ...(hasRoutes ? ['net route'] : []),
    ...(hasListedPeer ? ['cm device', 'cm device-group'] : []),
  ];

  // A plain `tmsh list` shows only /Common. That is not enough for another partition, or for the routes of an HA pair,
  // which are in a separate folder.
  const isInCommon = partition === 'Common';
  const isPair = hasListedPeer || site.bigips.length > 1;
  const isSingleFolder = isInCommon && !(hasRoutes && isPair);
  return isSingleFolder
    ? kinds.map(buildListCommandForCommonPartition).join('; ')
    : buildRecursiveListCommand(kinds, !isInCommon);
}

export function buildListCommandForCommonPartition(kind: string): string {
  return `tmsh -q list ${kind}`;
}

/**
 * Builds the tmsh command that lists these kinds of object in all folders.
 *
 * @param includePartitions also list the partitions, to learn their default route domains
 */
export function buildRecursiveListCommand(
  kinds: readonly string[],
  includePartitions = false,
): string {
  const commands = kinds.map((kind) => `list ${kind} recursive`);
  if (includePartitions) commands.push('list auth partition');
  return `tmsh -q -c "cd /; ${commands.join('; ')}"`;
}
