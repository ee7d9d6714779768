/**
 * A BIG-IP can have a route, an ARP entry and an FDB record for each of thousands of nodes. To keep a plan readable, changes to these objects
 * are listed under a common title, one line each.
 */

import { getObjectName, getParentFolder } from '../../../core/model/bigip/full-paths.ts';
import { splitVlanEntryPath } from '../../../core/model/bigip/route-domain-vlans.ts';
import {
  addsFirstAnnotations,
  type ChangeAction,
  type DeviceChange,
} from '../../../core/model/change.ts';
import { escapeUnprintable, type Style } from '../terminal/style.ts';
import { wrapAfterLabel, wrapLine } from '../terminal/width.ts';
import type { NetChange } from './net-changes.ts';
import { describeRoute, describeRouteLocation } from './route-lines.ts';

/** A change to a route, ARP entry, FDB record or VLAN list entry, prepared for display. */
interface ListedObject {
  readonly nouns: readonly [singular: string, plural: string];
  /** The BIG-IP folder, tunnel or route domain that contains the object, as a phrase such as `in /Common`. */
  readonly location: string;
  readonly name: string;
  /** The text after the object's name, such as `via 10.1.10.151`. If null, the object gets no line, and is only counted in the group's title. */
  readonly details: string | null;
}

/** Changes that are printed under one title, such as all new routes in one folder. A change that is printed alone has no `entries`. */
interface ChangeGroup {
  readonly firstChange: NetChange;
  readonly entries: ListedObject[];
}

const MIN_NAME_WIDTH = 22;
/** If more Nodes than this get their first annotations, a terminal shows only their count, so that the rest of the plan stays visible. */
const MAX_LISTED_FIRST_ANNOTATIONS = 5;
const ACTION_SYMBOLS = { create: '+', update: '~', delete: '-', rewrite: '=' } as const;
const ACTION_COLOURS = {
  create: 'green',
  update: 'yellow',
  delete: 'red',
  rewrite: 'cyan',
} as const;

/**
 * Formats the changes for one provider. Routes, ARP entries and FDB records are printed in lists.
 * If an identical list was already printed for another BIG-IP, only its title is repeated.
 *
 * @param providerByGroupText maps each printed list to the provider that had it first; this function adds to it
 * @param formatSingleChange formats a change to an object that is not printed in a list
 */
export function formatProviderChanges(
  changes: readonly NetChange[],
  providerByGroupText: Map<string, string>,
  style: Style,
  formatSingleChange: (change: NetChange) => readonly string[],
): readonly string[] {
  const firstAnnotationCount = changes.filter(addsFirstAnnotations).length;
  if (style.width !== null && firstAnnotationCount > MAX_LISTED_FIRST_ANNOTATIONS) {
    const title = formatActionTitle('update', `${firstAnnotationCount} Nodes`, style);
    const otherChanges = changes.filter((change) => !addsFirstAnnotations(change));
    return [
      wrapLine(`  ${title}    get flannel's annotations (-o json lists the values)`, style, 6),
      ...formatProviderChanges(otherChanges, providerByGroupText, style, formatSingleChange),
    ];
  }

  return groupChanges(changes).flatMap(({ firstChange, entries }) => {
    const [firstEntry] = entries;
    if (firstEntry === undefined) return formatSingleChange(firstChange);

    const { action, replacement, place: providerName } = firstChange;
    const noun = firstEntry.nouns[entries.length === 1 ? 0 : 1];
    const verb = replacement ? `${replacement.kind} ` : '';
    const title = escapeUnprintable(`${verb}${entries.length} ${noun} ${firstEntry.location}`);
    const lines = formatListedObjectLines(entries, style);

    const groupText = [action, title, ...lines].join('\n');
    const earlierProvider = providerByGroupText.get(groupText);
    if (earlierProvider === undefined) providerByGroupText.set(groupText, providerName);
    const isCollapsed = earlierProvider !== undefined && lines.length > 1;

    const reference = isCollapsed ? escapeUnprintable(`, the same as on ${earlierProvider}`) : '';
    const titleLine = wrapLine(
      `  ${formatActionTitle(action, title, style)}${reference}`,
      style,
      6,
    );
    return isCollapsed ? [titleLine] : [titleLine, ...lines];
  });
}

function groupChanges(changes: readonly NetChange[]): ChangeGroup[] {
  const groups = new Map<string | NetChange, ChangeGroup>();
  for (const change of changes) {
    const entry = toListedObject(change);
    const operation = change.replacement?.kind ?? change.action;
    const key = entry ? [operation, entry.nouns[1], entry.location].join(' ') : change;
    const group = groups.getOrInsert(key, { firstChange: change, entries: [] });
    if (entry) group.entries.push(entry);
  }
  return [...groups.values()];
}

/** Prepares a change to a route, ARP entry, FDB record or route domain's VLAN list for display. Returns null for any other change. */
function toListedObject(change: NetChange): ListedObject | null {
  if (change.kind !== 'device') return null;
  const { target, object, before, after, replacement } = change;
  const objectName = getObjectName(object);
  const attributeOrName = (attribute: string) =>
    String(after?.[attribute] ?? before?.[attribute] ?? objectName);

  switch (target) {
    case 'route':
      return {
        nouns: ['static route', 'static routes'],
        location: describeRouteLocation(change, replacement),
        name: attributeOrName('network'),
        details: describeRoute(change, replacement),
      };
    case 'arp-entry': {
      const owner = objectName.startsWith('k8s') ? 'created by CIS ' : '';
      return {
        nouns: ['static ARP entry', 'static ARP entries'],
        location: `${owner}in ${getParentFolder(object)}`,
        name: attributeOrName('ipAddress'),
        details: formatAttributeChange(change, 'macAddress'),
      };
    }
    case 'fdb-record': {
      const [tunnel = '', mac = ''] = object.split(' ');
      return {
        nouns: ['FDB record', 'FDB records'],
        location: `on ${tunnel}`,
        name: mac,
        details: formatAttributeChange(change, 'endpoint'),
      };
    }
    case 'route-domain-vlan': {
      const { routeDomain, tunnel } = splitVlanEntryPath(object);
      return {
        nouns: ['VLAN list entry', 'VLAN list entries'],
        location: `in route domain ${routeDomain}`,
        name: tunnel,
        details: 'tunnel',
      };
    }
    case 'db':
    case 'profile':
    case 'tunnel':
    case 'self-ip':
    case 'fdb':
    case 'folder':
    case 'saved-config':
      return null;
  }
}

/** Formats an attribute as `old -> new`, or as a single value if the object is created or deleted. */
function formatAttributeChange({ before, after }: DeviceChange, attribute: string): string {
  const values = [before, after].flatMap((attributes) =>
    attributes ? [String(attributes[attribute])] : [],
  );
  return values.join(' -> ');
}

function formatListedObjectLines(entries: readonly ListedObject[], style: Style): string[] {
  const nameWidth = Math.max(MIN_NAME_WIDTH, ...entries.map(({ name }) => name.length));
  return entries.flatMap(({ name, details }) => {
    if (details === null) return [];
    const label = `      ${escapeUnprintable(name).padEnd(nameWidth)} `;
    return [wrapAfterLabel(label, escapeUnprintable(details), style)];
  });
}

/** Colours the title of a change and prefixes it with the symbol for its action, such as `+` for a creation. */
export function formatActionTitle(action: ChangeAction, title: string, { colour }: Style): string {
  return colour[ACTION_COLOURS[action]](`${ACTION_SYMBOLS[action]} ${title}`);
}
