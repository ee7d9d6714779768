import { findLastEntry, findStringValue, type SourceNode } from '../../util/syntax/ast.ts';
import { parseKubeSubnetManagerFlag } from '../flannel/annotations.ts';
import { looksLikeSite } from './detect.ts';

/** The ConfigMap names of kube-flannel, its Helm chart and Canal. All three run flanneld with `--kube-subnet-mgr`. */
const FLANNEL_CONFIG_MAP_NAMES = ['kube-flannel-cfg', 'canal-config', 'rke2-canal-config'];

export function isManifest(root: SourceNode): boolean {
  const hasTypeFields = ['apiVersion', 'kind'].every((key) => findStringValue(root, key) !== null);
  return hasTypeFields && !looksLikeSite(root);
}

/**
 * Returns whether an object refers to flannel's ConfigMap by a well-known name such as
 * `kube-flannel-cfg`. The object may be a manifest, a Kustomize patch or a Kustomize generator.
 */
export function refersToFlannelConfigMap(object: SourceNode): boolean {
  const candidates = [
    object,
    findLastEntry(object, 'metadata')?.value,
    findLastEntry(object, 'target')?.value,
  ];
  return candidates.some((node) =>
    FLANNEL_CONFIG_MAP_NAMES.includes(findStringValue(node, 'name') ?? ''),
  );
}

/** Returns whether every flanneld in the manifests runs with `--kube-subnet-mgr`, or null if they start no flanneld. */
export function usesKubeSubnetManager(roots: readonly SourceNode[]): boolean | null {
  const commandLines = flattenObjectLists(roots).flatMap(listFlanneldCommandLines);
  if (commandLines.length === 0) return null;
  // An unknown value counts as true, because the rules for etcd could reject a config that works.
  return commandLines.every((commandLine) => parseKubeSubnetManagerFlag(commandLine) ?? true);
}

/** Returns the objects together with the `items` of every Kubernetes List among them. */
function flattenObjectLists(objects: readonly SourceNode[]): SourceNode[] {
  return objects.flatMap((object) => [
    object,
    ...flattenObjectLists(getArrayItems(object, 'items')),
  ]);
}

/** Returns the command line of each flanneld container in a DaemonSet or Pod. */
function listFlanneldCommandLines(object: SourceNode): string[] {
  const spec = findLastEntry(object, 'spec')?.value;
  const podSpec = findLastEntry(findLastEntry(spec, 'template')?.value, 'spec')?.value ?? spec;
  return getArrayItems(podSpec, 'containers').flatMap((container) => {
    const getWords = (key: string) =>
      getArrayItems(container, key).map((word) =>
        word.kind === 'string' ? String(word.value) : '',
      );
    // A container without `command` runs its image's entrypoint, so recognize flanneld by the image name in that case.
    const [program = findStringValue(container, 'image') ?? '', ...commandArguments] =
      getWords('command');
    const commandLine = ['', program, ...commandArguments, ...getWords('args')].join(' ');
    return /flanneld|^ \S*flannel([:@ ]|$)/.test(commandLine) ? [commandLine] : [];
  });
}

function getArrayItems(node: SourceNode | undefined, key: string): readonly SourceNode[] {
  const value = findLastEntry(node, key)?.value;
  return value?.kind === 'array' ? value.items : [];
}
