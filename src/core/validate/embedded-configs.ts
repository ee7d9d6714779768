/**
 * A network config is rarely a file of its own. It may be a string in a ConfigMap, an argument in a
 * script, or generated from Helm values. This module searches a file recursively for such configs,
 * and parses strings that may contain further documents.
 */

import type { Subnet } from '../../util/net/address.ts';
import {
  findLastEntry,
  findStringValue,
  type ObjectNode,
  type ParsedText,
  type SourceNode,
  type Span,
} from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import { requireSingleDocument } from '../../util/syntax/yaml.ts';
import { findNetworkConfigsInText, startsWithNetworkConfig } from './configs-in-text.ts';
import {
  looksLikeNetworkConfig,
  looksLikeSite,
  mayConcernFlannel,
  mentionsNetworkConfigKeys,
  type ValueContext,
} from './detect.ts';
import type { EtcdWrite } from './etcd-writes.ts';
import { isChartValues, renderChartConfig } from './helm-values.ts';
import { isManifest, refersToFlannelConfigMap, usesKubeSubnetManager } from './manifest.ts';
import { type ParsedSource, parseJsonOrYaml } from './parse-text.ts';
import { listBigipLeaseSubnets } from './script-leases.ts';
import type { ShellWord } from './shell-commands.ts';
import { chainExcerptMappings, createScalarExcerpt, type Excerpt } from './source-map.ts';

/** A site or a network config that was found in a file, at any depth. */
export interface EmbeddedConfig {
  readonly kind: 'site' | 'config';
  /** True if the config is a top-level document of the file, rather than nested in one. */
  readonly isWholeDocument: boolean;
  readonly parsed: ParsedText;
  /** The text that was parsed, and its mapping to positions in the file. */
  readonly excerpt: Excerpt;
  /** True if the config is not a string although it is in a ConfigMap's `data`, where Kubernetes accepts only strings. */
  readonly mustBeText: boolean;
  /** True if the flannel that reads this config stores its leases in Kubernetes. */
  readonly inKubernetes: boolean;
  /** True if the config is known to be for flannel v0.20 or later, as when it comes from flannel's Helm chart. */
  readonly isForRecentFlannel?: boolean;
  /** The subnets of the BIG-IP leases that the same file writes to etcd. */
  readonly leaseSubnets?: readonly Subnet[];
}

/** Finds the writes to etcd in a script. Only `validate` supplies one, so that other commands do not load the shell parser. */
export type ScriptReader = (script: Excerpt) => EtcdWrite[];

/** The context of a value that is searched for network configs: its key, its source text and what encloses it. */
interface Scope {
  /** The text from which the value was parsed. */
  readonly source: Excerpt;
  /** The value's key, or the name of the file that has the value as its content. */
  readonly name: string;
  readonly isWholeDocument: boolean;
  readonly context: ValueContext;
  /** True if the value is directly under a `data` key, as in a ConfigMap. */
  readonly isDataEntry: boolean;
  /** Whether flannel stores its leases in Kubernetes, or null if nothing has indicated that yet. */
  readonly inKubernetes: boolean | null;
  /** The number of enclosing strings that were parsed as documents. */
  readonly depth: number;
  readonly readScript: ScriptReader;
}

/** The maximum nesting of documents inside strings that is searched, such as a config in a script in a ConfigMap in a patch. */
const MAX_DEPTH = 4;

const NET_CONF_NAME = /(?:^|[^\w])net-conf\.json$/;

/** Matches the name of a file in a language with other quoting rules than the shell, such as Markdown, Terraform or Python. */
const NON_SHELL_FILE_NAME = /(?<!Dockerfile)\.(?!(?:sh|bash|service|local)$)\w+$/i;
const SHELL_SHEBANG = /^#!.*sh\b/;

/** Matches one of flannel's etcd keys as an argument of a command. */
const KEY_ARGUMENT = /\/(?:config|subnets\/\d\S{0,99})["']?\s/;

/** Matches JSON with one of flannel's keys, because other programs also have an etcd key named `config`, or the brace of split JSON. */
const FLANNEL_JSON = /^\s*\{(?:$|.*?(?:Network|Subnet(?:Len|Min|Max)|Backend))/s;

/** Matches the start of a JSON object whose quotes the shell has removed, or has left escaped. */
const MISQUOTED_JSON = /^\s*\{\s*(?:\w|\\"|$)/;

/** Matches Terraform and Packer variable files, whose arbitrary keys can resemble those of a network config. */
export const VARIABLES_FILE_NAME = /\.(tf|tfvars|pkr|pkrvars)\.json$/i;

/** cloud-init, Ansible, Terraform, Ignition and JSON Patch use these keys for the path and the content of a file. */
const FILE_PATH_KEYS = ['path', 'dest', 'filename'];
const FILE_CONTENT_KEYS = ['content', 'contents', 'value'];

/** Finds every site and flannel network config in a parsed file. */
export function findEmbeddedConfigs(
  source: Excerpt,
  fileName: string,
  parsed: ParsedSource,
  readScript: ScriptReader = () => [],
): EmbeddedConfig[] {
  // The writes of the whole file are collected, because each task of a playbook is a script of its own.
  const writes: EtcdWrite[] = [];
  const configs = findConfigsInDocuments(parsed, {
    source,
    name: fileName,
    isWholeDocument: true,
    context: 'json',
    isDataEntry: false,
    inKubernetes: null,
    depth: 0,
    readScript: (script) => {
      const scriptWrites = readScript(script);
      for (const write of scriptWrites) writes.push(write);
      return scriptWrites;
    },
  });

  const configWrites = writes.filter(({ leaseName }) => leaseName === null);
  // The only config of a file belongs to its only write, also if it gets there through a here-document or a temporary file.
  const soleWrite = configs.length === 1 && configWrites.length === 1 ? configWrites[0] : undefined;
  return configs.map((config) => {
    const write = soleWrite ?? configWrites.find(({ value }) => value === config.excerpt);
    return write
      ? { ...config, leaseSubnets: listBigipLeaseSubnets(writes, write.prefix) }
      : config;
  });
}

function findConfigsInDocuments(
  { parsed, language }: ParsedSource,
  scope: Scope,
): EmbeddedConfig[] {
  const { name, depth } = scope;
  // A site file must have only one YAML document. A file that also has Kubernetes objects does not count as a site file.
  const isSiteFile =
    parsed.ok && parsed.roots.some(looksLikeSite) && !parsed.roots.some(isManifest);
  if (isSiteFile && parsed.roots.length > 1) {
    const site = createConfigFromNode('site', parsed.roots[0], scope);
    return [{ ...site, parsed: requireSingleDocument(parsed.roots) }];
  }

  if (
    parsed.ok &&
    parsed.roots.some(({ kind }) => kind !== 'string') &&
    !isScript(parsed.roots, scope)
  ) {
    const inKubernetes = usesKubeSubnetManager(parsed.roots) ?? scope.inKubernetes;
    const context = VARIABLES_FILE_NAME.test(name) ? 'yaml' : language;
    return parsed.roots.flatMap((root) =>
      findConfigsInValue(root, { ...scope, context, inKubernetes }),
    );
  }

  // A JSON or YAML file with a syntax error is not searched as plain text. The error must be fixed first.
  const isStructuredFile = depth === 0 && /\.(ya?ml|json|conf)$/i.test(name);
  if (isStructuredFile) return [];

  // flanneld parses the whole text, so a comment before or after the config is an error, whatever the file's name.
  if (depth === 0 && startsWithNetworkConfig(scope.source.text)) {
    return [{ ...createConfigFromJsonText(scope.source, scope), isWholeDocument: true }];
  }
  return findConfigsInPlainText(scope);
}

/** Returns whether valid YAML is really a script. A colon and a space in a command's JSON make YAML take the command for a key. */
function isScript(roots: readonly SourceNode[], { source }: Scope): boolean {
  return (
    SHELL_SHEBANG.test(source.text) ||
    roots.some(
      (root) => root.kind === 'object' && root.entries.some(({ key }) => KEY_ARGUMENT.test(key)),
    )
  );
}

/** Finds the configs that commands write to etcd, as the shell passes them, and then any other config in the remaining text. */
function findConfigsInPlainText(scope: Scope): EmbeddedConfig[] {
  const { source, name, depth } = scope;
  const mayBeShell =
    depth > 0 || !NON_SHELL_FILE_NAME.test(name) || SHELL_SHEBANG.test(source.text);
  const writes = mayBeShell ? scope.readScript(source) : [];
  const values = writes.flatMap(({ leaseName, value }) =>
    leaseName === null && value ? [value] : [],
  );
  const jsonValues = new Map(
    values
      .filter(({ text }) => FLANNEL_JSON.test(text))
      .map((value) => [locateOpeningBrace(value).start, value]),
  );

  // The span of a brace that is escaped for the shell starts with the backslash.
  const braceOffsets = new Set(
    [...jsonValues.values()].map(locateOpeningBrace).flatMap(({ start, end }) => [start, end - 1]),
  );
  const otherConfigs = findJsonObjectsInText(scope).filter(
    ({ excerpt }) => !braceOffsets.has(locateOpeningBrace(excerpt).start),
  );
  // An unresolved value is probably one of the other configs. If there is none, the value is reported as not checked.
  const unresolvedValues =
    otherConfigs.length > 0 ? [] : values.filter(({ text }) => text.startsWith('$'));
  const writtenValues = [...jsonValues.values(), ...unresolvedValues];
  return [...writtenValues.map((value) => createConfigFromArgument(value, scope)), ...otherConfigs];
}

/** Returns the position in the file of a JSON object's first brace. It identifies an object that is found twice. */
function locateOpeningBrace({ text, span }: Excerpt): Span {
  const start = text.indexOf('{');
  return span({ start, end: start + 1 });
}

function createConfigFromArgument(argument: ShellWord, scope: Scope): EmbeddedConfig {
  const config = createConfigFromJsonText(argument, scope);
  if (config.parsed.ok || !(argument.isSplit || MISQUOTED_JSON.test(argument.text))) return config;

  const message = argument.isSplit
    ? 'The shell splits it into several arguments.'
    : 'After the shell has processed the quotes, its keys are not in double quotes.';
  const fix = argument.isSplit
    ? 'Put the JSON in single quotes, or the variable that holds it in double quotes.'
    : `Put the JSON in single quotes, without backslashes: '{"Network": ...}'.`;
  const span = { start: 0, end: argument.text.length };
  return { ...config, parsed: { ok: false, problems: [{ span, message, fix }] } };
}

function findJsonObjectsInText(scope: Scope): EmbeddedConfig[] {
  return findNetworkConfigsInText(scope.source.text).flatMap(
    ({ excerpt, isIdentifiedByContext }) => {
      const config = createConfigFromJsonText(chainExcerptMappings(scope.source, excerpt), scope);
      const hasFlannelKeys = config.parsed.ok
        ? looksLikeNetworkConfig(config.parsed.root, 'json')
        : mentionsNetworkConfigKeys(excerpt.text);
      return isIdentifiedByContext || hasFlannelKeys ? [config] : [];
    },
  );
}

function findConfigsInValue(node: SourceNode, scope: Scope): EmbeddedConfig[] {
  if (node.kind === 'object') return findConfigsInObject(node, scope);
  const isNetConf = NET_CONF_NAME.test(scope.name) && !scope.isWholeDocument;
  if (node.kind === 'array' && !isNetConf) return findConfigsInArray(node.items, scope);
  if (node.kind !== 'string') return isNetConf ? [createConfigFromNode('config', node, scope)] : [];

  const text = String(node.value);
  if (!isNetConf && !mayConcernFlannel(text) && !text.includes('/subnets/')) return [];
  const source = chainExcerptMappings(
    scope.source,
    createScalarExcerpt(text, node.span, scope.source.text),
  );
  if (isNetConf) return [createConfigFromJsonText(source, scope)];

  const depth = scope.depth + 1;
  if (depth > MAX_DEPTH) return [];
  const stringScope = { ...scope, source, isWholeDocument: false, isDataEntry: false, depth };
  return findConfigsInDocuments(parseJsonOrYaml(text, ''), stringScope);
}

function findConfigsInObject(node: ObjectNode, scope: Scope): EmbeddedConfig[] {
  const { name, context } = scope;
  if (context !== 'inside' && looksLikeSite(node))
    return [createConfigFromNode('site', node, scope)];
  const isKubernetesObject = isManifest(node);
  if (!isKubernetesObject) {
    if (NET_CONF_NAME.test(name)) return findConfigsInNetConfObject(node, scope);
    if (isChartValues(node, /values|flannel/i.test(name)))
      return [createConfigFromChartValues(node, scope)];
  }
  if (looksLikeNetworkConfig(node, context)) return [createConfigFromNode('config', node, scope)];

  const isFlannelConfigMap = refersToFlannelConfigMap(node);
  const inKubernetes = scope.inKubernetes ?? (isFlannelConfigMap || null);
  const childScope: Scope = { ...scope, context: 'inside', isWholeDocument: false, inKubernetes };
  if (isKubernetesObject && isFlannelConfigMap) {
    // flannel reads its config only from this key of the ConfigMap.
    const entry = findLastEntry(findLastEntry(node, 'data')?.value, 'net-conf.json');
    return entry
      ? findConfigsInValue(entry.value, { ...childScope, name: entry.key, isDataEntry: true })
      : [];
  }

  const netConfPath = findNetConfPath(node);
  return node.entries.flatMap(({ key, value }) => {
    const childName = netConfPath !== null && FILE_CONTENT_KEYS.includes(key) ? netConfPath : key;
    return findConfigsInValue(value, {
      ...childScope,
      name: childName,
      isDataEntry: name === 'data',
    });
  });
}

/**
 * Finds the config in an object that is the content of net-conf.json. Normally the object is the config itself. Ignition instead
 * puts the text under `inline`, or a URL under `source`.
 */
function findConfigsInNetConfObject(node: ObjectNode, scope: Scope): EmbeddedConfig[] {
  const inline = findLastEntry(node, 'inline')?.value;
  if (inline) return findConfigsInValue(inline, scope);
  return findLastEntry(node, 'source') ? [] : [createConfigFromNode('config', node, scope)];
}

/** If an object has a path that ends in net-conf.json, as in cloud-init, returns that path. Returns null if the content is encoded. */
function findNetConfPath(node: ObjectNode): string | null {
  const path =
    FILE_PATH_KEYS.map((key) => findStringValue(node, key)).find((value) => value !== null) ?? '';
  return NET_CONF_NAME.test(path) && findLastEntry(node, 'encoding') === undefined ? path : null;
}

/**
 * Searches the items of an array for configs. If the array is an etcdctl command line, the item
 * after the key `.../config` is a config.
 */
function findConfigsInArray(items: readonly SourceNode[], scope: Scope): EmbeddedConfig[] {
  const words = items.map((item) => (item.kind === 'string' ? String(item.value) : ''));
  const isEtcdWrite = words.some((word) => /^(set|put|mk|update)$/.test(word));
  const itemScope: Scope = {
    ...scope,
    context: 'inside',
    isWholeDocument: false,
    isDataEntry: false,
  };
  return items.flatMap((item, index) => {
    const isConfigArgument = isEtcdWrite && /\/config$/.test(words[index - 1] ?? '');
    return findConfigsInValue(item, {
      ...itemScope,
      name: isConfigArgument ? 'net-conf.json' : '',
    });
  });
}

function createConfigFromNode(
  kind: EmbeddedConfig['kind'],
  root: SourceNode,
  scope: Scope,
): EmbeddedConfig {
  return {
    kind,
    parsed: { ok: true, root },
    excerpt: scope.source,
    isWholeDocument: scope.isWholeDocument,
    mustBeText: scope.isDataEntry,
    inKubernetes: scope.inKubernetes ?? false,
  };
}

function createConfigFromJsonText(excerpt: Excerpt, scope: Scope): EmbeddedConfig {
  return {
    kind: 'config',
    parsed: parseJsonText(excerpt.text),
    excerpt,
    isWholeDocument: false,
    mustBeText: false,
    inKubernetes: scope.inKubernetes ?? false,
  };
}

function createConfigFromChartValues(values: ObjectNode, { source }: Scope): EmbeddedConfig {
  const { parsed, excerpt } = renderChartConfig(values, source.text);
  return {
    kind: 'config',
    parsed,
    excerpt: chainExcerptMappings(source, excerpt),
    isWholeDocument: false,
    mustBeText: false,
    inKubernetes: true,
    isForRecentFlannel: true,
  };
}
