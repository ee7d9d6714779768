/** Records how `doctor --bigip` derived a site from the live systems. Support bundles store it, so its property names must not change. */
export interface Derivation {
  /** The `--bigip` flags of the run, quoted for the shell. */
  readonly bigipFlags: string;
  /** The flags with which `init` writes a site file for this setup, quoted for the shell. */
  readonly initFlags: string;
  /** Set for a cluster that needs no routes to its nodes, or that such routes cannot serve. Only its pools are checked. */
  readonly unroutable?: { readonly message: string; readonly fix?: string | undefined };
}
