/**
 * Builds the JSON fields of release 0.1 that the current format provides under other names. Both
 * sets of fields are written, so that scripts for 0.1 keep working. Do not add new fields here.
 */

import { BACKEND_DATA, PUBLIC_IP, parseVtepMacAsJson } from '../../../core/flannel/annotations.ts';
import { type FieldChange, maskConfigField } from '../../../core/flannel/compare-config.ts';
import type { BackupFileRef } from '../../../core/model/backup.ts';
import { getObjectName } from '../../../core/model/bigip/full-paths.ts';
import {
  type Change,
  type DeviceChange,
  filterDeviceChanges,
  isDeviceChange,
  type Plan,
} from '../../../core/model/change.ts';
import { formatErrorWithFix } from '../../../core/model/errors.ts';
import type { Finding } from '../../../core/model/finding.ts';
import type { KubeNode } from '../../../core/model/kube-node.ts';
import type {
  ObservedBigip,
  ObservedState,
  ReadResult,
  WriteResult,
} from '../../../core/model/state.ts';
import { diffLeaseFields } from '../../../core/plan/etcd/key-changes.ts';
import type { PinStep } from '../../../core/plan/host/pinned-device.ts';
import { toValidVxlanLease } from '../../../core/plan/nodes/match-nodes.ts';

interface LegacyReportInput {
  readonly outcome: string;
  readonly observed: ObservedState;
  readonly plan: Plan;
  readonly writeResults: ReadonlyMap<Change, WriteResult>;
  readonly backups: readonly BackupFileRef[];
}

type SuccessfulRead<T> = Extract<ReadResult<T>, { state: 'read' }>;
type AttemptedRead<T> = Extract<ReadResult<T>, { state: 'read' | 'failed' }>;

function wasReadAttempted<T>(result: ReadResult<T>): result is AttemptedRead<T> {
  return result.state === 'read' || result.state === 'failed';
}

/** Builds the top-level JSON fields of release 0.1. `nodes` and `bigips` are present only if those providers were read. */
export function buildLegacyReportFields(input: LegacyReportInput) {
  const { etcd, nodes, bigips } = input.observed;
  const bigipReports = [...bigips].flatMap(([name, result]) =>
    wasReadAttempted(result) ? [buildBigipReport(name, result, input)] : [],
  );
  return {
    inSync: input.outcome === 'in-sync',
    store: wasReadAttempted(etcd) ? (etcd.address ?? etcd.at) : null,
    prefix: etcd.state === 'read' ? etcd.value.keys.snapshot.prefix : null,
    backup: findBackupFile('etcd', input),
    // In release 0.1, the commands that only concerned BIG-IPs named this list `units`.
    ...(bigipReports.length === 0 ? {} : { bigips: bigipReports, units: bigipReports }),
    ...(nodes.state === 'read' ? { nodes: buildNodesReport(nodes, input) } : {}),
  };
}

/** Builds the JSON fields that release 0.1 wrote for a change. Secrets are masked. */
export function buildLegacyChangeFields(change: Change, result: WriteResult | undefined) {
  return {
    kind: change.kind,
    key: change.object,
    name: change.about,
    fields: listChangedFields(change, result).map(({ field, before, after }) => ({
      field,
      before: maskConfigField(field, before) ?? null,
      after: maskConfigField(field, after) ?? null,
    })),
  };
}

/** Builds the JSON fields that release 0.1 wrote for a finding about the given object. */
export function buildLegacyFindingFields(object: string | undefined) {
  return { key: object ?? null };
}

/** Lists the fields that a change sets. For the lease of a new tunnel, they come from the written value, because the MAC was unknown when planning. */
function listChangedFields(
  change: Change,
  result: WriteResult | undefined,
): readonly FieldChange[] {
  const { before, fields } = change;
  if (change.kind !== 'lease' || !change.awaits || !result?.after) return fields;
  const expiry = fields.filter(({ field }) => field === 'expires');
  return [...diffLeaseFields(before, result.after), ...expiry];
}

/**
 * Returns the provider's backup file, or null. If objects were only created on a BIG-IP or in
 * Kubernetes, the result is null, because release 0.1 wrote no backup in that case.
 */
function findBackupFile(providerName: string, { backups, plan }: LegacyReportInput): string | null {
  const modifiesExistingObjects = plan.changes.some(
    (change) =>
      change.place === providerName &&
      change.before !== null &&
      !isDeviceChange(change, 'saved-config'),
  );
  const backup = backups.find(({ place }) => place === providerName);
  return backup && (providerName === 'etcd' || modifiesExistingObjects) ? backup.file : null;
}

function buildNodesReport(result: SuccessfulRead<readonly KubeNode[]>, input: LegacyReportInput) {
  const nodeNames = new Set(result.value.map(({ name }) => name));
  const findings = listFindingsOfProvider(input.plan, 'nodes');
  return {
    server: result.address ?? result.at,
    backup: findBackupFile('nodes', input),
    nodes: buildLegacyNodeList(result.value, input),
    problems: findings.map(({ rule, severity, message, fix, object = null }) => {
      const isNode = object !== null && nodeNames.has(object);
      const subject = isNode ? { node: object, key: null } : { node: null, key: object };
      return { rule, severity, message, fix, ...subject };
    }),
  };
}

/** Builds the `nodes` list of the JSON output, with each Node that has a planned change or a matching lease. */
function buildLegacyNodeList(
  nodes: readonly KubeNode[],
  { observed, plan, writeResults }: LegacyReportInput,
) {
  const leases = observed.etcd.state === 'read' ? observed.etcd.value.keys.leases : [];
  const usableLeases = leases.flatMap((lease) => toValidVxlanLease(lease) ?? []);
  const leasesByVtep = new Map(
    usableLeases.map((lease) => [`${lease.publicIP} ${lease.mac}`, lease]),
  );
  const nodeChanges = plan.changes.filter((change) => change.kind === 'node');
  const changesByNode = new Map(nodeChanges.map((change) => [change.object, change]));

  return nodes.flatMap(({ name, annotations }) => {
    const change = changesByNode.get(name);
    const desiredAnnotations = { ...annotations, ...change?.after };
    const desiredMac = parseVtepMacAsJson(desiredAnnotations[BACKEND_DATA] ?? '');
    const lease = leasesByVtep.get(`${desiredAnnotations[PUBLIC_IP]} ${desiredMac}`);
    if (change === undefined && lease === undefined) return [];

    return {
      name,
      publicIP: lease?.publicIP ?? null,
      lease: lease?.name ?? null,
      macNow: parseVtepMacAsJson(annotations[BACKEND_DATA] ?? ''),
      macWanted: lease?.mac ?? null,
      changes: Object.entries(change?.after ?? {}).map(([annotation, after]) => ({
        annotation,
        before: change?.before?.[annotation] ?? null,
        after,
      })),
      status: change === undefined ? 'right' : (writeResults.get(change)?.status ?? 'pending'),
    };
  });
}

function listFindingsOfProvider({ findings }: Plan, providerName: string): readonly Finding[] {
  return findings.filter(({ place }) => place === providerName);
}

function buildBigipReport(
  name: string,
  result: AttemptedRead<ObservedBigip>,
  input: LegacyReportInput,
) {
  const { plan, writeResults } = input;
  const identity = { name, url: result.at };
  if (result.state === 'failed') return { ...identity, error: formatErrorWithFix(result.why) };

  const changes = filterDeviceChanges(plan.changes, name);
  const isDone = (change: Change) => writeResults.get(change)?.status === 'done';
  const firstError = changes
    .map((change) => writeResults.get(change)?.error)
    .find((error) => error !== undefined);
  return {
    ...identity,
    ...(firstError === undefined ? {} : { error: formatErrorWithFix(firstError) }),
    steps: changes
      .filter(({ target }) => target !== 'saved-config')
      .map((change) => deviceChangeToLegacyStep(change, isDone(change))),
    problems: listFindingsOfProvider(plan, name).map(
      ({ rule, severity, message, fix, object }) => ({
        rule,
        severity,
        message,
        effect: null,
        fix: fix ?? null,
        object: object ?? null,
      }),
    ),
    recreate: explainTunnelRecreation(changes),
    unsavedSince: result.value.unsaved?.begun ?? null,
    saved: changes.some((change) => change.target === 'saved-config' && isDone(change)),
    backup: findBackupFile(name, input),
  };
}

function deviceChangeToLegacyStep(
  { action, target, object, fields, before, after }: DeviceChange,
  isDone: boolean,
) {
  return {
    action,
    target,
    path: object,
    name: getObjectName(object),
    fields: fields.map(({ field }) => ({
      field,
      before: before?.[field] ?? null,
      after: after?.[field] ?? null,
    })),
    status: isDone ? 'done' : 'pending',
  };
}

/** Returns the reason why the tunnel is deleted and recreated, or null if it is not. */
function explainTunnelRecreation(changes: readonly DeviceChange[]): string | null {
  const tunnelChanges = changes.filter(({ target }) => target === 'tunnel');
  const before = tunnelChanges.find(({ action }) => action === 'delete')?.before;
  const after = tunnelChanges.find(({ action }) => action === 'create')?.after;
  if (!before || !after) return null;

  const reasons = Object.entries(after)
    .filter(([field, value]) => before[field] !== value)
    .map(([field, value]) => `the tunnel's ${field} is ${before[field]} instead of ${value}`);
  return reasons.join(', ') || "the tunnel's profile differs";
}

/** Builds the JSON fields that `node pin-mac` wrote in release 0.1. */
export function buildLegacyPinFields(
  results: readonly { readonly name: string; readonly step: PinStep }[],
  stateFile: string,
  isDryRun: boolean,
) {
  return {
    dryRun: isDryRun,
    stateFile,
    devices: results.map(({ name, step }) => ({
      name,
      action: step.do,
      ...('device' in step ? step.device : {}),
      ...(step.do === 'create' ? { movedFrom: step.movedFrom } : {}),
      ...(step.do === 'create' && step.replacedMac ? { macBefore: step.replacedMac } : {}),
      ...(step.do === 'set-mac' ? { macBefore: step.from } : {}),
      ...(step.do === 'refuse' ? { reason: step.why, fix: step.fix } : {}),
    })),
  };
}
