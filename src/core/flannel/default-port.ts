// A starting flanneld recreates a VXLAN device whose settings differ from the network config, but compares the port only if the config
// has one (`vxlanLinksIncompat`). Removing `Port` therefore leaves the nodes on their old port, and a return to the default must name it.

import { type ObjectNode, objectNode, type SourceNode } from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import { DEFAULT_VXLAN_PORT } from './backends.ts';
import { foldKey } from './go-decode.ts';

/**
 * Returns the config to write in place of `desiredText`, which gets the default port if it would otherwise remove `Port`. That includes a
 * stored default port, because a node may not have restarted since it was written.
 */
export function replaceRemovedPort(desiredText: string, storedText: string | undefined): string {
  const stored = parseVxlanConfig(storedText ?? '');
  const hasPort = stored !== null && stored.port !== 0;
  return hasPort ? addDefaultPort(desiredText) : desiredText;
}

/** Adds the default port to a VXLAN config that has none. Any other text is returned unchanged. */
export function addDefaultPort(configText: string): string {
  const config = parseVxlanConfig(configText);
  if (config === null || config.port !== 0) return configText;

  const { root, backend } = config;
  const { span } = backend;
  const raw = String(DEFAULT_VXLAN_PORT);
  const port: SourceNode = { kind: 'number', value: DEFAULT_VXLAN_PORT, raw, span };
  const otherEntries = backend.entries.filter(({ key }) => foldKey(key) !== foldKey('Port'));
  const value = objectNode([...otherEntries, { key: 'Port', keySpan: span, value: port }], span);

  const entries = root.entries.map((entry) =>
    entry.value === backend ? { ...entry, value } : entry,
  );
  return objectNode(entries, root.span).raw;
}

/** Returns whether a stored config is the expected one, either exactly or with the default port added. */
export function matchesApartFromAddedPort(
  storedText: string | null,
  expectedText: string,
): boolean {
  return storedText === expectedText || storedText === addDefaultPort(expectedText);
}

/** Returns null unless the text is a config with the vxlan backend. As in flannel, the port is 0 if the config has none. */
function parseVxlanConfig(text: string) {
  const parsed = parseJsonText(text);
  if (!parsed.ok || parsed.root.kind !== 'object') return null;

  const backend = findValue(parsed.root, 'Backend');
  if (backend?.kind !== 'object') return null;
  const type = findValue(backend, 'Type');
  if (type?.kind !== 'string' || String(type.value).toLowerCase() !== 'vxlan') return null;

  const port = findValue(backend, 'Port');
  return { root: parsed.root, backend, port: port?.kind === 'number' ? Number(port.value) : 0 };
}

/** Like flannel, it ignores the case of keys, and takes the last duplicate. */
function findValue({ entries }: ObjectNode, name: string): SourceNode | undefined {
  return entries.findLast(({ key }) => foldKey(key) === foldKey(name))?.value;
}
