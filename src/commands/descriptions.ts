/**
 * The descriptions of the top-level commands. They are separate from the commands' modules, so that
 * `flannel-bigip --help` can list the commands without loading them.
 */
export const COMMAND_DESCRIPTIONS = {
  add: "Add a BIG-IP's lease to flannel's network in etcd, without a site file",
  init: 'Create a site file, interactively or from the live state',
  validate: 'Validate site files, flannel network configs and ConfigMaps',
  diff: 'Show what apply or add would change (exit code 2 if there are differences)',
  apply: 'Update the BIG-IPs, Nodes and etcd to match the site file',
  watch: 'Continuously reconcile the live state with the site file',
  doctor: 'Diagnose connectivity problems (exit code 2 if a check fails)',
  list: 'List the pod subnets of the nodes, or the network objects on BIG-IPs',
  remove: 'Disconnect a BIG-IP from the cluster, or remove a lease or Node annotations',
  backup: "Back up flannel's etcd keys to a file, or list and delete backups",
  show: 'Show a past run, a backup or a saved plan, without connecting to anything',
  restore: "Roll back a run, or restore flannel's etcd keys from a backup",
  migrate: "Copy flannel's keys between etcd's v2 and v3 stores",
  node: "Manage this node's VTEP MAC address, Node annotations and kernel routes",
  completion: 'Print the shell completion script for bash, zsh or fish',
} as const;
