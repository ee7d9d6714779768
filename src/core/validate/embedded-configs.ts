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
} from '../../util/syntax/ast.ts';
import { parseJsonText } from '../../util/syntax/json.ts';
import { requireSingleDocument } from '../../util/syntax/yaml.ts';
import { unquoteSiteIntegers } from '../site/quoted-integers.ts';
import { isOtherProgramsConfig } from './config-keys.ts';
import { startsWithNetworkConfig } from './configs-in-text.ts';
import {
  hasSiteApiVersion,
  looksLikeNetworkConfig,
  looksLikeSite,
  mayConcernFlannel,
  SHELL_SHEBANG,
  type ValueContext,
} from './detect.ts';
import type { Doubt } from './doubts.ts';
import { isChartValues, renderChartConfig } from './helm-values.ts';
import { isManifest, refersToFlannelConfigMap, usesKubeSubnetManager } from './manifest.ts';
import { type ParsedSource, parseJsonOrYaml } from './parse-text.ts';
import {
  findConfigTexts,
  listConfigKeys,
  type ScriptReader,
  UNREAD_SCRIPT,
} from './script-configs.ts';
import { listBigipLeaseSubnets } from './script-leases.ts';
import type { CurlRequest } from './shell/curl-request.ts';
import type { ScriptReading } from './shell/etcd-writes.ts';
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
  readonly mustBeText?: boolean;
  /** True if the flannel that reads this config stores its leases in Kubernetes. */
  readonly inKubernetes: boolean;
  /** True if the config is known to be for flannel v0.20 or later, as when it comes from flannel's Helm chart. */
  readonly isForRecentFlannel?: boolean;
  /** The etcd key in front of the config, unless it is the key of a write that the shell parser has read. */
  readonly key?: string | undefined;
  /** The subnets of the BIG-IP leases that the same file writes to etcd. */
  readonly leaseSubnets?: readonly Subnet[];
  /** True if the file has one write of a config to etcd, and one JSON text for it. */
  readonly hasOnlyWrite?: boolean;
  /** Set if flannel may get something other than this text. */
  readonly doubt?: Doubt | undefined;
  /** True if the error in `parsed` comes from the shell's syntax, whatever the values of the variables are. */
  readonly isIndependentOfValues?: boolean;
}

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

/** Matches one of flannel's etcd keys as an argument of a command. */
const KEY_ARGUMENT = /\/(?:config|subnets\/\d\S{0,99})["']?\s/;

/** Matches Terraform and Packer variable files, whose arbitrary keys can resemble those of a network config. */
export const VARIABLES_FILE_NAME = /\.(tf|tfvars|pkr|pkrvars)\.json$/i;

/** cloud-init, Ansible, Terraform, Ignition and JSON Patch use these keys for the path and the content of a file. */
const FILE_PATH_KEYS = ['path', 'dest', 'filename'];
const FILE_CONTENT_KEYS = ['content', 'contents', 'value'];

/** Finds every site and flannel network config in a parsed file, and the curl requests and config keys of its scripts. */
export function findEmbeddedConfigs(
  source: Excerpt,
  fileName: string,
  parsed: ParsedSource,
  readScript: ScriptReader = () => UNREAD_SCRIPT,
): Readonly<{ configs: EmbeddedConfig[]; curlRequests: CurlRequest[]; configKeys: string[] }> {
  // The writes of the whole file are collected, because each task of a playbook is a script of its own.
  const readings: ScriptReading[] = [];
  const candidates = findConfigsInDocuments(parsed, {
    source,
    name: fileName,
    isWholeDocument: true,
    context: 'json',
    isDataEntry: false,
    inKubernetes: null,
    depth: 0,
    readScript: (script) => {
      const reading = readScript(script);
      readings.push(reading);
      return reading;
    },
  });

  const configs = candidates.filter(
    ({ key, excerpt }) => !isOtherProgramsConfig(key, excerpt.text),
  );

  const writes = readings.flatMap((reading) => reading.writes);
  const curlRequests = readings.flatMap((reading) => reading.curlRequests);
  const configWrites = writes.filter(({ leaseName }) => leaseName === null);
  // The only config of a file belongs to its only write, also if it gets there through a here-document or a temporary file.
  const jsonConfigs = configs.filter(
    ({ doubt, excerpt }) => doubt !== 'comment' && excerpt.text.includes('{'),
  );
  const soleWrite =
    jsonConfigs.length === 1 && configWrites.length === 1 ? configWrites[0] : undefined;
  const configsWithLeases = configs.map((config) => {
    const write = soleWrite ?? configWrites.find(({ value }) => value === config.excerpt);
    if (write === undefined) return config;
    const leaseSubnets = listBigipLeaseSubnets(writes, write.prefix);
    return { ...config, leaseSubnets, hasOnlyWrite: write === soleWrite };
  });
  const isFullyParsed = configs.every(({ doubt }) => doubt !== 'unparsed');
  const configKeys = isFullyParsed ? listConfigKeys(readings, configs, source.text) : [];
  return { configs: configsWithLeases, curlRequests, configKeys };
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

function findConfigsInPlainText(scope: Scope): EmbeddedConfig[] {
  const { source, name, depth } = scope;
  const mayBeShell =
    depth > 0 || !NON_SHELL_FILE_NAME.test(name) || SHELL_SHEBANG.test(source.text);
  const reading = mayBeShell ? scope.readScript(source) : UNREAD_SCRIPT;
  return findConfigTexts(source, depth === 0 ? name : null, reading).map(
    ({ excerpt, key, doubt, shellProblem }) => {
      const config = { key, doubt, ...createConfigFromJsonText(excerpt, scope) };
      if (shellProblem === undefined) return config;
      const span = { start: 0, end: excerpt.text.length };
      const { message, fix, isIndependentOfValues = false } = shellProblem;
      return {
        ...config,
        isIndependentOfValues,
        parsed: { ok: false, problems: [{ span, message, fix }] },
      };
    },
  );
}

function findConfigsInValue(value: SourceNode, scope: Scope): EmbeddedConfig[] {
  // Of a site that is nested in another document, such as Helm values, only the network config is checked. It may quote integers too.
  const isNestedSite = scope.context === 'inside' && hasSiteApiVersion(value);
  const node = isNestedSite ? unquoteSiteIntegers(value) : value;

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
 * Searches the items of an array for configs. If the array is an etcdctl command line, the item after the key `.../config` is a config.
 * Any other config in that command line also gets the preceding item as its key, so that `{{ key }}` counts as an unknown key.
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
    const key = isEtcdWrite ? words[index - 1] : undefined;
    const name = key?.endsWith('/config') ? 'net-conf.json' : '';
    return findConfigsInValue(item, { ...itemScope, name }).map((config) => ({ key, ...config }));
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
    inKubernetes: true,
    isForRecentFlannel: true,
  };
}
