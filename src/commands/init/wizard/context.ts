import type { EtcdApi } from '../../../core/flannel/snapshot.ts';
import type { ExitCode } from '../../../core/model/errors.ts';
import type { ObservedState } from '../../../core/model/state.ts';
import type { EtcdSettings } from '../../../core/site/site.ts';
import type { Runtime } from '../../../io/output/runtime.ts';
import type { EtcdConnection } from '../../../providers/etcd/connection.ts';
import type { KubernetesProvider } from '../../../providers/kubernetes/provider.ts';
import type { InitOptions } from '../pure/options.ts';

/** The dependencies that the `init` command passes to the wizard. */
export interface WizardContext {
  readonly runtime: Runtime;
  /** The long names of all flags of `init`. */
  readonly optionNames: readonly string[];
  readonly providers: WizardProviders;
  /** Runs `apply` with this run's connection flags, except for those in `overrides`. */
  readonly runApply: (
    overrides: Pick<InitOptions, 'file' | 'endpoints' | 'nodeList'>,
  ) => Promise<ExitCode>;
}

/** Connects to etcd, Kubernetes and BIG-IPs with the same flags and environment as other commands. */
export interface WizardProviders {
  readonly defaultEtcdEndpoint: string;
  /** Returns whether a flag or an environment variable provides this etcd connection setting. */
  hasEtcdSetting(
    setting: 'endpoints' | 'cacert' | 'cert' | 'key' | 'prefix',
    flags: InitOptions,
    runtime: Runtime,
  ): boolean;
  /**
   * Combines flags, environment variables and flanneld's settings into an etcd connection. With
   * `offline`, it does not look for a password.
   */
  resolveEtcd(
    flags: InitOptions,
    runtime: Runtime,
    flanneld: {
      readonly etcd: EtcdSettings;
      readonly folder: string;
      readonly from: string;
    } | null,
    mode: { readonly offline: boolean },
  ): Promise<ResolvedEtcd>;
  /** Opens the cluster that the flags or the environment select. Returns null without a kubeconfig. */
  openCluster(flags: InitOptions, runtime: Runtime, server?: string): KubernetesProvider | null;
  /** Reads the pod subnets of the site in `flags.file`, from etcd or Kubernetes. */
  readPodSubnets(flags: InitOptions, runtime: Runtime): Promise<ObservedState>;
  /** Returns the timeout for requests to a BIG-IP, in milliseconds. */
  bigipTimeout(flags: InitOptions): number;
  /** Returns whether BIG-IP credentials are set, or can be prompted for. */
  canGetBigipCredentials(flags: InitOptions, runtime: Runtime): boolean;
  /** Hands the credentials that a BIG-IP has accepted to `apply`. */
  rememberBigipCredentials(
    runtime: Runtime,
    url: string,
    credentials: { readonly user: string; readonly password: string },
  ): void;
  warnInsecure(name: string, url: string, runtime: Runtime): void;
}

export interface ResolvedEtcd {
  readonly connection: EtcdConnection;
  readonly api: EtcdApi;
  /** The connection settings exactly as the user wrote them, before paths were resolved. */
  readonly origins: readonly { readonly option: string; readonly value: string }[];
}
