import { getLeaseVtepMac } from '../../../../core/flannel/lease.ts';
import { hasReservationKey } from '../../../../core/leases/bigip-lease.ts';
import { getObservedLeases } from '../../../../core/leases/leases.ts';
import { getObservedDevice } from '../../../../core/model/state.ts';
import { findKnownTunnelMac } from '../../../../core/plan/etcd/macs.ts';
import { type Site, type TunnelBigIp, vxlanBigips } from '../../../../core/site/site.ts';
import { groupBy } from '../../../../util/group-by.ts';
import { addressToString, formatSubnet } from '../../../../util/net/address.ts';
import { pluralize, truncatedList } from '../../../../util/wording.ts';
import type { Diagnosis } from '../../pure/diagnose.ts';
import {
  combineLinks,
  hasVerifiedLink,
  type Link,
  type LinkState,
  listBigipsWithDownLink,
  type Topology,
  type TopologyBigip,
  type TopologyNode,
} from '../../pure/report/topology.ts';
import { htmlElement, type Markup, plainElement } from './element.ts';
import {
  EVIDENCE_LABELS,
  formatStateCounts,
  formatUnreachableFrom,
  STATE_LABELS,
  STATE_LEGEND,
  STATE_SYMBOLS,
  STATES_WORST_FIRST,
} from './link-states.ts';
import { renderNote } from './prose.ts';

/** A site with more nodes than this is drawn with its nodes grouped by state. */
const MAX_NODE_BOXES = 8;

/** If the diagram groups the nodes by state, up to this many unreachable nodes still get their own box. */
const MAX_DOWN_BOXES = 4;

/** The list below the diagram names at most this many unreachable nodes. */
const MAX_DOWN_NAMES = 200;

const SVG_ATTRIBUTES = {
  xmlns: 'http://www.w3.org/2000/svg',
  viewBox: '0 0 100 100',
  preserveAspectRatio: 'none',
  'aria-hidden': 'true',
};

/** A node, a group of nodes, or a BIG-IP in the diagram. */
interface Box {
  readonly name: string;
  readonly state: TopologyBigip['state'];
  /** The text of the box's status badge. */
  readonly stateLabel: string;
  /** The reasons for the box's state, such as `A pool member is up`. */
  readonly evidence: readonly string[];
  readonly details: readonly string[];
  /** The name of the node. Absent if the box represents a group of nodes or a BIG-IP. */
  readonly nodeName?: string;
}

interface NodeBox extends Box {
  /** The state of the path from each BIG-IP to this box's nodes, in the order of the site file. */
  readonly lines: readonly LinkState[];
}

/** Draws the nodes on the left, worst first, and connects each of them to the BIG-IPs on the right. */
export function drawSite(topology: Topology, diagnosis: Diagnosis): Markup {
  const nodeBoxes = buildNodeBoxes(topology.nodes, diagnosis);
  const bigipBoxes = topology.bigips.map((bigip, index) =>
    buildBigipBox(bigip, listLinksOfBigip(topology.nodes, index), diagnosis),
  );

  const lines = nodeBoxes.flatMap((node, nodeRow) =>
    node.lines.map((state, bigipRow) =>
      htmlElement('line', {
        x1: 0,
        y1: getRowCentrePercent(nodeRow, nodeBoxes),
        x2: 100,
        y2: getRowCentrePercent(bigipRow, bigipBoxes),
        class: `link ${state}`,
      }),
    ),
  );

  const diagram = htmlElement(
    'div',
    { class: 'site' },
    plainElement(
      'div',
      nodeBoxes.length > 0 ? nodeBoxes.map(drawBox) : renderNote('No nodes are known.'),
    ),
    htmlElement('svg', SVG_ATTRIBUTES, lines),
    plainElement('div', bigipBoxes.map(drawBox)),
  );
  const legend = drawLegend(nodeBoxes.flatMap((box) => box.lines));
  return plainElement('div', legend, diagram, renderDownNodeNames(topology.nodes, nodeBoxes));
}

/** Names the unreachable nodes, unless each of them has its own box. */
function renderDownNodeNames(
  nodes: readonly TopologyNode[],
  boxes: readonly NodeBox[],
): Markup | null {
  const isGrouped = boxes.some(({ state, nodeName }) => state === 'down' && nodeName === undefined);
  if (!isGrouped) return null;

  const names = nodes.filter(({ state }) => state === 'down').map(({ name }) => name);
  const label = htmlElement('b', { class: 'fail' }, `${STATE_SYMBOLS.down} Unreachable:`);
  return plainElement('p', label, ` ${truncatedList(names, MAX_DOWN_NAMES)}`);
}

function drawLegend(drawnStates: readonly LinkState[]): Markup {
  const states = STATES_WORST_FIRST.filter((state) => drawnStates.includes(state));
  const items = states.map((state) => {
    const line = htmlElement('line', { x1: 0, y1: 50, x2: 100, y2: 50, class: `sample ${state}` });
    const label = ` ${STATE_SYMBOLS[state]} ${STATE_LEGEND[state]}`;
    return plainElement('li', htmlElement('svg', SVG_ATTRIBUTES, line), label);
  });
  return htmlElement('ul', { class: 'legend' }, items);
}

/** Returns the vertical centre of a box. The CSS gives all rows of a column the same height. */
function getRowCentrePercent(row: number, column: readonly Box[]): number {
  return (100 * (row + 0.5)) / column.length;
}

function listLinksOfBigip(nodes: readonly TopologyNode[], bigipIndex: number): readonly Link[] {
  return nodes.flatMap(({ links }) => links[bigipIndex] ?? []);
}

/** Gives each node its own box if they all fit. Otherwise only the first unreachable nodes get one, and the rest are grouped by state. */
function buildNodeBoxes(nodes: readonly TopologyNode[], diagnosis: Diagnosis): NodeBox[] {
  return STATES_WORST_FIRST.flatMap((state) => {
    // A node that no BIG-IP reaches is more urgent than one that only some of them reach.
    const group = nodes
      .filter((node) => node.state === state)
      .toSorted((a, b) => Number(hasVerifiedLink(a)) - Number(hasVerifiedLink(b)));
    const limitInLargeSite = state === 'down' ? MAX_DOWN_BOXES : 0;
    const isGrouped = nodes.length > MAX_NODE_BOXES && group.length > limitInLargeSite + 1;
    const shown = isGrouped ? group.slice(0, limitInLargeSite) : group;

    const boxes = shown.map((node) => buildNodeBox(node, diagnosis));
    if (!isGrouped) return boxes;
    const grouped = group.slice(shown.length);
    const name = pluralize(grouped.length, shown.length > 0 ? 'more node' : 'node');
    return [...boxes, buildGroupBox(name, state, grouped, diagnosis.site)];
  });
}

function buildGroupBox(
  name: string,
  state: LinkState,
  nodes: readonly TopologyNode[],
  site: Site,
): NodeBox {
  const names = nodes.map((node) => node.name);
  return {
    name,
    state,
    stateLabel: labelNodes(nodes, state, site),
    evidence: listReasonsForState(nodes, state, site),
    details: [truncatedList(names)],
    lines: site.bigips.map((_, index) => combineLinks(listLinksOfBigip(nodes, index))),
  };
}

function labelNodes(nodes: readonly TopologyNode[], state: LinkState, { bigips }: Site): string {
  return state === 'down'
    ? formatUnreachableFrom(listBigipsWithDownLink(nodes, bigips))
    : STATE_LABELS[state];
}

/**
 * Lists the reasons for the nodes' state in the diagram, followed by any evidence of a working path. A reason that applies to only some
 * BIG-IPs names them.
 */
function listReasonsForState(
  nodes: readonly TopologyNode[],
  state: LinkState,
  { bigips }: Site,
): string[] {
  const links = bigips.flatMap(({ name }, index) =>
    listLinksOfBigip(nodes, index).map((link) => ({ ...link, bigipName: name })),
  );
  const decisiveLinks = [...new Set([state, 'verified'])].flatMap((shownState) =>
    links.filter((link) => link.state === shownState),
  );
  return [...groupBy(decisiveLinks, ({ evidence }) => evidence)].map(([evidence, group]) => {
    const names = [...new Set(group.map(({ bigipName }) => bigipName))];
    const scope = names.length < bigips.length ? ` (${names.join(', ')})` : '';
    return `${EVIDENCE_LABELS[evidence]}${scope}`;
  });
}

function buildNodeBox(node: TopologyNode, { site, localNode }: Diagnosis): NodeBox {
  const { name, ip, lease, links, state, isNotReady } = node;
  const usesVxlan = vxlanBigips(site).length > 0;
  const vtepMAC = usesVxlan ? getLeaseVtepMac(lease) : null;
  const subnets = truncatedList(lease.subnets.map(formatSubnet), 2);

  const details = [
    ip !== null && ip !== name && `Node IP ${ip}`,
    subnets ? `Pods ${subnets}` : 'No pod subnet',
    vtepMAC && `VTEP MAC ${vtepMAC}`,
  ].filter((line) => typeof line === 'string');
  const isLocalNode = localNode?.lease?.object === lease.object;
  return {
    name: isLocalNode ? `${name} (this node)` : name,
    nodeName: name,
    state,
    stateLabel: labelNodes([node], state, site),
    evidence: [
      ...listReasonsForState([node], state, site),
      ...(isNotReady && state !== 'not-ready' ? ['The Node is NotReady'] : []),
    ],
    details,
    lines: links.map((link) => link.state),
  };
}

function buildBigipBox(
  topologyBigip: TopologyBigip,
  links: readonly Link[],
  diagnosis: Diagnosis,
): Box {
  const { bigip, state } = topologyBigip;
  const { observed } = diagnosis;
  const device = getObservedDevice(observed, bigip.name);
  const failoverState = device && device.peers.length > 0 ? device.failoverState : null;
  const addresses =
    bigip.mode === 'vxlan'
      ? describeTunnel(bigip, diagnosis)
      : [...bigip.publicIPs.map((ip) => `Self IP ${addressToString(ip)}`), 'Static routes'];
  const hasReadFailed = observed.bigips.get(bigip.name)?.state === 'failed';
  const nodeCounts = links.length > 0 ? [`Nodes: ${formatStateCounts(links)}`] : [];

  return {
    name: failoverState ? `${bigip.name} (${failoverState})` : bigip.name,
    state,
    stateLabel: labelBigip(topologyBigip),
    evidence: hasReadFailed ? ['Could not be read'] : nodeCounts,
    details: addresses,
  };
}

/** The BIG-IP itself responds, so the label names what is wrong instead of calling the device down. */
function labelBigip({ state, problem }: TopologyBigip): string {
  if (problem === null) return state;
  return {
    'paths-missing': 'paths missing',
    'pools-down': 'all pools down',
    'nodes-unreachable': 'reaches no node',
  }[problem];
}

function describeTunnel(bigip: TunnelBigIp, { observed, site }: Diagnosis): string[] {
  const { publicIP, subnet, selfIP, vtepMAC } = bigip.ipv4;
  const leases = observed.etcd.state === 'read' ? getObservedLeases(observed, site) : null;
  const isLeaseMissing = leases?.every((lease) => !hasReservationKey(lease, bigip));
  return [
    `VTEP IP ${addressToString(publicIP)}`,
    `VTEP MAC ${vtepMAC ?? findKnownTunnelMac(bigip, observed) ?? 'unknown'}`,
    `Subnet ${formatSubnet(subnet)}${isLeaseMissing ? ' (lease missing)' : ''}`,
    ...(selfIP ? [`Self IP ${addressToString(selfIP)}`] : []),
  ];
}

function drawBox({ name, state, stateLabel, evidence, details, nodeName }: Box): Markup {
  const nodeAttributes = nodeName !== undefined && { 'data-node': nodeName, 'data-state': state };
  const badge = plainElement('b', `${STATE_SYMBOLS[state]} ${stateLabel}`);
  const box = htmlElement(
    'div',
    { class: `box ${state}`, ...nodeAttributes },
    htmlElement('p', { class: 'name' }, plainElement('span', name), ' ', badge),
    evidence.map((line) => plainElement('p', line)),
    htmlElement(
      'p',
      { class: 'quiet details' },
      details.flatMap((detail) => [plainElement('span', detail), ' ']),
    ),
  );
  return plainElement('div', box);
}
