# These permissions are sufficient for static routes. In VXLAN mode, watch also reconciles the BIG-IP's Node, so add
# the rules for nodes from deploy/kubernetes/tunnel.yaml.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: watch
  namespace: flannel-bigip
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flannel-bigip-watch
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  # The next two rules are for Cilium and Calico. Other CNI plugins store pod subnets in the Nodes.
  - apiGroups: [cilium.io]
    resources: [ciliumnodes]
    verbs: [get, list, watch]
  - apiGroups: [projectcalico.org, crd.projectcalico.org]
    resources: [blockaffinities]
    verbs: [get, list, watch]
  # watch and doctor compare the pool members with the pods in EndpointSlices.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # Services tie pools, node ports and load balancer addresses to applications.
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  # The remaining rules are for doctor, diff and apply in the pod.
  # For OVN-Kubernetes (OpenShift): the return path depends on which namespaces use the BIG-IP as their external gateway.
  - apiGroups: [k8s.ovn.org]
    resources: [adminpolicybasedexternalroutes]
    verbs: [list]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  # Needed to find Container Ingress Services (CIS) and flannel's ConfigMap. This rule reveals the arguments and
  # literal environment variables of all workloads. If you remove it, doctor cannot check the settings of CIS.
  - apiGroups: [apps]
    resources: [deployments, daemonsets]
    verbs: [list]
  # Needed to read flannel's network config. If flannel's ConfigMap has another name in your cluster, add it here.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-flannel-cfg, canal-config, rke2-canal-config, flannel-config]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flannel-bigip-watch
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flannel-bigip-watch
subjects:
  - kind: ServiceAccount
    name: watch
    namespace: flannel-bigip
