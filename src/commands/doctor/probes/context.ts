import type { FlagOverrides } from '../../../core/model/advice.ts';
import type { FileFinding } from '../../../core/model/finding.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { ProviderFilter } from '../../../core/plan/options.ts';
import type { Site } from '../../../core/site/site.ts';
import type { ProviderAccess } from '../../../engine/providers.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import type { EtcdReadOptions } from '../../../providers/etcd/provider.ts';
import type { Derivation } from '../pure/derived/derivation.ts';

/** The input that the `doctor` commands pass to the probes: a site file, which may be invalid, and access to its systems. */
export interface ProbeContext {
  readonly runtime: Runtime;
  readonly site: Site;
  /** If false, `site` is a placeholder, and no BIG-IP can be read. */
  readonly hasSiteFile: boolean;
  /** Set if `doctor --bigip` built the site from the live systems, without a site file. */
  readonly derivation?: Derivation;
  /** The flags with which suggested commands reach the etcd of this run. Absent if those commands need none. */
  readonly etcdFlags?: FlagOverrides;
  readonly findings: readonly FileFinding[];
  isWatchPaused(): boolean;
  /** Parses the value of `--only`. Throws a usage error for an unknown name. */
  selectChecks(only: string | undefined): ProviderFilter;
  /** Reads only the Kubernetes Nodes, to learn their pod subnets. */
  readNodes(): Promise<ObservedState>;
  /**
   * Opens the providers that `filter` selects. BIG-IPs are skipped if there are no credentials.
   *
   * @param only the value of `--only` from which `filter` was derived
   */
  openProviders(
    only: string | undefined,
    filter: ProviderFilter,
    reads: ProbeReads,
  ): Promise<ProviderAccess>;
}

/** Selects the data that `doctor` reads beyond what `diff` and `apply` read. */
interface ProbeReads {
  readonly etcd: EtcdReadOptions;
  readonly host: ProviderAccess['host'];
  readonly pods: 'all';
  readonly isMacOptional: true;
}
