import type { CisDeployment, CisSettings } from '../model/cis.ts';
import { readInteger } from './fields.ts';
import { type CisContainer, CisFlags } from './flags.ts';
import { DEFAULT_INGRESS_CLASS } from './ingress-class.ts';

export const DEFAULT_CUSTOM_RESOURCE_LABEL = 'f5cr=true';

/** Reads the arguments of a CIS container. Only the flags that flannel-bigip needs are kept, because others may hold secrets. */
export function readCisArguments(container: CisContainer): Omit<CisDeployment, 'name' | 'version'> {
  const flags = new CisFlags(container);
  const findRawValue = (name: string) => flags.listRawValues(name).at(-1);

  const poolMemberType = findRawValue('pool-member-type') ?? flags.getText('pool-member-type');
  const nodeSelector = findRawValue('node-label-selector');
  const [partition = ''] = flags.listRawValues('bigip-partition');
  const localClusterName = flags.getText('local-cluster-name') || null;
  return {
    tunnel: findRawValue('flannel-name') || null,
    agent: findRawValue('agent') || null,
    makesRoutes: flags.getBoolean('static-routing-mode') === true,
    ...(poolMemberType === undefined ? {} : { poolMemberType: poolMemberType || null }),
    ...(nodeSelector ? { nodeSelector } : {}),
    ...(/^[\w.-]+$/.test(partition) ? { partition } : {}),
    ...parseBigipUrl(findRawValue('bigip-url') ?? ''),
    ...(findRawValue('multi-cluster-mode') ? { multiCluster: { localClusterName } } : {}),
    settings: readSettings(flags),
  };
}

function readSettings(flags: CisFlags): CisSettings {
  const routeLabel = flags.getText('route-label');
  const defaultIngressAddress = flags.getText('default-ingress-ip');
  return {
    mode: readMode(flags),
    namespaces: flags.getList('namespace')?.filter((namespace) => namespace !== ''),
    namespaceLabel: flags.getText('namespace-label'),
    customResourceLabel: flags.getText('custom-resource-label', DEFAULT_CUSTOM_RESOURCE_LABEL),
    routeLabel: routeLabel && `f5type in (${routeLabel})`,
    ingressClass: flags.getText('ingress-class', DEFAULT_INGRESS_CLASS),
    loadBalancerClass: flags.getText('load-balancer-class'),
    defaultIngressAddress: defaultIngressAddress === '0.0.0.0' ? '' : defaultIngressAddress,
    routeAddress: flags.getText('route-vserver-addr'),
    defaultRouteDomain: readInteger(flags.getText('default-route-domain', '0')),
    managesIngresses: flags.getBoolean('manage-ingress', true),
    managesRoutes: flags.getBoolean('manage-routes'),
    managesConfigMaps: flags.getBoolean('manage-configmaps', true),
    requiresIngressClass: flags.getBoolean('manage-ingress-class-only'),
    requiresLoadBalancerClass: flags.getBoolean('manage-load-balancer-class-only'),
    resolvesIngressNames: flags.has('resolve-ingress-names'),
    usesIpam: flags.getBoolean('ipam'),
    isHubMode: flags.getBoolean('hubmode'),
  };
}

function readMode(flags: CisFlags): CisSettings['mode'] {
  const mode = flags.getText('controller-mode');
  if (mode === 'customresource' || mode === 'openshift' || mode === 'kubernetes') return mode;

  const isCustomResourceMode = flags.getBoolean('custom-resource-mode');
  if (mode !== '' || isCustomResourceMode === undefined) return undefined;
  return isCustomResourceMode ? 'customresource' : 'legacy';
}

/** Extracts the host and the port from a URL whose scheme is optional. The result is empty if the URL has no valid host. */
function parseBigipUrl(url: string): Pick<CisDeployment, 'bigipHost' | 'bigipPort'> {
  // The credentials are cut off at the last `@`, because a password may contain characters that would end the host.
  const address = url.slice(url.lastIndexOf('@') + 1).replace(/^\w+:\/\//, '');
  const [, ipv6, nameOrIpv4, port] =
    /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::([^:/]+))?(?:\/|$)/i.exec(address) ?? [];
  const bigipHost = (ipv6 ?? nameOrIpv4)?.toLowerCase();
  if (bigipHost === undefined) return {};
  return port === undefined ? { bigipHost } : { bigipHost, bigipPort: readInteger(port) ?? null };
}
