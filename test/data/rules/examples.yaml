# Examples for each rule that `validate` reports. Every rule has at least one input that violates it, and one that does not.
# An example has one of these keys:
#   networkConfig  a network config
#   site           a complete site file
#   siteKeys       top-level keys that replace those of base-site.yaml
#   command        a `validate` command, which runs in a folder that contains base-site.yaml as flannel-bigip.yaml

unreadable-file:
  - isReported: true
    command: |
      flannel-bigip validate no-such-file.yaml
  - isReported: false
    command: |
      flannel-bigip validate flannel-bigip.yaml

no-files:
  - isReported: true
    command: |
      flannel-bigip validate sites/*.yaml
  - isReported: false
    command: |
      flannel-bigip validate *.yaml

no-network-config:
  - isReported: true
    site: |
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: kube-flannel-cfg
      data:
        cni-conf.json: "{}"
  - isReported: false
    site: |
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: kube-flannel-cfg
      data:
        net-conf.json: |
          {
            "Network": "10.244.0.0/16",
            "Backend": { "Type": "vxlan" }
          }

syntax:
  - isReported: true
    site: |
      apiVersion: flannel-bigip/v1
      kind: Site
      name: site-a
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        IPv6SubnetMax: fd00:10:244:63::
        Backend: { Type: vxlan }
  - isReported: false
    site: |
      apiVersion: flannel-bigip/v1
      kind: Site
      name: site-a
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        IPv6SubnetMax: "fd00:10:244:63::"
        Backend: { Type: vxlan }

missing-key:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          selfIP: 10.244.100.10
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e

wrong-type:
  - isReported: true
    siteKeys: |
      name: 5
  - isReported: false
    siteKeys: |
      name: "5"

wrong-value:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245/24
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00-0C-29-2E-DB-2E

typographic-character:
  - isReported: true
    siteKeys: |
      name: “site-a”
  - isReported: false
    siteKeys: |
      name: "site-a"

unknown-key:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMaks": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }

duplicate-key:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetLen": 25,
        "subnetLen": 24,
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetLen": 24,
        "IPv6SubnetLen": 64,
        "Backend": { "Type": "vxlan" }
      }

key-case:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "Backend": { "type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "Backend": { "Type": "VXLAN" }
      }

key-unread:
  - isReported: true
    command: |
      echo '{"Network":"10.244.0.0/16","EnableNFTables":true,"Backend":{"Type":"vxlan"}}' | flannel-bigip validate --flannel 0.22 -
  - isReported: false
    command: |
      echo '{"Network":"10.244.0.0/16","EnableNFTables":true,"Backend":{"Type":"vxlan"}}' | flannel-bigip validate --flannel 0.25 -

flannel-rejects:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.10.1",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.10.0",
        "Backend": { "Type": "vxlan" }
      }

curl-request:
  - isReported: true
    command: |
      echo 'curl http://127.0.0.1:2379/v2/keys/coreos.com/network/config -d "value={\"Network\":\"10.244.0.0/16\"}"' | flannel-bigip validate -
  - isReported: false
    command: |
      echo 'curl -X PUT http://127.0.0.1:2379/v2/keys/coreos.com/network/config -d "value={\"Network\":\"10.244.0.0/16\"}"' | flannel-bigip validate -

network-missing:
  - isReported: true
    networkConfig: |
      {
        "SubnetLen": 24,
        "Backend": { "Type": "vxlan" }
      }
  - isReported: true
    networkConfig: |
      {
        "EnableIPv4": false,
        "EnableIPv6": true,
        "IPv6Network": "fd00:10:244::/48",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "Backend": { "Type": "vxlan" }
      }

host-bits:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.10.0/16",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.10/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.10.0/23",
        "Backend": { "Type": "vxlan" }
      }

ipv6-unread:
  - isReported: true
    siteKeys: |
      etcd: { api: v2 }
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        Backend: { Type: vxlan }
      bigips: []
  - isReported: false
    siteKeys: |
      etcd: { api: v3 }
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        Backend: { Type: vxlan }
      bigips: []

ipv6-not-enabled:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        IPv6Network: "fd00:10:244::/48"
        Backend: { Type: vxlan }
      bigips: []
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        Backend: { Type: vxlan }
      bigips: []

range-reversed:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.100.0",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.99.0",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }

range-empty:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "EnableIPv4": false,
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "EnableIPv6": false,
        "Backend": { "Type": "vxlan" }
      }

range-small:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.97.0",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMin": "10.244.96.0",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan" }
      }

range-includes-bigip:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.100.0
        Backend: { Type: vxlan }
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan }

backend-not-vxlan:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: host-gw }
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16"
      }
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: VXLAN }

backend-key-unread:
  - isReported: true
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "Backend": { "Type": "vxlan", "ListenPort": 8472 }
      }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "Backend": { "Type": "vxlan", "Port": 8472 }
      }

vxlan-direct-routing:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan, DirectRouting: true }
  - isReported: false
    networkConfig: |
      {
        "Network": "10.244.0.0/16",
        "SubnetMax": "10.244.99.0",
        "Backend": { "Type": "vxlan", "DirectRouting": true }
      }

vxlan-gbp:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan, GBP: true }
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan, GBP: false }

vxlan-port:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan, Port: 4789 }
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        Backend: { Type: vxlan, Port: 0 }

family-mismatch:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        IPv6SubnetMax: "fd00:10:244:63::"
        Backend: { Type: vxlan }
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          ipv6Subnet: "fd00:10:244:64::/64"
          publicIPv6: "2001:db8:1::245"
          vtepMACv6: 00:0c:29:2e:db:2f
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMax: 10.244.99.0
        EnableIPv6: true
        IPv6Network: "fd00:10:244::/48"
        IPv6SubnetMax: "fd00:10:244:63::"
        Backend: { Type: vxlan }
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          ipv6Subnet: "fd00:10:244:64::/64"
          publicIPv6: "2001:db8:1::245"
          vtepMACv6: 00:0c:29:2e:db:2f

bigip-name-duplicate:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-1
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: BIGIP-1
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f

bigip-outside-network:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.245.0.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.255.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e

bigip-first-subnet:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.0.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.1.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e

bigip-subnet-overlap:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f

bigip-subnet-length:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/31
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/25
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e

public-ip-unusable:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 127.0.0.1
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 128.0.0.1
          vtepMAC: 00:0c:29:2e:db:2e

public-ip-in-network:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.244.100.10
          vtepMAC: 00:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.245.100.10
          vtepMAC: 00:0c:29:2e:db:2e

public-ip-duplicate:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2f
  - isReported: true
    siteKeys: |
      bigips:
        - { name: bigip-1, mode: static-routes, publicIP: 10.1.10.250 }
        - { name: bigip-2, mode: static-routes, publicIP: 10.1.10.250 }
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f

vtep-mac-unusable:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 01:0c:29:2e:db:2e
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 02:0c:29:2e:db:2e

vtep-mac-duplicate:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00-0C-29-2E-DB-2E
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f

self-ip-outside:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          selfIP: 10.244.101.10
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          selfIP: 10.244.100.254

self-ip-reserved:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          selfIP: 10.244.100.0
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          selfIP: 10.244.100.1

device-without-management:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: device
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: device
          management: { url: "https://10.1.1.245" }

management-duplicate:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          management: { url: "https://10.1.1.245" }
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f
          management: { url: "https://10.1.1.245/" }
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          management: { url: "https://10.1.1.245" }
        - name: bigip-2
          subnet: 10.244.101.0/24
          publicIP: 10.1.10.246
          vtepMAC: 00:0c:29:2e:db:2f
          management: { url: "https://10.1.1.246" }

key-of-other-mode:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          mode: static-routes
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          mode: static-routes
          publicIP: 10.1.10.245

ipv6-not-routed:
  - isReported: true
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: fd00:10:244::/56
        Backend: { Type: vxlan }
      bigips:
        - name: bigip-1
          mode: static-routes
          publicIP: 10.1.10.245
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        EnableIPv6: true
        IPv6Network: fd00:10:244::/56
        Backend: { Type: vxlan }
      bigips:
        - name: bigip-1
          mode: static-routes
          publicIP: 10.1.10.245
          publicIPv6: "fd00:10:1::245"

tunnel-name-reserved:
  - isReported: true
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          management: { url: "https://10.1.1.245", tunnel: k8s-tunnel }
  - isReported: false
    siteKeys: |
      bigips:
        - name: bigip-1
          subnet: 10.244.100.0/24
          publicIP: 10.1.10.245
          vtepMAC: 00:0c:29:2e:db:2e
          management: { url: "https://10.1.1.245", tunnel: fl-k8s }

unused-ignore:
  - isReported: true
    siteKeys: |
      ignore:
        - rule: vxlan-port
          reason: port 4789 on both sides
  - isReported: true
    command: |
      flannel-bigip validate --ignore vxlan-port
  - isReported: false
    siteKeys: |
      network:
        Network: 10.244.0.0/16
        SubnetMin: 10.244.10.0
        SubnetMax: 10.244.99.0
        SubnetLen: 24
        Backend: { Type: vxlan, Port: 4789 }
      ignore:
        - rule: vxlan-port
          place: /network/Backend
          reason: port 4789 on both sides

unused-option:
  - isReported: true
    command: |
      flannel-bigip validate --bigip-subnet 10.244.100.0/24
  - isReported: false
    command: |
      echo '{"Network":"10.244.0.0/16","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}' | flannel-bigip validate --bigip-subnet 10.244.100.0/24 -
