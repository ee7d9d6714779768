/**
 * For TLS passthrough, A/B deployments and multi-cluster ratios, no LTM policy names the pools. CIS attaches an iRule instead, which
 * looks them up in a data group. Both are recognized by name: they share a folder and, except for legacy Routes, a prefix.
 */

import type { VirtualServer } from '../model/bigip/objects.ts';

const TLS_RULE = /^(.*\/(?=openshift_)|.*_\d+_)(?:openshift_passthrough|tls)_irule$/;
const SPLIT_RULE = /^(.*[/_])ab_deployment_path_irule$/;
const REDIRECT_RULE = /[/_]http_redirect_irule(_nohost)?(_\d+)?$/;

const PASSTHROUGH_GROUP_SUFFIX = 'ssl_passthrough_servername_dg';
const SPLIT_GROUP_SUFFIX = 'ab_deployment_dg';
const CIS_DATA_GROUP =
  /[/_]((servername|serverssl|ab_deployment|https_redirect|host_path_rewrite)_dg|allowSourceRange)$/;

export function isCisRule(rulePath: string): boolean {
  return [TLS_RULE, SPLIT_RULE, REDIRECT_RULE].some((pattern) => pattern.test(rulePath));
}

/** Only the TLS iRule looks up wildcard hosts. The iRule for A/B over plain HTTP does not. */
export function looksUpWildcardHosts({
  rules = [],
}: Partial<Pick<VirtualServer, 'rules'>>): boolean {
  return rules.some((rule) => TLS_RULE.test(rule));
}

/** Returns whether CIS created a data group, for whatever purpose. */
export function isCisDataGroup(path: string): boolean {
  return CIS_DATA_GROUP.test(path);
}

/** Returns whether the records of a data group split traffic between pools. */
export function isSplitDataGroup(path: string): boolean {
  return path.endsWith(SPLIT_GROUP_SUFFIX);
}

/** Lists the full paths of the data groups in which a virtual server's iRules look for a pool. The data groups need not exist. */
export function listPoolDataGroupPaths({
  rules = [],
}: Partial<Pick<VirtualServer, 'rules'>>): string[] {
  const paths = rules.flatMap((rule) => {
    const [, tlsPrefix] = TLS_RULE.exec(rule) ?? [];
    if (tlsPrefix) return [tlsPrefix + SPLIT_GROUP_SUFFIX, tlsPrefix + PASSTHROUGH_GROUP_SUFFIX];

    const [, splitPrefix] = SPLIT_RULE.exec(rule) ?? [];
    return splitPrefix ? [splitPrefix + SPLIT_GROUP_SUFFIX] : [];
  });
  return [...new Set(paths)];
}
