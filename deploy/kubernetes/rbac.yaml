# The service account for deployment.yaml. It can read Nodes and annotate them for Container Ingress Services (CIS).
apiVersion: v1
kind: ServiceAccount
metadata:
  name: flannel-bigip
  namespace: kube-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: flannel-bigip
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch, patch]
  # watch compares the pool members with the pods in EndpointSlices.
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
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: flannel-bigip
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: flannel-bigip
subjects:
  - kind: ServiceAccount
    name: flannel-bigip
    namespace: kube-system
