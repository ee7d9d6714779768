import type { EmbeddedConfig } from './embedded-configs.ts';
import type { LintOptions, LintResult } from './lint.ts';

/** The reason why a file was checked only in part. */
export type OmittedCheck =
  /** A network config for etcd was validated without `--bigip-subnet`, and its file writes no lease of a BIG-IP. */
  | 'subnet-not-given'
  /** Kubernetes allocates the subnets, so the network config cannot reserve one for a BIG-IP. */
  | 'subnet-in-kubernetes'
  /** Some of the file's configs have template placeholders instead of values. */
  | 'template';

/** Lists what the validation of one file's configs left out. */
export function listOmittedChecks(
  configs: readonly EmbeddedConfig[],
  results: readonly LintResult[],
  { reserved = [] }: LintOptions,
): OmittedCheck[] {
  // A file with nothing but templates is already reported as skipped or invalid.
  if (results.every(({ isTemplate }) => isTemplate)) return [];

  return configs.flatMap(({ kind, inKubernetes, leaseSubnets = [] }, index): OmittedCheck[] => {
    if (results[index]?.isTemplate) return ['template'];
    // A site file lists the subnets of its BIG-IPs.
    if (kind === 'site') return [];
    if (inKubernetes) return ['subnet-in-kubernetes'];
    return reserved.length + leaseSubnets.length === 0 ? ['subnet-not-given'] : [];
  });
}
