import { isEquivalentConfig } from '../../../core/flannel/compare-config.ts';
import type { StoredLease } from '../../../core/flannel/snapshot.ts';
import { filterNodeLeases } from '../../../core/leases/bigip-lease.ts';
import type { Advice } from '../../../core/model/advice.ts';
import type { ObservedBigip, ObservedState, ReadResult } from '../../../core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../core/model/state.ts';
import { assessConfigRisks } from '../../../core/plan/etcd/risks.ts';
import { parseManagementUrl } from '../../../core/site/read-management.ts';
import { type Answers, buildSiteDraft, type InitFacts } from './answers.ts';
import { keepRangeAroundEnclosedSubnets } from './existing/enclosed-subnets.ts';
import { keepReservedTunnelNames } from './existing/existing-tunnels.ts';
import { buildImportNotes } from './existing/import-live.ts';
import type { InitOptions } from './options.ts';
import { describeRangeChanges, describeRangesThatDifferFromEtcd } from './range-changes.ts';
import type { SiteNotes } from './render-site.ts';
import { parseDraftNetworkConfig, type SiteDraft } from './site-draft.ts';
import { listNewSiteWarnings } from './warnings.ts';

/** The result of `init`, before it is written to the site file. */
export interface NewSite {
  readonly draft: SiteDraft;
  readonly notes: SiteNotes;
  /** The Nodes and BIG-IPs that `init` has read, in the form that the planners expect. */
  readonly observed: ObservedState;
  /** flannel's leases. Null if etcd was not read. */
  readonly etcdLeases: readonly StoredLease[] | null;
  /** Warnings about assumptions that `init` made, and about flags that it could not use. */
  readonly warnings: readonly Advice[];
  /** The lines that describe each allocation range that the file creates or changes. */
  readonly rangeChanges: readonly string[];
}

/**
 * Assembles the contents of the new site file, with its comments and warnings, after the last
 * prompt of `init`.
 */
export function buildNewSite(answers: Answers, facts: InitFacts, flags: InitOptions): NewSite {
  const answeredDraft = disableConfigManagementIfUnneeded(buildSiteDraft(answers, facts), facts);
  const withRange = keepRangeAroundEnclosedSubnets(addClusterId(answeredDraft, facts), facts);
  const { draft, warnings: nameWarnings } = keepReservedTunnelNames(
    withRange.draft,
    answers,
    facts,
  );
  const warnings = [
    ...listNewSiteWarnings(draft, answers, facts, flags),
    ...withRange.warnings,
    ...nameWarnings,
  ];
  const notes = buildImportNotes(draft, facts.etcdState);
  const etcdLeases = facts.etcdState?.leases ?? null;
  const observed = buildObservedState(draft, facts);
  const rangeChanges = [
    ...describeRangeChanges(draft, facts),
    ...(flags.fromLive ? describeRangesThatDifferFromEtcd(draft, facts) : []),
  ];
  return { draft, notes, observed, etcdLeases, warnings, rangeChanges };
}

/** Records the ID of the cluster that stores the pod subnets, if `init` has read it. */
function addClusterId(draft: SiteDraft, { cluster, etcdState }: InitFacts): SiteDraft {
  const clusterId = draft.kubernetes ? cluster?.id : etcdState?.snapshot.clusterId;
  return clusterId ? { ...draft, clusterId } : draft;
}

/**
 * Sets `etcd.manageConfig: false` in a new site file whose BIG-IPs all use static routes, because such BIG-IPs need no
 * change to flannel's network config. The key is not set if etcd has no config, or if the user asked to change it.
 */
function disableConfigManagementIfUnneeded(
  draft: SiteDraft,
  { etcdState, existing }: InitFacts,
): SiteDraft {
  const hasOnlyStaticRoutes =
    draft.bigips.length > 0 && draft.bigips.every(({ mode }) => mode === 'static-routes');
  if (existing || draft.kubernetes || !hasOnlyStaticRoutes || etcdState === null) return draft;

  const storedText = etcdState.snapshot.config?.value;
  const config = parseDraftNetworkConfig(draft);
  if (storedText === undefined || config === null) return draft;
  const isUnchanged = isEquivalentConfig(
    { text: storedText, config: etcdState.config },
    { text: JSON.stringify(draft.network), config },
  );
  return isUnchanged ? { ...draft, etcd: { ...draft.etcd, manageConfig: false } } : draft;
}

function buildObservedState(draft: SiteDraft, { cluster, bigipsByUrl }: InitFacts): ObservedState {
  const bigips = new Map<string, ReadResult<ObservedBigip>>();
  for (const { name, management } of draft.bigips) {
    const device = bigipsByUrl.get(parseManagementUrl(management?.url ?? '') ?? '')?.device;
    if (device) bigips.set(name, { state: 'read', at: name, value: { device, unsaved: null } });
  }

  const skipped = { state: 'skipped', why: 'init does not check this target' } as const;
  const { pods, waysOut } = cluster?.observed ?? NO_OPTIONAL_READINGS;
  return {
    etcd: skipped,
    host: skipped,
    bigips,
    nodes: cluster ? { state: 'read', at: 'Kubernetes', value: cluster.nodes } : skipped,
    ...NO_OPTIONAL_READINGS,
    pods,
    waysOut,
  };
}

/** Describes how the entered network config would disrupt running nodes. Returns null if it would not. */
export function describeNetworkChangeRisks(answers: Answers, facts: InitFacts): string | null {
  const { etcdState } = facts;
  const config = parseDraftNetworkConfig(buildSiteDraft(answers, facts));
  if (etcdState === null || config === null) return null;
  return (
    assessConfigRisks(etcdState, config, filterNodeLeases(etcdState.leases, []))
      .map(({ message }) => message)
      .join(' ') || null
  );
}
