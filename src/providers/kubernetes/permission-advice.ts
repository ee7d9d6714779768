// Says which chart or manifest grants a permission that the API server has denied. That depends on how the account was created. A permission
// is usually missing because the image is newer than the manifests, so the accounts of earlier releases must be recognized too.

import { nameCommand } from '../../core/model/advice.ts';
import { capitalizeSentence } from '../../util/wording.ts';

/** A verb and a resource as in an RBAC rule. The resource may end with its API group, as in `ciliumnodes.cilium.io`. */
export interface Permission {
  readonly verb: string;
  readonly resource: string;
}

/** What created an account: the Helm chart, a manifest in deploy/kubernetes/, or something unknown. */
export type AccountOrigin = 'chart' | 'kustomization' | 'deployment' | 'reader' | 'unknown';

/** What a pod's environment shows about the manifests that created the pod. */
export interface PodTraits {
  /** The chart marks its pod after release 0.6. */
  readonly isMarkedByChart: boolean;
  /** The pods of the chart and of the kustomization have this volume. The pod of deployment.yaml does not. */
  readonly hasStateVolume: boolean;
}

const READER = 'deploy/kubernetes/reader.yaml';
const TUNNEL = 'deploy/kubernetes/tunnel.yaml';
const DEPLOYMENT_RBAC = 'deploy/kubernetes/rbac.yaml';
const KUSTOMIZATION_RBAC = 'deploy/kubernetes/leases-in-kubernetes/rbac.yaml';

/** The chart grants access to these resources only for a site with this CNI plugin. */
const CNI_BY_RESOURCE: Readonly<Record<string, string>> = {
  blockaffinities: 'calico',
  ciliumnodes: 'cilium',
  adminpolicybasedexternalroutes: 'ovn-kubernetes',
  namespaces: 'ovn-kubernetes',
};

export function readPodTraits(env: Readonly<Record<string, string | undefined>>): PodTraits {
  return {
    isMarkedByChart: env['FLANNEL_BIGIP_MANAGED_BY'] === 'helm',
    hasStateVolume: env['XDG_STATE_HOME'] === '/var/lib/state',
  };
}

/** Finds the service account that a 403 response names, as `NAMESPACE:NAME`. */
export function findServiceAccount(denial: string): string | undefined {
  return /system:serviceaccount:([\w-]+:[\w.-]+)/.exec(denial)?.[1];
}

/**
 * @param denial the body of the API server's 403 response, which names the user
 * @param pod undefined if the credentials come from a kubeconfig
 */
export function identifyAccountOrigin(denial: string, pod: PodTraits | undefined): AccountOrigin {
  if (pod?.isMarkedByChart) return 'chart';

  const [, name = ''] = findServiceAccount(denial)?.split(':') ?? [];
  if (name === 'flannel-bigip-reader') return 'reader';
  if (pod === undefined) return 'unknown';
  if (!pod.hasStateVolume) return name === 'flannel-bigip' ? 'deployment' : 'unknown';
  // Kustomize's namePrefix may precede the name.
  if (/(^|-)watch$/.test(name)) return 'kustomization';
  return name.includes('flannel-bigip') ? 'chart' : 'unknown';
}

/** Returns the fix for a denied request, in complete sentences. */
export function suggestPermissionFix(permission: Permission, origin: AccountOrigin): string {
  const fix = `${capitalizeSentence(adviseHowToGrant(permission, origin))}.`;
  const mayBeKubelet = origin === 'unknown' && ['get', 'patch'].includes(permission.verb);
  return mayBeKubelet
    ? `${fix} A kubelet's credentials work only for its own Node, with ${nameCommand('node annotate')}.`
    : fix;
}

/** Says how the account gets a permission. The result is a lower-case clause for use inside a message. */
export function adviseHowToGrant(permission: Permission, origin: AccountOrigin): string {
  const isWrite = ['create', 'patch', 'delete'].includes(permission.verb);
  return isWrite ? adviseOnNodeWrite(permission.verb, origin) : adviseOnRead(permission, origin);
}

function adviseOnRead({ resource }: Permission, origin: AccountOrigin): string {
  const [name = ''] = resource.split('.');
  switch (origin) {
    case 'chart': {
      const cni = CNI_BY_RESOURCE[name];
      return adviseChartUpgrade(cni && `if the site's cni is ${cni}`);
    }
    case 'kustomization':
      return adviseApplyingManifest(KUSTOMIZATION_RBAC);
    case 'deployment':
      return ['nodes', 'endpointslices', 'endpoints', 'services'].includes(name)
        ? adviseApplyingManifest(DEPLOYMENT_RBAC)
        : `copy the rule for ${name} from ${READER} to ${DEPLOYMENT_RBAC}, and apply that file`;
    case 'reader':
      return adviseApplyingManifest(READER);
    case 'unknown':
      return `ask a cluster administrator for the permission, or use ${READER}, which defines a service account that can read ${resource}`;
  }
}

/** flannel-bigip creates and deletes the BIG-IPs' Nodes in VXLAN mode. It patches those Nodes, or with leases in etcd, all Nodes. */
function adviseOnNodeWrite(verb: string, origin: AccountOrigin): string {
  if (origin === 'chart')
    return adviseChartUpgrade("for the site's BIG-IPs in VXLAN mode, unless dryRun is set");
  if (origin === 'deployment' && verb === 'patch') return adviseApplyingManifest(DEPLOYMENT_RBAC);
  if (origin === 'deployment' || origin === 'kustomization') {
    const manifest = origin === 'deployment' ? DEPLOYMENT_RBAC : KUSTOMIZATION_RBAC;
    return `copy the rules for nodes from ${TUNNEL} to ${manifest}, list your BIG-IPs in resourceNames, and apply that file`;
  }

  const request = origin === 'reader' ? '' : 'ask a cluster administrator for the permission, or ';
  const tunnelAdvice = `add the name of the BIG-IP's Node to ${TUNNEL} and apply that file, which extends the service account of ${READER}`;
  const annotationAdvice = `. To annotate other Nodes, use the service account of ${DEPLOYMENT_RBAC}`;
  return `${request}${tunnelAdvice}${verb === 'patch' ? annotationAdvice : ''}`;
}

function adviseChartUpgrade(condition: string | undefined): string {
  const advice =
    'run `helm upgrade` with the Helm chart of this flannel-bigip version and rbac.create: true, which grants the permission';
  return condition === undefined ? advice : `${advice} ${condition}`;
}

function adviseApplyingManifest(manifest: string): string {
  return `apply ${manifest} of this flannel-bigip version, which grants the permission`;
}
