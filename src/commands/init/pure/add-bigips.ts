// Adds BIG-IPs to an existing site file by editing its text, which preserves comments and formatting.

import { getRangeBoundKeys } from '../../../core/flannel/network-config.ts';
import { formatListItemLines } from '../../../core/site/snippets.ts';
import { applyTextEdits, editNetworkFields, type TextEdit } from '../../../core/site/text-edits.ts';
import { findSiteRoot } from '../../../core/validate/document.ts';
import type { SiteDocument } from '../../../generated/documents.ts';
import { findLastEntry, type SourceNode, toPlainValue } from '../../../util/syntax/ast.ts';
import type { FlannelDocument, SiteDraft } from './site-draft.ts';

/** Converts a valid, parsed site file into a draft to which `init` can add BIG-IPs. */
export function convertSiteDocumentToDraft(root: SourceNode): SiteDraft {
  const site = toPlainValue(root) as SiteDocument;
  const { name, etcd = {}, cni = 'flannel', kubernetes = {} } = site;
  const network = site.network as SiteDraft['network'];
  // `bigips` is null if the user deleted the last BIG-IP but left the `bigips:` line.
  const bigips = site.bigips ?? [];

  const hasLeasesInKubernetes = cni !== 'flannel' || site.subnetManager === 'kubernetes';
  const cluster = hasLeasesInKubernetes
    ? { cni, kubernetes }
    : { annotatedCluster: site.kubernetes };
  return { name, etcd, network, bigips, ...cluster, ...(site.ignore && { ignore: site.ignore }) };
}

/**
 * Edits the text of a site file to match a draft. It appends the new BIG-IPs and `ignore` entries, narrows flannel's `SubnetMin` and `SubnetMax`
 * to exclude their subnets, and adds the kubeconfig or context if the file has neither.
 *
 * @returns null if the file's formatting prevents a safe automatic edit
 */
export function addBigipsToSiteText(
  text: string,
  fileName: string,
  desired: SiteDraft,
): string | null {
  const root = findSiteRoot(text, fileName);
  if (root === null) return null;
  const current = convertSiteDocumentToDraft(root);
  const textWithBigips = applyTextEdits(text, [
    ...editAllocationRange(current, desired, root, text),
    ...editKubernetesSection(current, desired, root, text),
    ...appendListItems('bigips', desired.bigips.slice(current.bigips.length), root, text),
  ]);
  const newIgnores = desired.ignore?.slice(current.ignore?.length) ?? [];
  const editedText = appendIgnoreEntries(newIgnores, textWithBigips, fileName);

  // Parse the result again to verify that the edits had the intended effect.
  const editedRoot = findSiteRoot(editedText, fileName);
  if (editedRoot === null) return null;
  const isCorrect =
    serializeSectionsThatInitEdits(convertSiteDocumentToDraft(editedRoot)) ===
    serializeSectionsThatInitEdits(desired);
  return isCorrect ? editedText : null;
}

/** This is a separate pass, because both new BIG-IPs and a new `ignore` list may belong at the end of the text. */
function appendIgnoreEntries(entries: readonly object[], text: string, fileName: string): string {
  const root = entries.length > 0 ? findSiteRoot(text, fileName) : null;
  return root ? applyTextEdits(text, appendListItems('ignore', entries, root, text)) : text;
}

function serializeSectionsThatInitEdits(draft: SiteDraft): string {
  const { network, bigips, annotatedCluster, ignore } = draft;
  const { kubeconfig, context } = annotatedCluster ?? {};
  return JSON.stringify([Object.entries(network).toSorted(), bigips, kubeconfig, context, ignore]);
}

function editAllocationRange(
  current: SiteDraft,
  desired: SiteDraft,
  root: SourceNode,
  text: string,
): readonly TextEdit[] {
  // `network` may also be a list of CIDRs. The casts are still safe, because a list has no keys such as `SubnetMin`.
  const currentNetwork = current.network as FlannelDocument;
  const desiredNetwork = desired.network as FlannelDocument;
  const changedFields = [...getRangeBoundKeys(4), ...getRangeBoundKeys(6)]
    .filter((key) => desiredNetwork[key] !== currentNetwork[key])
    .map((key) => [key, String(desiredNetwork[key])]);
  if (changedFields.length === 0) return [];

  const networkNode = findLastEntry(root, 'network')?.value ?? root;
  return editNetworkFields(Object.fromEntries(changedFields), networkNode, text);
}

/** Adds the draft's new `kubernetes` keys. If the section is missing, it is created before `network`. */
function editKubernetesSection(
  current: SiteDraft,
  desired: SiteDraft,
  root: SourceNode,
  text: string,
): readonly TextEdit[] {
  const currentSection = current.annotatedCluster ?? {};
  const newEntries = Object.entries(desired.annotatedCluster ?? {}).filter(
    ([key]) => !(key in currentSection),
  );
  if (newEntries.length === 0) return [];

  const fields = Object.fromEntries(newEntries.map(([key, value]) => [key, String(value)]));
  const section = findLastEntry(root, 'kubernetes')?.value;
  if (section?.kind === 'object') return prependFields(fields, section, text);

  const networkStart = findLastEntry(root, 'network')?.keySpan.start ?? 0;
  if (isFlowStyle(root, text)) {
    return insertAt(networkStart, `"kubernetes": ${JSON.stringify(fields)}, `);
  }

  // Insert above the comment lines that belong to `network`.
  const [comments = ''] = /(?<=^|\n)(#.*\r?\n)*$/.exec(text.slice(0, networkStart)) ?? [];
  const lines = Object.entries(fields).map(([key, value]) => `  ${key}: ${JSON.stringify(value)}`);
  const sectionText = ['kubernetes:', ...lines, ''].join(detectLineBreak(text));
  return insertAt(networkStart - comments.length, sectionText);
}

function prependFields(
  fields: Readonly<Record<string, string>>,
  mapping: SourceNode & { readonly kind: 'object' },
  text: string,
): readonly TextEdit[] {
  const [firstEntry] = mapping.entries;
  if (firstEntry === undefined) return [{ span: mapping.span, text: JSON.stringify(fields) }];

  const { start } = firstEntry.keySpan;
  const [newLine = ''] = /\r?\n *$/.exec(text.slice(0, start)) ?? [];
  const pairs = Object.entries(fields).map(([key, value]) =>
    isFlowStyle(mapping, text)
      ? `"${key}": ${JSON.stringify(value)}, `
      : `${key}: ${JSON.stringify(value)}${newLine}`,
  );
  return insertAt(start, pairs.join(''));
}

/** Appends items to a top-level list, in the style (flow or block) that the file already uses. */
function appendListItems(
  key: 'bigips' | 'ignore',
  items: readonly object[],
  root: SourceNode,
  text: string,
): TextEdit[] {
  const list = findLastEntry(root, key)?.value;
  const lastItem = list?.kind === 'array' ? list.items.at(-1) : undefined;
  const jsonItems = items.map((item) => JSON.stringify(item));
  if (list && lastItem && isFlowStyle(list, text)) {
    const [spacing = ''] = /\s*$/.exec(text.slice(0, lastItem.span.start)) ?? [];
    const additions = jsonItems.map((item) => `,${spacing || ' '}${item}`);
    return insertAt(lastItem.span.end, additions.join(''));
  }

  const emptyKeyLineEnd = findEndOfEmptyKeyLine(key, root, text);
  if (emptyKeyLineEnd !== null) {
    return insertAt(emptyKeyLineEnd, formatBlockItems(items, '  ', text));
  }
  if (list && !lastItem) return [{ span: list.span, text: `[${jsonItems.join(', ')}]` }];
  if (isFlowStyle(root, text)) {
    return insertAt(findEndOfLastValue(root, text), `, "${key}": [${jsonItems.join(', ')}]`);
  }
  if (lastItem) return appendToBlockList(items, lastItem, text);

  const lineBreak = detectLineBreak(text);
  const heading = `${lineBreak}${lineBreak}${key}:`;
  return insertAt(text.trimEnd().length, heading + formatBlockItems(items, '  ', text));
}

function appendToBlockList(
  items: readonly object[],
  lastItem: SourceNode,
  text: string,
): TextEdit[] {
  const { start } = lastItem.span;
  const linePrefix = text.slice(text.lastIndexOf('\n', start) + 1, start);
  const [, indent] = /^([ \t]*)-[ \t]+$/.exec(linePrefix) ?? [];
  if (indent === undefined) return [];

  // Comments that are indented further than the dash belong to the last item, so insert below them.
  const end = findEndOfLastValue(lastItem, text);
  const [trailer = ''] = new RegExp(`^.*(\n${indent}[ \\t]+#.*)*`).exec(text.slice(end)) ?? [];
  return insertAt(end + trailer.trimEnd().length, formatBlockItems(items, indent, text));
}

function formatBlockItems(items: readonly object[], indent: string, text: string): string {
  const lineBreak = detectLineBreak(text);
  const lines = items.flatMap(formatListItemLines);
  return lines.map((line) => `${lineBreak}${indent}${line}`).join('');
}

/** Returns the offset at which the line of a block-style key without a value ends, or null if there is none. */
function findEndOfEmptyKeyLine(key: string, root: SourceNode, text: string): number | null {
  const entry = findLastEntry(root, key);
  if (entry?.value.kind !== 'null' || isFlowStyle(root, text)) return null;
  const { end } = entry.keySpan;
  return end + text.slice(end).search(/\r?\n|$/);
}

/** Returns the offset at which the last value in a YAML node ends. The node's own span may also include trailing comments and blank lines. */
function findEndOfLastValue(node: SourceNode, text: string): number {
  const child = getLastChild(node);
  if (child === undefined) return node.span.end;
  return isFlowStyle(child, text) ? child.span.end : findEndOfLastValue(child, text);
}

function getLastChild(node: SourceNode): SourceNode | undefined {
  if (node.kind === 'array') return node.items.at(-1);
  return node.kind === 'object' ? node.entries.at(-1)?.value : undefined;
}

function isFlowStyle({ span }: SourceNode, text: string): boolean {
  return /[[{]/.test(text[span.start] ?? '');
}

function detectLineBreak(text: string): string {
  return text.includes('\r\n') ? '\r\n' : '\n';
}

function insertAt(offset: number, text: string): TextEdit[] {
  return [{ span: { start: offset, end: offset }, text }];
}
