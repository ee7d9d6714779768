import { isNodeLease, leasePublicIPs } from '../../core/flannel/lease.ts';
import type { StoredLease } from '../../core/flannel/snapshot.ts';
import { getLeaseProviderName } from '../../core/leases/leases.ts';
import { formatLeaseArgument } from '../../core/leases/rules.ts';
import {
  type Advice,
  advise,
  citeCommand,
  joinAdvice,
  onOwnLine,
} from '../../core/model/advice.ts';
import type { Change } from '../../core/model/change.ts';
import { CliError, EXIT, type ExitCode, usageError } from '../../core/model/errors.ts';
import type { ObservedState } from '../../core/model/state.ts';
import { deletesLeaseOfOtherHost, isRemoval } from '../../core/plan/cut-off/named-deletions.ts';
import { explainUnfinishedDeletions } from '../../core/plan/etcd/unfinished-deletions.ts';
import type { ProviderFilter } from '../../core/plan/options.ts';
import { findUnknownRemovalTargets, planRemoval } from '../../core/plan/remove.ts';
import { discountNodesWithoutReturnPath } from '../../core/plan/tunnel-return-path.ts';
import type { BigIp, Site } from '../../core/site/site.ts';
import { assessCoverage } from '../../engine/coverage.ts';
import { findUnfinishedDeletions } from '../../engine/interrupted-runs.ts';
import type { Job } from '../../engine/job.ts';
import type { JobContext } from '../../engine/job-context.ts';
import { type ProviderAccess, withProviders } from '../../engine/providers.ts';
import { executeJob, type RunOptions } from '../../engine/run.ts';
import { listBackups, resolveBackupFolder } from '../../io/files/backup.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import {
  addressToString,
  containsAddress,
  findByFamily,
  formatSubnet,
  parseAddress,
  sameAddress,
} from '../../util/net/address.ts';
import {
  explainNothingToRemove,
  printEmptyFolderNote,
  suggestDeletingBigipsFromSiteFile,
} from './output/next-step.ts';

interface RemoveRequest {
  /** The BIG-IP names, lease subnets and lease keys that the user asked to remove. */
  readonly targets: readonly string[];
  /** The site's BIG-IPs whose names are among the targets. */
  readonly namedBigips: readonly BigIp[];
  readonly site: Site | null;
  readonly siteFile: string | null;
  readonly only: ProviderFilter;
  readonly force: boolean;
  readonly ignoreNotFound: boolean;
}

/** Removes BIG-IPs and leases, and prints the manual steps that remain. */
export async function removeBigipsAndLeases(
  { targets, namedBigips, site, siteFile, only, force, ignoreNotFound }: RemoveRequest,
  access: ProviderAccess,
  { runtime, options, formatRollback }: JobContext,
): Promise<ExitCode> {
  let isFirstPlan = true;
  const removals: Change[] = [];
  let latestState: ObservedState | null = null;
  let unfinishedDeletions: readonly StoredLease[] = [];
  const job = {
    getDesiredState: () => site,
    siteName: site?.name ?? null,
    summaryVerb: 'Removed',
    commandName: 'remove',
    noChangesMessage: explainNothingToRemove(namedBigips, only, site),
    coverage: assessCoverage(listRemovalProviders(namedBigips, site), access),
    formatRollback,
    isDeletedByName: (change, observed) =>
      isRemoval(change) && !deletesLeaseOfOtherHost(change, namedBigips, observed),
    onChangeWritten: ({ change }) => removals.push(change),
    plan: (observed) => {
      latestState = observed;
      if (only('etcd')) {
        unfinishedDeletions = findUnfinishedDeletions(observed, options.backupDir, runtime);
      }
      if (isFirstPlan) {
        const missing = findUnknownRemovalTargets(targets, observed, site, unfinishedDeletions);
        if (ignoreNotFound) rejectDryRunAsName(missing);
        else rejectMissingTargets(missing, observed, options, runtime);
      }
      // The job plans again after the removal, when the targets are expected to be missing.
      isFirstPlan = false;
      const plan = planRemoval(targets, observed, site, only, force, unfinishedDeletions);
      return discountNodesWithoutReturnPath(plan, site, observed);
    },
    listPlanNotes: () => explainUnfinishedDeletions(unfinishedDeletions),
    async finish() {
      if (!options.dryRun && options.output === 'table') {
        printEmptyFolderNote(removals, latestState, runtime);
        suggestDeletingBigipsFromSiteFile(namedBigips, siteFile, runtime);
      }
      return EXIT.done;
    },
  } as const satisfies Job;

  return withProviders(access, runtime, (providers) => executeJob(job, providers, options));
}

/** Lists the providers that hold objects of the BIG-IPs. Only a BIG-IP in VXLAN mode has a lease. */
function listRemovalProviders(bigips: readonly BigIp[], site: Site | null): string[] {
  const hasLease = bigips.some(({ mode }) => mode === 'vxlan');
  return [...(hasLease ? [getLeaseProviderName(site)] : []), ...bigips.map(({ name }) => name)];
}

/** Explains how to delete the objects of a BIG-IP that is no longer in the site file. */
export function suggestRedeclaringBigip(address = 'https://BIGIP-ADDRESS'): Advice {
  return advise`To remove the BIG-IP's remaining objects, add it back to the site file with ${citeCommand('init', '--bigip', address)}, then run this command again.`;
}

/** Returns the management address in the newest backup of the first BIG-IP in `names` that has a backup, or undefined. */
export function findBigipAddressInBackups(
  names: readonly string[],
  { backupDir }: Pick<RunOptions, 'backupDir'>,
  { env, cwd }: Runtime,
): string | undefined {
  const records = listBackups(resolveBackupFolder(backupDir, env, cwd)).flatMap(({ backup }) =>
    backup?.kind === 'ReplacedObjects' ? [backup] : [],
  );
  return names.flatMap((name) => records.findLast(({ place }) => place === name)?.at ?? []).at(0);
}

function rejectMissingTargets(
  missing: readonly string[],
  { etcd }: ObservedState,
  flags: Pick<RunOptions, 'backupDir'>,
  runtime: Runtime,
): void {
  const [first] = missing;
  // A lease is known to be missing only if etcd was read.
  if (first === undefined || etcd.state !== 'read') return;

  const message = `No lease was found for ${missing.join(', ')}. Nothing was changed.`;
  const { leases } = etcd.value.keys;
  const suggestions = missing.flatMap((target) => {
    const byPublicIP = suggestLeasesWithPublicIP(target, leases);
    return byPublicIP.length > 0 ? byPublicIP : suggestLeasesContainingAddress(target, leases);
  });
  if (suggestions.length > 0) throw new CliError(message, { fix: joinAdvice(suggestions, '\n') });

  const address = findBigipAddressInBackups([first], flags, runtime);
  const isAddressOrKey = first.includes('/') || parseAddress(first) !== null;
  const nodeNote = isAddressOrKey
    ? ''
    : " A node's name selects no lease. If you meant a node, pass the subnet that `list` shows beside its name, with --force and --confirm.";
  throw new CliError(message, {
    // The fix suggests no similar BIG-IP name, because the user might then remove a BIG-IP that is in use.
    fix: address
      ? advise`The site file has no BIG-IP named ${first}. ${suggestRedeclaringBigip(address)}`
      : advise`Run ${citeCommand('list')} to see all leases. To remove a BIG-IP by name, the name must be in the site file.${nodeNote}`,
  });
}

/** Suggests a command for each lease whose public IP is the target. The command for a node's lease omits `--force`, so that `remove` still warns. */
function suggestLeasesWithPublicIP(target: string, leases: readonly StoredLease[]): Advice[] {
  const address = parseAddress(target);
  if (address === null) return [];

  return leases
    .filter((lease) => leasePublicIPs(lease).some((publicIP) => sameAddress(publicIP, address)))
    .map((lease) => {
      const [subnet] = lease.subnets;
      const command = citeCommand(
        'remove',
        subnet ? formatSubnet(subnet) : formatLeaseArgument(lease),
      );
      const noun = isNodeLease(lease) ? "a node's lease" : 'a lease';
      return advise`${target} is the public IP of ${noun}. To remove that lease, run:${onOwnLine(command)}`;
    });
}

/**
 * Names each lease whose subnet contains the target. A node's lease gets no command, because the address of a pod, or a typo, is no
 * reason to disconnect that node.
 */
function suggestLeasesContainingAddress(target: string, leases: readonly StoredLease[]): Advice[] {
  const address = parseAddress(target);
  if (address === null) return [];

  return leases.flatMap((lease) => {
    const subnet = findByFamily(address.family, lease.subnets);
    if (!subnet || !containsAddress(subnet, address.value)) return [];

    const [publicIP] = leasePublicIPs(lease);
    const leaseLabel = publicIP
      ? `the lease with the public IP ${addressToString(publicIP)}`
      : 'a lease';
    const nextStep = isNodeLease(lease)
      ? advise`That lease has a TTL, so it probably belongs to a node. Run ${citeCommand('list')} to see all leases.`
      : advise`If you mean to remove that lease, run:${onOwnLine(citeCommand('remove', formatSubnet(subnet)))}`;
    return advise`${target} is in ${formatSubnet(subnet)}, the subnet of ${leaseLabel}. ${nextStep}`;
  });
}

/** `--ignore-not-found` would skip a mistyped `--dry-run`, after which the other targets would really be removed. */
function rejectDryRunAsName(unmatchedNames: readonly string[]): void {
  const name = unmatchedNames.find((word) => /^dryrun$/i.test(word.replace(/[\p{Dash}\s]/gu, '')));
  if (name === undefined) return;
  const fix = 'For a dry run, type --dry-run with two hyphens, before any separate "--".';
  throw usageError(`The argument "${name}" is not an option. Nothing was changed.`, fix);
}
