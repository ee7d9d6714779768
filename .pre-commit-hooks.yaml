- id: flannel-bigip
  name: flannel-bigip validate
  description: Validates flannel-bigip site files.
  # If pre-commit uses the system's Node.js, it puts a wrapper for the command `nodejs` into the first folder of PATH. `nodejs` is often
  # the distribution's old release. The entry removes that folder from PATH, so that the hook runs with the user's `node`.
  entry: &validate >-
    sh -c 'program=$(command -v flannel-bigip);
    case $NODE_VIRTUAL_ENV in *-system) PATH=${PATH#*:};; esac;
    exec "$program" validate "$@"' flannel-bigip
  language: node
  files: (^|/)flannel-bigip\.(ya?ml|json)$

- id: flannel-network-config
  name: flannel network config
  description: Validates flannel network configs, both as JSON files and as ConfigMaps in kube-flannel manifests.
  entry: *validate
  language: node
  files: (^|/)(net-conf\.json|kube-flannel[^/]*\.ya?ml)$
