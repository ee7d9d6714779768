import type { Span } from '../../util/syntax/ast.ts';
import { DOUBTS } from './doubts.ts';
import type { EmbeddedConfig } from './embedded-configs.ts';
import type { CheckedConfig, LintOptions } from './lint.ts';

/** The reason why a file's configs were not compared with a BIG-IP's subnet. */
export type OmittedCheck =
  /** A network config for etcd was validated without `--bigip-subnet`, and its file writes no lease of a BIG-IP. */
  | 'subnet-not-given'
  /** Kubernetes allocates the subnets, so the network config cannot reserve one for a BIG-IP. */
  | 'subnet-in-kubernetes';

/** A place in a file at which flannel may get a config that was not checked. */
export interface UncheckedPart {
  readonly span: Span;
  readonly reason: string;
}

/** Lists the checks that the validation of one file's configs left out. */
export function listOmittedChecks(
  configs: readonly CheckedConfig[],
  { reserved = [] }: LintOptions,
): OmittedCheck[] {
  return configs.flatMap(({ source, isUnchecked }): OmittedCheck[] => {
    const { kind, inKubernetes, leaseSubnets = [] } = source;
    // A site file lists the subnets of its BIG-IPs.
    if (isUnchecked || kind === 'site') return [];
    if (inKubernetes) return ['subnet-in-kubernetes'];
    return reserved.length + leaseSubnets.length === 0 ? ['subnet-not-given'] : [];
  });
}

/** Lists the configs that could not be checked, and those that are valid as written but may be changed before flannel gets them. */
export function listUncheckedParts(configs: readonly CheckedConfig[]): UncheckedPart[] {
  const parts = configs.flatMap(({ source, isUnchecked }) => {
    if (source.doubt === undefined && !isUnchecked) return [];
    return { span: findConfigStart(source), reason: DOUBTS[source.doubt ?? 'placeholders'] };
  });
  return parts.toSorted((a, b) => a.span.start - b.span.start);
}

export function findConfigStart({ excerpt, parsed }: EmbeddedConfig): Span {
  const { start } = parsed.ok ? parsed.root.span : { start: 0 };
  return excerpt.span({ start, end: start + 1 });
}
