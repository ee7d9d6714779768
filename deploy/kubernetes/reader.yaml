# A read-only service account for the network team. It can read only Nodes, pod subnets, EndpointSlices, Endpoints,
# Services, Deployments, namespaces, external gateway policies, Ingresses, Gateways, HTTPRoutes, NetworkPolicies and F5's
# custom resources. Use reader.conf.tmpl to generate its kubeconfig (docs/reference/permissions.md, "Kubernetes permissions").
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flannel-bigip-reader
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flannel-bigip-reader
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
  # init, diff and doctor read pod IPs and their nodes from EndpointSlices, so they need no access to Pods.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  # Before Kubernetes 1.21, the pods are read from Endpoints. Such a cluster needs the previous rule too.
  - apiGroups: [""]
    resources: [endpoints]
    verbs: [list]
  # Services tie pools, node ports and load balancer addresses to applications.
  - apiGroups: [""]
    resources: [services]
    verbs: [list]
  # For OVN-Kubernetes: verifies the return path by checking which namespaces use the BIG-IP as their external gateway.
  - apiGroups: [k8s.ovn.org]
    resources: [adminpolicybasedexternalroutes]
    verbs: [list]
  # Namespaces are also needed if Container Ingress Services selects them by label.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  # Needed to find Container Ingress Services (CIS). This rule reveals the arguments and literal environment variables
  # of all Deployments. If you remove it, doctor cannot check the settings of CIS.
  - apiGroups: [apps]
    resources: [deployments]
    verbs: [list]
  # doctor compares these resources with the BIG-IP. OpenShift Routes and the log of CIS are left out, because they can
  # contain private keys.
  - apiGroups: [cis.f5.com]
    resources: [virtualservers, transportservers, ingresslinks]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses, ingressclasses]
    verbs: [list]
  # doctor trace follows a URL through a gateway in the cluster.
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gateways, httproutes]
    verbs: [list]
  # If pods do not respond, doctor names the policies in their namespace that restrict ingress.
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flannel-bigip-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flannel-bigip-reader
subjects:
  - kind: ServiceAccount
    name: flannel-bigip-reader
    namespace: kube-system
---
# Kubernetes fills in the token, which is valid until this Secret is deleted.
apiVersion: v1
kind: Secret
metadata:
  name: flannel-bigip-reader
  namespace: kube-system
  annotations: { kubernetes.io/service-account.name: flannel-bigip-reader }
type: kubernetes.io/service-account-token
