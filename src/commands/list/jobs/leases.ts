import { advise } from '../../../core/model/advice.ts';
import {
  CliError,
  EmptyEtcdError,
  EXIT,
  type ExitCode,
  usageError,
} from '../../../core/model/errors.ts';
import { inferCniFromNodes, type KubeNode } from '../../../core/model/kube-node.ts';
import {
  NO_OPTIONAL_READINGS,
  type ObservedState,
  type Provider,
  unwrapReadResult,
} from '../../../core/model/state.ts';
import type { Site } from '../../../core/site/site.ts';
import type { ProviderSet } from '../../../engine/providers.ts';
import { type Runtime, writeLine } from '../../../io/output/runtime.ts';
import { showWhileWaiting } from '../../../io/output/terminal/progress.ts';
import { detectStyle } from '../../../io/output/terminal/style.ts';
import { escapeUnprintable } from '../../../util/printable.ts';
import { createListChangeFormatter, formatListChangesAsJsonLines } from '../output/lease-events.ts';
import {
  LEASES_IN_KUBERNETES_HINT,
  type LeaseListView,
  printLeaseList,
} from '../output/write-leases.ts';
import { type LeaseListing, listLeases } from '../pure/lease-list.ts';
import { diffLeaseListings } from '../pure/list-changes.ts';
import type { NodeReader } from './node-names.ts';

/** A site and its file. The file name is empty if the site was derived from the cluster. */
interface SiteSource {
  readonly site: Site;
  readonly file: string;
}

/** Reads the leases from etcd or from the Nodes, and prints them. */
export async function showLeases(
  provider: Pick<Provider, 'at'> & { readonly name: 'etcd' | 'nodes' },
  loaded: SiteSource | null,
  view: LeaseListView,
  providers: ProviderSet,
  readNodesForNames: NodeReader,
): Promise<ExitCode> {
  const observed = await providers.read();
  if (observed.etcd.state === 'failed' && observed.etcd.why instanceof EmptyEtcdError) {
    const { message, fix = '' } = observed.etcd.why;
    throw new CliError(message, { fix: advise`${LEASES_IN_KUBERNETES_HINT}${fix}` });
  }
  // This throws if the leases could not be read.
  unwrapReadResult<unknown>(observed[provider.name]);

  // The address map shows no node names, so the Nodes are not read for it.
  const nodesForNames = view.output === 'map' ? [] : await readNodesForNames();
  const options = { ...view, location: provider.at, nodesForNames };
  await printLeaseList(observed, resolveSite(loaded, observed), options, providers.runtime);
  return EXIT.done;
}

/** Returns the site to display. Without a site file, the CNI plugin is inferred from the Nodes. */
function resolveSite(loaded: SiteSource | null, { nodes }: ObservedState): Site | null {
  if (loaded?.file !== '' || nodes.state !== 'read') return loaded?.site ?? null;
  return { ...loaded.site, cni: inferCniFromNodes(nodes.value) };
}

const SKIPPED = { state: 'skipped', why: 'Not needed for this list' } as const;

const EMPTY_STATE: ObservedState = {
  etcd: SKIPPED,
  nodes: SKIPPED,
  host: SKIPPED,
  ...NO_OPTIONAL_READINGS,
  bigips: new Map(),
};

/** Prints the leases, and then every change to them until standard output closes or the process ends. */
export async function watchLeases(
  provider: Provider,
  site: Site | null,
  isJson: boolean,
  runtime: Runtime,
  readNodesForNames: NodeReader,
): Promise<ExitCode> {
  if (!provider.follow) {
    throw usageError('Cannot watch Nodes that are read from a file.', 'Omit --watch.');
  }

  const formatRows = createListChangeFormatter(detectStyle(runtime.stdout, runtime.env));
  const logStatus = (text: string) => writeLine(runtime.stderr, escapeUnprintable(text));

  // A closed pipe, as with `| head`, is noticed only when a write to it fails.
  const outputClosed = new AbortController();
  runtime.stdout.once('error', () => outputClosed.abort());
  const updates = provider.follow(outputClosed.signal);

  const listWithNodeNames = createLeaseListerWithNodeNames(site, readNodesForNames);
  let previousListing: LeaseListing | null = null;
  let isDisconnected = false;
  let next = await showWhileWaiting(runtime, `Waiting for ${provider.at}`, updates.next());
  for (; !next.done; next = await updates.next()) {
    const result = next.value;
    if (result.state === 'failed') {
      if (!isDisconnected)
        logStatus(`Lost the connection to ${provider.at}. ${result.why.message} Retrying.`);
      isDisconnected = true;
      continue;
    }
    if (isDisconnected) logStatus(`Reconnected to ${provider.at}.`);
    isDisconnected = false;

    const observed = { ...EMPTY_STATE, [provider.name]: result };
    const currentListing = await listWithNodeNames(observed, previousListing);
    const changes = diffLeaseListings(previousListing, currentListing);
    previousListing = currentListing;
    if (changes.length > 0) {
      writeLine(
        runtime.stdout,
        isJson ? formatListChangesAsJsonLines(changes, runtime.formatAdvice) : formatRows(changes),
      );
    }
  }
  return EXIT.done;
}

/** Returns a function that lists the leases with node names. It reads the Nodes again only if a new lease needs a name. */
function createLeaseListerWithNodeNames(site: Site | null, readNodes: NodeReader) {
  let nodes: readonly KubeNode[] = [];
  return async (observed: ObservedState, previous: LeaseListing | null): Promise<LeaseListing> => {
    const listing = listLeases(observed, site, nodes);
    if (!hasNewLeaseWithoutName(previous, listing)) return listing;
    nodes = await readNodes();
    return listLeases(observed, site, nodes);
  };
}

/** Returns whether a new lease matches neither a BIG-IP nor any Node that was read. The lease's Node may have just joined. */
function hasNewLeaseWithoutName(previous: LeaseListing | null, current: LeaseListing): boolean {
  const previousKeys = new Set(previous?.leases.map(({ key }) => key));
  return current.leases.some(
    ({ key, name, node }) => name === null && node === null && !previousKeys.has(key),
  );
}
