import path from 'node:path';
import { advise } from '../../../core/model/advice.ts';
import { CliError, formatErrorWithFix, ignoreCliError } from '../../../core/model/errors.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import { NO_OPTIONAL_READINGS } from '../../../core/model/state.ts';
import { parseManagementUrl } from '../../../core/site/read-management.ts';
import { type Site, selectsCluster } from '../../../core/site/site.ts';
import { findSiteRoot } from '../../../core/validate/document.ts';
import { tryReadSiteFile } from '../../../io/files/read-site-file.ts';
import { findDefaultSiteFile } from '../../../io/files/site-file.ts';
import { readTextInput, VERBATIM_CONFIG_FILE } from '../../../io/files/text-file.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import { askChoice } from '../../../io/output/terminal/ask.ts';
import { escapeUnprintable } from '../../../io/output/terminal/style.ts';
import { writeAdvice, writeWrapped } from '../../../io/output/terminal/write-wrapped.ts';
import { resolveKubeconfigList } from '../../../providers/kubernetes/credentials/kubeconfig-paths.ts';
import { convertSiteDocumentToDraft } from '../pure/add-bigips.ts';
import type { Answers, InitFacts } from '../pure/answers.ts';
import { assignReservationsToNodes } from '../pure/existing/reservation-owners.ts';
import {
  convertFlagsToAnswers,
  doFlagsRequestNewSiteFile,
  type InitOptions,
} from '../pure/options.ts';
import type { SiteDraft } from '../pure/site-draft.ts';
import type { WizardProviders } from './context.ts';

/** An existing site file to which `init` adds BIG-IPs. */
export interface OpenedSite {
  readonly file: string;
  readonly text: string;
  /** What was read from the site file, etcd and Kubernetes. The BIG-IPs are read later, while `init` prompts. */
  readonly facts: Omit<InitFacts, 'flagAnswers' | 'bigipsByUrl'> & { readonly existing: SiteDraft };
  /** The management settings of the file's BIG-IPs, so that `init` can read them and find their HA peers. */
  readonly answers: Answers;
}

/**
 * Asks whether to add a BIG-IP to an existing site file, and opens the file if the user agrees.
 *
 * @returns null if there is no valid site file, or if the user wants a new one
 */
export async function offerToExtendSite(
  flags: InitOptions,
  runtime: Runtime,
  providers: WizardProviders,
): Promise<OpenedSite | null> {
  const file = flags.file ?? findDefaultSiteFile(runtime.cwd);
  if (file === null || file === '-' || doFlagsRequestNewSiteFile(flags)) return null;
  const site = tryReadSiteFile(file, runtime.cwd);
  if (site === null) return null;

  const clusterMismatch = await describeClusterMismatch(site, file, flags, runtime, providers);
  assertBigipsAreNew(flags, site, file, clusterMismatch);
  if (clusterMismatch) writeWrapped(runtime.stderr, `warning: ${clusterMismatch}`, runtime.env);

  const bigipNames = site.bigips.map(({ name }) => name).join(', ') || 'no BIG-IPs yet';
  const message = escapeUnprintable(
    `${file} already defines the site ${site.name}, with ${bigipNames}. What do you want to do?`,
  );
  const choices = [
    { value: 'add', name: 'Add a BIG-IP to this file' },
    { value: 'replace', name: 'Replace it with a new site file' },
  ];
  const choice = await askChoice(runtime, message, choices, 'add');
  return choice === 'add' ? openSiteFile({ ...flags, file }, runtime, providers) : null;
}

/** Throws if a `--bigip` flag has the management URL of a BIG-IP that is already in the site file. */
function assertBigipsAreNew(
  flags: InitOptions,
  site: Site,
  file: string,
  clusterMismatch: string | null,
): void {
  for (const [id, value] of convertFlagsToAnswers(flags)) {
    const url = id.endsWith('.management') ? parseManagementUrl(value) : null;
    const duplicate = site.bigips.find(({ management }) => url && management?.url === url);
    if (duplicate === undefined) continue;

    const hint =
      clusterMismatch ?? 'For another cluster, use a separate file, as in --file other.yaml.';
    throw new CliError(`${file} already has the BIG-IP at ${url}, named ${duplicate.name}.`, {
      fix: `${hint} To replace ${file}, pass --force.`,
    });
  }
}

/** Returns a warning if the flags or kubectl's context select another cluster than the site file, else null. */
async function describeClusterMismatch(
  { name, kubernetes }: Site,
  file: string,
  flags: InitOptions,
  runtime: Runtime,
  providers: WizardProviders,
): Promise<string | null> {
  if (!selectsCluster(kubernetes)) return null;
  const { kubeconfig, context } = kubernetes;
  const siteFolder = path.dirname(path.resolve(runtime.cwd, file));
  const siteFlags = {
    ...flags,
    kubeconfig: kubeconfig && resolveKubeconfigList(kubeconfig, siteFolder, runtime.env),
    context,
  };
  const [declared, selected] = await Promise.all([
    identifyCluster(siteFlags, runtime, providers),
    identifyCluster(flags, runtime, providers),
  ]);

  if (!declared || !selected || declared.server === selected.server) return null;
  // One cluster can have several API server addresses, but they share a CA.
  if (declared.ca !== undefined && declared.ca === selected.ca) return null;
  return `The site ${name} uses the cluster at ${declared.server}, but the context ${selected.context} points to another cluster at ${selected.server}. For that cluster, use a separate file, as in --file other.yaml.`;
}

/** Reads a cluster's server, context and CA from its kubeconfig. Returns null without a usable one. */
async function identifyCluster(flags: InitOptions, runtime: Runtime, providers: WizardProviders) {
  try {
    const { kubeconfig } = (await providers.openCluster(flags, runtime)?.client()) ?? {};
    if (kubeconfig === undefined) return null;
    const { server, context, config } = kubeconfig;
    return { server, context, ca: config.getCurrentCluster()?.caData };
  } catch (error) {
    return ignoreCliError(error);
  }
}

async function openSiteFile(
  flags: InitOptions & { readonly file: string },
  runtime: Runtime,
  providers: WizardProviders,
): Promise<OpenedSite | null> {
  const { file } = flags;
  const text = await readTextInput(file, runtime, VERBATIM_CONFIG_FILE);
  const root = findSiteRoot(text, file);
  if (root === null) return null;
  const existing = convertSiteDocumentToDraft(root);
  const { name, etcd, cni = 'flannel', kubernetes } = existing;

  const observed = flags.offline ? null : await readPodSubnetsOrWarn(flags, runtime, providers);
  const etcdState = observed?.etcd.state === 'read' ? observed.etcd.value.keys : null;
  const nodes = observed?.nodes.state === 'read' ? observed.nodes.value : [];
  const cluster = kubernetes
    ? { cni, kubernetes, network: null, nodes, observed: observed ?? NO_OPTIONAL_READINGS }
    : null;

  const leaseFacts = assignReservationsToNodes(etcdState, nodes, existing.annotatedCluster?.nodes);
  const facts = { name, etcd, existing, ...leaseFacts, cluster };
  return { file, text, facts, answers: convertSiteFileToAnswers(existing, flags) };
}

/** Reads the nodes' pod subnets as `diff` does. If that fails, it warns that conflicts with nodes cannot be checked, and continues. */
async function readPodSubnetsOrWarn(
  flags: InitOptions,
  runtime: Runtime,
  providers: WizardProviders,
): Promise<ObservedState | null> {
  const warn = (error: CliError) => {
    const text = advise`warning: The new BIG-IP cannot be checked for conflicts with running nodes. ${formatErrorWithFix(error)}`;
    writeAdvice(runtime.stderr, text, runtime);
  };

  try {
    const observed = await providers.readPodSubnets(flags, runtime);
    for (const result of [observed.etcd, observed.nodes]) {
      if (result.state === 'failed') warn(result.why);
    }
    return observed;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    warn(error);
    return null;
  }
}

function convertSiteFileToAnswers({ bigips }: SiteDraft, { withoutCis }: InitOptions): Answers {
  const answers = new Map<string, string>();
  for (const [index, { management = {}, mode = 'vxlan' }] of bigips.entries()) {
    const { url, ca, fingerprint } = management;
    for (const [key, value] of Object.entries({ management: url, ca, fingerprint, mode })) {
      if (value !== undefined) answers.set(`bigips.${index}.${key}`, value);
    }
  }

  const tunnelBigips = bigips.filter(({ mode }) => mode !== 'static-routes');
  if (tunnelBigips.length > 0) {
    const isCisDisabled = withoutCis || tunnelBigips.some(({ cis }) => cis === false);
    answers.set('cis', isCisDisabled ? 'no' : 'yes');
  }
  return answers;
}
