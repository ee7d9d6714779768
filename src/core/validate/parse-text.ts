import type { SourceNode } from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import { type ParsedDocuments, parseYamlDocuments } from '../../util/syntax/yaml.ts';
import { looksLikeSite } from './detect.ts';
import { isManifest } from './manifest.ts';

export interface ParsedSource {
  readonly parsed: ParsedDocuments;
  readonly language: 'json' | 'yaml';
}

const JSON_START = /^\ufeff?\s*[[{"]/;

/** Matches JSON keys that occur in site files and manifests, but never in a network config. */
export const NON_NETWORK_CONFIG_KEY = /"(apiVersion|bigips|net-conf\.json)"/;

/**
 * Parses a text as JSON or YAML, depending on its file name and first character. A site file or
 * manifest may be a YAML flow mapping, but a network config in braces must be strict JSON for flannel.
 */
export function parseJsonOrYaml(text: string, fileName: string): ParsedSource {
  const isYamlFile = /\.ya?ml$/i.test(fileName);
  if (!isYamlFile && (/\.(json|conf)$/i.test(fileName) || JSON_START.test(text))) {
    return { parsed: parseJson(text), language: 'json' };
  }

  const yaml = parseYamlDocuments(text);
  const looksLikeJson =
    JSON_START.test(text) || (yaml.ok && text[yaml.roots[0].span.start] === '{');
  const allowsYaml = yaml.ok && yaml.roots.some(isSiteOrManifest);
  if (!looksLikeJson || allowsYaml) return { parsed: yaml, language: 'yaml' };
  return { parsed: parseJson(text), language: 'json' };
}

/**
 * Parses a JSON file. A byte order mark (BOM) is accepted in site files and manifests, but not in a network config, because
 * flannel rejects it.
 */
function parseJson(text: string): ParsedDocuments {
  const parsedIgnoringBom = parseJsonText(text.replace(/^\ufeff/, ' '));
  const isNetworkConfig = parsedIgnoringBom.ok
    ? !isSiteOrManifest(parsedIgnoringBom.root)
    : !NON_NETWORK_CONFIG_KEY.test(text);
  const parsed =
    isNetworkConfig && text.startsWith('\ufeff') ? parseJsonText(text) : parsedIgnoringBom;
  return parsed.ok ? { ok: true, roots: [parsed.root] } : parsed;
}

function isSiteOrManifest(root: SourceNode): boolean {
  return looksLikeSite(root) || isManifest(root);
}
