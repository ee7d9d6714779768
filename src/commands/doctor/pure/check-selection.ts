/** Implements `doctor --only`. A selector is a provider, the name of a BIG-IP, a check id, or a prefix of check ids such as `linux`. */
import type { ProviderFilter } from '../../../core/plan/options.ts';
import { RESERVED_PROVIDER_NAMES, type Site } from '../../../core/site/site.ts';
import { CHECKS, type Check, type CheckId, CIS_CHECKS, getCheckTraits } from './check.ts';

/** Returns whether `doctor` must read a provider, because `--only` selects the provider or a check that uses it. */
export function isProviderNeededForChecks(
  providerName: string,
  isSelected: ProviderFilter,
): boolean {
  // etcd is always read, because the Nodes, the BIG-IPs and this host are all compared with its leases.
  if (providerName === 'etcd' || isSelected(providerName)) return true;

  const usesProvider = (id: CheckId) => {
    const { provider, needsNodes = false } = getCheckTraits(id);
    if (providerName === 'host') return provider === 'host';
    if (providerName === 'nodes') return provider === 'nodes' || needsNodes;
    return provider === 'bigip' || CIS_CHECKS.includes(id);
  };
  return CHECKS.some(({ id }) => isSelected(id) && usesProvider(id));
}

/** Returns the checks that `--only` selects, and the failed checks that caused any of them to be skipped. */
export function filterSelectedChecks<Text>(
  checks: readonly Check<Text>[],
  isSelected: ProviderFilter,
): Check<Text>[] {
  const isCheckSelected = ({ id, subjects }: Check<Text>) => {
    const { provider } = getCheckTraits(id);
    return isSelected(id) || (provider === 'bigip' ? subjects : [provider]).some(isSelected);
  };

  // The check named in `because` may itself have been skipped because of a third check, so follow the chain to its end.
  const relevantIds = new Set(checks.filter(isCheckSelected).map(({ id }) => id));
  let previousSize = 0;
  while (previousSize !== relevantIds.size) {
    previousSize = relevantIds.size;
    for (const { id, because: cause } of checks) {
      if (cause && relevantIds.has(id)) relevantIds.add(cause);
    }
  }

  return checks.filter(
    (check) => isCheckSelected(check) || (relevantIds.has(check.id) && check.status === 'fail'),
  );
}

/** Lists the values that `doctor --only` accepts in addition to the names of BIG-IPs. */
export const DOCTOR_SELECTORS = [...RESERVED_PROVIDER_NAMES, ...CHECKS.map(({ id }) => id)];

/** Replaces each check id prefix in the value of `--only`, such as `linux`, with the matching check ids. */
export function expandAbbreviatedCheckIds(only: string | undefined, site: Site): string {
  const ids = CHECKS.map(({ id }) => id);
  const selectors = (only ?? 'etcd,nodes,bigip,host').split(',').flatMap((selector) => {
    const matchingIds = ids.filter((id) => id.startsWith(`${selector}-`));
    const isProviderName =
      site.bigips.some(({ name }) => name === selector) ||
      RESERVED_PROVIDER_NAMES.includes(selector);
    return isProviderName || matchingIds.length === 0 ? [selector] : matchingIds;
  });
  return selectors.join(',');
}

/**
 * Returns whether `--only` forces the host checks to run, even if this host does not look like a node. `host`, `packets` and full check ids
 * such as `linux-route` force them. The bare prefix `linux` does not.
 */
export function selectsHostChecks(selectors: readonly string[], { bigips }: Site): boolean {
  const isBigipName = (selector: string) => bigips.some(({ name }) => name === selector);
  return selectors.some((selector) => !isBigipName(selector) && isHostSelector(selector));
}

/** Returns whether `--only` names only checks of this host that can run without a site file. */
export function isSiteFileOptional(only: string | undefined): boolean {
  // The `packets` check needs the site file, which lists the BIG-IP self IPs to ping.
  const needsNoSiteFile = (selector: string) =>
    selector === 'linux' || (isHostSelector(selector) && selector !== 'packets');
  return only?.split(',').every(needsNoSiteFile) ?? false;
}

/** Returns whether `--only` names only etcd and the Nodes, whose checks can take the BIG-IPs from the leases instead of a site file. */
export function selectsOnlyEtcdAndNodes(only: string | undefined): boolean {
  return only?.split(',').every((selector) => selector === 'etcd' || selector === 'nodes') ?? false;
}

export function selectsCisChecks(isSelected: ProviderFilter): boolean {
  return ['nodes', ...CIS_CHECKS].some((selector) => isSelected(selector));
}

/** Returns whether `--only` names only checks of CIS, which can run with nothing but access to the cluster. */
export function selectsOnlyCisChecks(only: string | undefined): boolean {
  return only?.split(',').every((selector) => ['cis', ...CIS_CHECKS].includes(selector)) ?? false;
}

function isHostSelector(selector: string): boolean {
  return ['host', 'packets'].includes(selector) || selector.startsWith('linux-');
}
