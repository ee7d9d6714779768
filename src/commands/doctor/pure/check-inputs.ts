// The inputs that the steps in `check-table.ts` can need. Each is either a value, or the reason why the checks cannot run.

import { isCisAbsent } from '../../../core/cis/known-deployments.ts';
import { describeBackend } from '../../../core/flannel/default-backend.ts';
import type { Lease } from '../../../core/flannel/lease.ts';
import { isVxlan } from '../../../core/flannel/network-config.ts';
import { findNestedNetwork } from '../../../core/leases/etcd/nested-network.ts';
import type { CisDeployment } from '../../../core/model/cis.ts';
import type { CliError } from '../../../core/model/errors.ts';
import { explainFailedReading } from '../../../core/model/reading.ts';
import type { ObservedBigip, ReadResult } from '../../../core/model/state.ts';
import type { HostNode } from '../../../core/plan/host/host-node.ts';
import { vxlanBigips } from '../../../core/site/site.ts';
import type { CheckId } from './check.ts';
import type { CheckContext } from './check-context.ts';
import type { Input, MissingInput } from './check-steps.ts';
import { adviseOnUnusedPrefix } from './checks/etcd/etcd-prefix.ts';
import { isOutsideCluster, reportNotANode } from './checks/host/host.ts';
import type { DiagnosisBasis } from './diagnosis-basis.ts';
import {
  BREAKS_CHECKS,
  describeUnknownLeases,
  failureOf,
  MAY_BREAK_ALL_PATHS,
  type Report,
} from './findings.ts';

const AVAILABLE: Input<null> = { value: null };

/** Makes steps end without a result, because the user did not ask for them or another result says enough. */
const OMITTED: MissingInput = {};

type SuccessfulRead<Value> = Extract<ReadResult<Value>, { state: 'read' }>;

export type CheckInputs = ReturnType<typeof collectCheckInputs>;

export function collectCheckInputs(basis: DiagnosisBasis) {
  const { observed, leases, comparison, localNode } = basis;
  return {
    /** The plan for the site. Only a diagnosis of a whole site has one, and the others omit the steps that need it. */
    comparison: requireValue(comparison, OMITTED),
    etcd: requireRead('etcd-reachable', observed.etcd),
    etcdInUse: requireEtcdInUse(basis),
    networkConfig: requireNetworkConfig(basis),
    nodes: requireRead('nodes-reachable', observed.nodes, basis.accessErrors?.get('nodes')),
    leases: requireLeases(leases),
    host: requireHost(basis),
    localNode: requireValue(localNode, { skip: describeUnknownLeases() }),
    vxlanBackend: requireVxlanBackend(basis),
    hostInCluster: requireHostInCluster(basis),
    pingSource: requirePingSource(basis),
    cisDeployments: requireCisDeployments(basis),
    cisInUse: requireCisInUse(basis),
    cisResources: requireValue(basis.cisResources ?? null, {
      skip: { message: 'The resources that CIS publishes were not read' },
    }),
    pods: requirePods(basis),
  };
}

function requireValue<Value>(value: Value | null, missing: MissingInput): Input<Value> {
  return value === null ? missing : { value };
}

function markNotApplicable(message: string): MissingInput {
  return { skip: { message }, isNotApplicable: true };
}

/**
 * Requires that a system was read: etcd, Kubernetes, a BIG-IP or this host.
 *
 * @param id the check that reports the failed or skipped read
 * @param accessError makes a skipped read fail the check
 */
function requireRead<Value>(
  id: CheckId,
  result: ReadResult<Value>,
  accessError?: CliError,
  ...subjects: readonly string[]
): Input<SuccessfulRead<Value>> {
  if (result.state === 'read') return { value: result };

  const prefix = subjects.map((subject) => `${subject}: `).join('');
  const error = result.state === 'failed' ? result.why : accessError;
  if (error !== undefined) {
    const { message, fix: advice } = error;
    const problem = {
      message: `${prefix}${message}`,
      subjects,
      advice,
      impact: BREAKS_CHECKS,
      isAccessMissing: accessError && (true as const),
    };
    return {
      explanation: { id, report: (report) => report.problem(id, problem) },
      skip: { message: `${prefix}Not checked`, subjects, causedBy: [failureOf([id])] },
    };
  }

  const skip = { message: `${prefix}${result.why}`, subjects };
  return { explanation: { id, report: (report) => report.skip(id, skip) }, skip };
}

export function requireBigip(
  name: string,
  { observed, accessErrors }: Pick<CheckContext, 'observed' | 'accessErrors'>,
): Input<SuccessfulRead<ObservedBigip>> {
  const result = observed.bigips.get(name) ?? { state: 'skipped', why: 'Not read' };
  return requireRead('bigip-reachable', result, accessErrors?.get(name), name);
}

export function requireLeases(
  leases: readonly Lease[] | null,
  ...subjects: readonly string[]
): Input<readonly Lease[]> {
  return requireValue(leases, { skip: describeUnknownLeases(...subjects) });
}

function requireVxlanBackend({ site }: DiagnosisBasis) {
  const { config } = site.network;
  if (isVxlan(config)) return AVAILABLE;
  return markNotApplicable(
    config.usesDefaultBackend
      ? `The network config does not state vxlan. Its backend is ${describeBackend(config)}`
      : 'The flannel backend is not vxlan',
  );
}

/** The site file may expect flannel's leases in etcd, although the Nodes show that flannel stores them in Kubernetes. */
function requireEtcdInUse({ comparison, observed: { etcd } }: DiagnosisBasis): Input<null> {
  const finding = comparison?.etcdUnusedError;
  if (!finding) return AVAILABLE;

  const readError = etcd.state === 'failed' ? ` ${etcd.why.message}` : '';
  const details = { message: `${finding.message}${readError}`, impact: MAY_BREAK_ALL_PATHS };
  return {
    explanation: {
      id: 'etcd-leases',
      report: (report) => report.planFinding('etcd-leases', finding, details),
    },
    skip: { message: 'flannel does not use etcd', causedBy: [failureOf(['etcd-leases'])] },
  };
}

/** Without a site file, the host is compared with the network config in etcd. */
function requireNetworkConfig({ observed: { etcd } }: DiagnosisBasis): Input<null> {
  if (etcd.state !== 'read') return OMITTED;
  if (etcd.value.keys.config !== null) return AVAILABLE;

  const report = (target: Report) =>
    target.problem('etcd-config', {
      message: `There is no valid flannel network config in ${etcd.at}.`,
      advice:
        findNestedNetwork(etcd.value.keys)?.fix ??
        adviseOnUnusedPrefix(etcd.value) ??
        'Select the keys that flanneld uses with --endpoints, --prefix and --etcd-api.',
      impact: BREAKS_CHECKS,
    });
  return {
    explanation: { id: 'etcd-config', report },
    skip: { message: 'Requires the network config', causedBy: [failureOf(['etcd-config'])] },
  };
}

/** Without a tunnel, a BIG-IP needs nothing from a node's VXLAN device, so the host checks are optional. */
function requireHost({ site, observed: { host } }: DiagnosisBasis): Input<unknown> {
  if (host.state === 'skipped' && host.hasFailed) {
    const report = (target: Report) => target.warn('linux-node', { message: host.why });
    return { explanation: { id: 'linux-node', report }, skip: { message: 'Not checked' } };
  }

  const isOptional = host.state === 'skipped' && vxlanBigips(site).length === 0;
  return isOptional ? markNotApplicable(host.why) : requireRead('linux-node', host);
}

function requireHostInCluster({ site, observed, localNode: node }: DiagnosisBasis): Input<null> {
  if (node === null || !isOutsideCluster(node)) return AVAILABLE;
  return {
    explanation: {
      id: 'linux-node',
      report: (report) => reportNotANode(node, { site, observed, report }),
    },
  };
}

/** Only a node can ping a BIG-IP through the tunnel. */
function requirePingSource({ site, localNode }: DiagnosisBasis): Input<HostNode> {
  if (localNode && !isOutsideCluster(localNode)) return { value: localNode };
  if (vxlanBigips(site).length === 0) return OMITTED;
  return {
    skip: { message: 'Runs only on a flannel node', causedBy: [failureOf(['linux-node'])] },
  };
}

function requireCisDeployments({
  cisDeployments,
}: DiagnosisBasis): Input<readonly CisDeployment[]> {
  if (cisDeployments.state === 'read') return { value: cisDeployments.value };
  return { skip: { message: `Cannot read the CIS Deployments: ${cisDeployments.why}` } };
}

function requireCisInUse({
  cisDeployments,
  cisResources,
  publications,
  observed,
}: DiagnosisBasis): Input<null> {
  if (observed.nodes.state !== 'read') return markNotApplicable('The cluster was not read');

  if (!isCisAbsent(cisDeployments) || publications.some(({ isRelevant }) => isRelevant))
    return AVAILABLE;

  const absence = 'No CIS Deployment, and no resource for CIS, was found';
  // The service account of `watch` is not meant to read Ingresses, so that denial is mentioned only in a cluster with CIS.
  const areIngressesUnread = cisResources?.unread.some(
    ({ kind, serviceAccount }) => kind === 'Ingress' && serviceAccount === undefined,
  );
  return markNotApplicable(areIngressesUnread ? `${absence}. Ingresses were not read` : absence);
}

function requirePods({ observed: { pods }, trafficByBigip }: DiagnosisBasis): Input<null> {
  const whyUnread = explainFailedReading(pods);
  if (whyUnread === null) return AVAILABLE;
  const subjects = [...trafficByBigip.keys()];
  return { skip: { message: `Cannot list pods to ping: ${whyUnread}`, subjects } };
}
