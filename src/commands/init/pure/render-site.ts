import { Document, isMap, isScalar, isSeq, type Pair, visit, type YAMLMap } from 'yaml';
import { quoteAmbiguousScalar } from '../../../core/site/snippets.ts';
import { escapeUnprintableLines } from '../../../util/printable.ts';
import { SITE_SCHEMA_URL } from '../../../util/project.ts';
import { draftToDocument, type SiteDraft } from './site-draft.ts';

/** Additional comment lines for a new site file. */
export interface SiteNotes {
  /** The lines to write above the network config. */
  readonly network: readonly string[];
  /** The lines to write below the last BIG-IP. */
  readonly bigips: readonly string[];
}

/** The end-of-line comments of a new site file, by YAML path. Only the first BIG-IP is commented. */
const VALUE_COMMENTS: readonly (readonly [path: readonly (string | number)[], text: string])[] = [
  [['name'], 'Disruptive changes ask you to type this name'],
  [['clusterId'], 'Detects a connection to the wrong cluster'],
  [['subnetManager'], 'flanneld runs with --kube-subnet-mgr'],
  [['etcd', 'api'], 'flannel up to v0.17 uses v2, later releases use v3'],
  [['etcd', 'manageConfig'], "Only read flannel's network config, and never write it"],
  [['kubernetes', 'ignoreNodes'], 'The BIG-IPs need not reach the pods on these Nodes'],
  [['cni'], "The cluster's CNI plugin"],
  [['network', 'SubnetMax'], 'The last subnet that flannel allocates to nodes'],
  [['bigips', 0, 'mode'], 'One route per node, no tunnel'],
  [['bigips', 0, 'publicIP'], 'The self IP from which the BIG-IP reaches nodes'],
  [['bigips', 0, 'vtepMAC'], "The MAC address of the BIG-IP's tunnel"],
  [['bigips', 0, 'selfIP'], 'The overlay self IP on the tunnel'],
];

/**
 * The comment on the site's `name` if a BIG-IP uses static routes. The name is written into each
 * route's description to identify the route's owner.
 */
const ROUTED_SITE_NAME_COMMENT =
  "Stored in each route's description. After renaming, run apply --adopt=OLDNAME";

/**
 * Renders a new site file as commented YAML. If the JSON Schema has a public address, the first line
 * points editors to it.
 */
export function renderSiteFile(draft: SiteDraft, notes: SiteNotes): string {
  // `compat` quotes strings that a YAML 1.1 parser would read as numbers or booleans.
  const document = new Document(draftToDocument(draft), { compat: 'yaml-1.1' });
  if (SITE_SCHEMA_URL) document.commentBefore = ` yaml-language-server: $schema=${SITE_SCHEMA_URL}`;
  visit(document, { Scalar: (_, scalar) => quoteAmbiguousScalar(scalar) });
  addValueComments(document, draft);
  addSectionComments(document.contents, notes, draft);

  // Write flat mappings such as `Backend` on one line.
  for (const { value } of listPairs(document.get('network', true))) {
    if (isFlatMapping(value)) value.flow = true;
  }

  const lastSection = document.get('bigips', true) ?? document.contents;
  if (notes.bigips.length > 0 && (isSeq(lastSection) || isMap(lastSection))) {
    lastSection.comment = formatCommentLines(notes.bigips);
  }

  // Values and comments that were imported from etcd are untrusted, so escape control characters.
  return escapeUnprintableLines(document.toString({ lineWidth: 0 }));
}

function addValueComments(document: Document, draft: SiteDraft): void {
  for (const [path, text] of VALUE_COMMENTS) {
    const value = document.getIn(path, true);
    if (isScalar(value)) value.comment = ` ${text}`;
  }

  const name = document.get('name', true);
  const hasStaticRoutes = draft.bigips.some(({ mode }) => mode === 'static-routes');
  if (hasStaticRoutes && isScalar(name)) name.comment = ` ${ROUTED_SITE_NAME_COMMENT}`;
}

/** Adds a blank line above each top-level section, and a comment above those that need one. */
function addSectionComments(root: unknown, notes: SiteNotes, draft: SiteDraft): void {
  const isFlannel = (draft.cni ?? 'flannel') === 'flannel';
  const commentsBySection: Readonly<Record<string, readonly string[]>> = {
    etcd: ['Flags and variables (ETCDCTL_*, FLANNELD_*) override these settings.'],
    subnetManager: [],
    cni: [],
    ...(draft.annotatedCluster && {
      kubernetes: ['The cluster whose Nodes are annotated for Container Ingress Services (CIS).'],
    }),
    network: isFlannel
      ? ["flannel's network config, with the same keys that flannel uses.", ...notes.network]
      : [],
    bigips: [],
    ignore: [],
  };

  for (const { key } of listPairs(root)) {
    const comments = commentsBySection[String(key)];
    if (comments === undefined || !isScalar(key)) continue;
    key.spaceBefore = true;
    if (comments.length > 0) key.commentBefore = formatCommentLines(comments);
  }
}

function listPairs(node: unknown): readonly Pair[] {
  return isMap(node) ? node.items : [];
}

function isFlatMapping(node: unknown): node is YAMLMap {
  return isMap(node) && listPairs(node).every(({ value }) => isScalar(value));
}

/** Escapes all but printable ASCII, so that text from etcd cannot end the comment or control a terminal. */
function formatCommentLines(lines: readonly string[]): string {
  const escapeChar = (char: string) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return lines.map((line) => ` ${line.replace(/[^\x20-\x7e]/g, escapeChar)}`).join('\n');
}
