/**
 * flannel's Helm chart generates net-conf.json from its values. This module generates the same JSON,
 * so that it can be validated, and maps findings in that JSON back to the values.
 */

import {
  findLastEntry,
  type ObjectNode,
  type ParsedText,
  type ScalarNode,
  type SourceNode,
  type Span,
} from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import { createScalarExcerpt, type Excerpt } from './source-map.ts';

const TOP_LEVEL_KEYS: readonly string[] = ['global', 'podCidr', 'podCidrv6', 'flannel', 'netpol'];

/** For each backend type, maps the chart's values under `flannel` to the keys that they set in `Backend`. */
const BACKEND_FIELDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  vxlan: {
    backendPort: 'Port',
    vni: 'VNI',
    GBP: 'GBP',
    directRouting: 'DirectRouting',
    mtu: 'MTU',
    macPrefix: 'MacPrefix',
  },
  wireguard: {
    backendPort: 'ListenPort',
    backendPortv6: 'ListenPortV6',
    psk: 'PSK',
    mtu: 'MTU',
    tunnelMode: 'Mode',
    keepaliveInterval: 'PersistentKeepaliveInterval',
  },
  udp: { backendPort: 'Port' },
};

/** The chart quotes these backend values, and inserts the others into the JSON verbatim. */
const QUOTED_VALUES: readonly string[] = ['macPrefix', 'psk'];

const FLANNEL_SECTION_KEYS: readonly string[] = [
  ...new Set(['backend', 'enableNFTables', ...Object.values(BACKEND_FIELDS).flatMap(Object.keys)]),
];

/** A span of the generated JSON, and the Helm value from which it was generated. */
interface GeneratedSpan extends Span {
  readonly origin: ScalarNode;
}

/**
 * Returns whether an object contains values for flannel's Helm chart.
 *
 * @param hasSuggestiveName true if the object's key or file name mentions "values" or "flannel"
 */
export function isChartValues(node: ObjectNode, hasSuggestiveName: boolean): boolean {
  const flannelSection = findLastEntry(node, 'flannel')?.value;
  const hasFlannelSettings = FLANNEL_SECTION_KEYS.some(
    (key) => findLastEntry(flannelSection, key) !== undefined,
  );
  const hasPodCidr = ['podCidr', 'podCidrv6'].some((key) => findLastEntry(node, key) !== undefined);
  if (hasPodCidr && hasFlannelSettings) return true;

  const hasWeakEvidence = hasFlannelSettings || (hasPodCidr && hasSuggestiveName);
  return hasWeakEvidence && node.entries.every(({ key }) => TOP_LEVEL_KEYS.includes(key));
}

/**
 * Generates the network config that flannel's Helm chart would produce from the values.
 *
 * @param source the text from which the values were parsed
 */
export function renderChartConfig(
  values: SourceNode,
  source: string,
): { readonly parsed: ParsedText; readonly excerpt: Excerpt } {
  const generatedSpans: GeneratedSpan[] = [];
  let json = '{';
  const appendField = (name: string, value: ScalarNode | string, isQuoted: boolean) => {
    const valueText = typeof value === 'string' ? value : String(value.value);
    json += `${/[{,]$/.test(json) ? '' : ','}"${name}":`;
    const start = json.length;
    json += isQuoted ? JSON.stringify(valueText) : valueText;
    if (typeof value !== 'string') generatedSpans.push({ start, end: json.length, origin: value });
  };

  const flannelSection = findLastEntry(values, 'flannel')?.value;
  const ipv4Cidr = findChartValue(values, 'podCidr');
  const ipv6Cidr = findChartValue(values, 'podCidrv6');
  if (ipv4Cidr === null) appendField('EnableIPv4', 'false', false);
  else appendField('Network', ipv4Cidr ?? '10.244.0.0/16', true);
  if (ipv6Cidr) {
    appendField('IPv6Network', ipv6Cidr, true);
    appendField('EnableIPv6', 'true', false);
  }
  if (findChartValue(flannelSection, 'enableNFTables'))
    appendField('EnableNFTables', 'true', false);

  json += ',"Backend":{';
  const declaredBackend = findLastEntry(flannelSection, 'backend')?.value;
  const backend = declaredBackend?.kind === 'string' ? declaredBackend : 'vxlan';
  const backendType = typeof backend === 'string' ? backend : String(backend.value);
  for (const [key, field] of Object.entries(BACKEND_FIELDS[backendType] ?? {})) {
    const value = findChartValue(flannelSection, key);
    if (value) appendField(field, value, QUOTED_VALUES.includes(key));
  }
  appendField('Type', backend, true);
  json += '}}';

  return {
    parsed: parseJsonText(json),
    excerpt: { text: json, ...createSourceMapping(generatedSpans, values.span, source) },
  };
}

/** Looks up a Helm value. Returns undefined if it is missing or not a scalar, and null if Helm templates treat it as false. */
function findChartValue(node: SourceNode | undefined, key: string): ScalarNode | null | undefined {
  const value = findLastEntry(node, key)?.value;
  if (value === undefined || value.kind === 'object' || value.kind === 'array') return undefined;
  return value.value ? value : null;
}

/** Maps spans and edits in the generated JSON to the Helm values. A span without a single origin maps to `valuesSpan`. */
function createSourceMapping(
  generatedSpans: readonly GeneratedSpan[],
  valuesSpan: Span,
  source: string,
): Omit<Excerpt, 'text'> {
  return {
    span({ start, end }) {
      const overlapping = generatedSpans.filter(
        (generated) => generated.start < end && start < generated.end,
      );
      const [match] = overlapping;
      return start === 0 || match === undefined || overlapping.length > 1
        ? valuesSpan
        : match.origin.span;
    },
    edit({ span, text }) {
      const enclosing = generatedSpans.find(
        ({ start, end }) => start < span.start && span.end < end,
      );
      if (enclosing === undefined || enclosing.origin.kind !== 'string') return null;

      // The offset within the value excludes the opening quote.
      const start = span.start - enclosing.start - 1;
      const value = createScalarExcerpt(
        String(enclosing.origin.value),
        enclosing.origin.span,
        source,
      );
      return value.edit({ span: { start, end: start + span.end - span.start }, text });
    },
  };
}
