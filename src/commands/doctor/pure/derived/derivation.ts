/**
 * Records how `doctor --bigip` built a site from the live systems, without a site file. Support bundles store it, so do not rename its
 * properties.
 */
export interface Derivation {
  /** The `--bigip` flags of the run, quoted for the shell. */
  readonly bigipFlags: string;
  /** The flags with which `init` writes a site file for this setup, quoted for the shell. */
  readonly initFlags: string;
  /** Set if static routes to nodes are unnecessary or cannot work for this cluster, and says why. `doctor` then checks only the pools and pings. */
  readonly unroutable?: { readonly message: string; readonly fix?: string | undefined };
}
