// Keeps `init` from importing a node's reservation (a lease without TTL) as a BIG-IP.

import type { DecodedSnapshot } from '../../../../core/flannel/snapshot.ts';
import { isMachineNode } from '../../../../core/leases/from-nodes.ts';
import type { KubeNode } from '../../../../core/model/kube-node.ts';
import { createLeaseLookupByNode } from '../../../../core/plan/nodes/match-nodes.ts';
import { findNodeReservations } from '../../../../core/plan/nodes/node-reservations.ts';
import {
  type Answers,
  buildSiteDraft,
  type InitFacts,
  listImportableReservations,
} from '../answers.ts';
import type { Question } from '../questions/question.ts';
import {
  createDoubtfulImportError,
  explainNotPreselected,
  isDoubtfulReservation,
} from './doubtful-reservations.ts';

const AMBIGUOUS_RESERVATION_NOTE =
  'A lease without TTL can belong to a BIG-IP or to a node. Add it only if its IP is a self IP of a BIG-IP.';

/**
 * Marks the reservations of Nodes as node leases, so that `init` does not offer them as BIG-IPs, and keeps their subnets in the
 * allocation range.
 *
 * @param allNodes empty if the Nodes were not read
 * @param publicIPsByNode the public IPs from an existing site file, by Node name
 */
export function assignReservationsToNodes(
  etcdState: DecodedSnapshot | null,
  allNodes: readonly KubeNode[],
  publicIPsByNode?: Readonly<Record<string, string>>,
): Pick<InitFacts, 'etcdState' | 'areNodeLeasesKnown'> {
  const nodes = allNodes.filter(isMachineNode);
  if (etcdState === null || nodes.length === 0) return { etcdState };

  const nodeReservations = findNodeReservations(etcdState.leases, nodes, publicIPsByNode);
  const leases = etcdState.leases.map((lease) =>
    nodeReservations.has(lease) ? { ...lease, holder: 'node' as const } : lease,
  );
  // A Node without a matching lease may hold a reservation under the address of another interface.
  const findLeases = createLeaseLookupByNode(leases, publicIPsByNode);
  const areNodeLeasesKnown = nodes.every((node) => findLeases(node).length > 0);
  return { etcdState: { ...etcdState, leases }, areNodeLeasesKnown };
}

/**
 * Adapts a question whose default imports a reservation that may belong to a node. An interactive run asks the question, even with
 * `--from-live`. Any other run says what it assumes.
 *
 * @throws CliError (exit status 64) if a non-interactive run would import a doubtful reservation
 */
export function flagAmbiguousReservation(
  question: Question,
  answers: Answers,
  facts: InitFacts,
  { isInteractive, fromLive }: Readonly<Record<'isInteractive' | 'fromLive', boolean>>,
): Question {
  const { id, initial, choices = [] } = question;
  const isSelection = /^bigips\.\d+$/.test(id) && !facts.flagAnswers.has(id);
  if (!isSelection || facts.areNodeLeasesKnown) return question;
  const offered = listImportableReservations(buildSiteDraft(answers, facts), facts).filter(
    ({ subnet }) => choices.some(({ value }) => value === subnet),
  );
  const reservation = offered.find(({ subnet }) => subnet === initial);
  if (reservation === undefined) return question;

  const doubtful = offered.filter((candidate) => isDoubtfulReservation(candidate, facts));
  if (isInteractive) {
    const likelyBigip = offered.find((candidate) => !doubtful.includes(candidate));
    const isFirst = id === `bigips.${facts.existing?.bigips.length ?? 0}`;
    const preselected = likelyBigip?.subnet ?? (isFirst && !fromLive ? 'new' : 'none');
    const note = [AMBIGUOUS_RESERVATION_NOTE, ...doubtful.map(explainNotPreselected)].join('\n');
    return { ...question, initial: preselected, isSettled: false, note };
  }

  // The later questions would import all the other reservations.
  if (doubtful.length > 0) throw createDoubtfulImportError(offered, facts);
  const { subnet, publicIP } = reservation;
  const hint = facts.annotatedCluster ? '' : ' With --kubeconfig, init recognizes nodes.';
  const warning = `Assuming that ${publicIP} is a BIG-IP, because its lease for ${subnet} has no TTL. If it is a node, do not apply this site file, because the node would lose its subnet. Run init in a terminal without --yes to select the BIG-IPs.${hint}`;
  return { ...question, warning };
}

/** Returns an error message if the user has selected a reservation as a BIG-IP, and Nodes that were read later show that it is a node's. */
export function validateSelectedReservations(answers: Answers, facts: InitFacts): string | null {
  const importable = listImportableReservations(buildSiteDraft(answers, facts), facts);
  const nodeSubnet = answers
    .entries()
    .filter(([id, selection]) => /^bigips\.\d+$/.test(id) && /^[\d.]+\/\d+$/.test(selection))
    .map(([, subnet]) => subnet)
    .find((subnet) => !importable.some((reservation) => reservation.subnet === subnet));
  return nodeSubnet === undefined
    ? null
    : `The lease for ${nodeSubnet} belongs to a Node of this cluster, not to a BIG-IP. Press Ctrl-C, and run init again with --kubeconfig.`;
}
