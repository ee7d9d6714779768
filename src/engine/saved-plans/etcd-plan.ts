// Saved plans that change only etcd. Such a plan stores a fingerprint of every key that was read,
// so that it is rejected if etcd has changed since. It can be applied without a site file.

import { createHash } from 'node:crypto';
import {
  configKey,
  describeOriginMismatch,
  type Snapshot,
  type StoredKey,
} from '../../core/flannel/snapshot.ts';
import type { EtcdChange, Plan } from '../../core/model/change.ts';
import { CliError } from '../../core/model/errors.ts';
import { isBlocking, renderFindingFix } from '../../core/model/finding.ts';
import { listRiskMessages, toSavedRisks } from '../../core/model/risk.ts';
import type { Site } from '../../core/site/site.ts';
import type { EtcdPlanDocument } from '../../generated/documents.ts';
import { fingerprintSite } from './dependencies.ts';
import { createValuesChangedError } from './errors.ts';
import { summarizePlan } from './summary.ts';

interface PlanOrigin {
  readonly site: Site;
  /** A human-readable description of the etcd store that was read. */
  readonly store: string;
  readonly snapshot: Snapshot;
  readonly now: Date;
}

/** Converts a plan that changes only etcd to the format of a saved plan file. */
export function buildEtcdPlanDocument(plan: Plan, origin: PlanOrigin): EtcdPlanDocument {
  const { snapshot } = origin;
  // This plan has no BIG-IP changes, so a change keeps its `needs` only if a blocking error on that BIG-IP must hold it back.
  const blockedProviders = new Set(plan.findings.filter(isBlocking).map(({ place }) => place));
  const changes = plan.changes.map(({ needs = [], ...change }) =>
    needs.some((name) => blockedProviders.has(name)) ? { ...change, needs } : change,
  );
  return {
    apiVersion: 'flannel-bigip/v1',
    kind: 'Plan',
    createdAt: origin.now.toISOString(),
    site: origin.site.name,
    siteFingerprint: fingerprintSite(origin.site),
    store: origin.store,
    api: snapshot.api,
    prefix: snapshot.prefix,
    clusterId: snapshot.clusterId,
    revision: snapshot.revision,
    summary: summarizePlan(plan),
    // The cast is necessary because the type generated from the schema is narrower than `Change`.
    changes: changes as EtcdPlanDocument['changes'],
    problems: plan.findings.map(renderFindingFix),
    dangers: listRiskMessages(plan.risks),
    nodeCount: plan.nodeCount,
    read: Object.fromEntries(
      listStoredKeys(snapshot).map((stored) => [stored.key, fingerprintKey(stored)]),
    ),
  };
}

export function listStoredKeys({ config, leases }: Snapshot): StoredKey[] {
  return config === null ? [...leases] : [config, ...leases];
}

/** Hashes an etcd key's value to detect changes. The key's revision is unsuitable, because every lease renewal changes it. */
export function fingerprintKey({ value, expires }: StoredKey): string {
  const digest = createHash('sha256').update(value).digest('hex');
  return `${digest}${expires ? ' expires' : ''}`;
}

/**
 * Returns the changes of a saved plan that are not written yet, so that an interrupted run can
 * resume.
 *
 * @throws CliError (exit 1) if another client has changed a key since the plan was saved
 */
export function planRemainingChanges(
  saved: EtcdPlanDocument,
  snapshot: Snapshot,
): Plan<EtcdChange> {
  requireSameEtcdClusterAndPrefix(saved, snapshot);

  const currentKeys = new Map(listStoredKeys(snapshot).map((stored) => [stored.key, stored]));
  const changes = saved.changes as unknown as readonly EtcdChange[];
  const appliedChanges = new Set(
    changes.filter((change) => isKeyAlreadyWritten(change, currentKeys.get(change.object))),
  );
  const changesByKey = new Map(changes.map((change) => [change.object, change]));

  const allKeys = new Set([...Object.keys(saved.read), ...currentKeys.keys()]);
  const modifiedKeys = [...allKeys].filter((key) => {
    const change = changesByKey.get(key);
    const stored = currentKeys.get(key);
    if (change && appliedChanges.has(change)) return false;
    if (change && (stored?.revision ?? null) !== change.revision) return true;
    return (stored && fingerprintKey(stored)) !== saved.read[key];
  });

  // The plan is stale if the network config has a new revision, unless this plan wrote that revision.
  const networkConfigKey = configKey(saved.prefix);
  const isConfigWritten = changes.some(
    (change) => change.object === networkConfigKey && appliedChanges.has(change),
  );
  const configRevision = currentKeys.get(networkConfigKey)?.revision ?? null;
  const plannedRevision = changes[0]?.configRevision ?? configRevision;
  if (!isConfigWritten && changes.length > 0 && configRevision !== plannedRevision) {
    modifiedKeys.unshift(networkConfigKey);
  }
  if (modifiedKeys.length > 0) throw createValuesChangedError([...new Set(modifiedKeys)]);

  return {
    changes: changes
      .filter((change) => !appliedChanges.has(change))
      .map((change) => ({ ...change, configRevision })),
    findings: saved.problems as unknown as Plan['findings'],
    risks: toSavedRisks(saved.dangers),
    nodeCount: saved.nodeCount,
  };
}

/** Returns the changes that are missing after a saved plan was applied. Unlike before the writes, other leases may have changed. */
export function replanAfterWriting(saved: EtcdPlanDocument, snapshot: Snapshot): Plan<EtcdChange> {
  const changes = saved.changes as unknown as readonly EtcdChange[];
  const ownKeys = new Set([configKey(saved.prefix), ...changes.map(({ object }) => object)]);
  const read = Object.fromEntries(Object.entries(saved.read).filter(([key]) => ownKeys.has(key)));
  const leases = snapshot.leases.filter(({ key }) => ownKeys.has(key));
  return planRemainingChanges({ ...saved, read }, { ...snapshot, leases });
}

/** Returns whether an etcd key already has the result of a change. */
export function isKeyAlreadyWritten(
  { action, value, ttl, revision }: EtcdChange,
  stored: StoredKey | undefined,
): boolean {
  if (value === null) return stored === undefined;
  if (stored === undefined || stored.value !== value || stored.expires !== (ttl !== null)) {
    return false;
  }
  // The action `rewrite` writes the same value again, so only a new etcd revision shows that it is done.
  return action !== 'rewrite' || stored.revision !== revision;
}

function requireSameEtcdClusterAndPrefix(saved: EtcdPlanDocument, snapshot: Snapshot): void {
  const mismatch = describeOriginMismatch(saved, snapshot);
  if (mismatch === null) return;
  throw new CliError(
    `The plan was created for a different flannel network: ${mismatch}. Nothing was changed.`,
    {
      fix: 'Connect to the etcd cluster and prefix for which the plan was created.',
    },
  );
}
