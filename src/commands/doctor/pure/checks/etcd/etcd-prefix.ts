/** Reports signs that the site file and flanneld use different etcd prefixes or stores (v2 or v3). */

import {
  configKey,
  type DecodedSnapshot,
  formatEtcdPrefix,
  hasFlannelKeys,
  type Snapshot,
} from '../../../../../core/flannel/snapshot.ts';
import {
  RESTORE_EMPTY_ETCD,
  RESTORE_UNMANAGED_CONFIG,
} from '../../../../../core/leases/etcd/lost-keys.ts';
import type { NestedNetwork } from '../../../../../core/leases/etcd/nested-network.ts';
import {
  type PrefixSearch,
  suggestIntendedPrefix,
  suggestParentPrefix,
} from '../../../../../core/leases/etcd/other-prefixes.ts';
import { type Advice, advise, citeCommand } from '../../../../../core/model/advice.ts';
import type { NetworkConfigLocation } from '../../../../../core/model/state.ts';
import { managesNetworkConfig, vxlanBigips } from '../../../../../core/site/site.ts';
import { escapeUnprintable } from '../../../../../util/printable.ts';
import { formatShellOption, quoteShellWord } from '../../../../../util/shell-quote.ts';
import { truncatedList } from '../../../../../util/wording.ts';
import type { Remediation } from '../../check.ts';
import type { CheckContext } from '../../check-context.ts';
import type { Report } from '../../findings.ts';
import { failureOf, MAY_BREAK_ALL_PATHS } from '../../findings.ts';
import { createNonDisruptiveFix } from '../../fixes/remediation.ts';

export const ETCD_STORE_BY_FLANNEL_VERSION =
  'flannel v0.17 and earlier use etcd v2, and later releases use v3.';

const CHECK_OTHER_PREFIX_SETTINGS = "Also check flanneld's --etcd-prefix, and any site file.";

type StoreAndPrefix = Pick<Snapshot, 'api' | 'prefix'>;

/**
 * Reports that etcd has a flannel network config, but no node leases next to it. flanneld acquires
 * a lease as soon as it finds a config, so no flanneld is using this one.
 */
export function reportNoNodeLeases(
  { snapshot }: DecodedSnapshot,
  configLocations: readonly NetworkConfigLocation[],
  report: Report,
): void {
  if (snapshot.config === null) return;

  const otherConfigs = findOtherNetworkConfigs(snapshot, configLocations);
  report.problem('etcd-leases', {
    supersededBy: [failureOf(['etcd-store', 'etcd-config', 'etcd-leases'])],
    message: otherConfigs
      ? `No node has a lease under this prefix, but etcd has another network config ${otherConfigs.locations}.`
      : 'No node has a lease. Either flanneld is not running, or it does not use this network config.',
    remediation: otherConfigs?.remediation,
    advice: advise`If flanneld is not running yet, start it on the nodes, then run ${citeCommand('apply')} again. Otherwise, compare flanneld's --etcd-endpoints and --etcd-prefix with those that doctor uses. This check read the network config ${describeStoreAndPrefix(snapshot)}. ${ETCD_STORE_BY_FLANNEL_VERSION}`,
    impact: MAY_BREAK_ALL_PATHS,
  });
}

/**
 * Reports that the etcd prefix holds no flannel keys, and names any network config that exists
 * elsewhere in etcd. With a misspelled prefix, `apply` would otherwise create a second network.
 *
 * @param etcdDescription describes the etcd cluster, including its endpoint URLs
 * @param hasBothStores true if etcd serves both v2 and v3, so that `apply` needs `--etcd-api`
 */
export function reportEmptyPrefix(
  { snapshot }: DecodedSnapshot,
  etcdDescription: string,
  hasBothStores: boolean,
  configLocations: readonly NetworkConfigLocation[],
  { site, report }: Pick<CheckContext, 'site' | 'report'>,
): void {
  const { api, prefix } = snapshot;
  const canCreateConfig = managesNetworkConfig(site);
  const citeApply = (targetApi = api) =>
    citeCommand('apply', ...(hasBothStores ? ['--etcd-api', targetApi] : []));

  const misplaced = configLocations.find(({ key }) => isMisplacedConfigKey(key, prefix));
  if (misplaced) {
    const { commands, interrupts } = suggestDeletingKeyAtPrefix(misplaced, prefix, etcdDescription);
    const fixWithApply = {
      remediation: { commands: [...commands, citeApply(misplaced.api)], interrupts },
      advice: `Check the network section of the site file first. \`apply\` writes that config, and ignores the value of ${escapeUnprintable(misplaced.key)}.`,
    };
    const manualFix = {
      advice:
        'Move the config to the key that flanneld reads. `apply` does not write the config, because etcd.manageConfig is false.',
    };
    report.problem('etcd-config', {
      message: `The network config is stored in the etcd key ${misplaced.key}, but flanneld reads ${configKey(prefix)}.`,
      ...(canCreateConfig ? fixWithApply : manualFix),
      impact: MAY_BREAK_ALL_PATHS,
    });
  } else {
    const otherConfigs = findOtherNetworkConfigs(snapshot, configLocations);
    const message = `etcd has no flannel keys under ${formatEtcdPrefix(prefix)}`;
    const creationAdvice = canCreateConfig
      ? advise` To create a new flannel network, run ${citeApply()}.`
      : '';
    const mayHaveLostKeys = otherConfigs === null && (api === 'v2' || hasBothStores);
    const restoreAdvice = mayHaveLostKeys ? advise` ${adviseOnLostKeys(canCreateConfig)}` : '';
    report.problem('etcd-config', {
      message: otherConfigs
        ? `${message}, but it has a network config ${otherConfigs.locations}.`
        : `${message}.`,
      remediation: otherConfigs?.remediation,
      advice:
        adviseOnPrefixEnding(snapshot) ??
        advise`Check --prefix, etcd.prefix and the etcd endpoints against flanneld's settings.${creationAdvice}${hasBothStores ? ` ${ETCD_STORE_BY_FLANNEL_VERSION}` : ''}${restoreAdvice}`,
      impact: MAY_BREAK_ALL_PATHS,
    });
  }

  const dependentIds = ['etcd-range', 'etcd-leases', 'etcd-bigip-lease'] as const;
  report.skip(dependentIds, { message: 'No leases found', causedBy: [failureOf(['etcd-config'])] });
}

function adviseOnLostKeys(canCreateConfig: boolean): Advice {
  return canCreateConfig ? RESTORE_EMPTY_ETCD : RESTORE_UNMANAGED_CONFIG;
}

/** Returns null unless the prefix has no keys, and ends in `/config` or `/subnets`. */
function adviseOnPrefixEnding(snapshot: Snapshot): string | null {
  const advice = hasFlannelKeys(snapshot) ? null : suggestParentPrefix(snapshot.prefix, []);
  return advice && `${advice}\n${CHECK_OTHER_PREFIX_SETTINGS}`;
}

/** Returns null unless the selected prefix is unused, and the user may have meant another one. */
export function adviseOnUnusedPrefix(search: PrefixSearch): string | null {
  const advice = suggestIntendedPrefix(search);
  return advice && `${advice}\n${CHECK_OTHER_PREFIX_SETTINGS}`;
}

export function reportNestedNetwork(network: NestedNetwork, { site, report }: CheckContext): void {
  const { message, fix: advice } = network;
  report.problem('etcd-config', { message, advice, impact: MAY_BREAK_ALL_PATHS });

  const skip = { message: 'Requires the network config', causedBy: [failureOf(['etcd-config'])] };
  // With a cause, the skip would fail a run that selects only the range.
  report.skip('etcd-range', skip.message);
  report.skip('etcd-leases', skip);
  if (vxlanBigips(site).length > 0) report.skip('etcd-bigip-lease', skip);
}

/**
 * Returns whether a network config is stored at or under the prefix, in a key that no flanneld can read. A key named `config` may belong
 * to a running network, for which the prefix is wrong.
 */
function isMisplacedConfigKey(key: string, prefix: string): boolean {
  return (key === prefix || key.startsWith(`${prefix}/`)) && !key.endsWith('/config');
}

/**
 * Builds an etcdctl command for a network config that was mistakenly written to the prefix itself.
 * That key must be deleted, because etcd v2 needs the prefix to be a directory.
 */
function suggestDeletingKeyAtPrefix(
  { api, key }: NetworkConfigLocation,
  prefix: string,
  etcdDescription: string,
): Remediation {
  if (api !== 'v2' || key !== prefix) return createNonDisruptiveFix();

  // Without --endpoints, etcdctl connects to localhost.
  const urls = etcdDescription.match(/https?:\/\/[^\s,]+/g) ?? [];
  const endpointsOption = urls.length > 0 ? `--endpoints ${quoteShellWord(urls.join(','))} ` : '';
  return {
    commands: [`ETCDCTL_API=2 etcdctl ${endpointsOption}rm ${quoteShellWord(key)}`],
    interrupts: `etcdctl deletes ${key} without a backup.`,
  };
}

/** Finds network configs under another prefix or in the other store, and suggests a `doctor` command for the first of them. */
function findOtherNetworkConfigs(
  { api, prefix }: StoreAndPrefix,
  configLocations: readonly NetworkConfigLocation[],
): { readonly locations: string; readonly remediation: Remediation } | null {
  const otherLocations = configLocations
    .filter(({ key }) => key.endsWith('/config'))
    .map(
      (config): StoreAndPrefix => ({
        api: config.api,
        prefix: config.key.replace(/\/config$/, ''),
      }),
    )
    .filter((location) => location.api !== api || location.prefix !== prefix);
  const [suggested] = otherLocations;
  if (suggested === undefined) return null;

  const args = [
    ...(suggested.api === api ? [] : ['--etcd-api', suggested.api]),
    ...(suggested.prefix === prefix ? [] : [formatShellOption('prefix', suggested.prefix)]),
  ];
  return {
    locations: truncatedList(otherLocations.map(describeStoreAndPrefix)),
    remediation: createNonDisruptiveFix(citeCommand('doctor', ...args)),
  };
}

function describeStoreAndPrefix({ api, prefix }: StoreAndPrefix): string {
  return `in the ${api} store under ${prefix}`;
}
