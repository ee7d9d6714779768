import path from 'node:path';
import { storesSubnetsInKubernetes } from '../../core/leases/leases.ts';
import {
  type Advice,
  advise,
  citeCommand,
  joinAdvice,
  nameCommand,
} from '../../core/model/advice.ts';
import { CliError, EXIT, usageError } from '../../core/model/errors.ts';
import type { FileFinding } from '../../core/model/finding.ts';
import type { Site } from '../../core/site/site.ts';
import type { CheckedDocument } from '../../core/validate/document.ts';
import { findDefaultSiteFile, suggestServiceSiteFile } from '../../io/files/site-file.ts';
import { readTextInput } from '../../io/files/text-file.ts';
import { formatFileFinding } from '../../io/output/file-findings.ts';
import type { Runtime } from '../../io/output/runtime.ts';
import { detectAdviceStyle } from '../../io/output/terminal/style.ts';
import { type EtcdFlags, isEtcdSettingOverridden } from './etcd-connection.ts';

/** The `--file` flag, and the flags that override settings in the site file. */
export type SiteFlags = EtcdFlags & {
  readonly file?: string | undefined;
  readonly nodeList?: string | undefined;
  readonly kubeconfig?: string | undefined;
};

export interface LoadedSite {
  readonly site: Site;
  readonly file: string;
  readonly text: string;
  /** The folder against which relative paths in the site file are resolved. */
  readonly folder: string;
}

/**
 * Loads the site file from `--file` or from the working directory, and prints its validation errors and warnings to
 * stderr.
 *
 * @param alternatives what the user can run instead, if there is no site file
 * @throws CliError (exit 3) if the file is missing or invalid
 */
export async function loadSite(
  flags: SiteFlags,
  runtime: Runtime,
  alternatives: readonly Advice[] = [],
): Promise<LoadedSite> {
  return (await loadOptionalSite(flags, runtime)) ?? throwMissingSiteFile(runtime, alternatives);
}

/**
 * Loads the site file if `--file` is set or the working directory has one. Otherwise returns null.
 */
export async function loadOptionalSite(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<LoadedSite | null> {
  const siteFile = await readSiteFile(flags, runtime);
  if (siteFile === null) return null;
  const site = applyNodeListFlags(requireValidSite(siteFile, runtime), flags, runtime);
  return { ...siteFile, site };
}

/**
 * Decides whether the Nodes are read from a file with `kubectl get nodes` output. `--node-list` overrides
 * `kubernetes.nodeList` in the site file, and `--kubeconfig` disables that setting.
 *
 * @throws CliError (exit 64) if `--node-list` is combined with leases in etcd or `--kubeconfig`
 */
function applyNodeListFlags(
  site: Site,
  { nodeList, kubeconfig }: SiteFlags,
  { cwd }: Runtime,
): Site {
  const { nodeList: declaredNodeList, ...kubernetes } = site.kubernetes;
  if (nodeList === undefined) {
    const usesNodeList = storesSubnetsInKubernetes(site) && !kubeconfig;
    return usesNodeList || declaredNodeList === undefined ? site : { ...site, kubernetes };
  }

  if (!storesSubnetsInKubernetes(site)) {
    throw usageError(
      `--node-list cannot be used, because the site file says that ${site.name} stores its leases in etcd.`,
      'If flanneld runs with --kube-subnet-mgr, set subnetManager: kubernetes in the site file. For another CNI plugin, set cni.',
    );
  }
  if (kubeconfig)
    throw usageError('--node-list cannot be used with --kubeconfig.', 'Omit one of them.');

  const file = nodeList === '-' ? '-' : path.resolve(cwd, nodeList);
  return { ...site, kubernetes: { ...kubernetes, nodeList: file } };
}

export interface SiteWithFindings extends LoadedSite {
  readonly findings: readonly FileFinding[];
}

/**
 * Loads the site file for `doctor`, even if it fails validation, and returns the site with its errors and warnings.
 */
export async function loadSiteWithFindings(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<SiteWithFindings> {
  return (await loadOptionalSiteWithFindings(flags, runtime)) ?? throwMissingSiteFile(runtime);
}

/** Loads the site file as `loadSiteWithFindings` does, but returns null if there is none. */
export async function loadOptionalSiteWithFindings(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<SiteWithFindings | null> {
  const siteFile = await readSiteFile(flags, runtime);
  if (siteFile === null) return null;
  const { parsedSite, findings } = siteFile.checked;
  const site = applyNodeListFlags(
    parsedSite ?? requireValidSite(siteFile, runtime),
    flags,
    runtime,
  );
  return { ...siteFile, site, findings };
}

/** @param preferredAlternative is printed before the advice to create a site file, but after a site file that this host already has */
export function throwMissingSiteFile(
  { cwd }: Runtime,
  alternatives: readonly Advice[] = [],
  preferredAlternative?: Advice,
): never {
  const preferred = preferredAlternative ? [preferredAlternative] : [];
  const serviceFileAdvice = suggestServiceSiteFile();
  const firstChoices =
    serviceFileAdvice === null
      ? [...preferred, advise`Pass --file, or run ${citeCommand('init')} to create a site file.`]
      : [serviceFileAdvice, ...preferred];

  throw new CliError(`No site file was found in ${cwd}.`, {
    exit: EXIT.invalid,
    fix: joinAdvice([...firstChoices, ...alternatives], '\n'),
  });
}

interface CheckedSiteFile extends Omit<LoadedSite, 'site'> {
  readonly checked: CheckedDocument;
}

async function readSiteFile(flags: SiteFlags, runtime: Runtime): Promise<CheckedSiteFile | null> {
  const file = flags.file ?? findDefaultSiteFile(runtime.cwd);
  if (file === null) return null;
  const text = await readTextInput(file, runtime);
  // The parsers and validators are imported lazily, since commands without a site file skip them.
  const { checkDocument } = await import('../../core/validate/document.ts');
  const folder = file === '-' ? runtime.cwd : path.dirname(path.resolve(runtime.cwd, file));
  const checked = checkDocument(text, file, { api: flags.etcdApi });
  if (checked.parsedSite) runtime.kubectl?.useSite(checked.parsedSite.kubernetes, folder);
  return { file, text, folder, checked };
}

export function printFileFindings(file: string, checked: CheckedDocument, runtime: Runtime): void {
  const style = detectAdviceStyle(runtime.stderr, runtime);
  for (const finding of checked.findings) {
    runtime.stderr.write(`${formatFileFinding(file, finding, checked.lines, style)}\n`);
  }
}

/**
 * Prints the validation errors and warnings of a site file to stderr, and returns the site.
 *
 * @throws CliError (exit 3) if the file is invalid or is not a site file
 */
function requireValidSite({ file, checked }: CheckedSiteFile, runtime: Runtime): Site {
  printFileFindings(file, checked, runtime);

  if (checked.kind === 'network-config' || checked.kind === 'manifest') {
    const content = checked.kind === 'manifest' ? 'a manifest' : 'a flannel network config';
    const init = { ...citeCommand('init'), overrides: { file: undefined } };
    const add = citeCommand('add', '--network-config FILE');
    throw new CliError(`${file} is not a site file. It is ${content}.`, {
      exit: EXIT.invalid,
      fix: advise`Run ${init} to create a site file, which contains the network config and the BIG-IPs. To write a network config from a JSON file, with a BIG-IP's lease, run ${add}.`,
    });
  }
  if (checked.site !== null) return checked.site;
  throw new CliError(`${file} is invalid. Nothing was read or changed.`, { exit: EXIT.invalid });
}

/**
 * Loads the site file for `list`, which also works without one. If the etcd endpoints are set by a
 * flag or a variable, an invalid site file in the working directory is ignored. With `--node-list` and
 * no site file, it returns a placeholder site.
 */
export async function loadSiteForListing(
  flags: SiteFlags,
  runtime: Runtime,
): Promise<LoadedSite | null> {
  let loaded: LoadedSite | null = null;
  try {
    loaded = await loadOptionalSite(flags, runtime);
  } catch (error) {
    const isFileRequired =
      flags.file !== undefined || !isEtcdSettingOverridden('endpoints', flags, runtime);
    const isInvalid = error instanceof CliError && error.exit === EXIT.invalid;
    if (isFileRequired || !isInvalid) throw error;
    runtime.stderr.write('warning: Ignoring the site file because it is invalid.\n');
  }

  if (loaded !== null || flags.nodeList === undefined) return loaded;
  return loadPlaceholderSite('kubernetes', flags, runtime);
}

/**
 * Creates a minimal site for a command that runs without a site file. It has no BIG-IPs and no
 * cluster CIDR, and its `file` is empty.
 */
export async function loadPlaceholderSite(
  subnetManager: 'etcd' | 'kubernetes',
  flags: SiteFlags,
  runtime: Runtime,
): Promise<LoadedSite> {
  const text = JSON.stringify({
    apiVersion: 'flannel-bigip/v1',
    kind: 'Site',
    name: 'nodes',
    subnetManager,
    network: { EnableIPv4: false, Backend: { Type: 'vxlan' } },
    ignore: [{ rule: 'range-empty', reason: 'unknown' }],
  });
  const { checkDocument } = await import('../../core/validate/document.ts');
  const checked = checkDocument(text, '', { api: 'v3' });
  const siteFile = { file: '', text, folder: runtime.cwd, checked };
  const site = applyNodeListFlags(requireValidSite(siteFile, runtime), flags, runtime);
  return { ...siteFile, site };
}

/**
 * Parses the site file in a support bundle, and returns the site together with its findings.
 *
 * @throws CliError (exit 3) if the text is not a site file
 */
export async function parseBundledSite(
  text: string,
  archive: string,
  options: { readonly isGenerated?: boolean } = {},
): Promise<Pick<SiteWithFindings, 'site' | 'findings'>> {
  const { checkDocument } = await import('../../core/validate/document.ts');
  const { parsedSite, findings } = checkDocument(text, 'site.yaml', options);
  if (parsedSite !== null) return { site: parsedSite, findings };
  throw new CliError(`The site file in ${archive} is invalid.`, {
    exit: EXIT.invalid,
    fix: `Use an archive that was created by ${nameCommand('doctor bundle')} in this or an earlier release.`,
  });
}
