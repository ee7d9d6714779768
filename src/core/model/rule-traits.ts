/** States how the planners, `doctor` and other commands treat the findings of each rule. docs/reference/rules.md defines the rules. */

import type { DEVICE_RULES, FILE_RULES, LIVE_RULES } from '../../generated/rule-ids.ts';

/** The id of a rule in docs/reference/rules.md. */
export type RuleId =
  (typeof FILE_RULES)[number] | (typeof LIVE_RULES)[number] | (typeof DEVICE_RULES)[number];

interface RuleTraits {
  /** What an error prevents: all writes of a command, those to its provider, one change, or nothing, because writing cannot make the problem worse. */
  readonly blocks: 'run' | 'provider' | 'one-change' | 'nothing';
  /** Groups the rules that commands treat alike. */
  readonly topic:
    | 'other'
    | 'command-line' // The choice of files and flags is wrong, rather than the content of a file.
    | 'allocation-range'
    | 'unreadable-entry' // flannel cannot parse a key or value.
    | 'lease-conflict' // Two leases conflict, and one of them may be an obsolete reservation.
    | 'unmatched-node' // A Node has no lease, or a lease has no Node. The planner's message describes the effect on CIS.
    | 'side-effect' // The finding concerns what `apply` would do, rather than a current problem.
    | 'tunnel-drift' // The tunnel differs from the site file, but may still carry traffic.
    | 'route-obstacle' // A route cannot be written, but its pods may still be reachable.
    | 'extra-route'; // A route is stale, or lies outside the cluster CIDR.
  /** The check of `doctor` that reports a finding in a BIG-IP's plan. Null selects the general check of the BIG-IP's mode. */
  readonly bigipCheck: 'bigip-fdb' | 'bigip-routes' | 'bigip-self-ip' | null;
  /** True if the problem also breaks traffic between nodes, which NodePort Services need. */
  readonly breaksNodePorts: boolean;
  /** `doctor` reports a warning about the Nodes' pod subnets as a failure, unless this is true because pods may still be reachable. */
  readonly staysWarning: boolean;
  /** True if a file's finding cannot be ignored, mostly because the file is unreadable, or flanneld would not start, hang or crash. */
  readonly isMandatory: boolean;
  /** True if `add` omits the finding, because it corrects the problem or names it among the remaining steps. */
  readonly isHandledByAdd: boolean;
  /** True if the confirmation prompt repeats the warning. */
  readonly isRepeatedInPrompt: boolean;
  /** Whether the warning predicts lost traffic, and so needs `--confirm`. The user may have asked for the loss by naming a deletion. */
  readonly isRisk: 'never' | 'always' | 'unless-deleted-by-name';
  /** True if each unit of an HA pair gets a finding, although the pair has only one problem. */
  readonly concernsHaPair: boolean;
  /** True if a finding during a rollback means that an object stays different from its original state. */
  readonly leavesRollbackIncomplete: boolean;
}

const ORDINARY: RuleTraits = {
  blocks: 'provider',
  topic: 'other',
  bigipCheck: null,
  breaksNodePorts: false,
  staysWarning: false,
  isMandatory: false,
  isHandledByAdd: false,
  isRepeatedInPrompt: false,
  isRisk: 'never',
  concernsHaPair: false,
  leavesRollbackIncomplete: false,
};

const MANDATORY: RuleTraits = { ...ORDINARY, isMandatory: true };
const NON_BLOCKING: RuleTraits = { ...ORDINARY, blocks: 'nothing' };
const COMMAND_LINE: RuleTraits = { ...MANDATORY, topic: 'command-line' };
const ALLOCATION_RANGE: RuleTraits = { ...ORDINARY, topic: 'allocation-range' };
const LEASE_CONFLICT: RuleTraits = { ...ORDINARY, topic: 'lease-conflict' };
const SIDE_EFFECT: RuleTraits = { ...ORDINARY, topic: 'side-effect' };
const TUNNEL_DRIFT: RuleTraits = { ...ORDINARY, topic: 'tunnel-drift' };
const ROUTE_OBSTACLE: RuleTraits = { ...ORDINARY, topic: 'route-obstacle' };
const OMITTED_ROUTE: RuleTraits = { ...ROUTE_OBSTACLE, blocks: 'one-change' };
const EXTRA_ROUTE: RuleTraits = { ...ORDINARY, topic: 'extra-route' };
const LOSS: RuleTraits = { ...ORDINARY, isRepeatedInPrompt: true, isRisk: 'always' };
const LOSS_OR_DELETION: RuleTraits = { ...LOSS, isRisk: 'unless-deleted-by-name' };
const FDB: RuleTraits = { ...ORDINARY, bigipCheck: 'bigip-fdb' };

const RULE_TRAITS: Readonly<Record<RuleId, RuleTraits>> = {
  // Files
  'unreadable-file': MANDATORY,
  'no-files': COMMAND_LINE,
  'no-network-config': COMMAND_LINE,
  syntax: MANDATORY,
  'missing-key': MANDATORY,
  'wrong-type': MANDATORY,
  'wrong-value': MANDATORY,
  'typographic-character': ORDINARY,
  'unknown-key': ORDINARY,
  'duplicate-key': ORDINARY,
  'key-case': ORDINARY,
  'key-unread': ORDINARY,
  'flannel-rejects': MANDATORY,
  'curl-request': ORDINARY,
  'network-missing': MANDATORY,
  'host-bits': ORDINARY,
  'ipv6-unread': ORDINARY,
  'ipv6-not-enabled': ORDINARY,
  'range-reversed': ALLOCATION_RANGE,
  'range-empty': ALLOCATION_RANGE,
  'range-small': ALLOCATION_RANGE,
  'range-includes-bigip': { ...ALLOCATION_RANGE, isHandledByAdd: true },
  'backend-not-vxlan': ORDINARY,
  'backend-key-unread': ORDINARY,
  'vxlan-direct-routing': ORDINARY,
  'vxlan-gbp': ORDINARY,
  'vxlan-port': { ...ORDINARY, isHandledByAdd: true },
  'family-mismatch': MANDATORY,
  'bigip-name-duplicate': MANDATORY,
  'bigip-outside-network': ORDINARY,
  'bigip-first-subnet': ORDINARY,
  'bigip-subnet-overlap': MANDATORY,
  'bigip-subnet-length': ORDINARY,
  'public-ip-unusable': ORDINARY,
  'public-ip-in-network': ORDINARY,
  'public-ip-duplicate': ORDINARY,
  'vtep-mac-unusable': ORDINARY,
  'vtep-mac-duplicate': ORDINARY,
  'self-ip-outside': { ...ORDINARY, bigipCheck: 'bigip-self-ip' },
  'self-ip-reserved': { ...ORDINARY, bigipCheck: 'bigip-self-ip' },
  'device-without-management': ORDINARY,
  'management-duplicate': ORDINARY,
  'key-of-other-mode': ORDINARY,
  'ipv6-not-routed': ORDINARY,
  'tunnel-name-reserved': ORDINARY,
  'unused-ignore': MANDATORY,
  'unused-option': COMMAND_LINE,

  // The running cluster
  'cluster-id-differs': ORDINARY,
  'subnet-held-by-node': ORDINARY,
  'public-ip-of-node': ORDINARY,
  'vtep-mac-of-node': ORDINARY,
  'node-outside-config': ORDINARY,
  'backend-differs': ORDINARY,
  'range-nearly-exhausted': ALLOCATION_RANGE,
  'undeclared-reservation': ORDINARY,
  'subnets-overlap': LEASE_CONFLICT,
  'config-unreadable': { ...ORDINARY, topic: 'unreadable-entry', staysWarning: true },
  'key-unreadable': { ...NON_BLOCKING, topic: 'unreadable-entry' },
  'value-unreadable': { ...NON_BLOCKING, topic: 'unreadable-entry' },
  'lease-no-public-ip': ORDINARY,
  'lease-no-vtep-mac': ORDINARY,
  'lease-no-vni': ORDINARY,
  'lease-other-backend': ORDINARY,
  'lease-host-bits': ORDINARY,
  'lease-family-mismatch': NON_BLOCKING,
  'lease-expires': ORDINARY,
  'public-ip-shared': { ...LEASE_CONFLICT, breaksNodePorts: true },
  'vtep-mac-shared': { ...LEASE_CONFLICT, breaksNodePorts: true },
  'stale-fdb-entry': SIDE_EFFECT,
  'flanneld-restart': SIDE_EFFECT,
  'new-network': SIDE_EFFECT,
  'prefix-among-leases': ORDINARY,
  'config-missing': ORDINARY,
  'other-store-in-use': SIDE_EFFECT,
  'vtep-mac-unverified': LOSS,
  'bigip-lease-removed': LOSS_OR_DELETION,
  'lease-redirected': LOSS_OR_DELETION,
  'self-ip-without-lease': LOSS,
  'gbp-changed': LOSS,
  'annotations-removed': LOSS_OR_DELETION,
  'lease-maybe-stale': { ...ORDINARY, isRepeatedInPrompt: true },
  'still-declared': ORDINARY,
  'not-in-backup': ORDINARY,
  'node-lease-not-restored': ORDINARY,
  'newer-lease': ORDINARY,
  'target-differs': NON_BLOCKING,
  'store-in-use': ORDINARY,
  'no-node-leases': ORDINARY,
  'node-without-lease': { ...NON_BLOCKING, topic: 'unmatched-node' },
  'node-ambiguous': ORDINARY,
  'lease-without-node': { ...ORDINARY, topic: 'unmatched-node' },
  'leases-in-kubernetes': ORDINARY,
  'lease-superseded': ORDINARY,
  'stale-arp-entry': ORDINARY,
  'node-name-taken': ORDINARY,
  'bigip-node-address': ORDINARY,
  'outside-cluster-cidr': ORDINARY,
  'cloud-deletes-node': ORDINARY,
  'node-never-ready': ORDINARY,
  'network-differs': { ...ORDINARY, staysWarning: true },
  'node-outside-network': ORDINARY,
  'node-address-in-network': { ...ORDINARY, breaksNodePorts: true, staysWarning: true },
  'node-without-subnet': ORDINARY,
  'node-on-hybrid-overlay': ORDINARY,

  // BIG-IPs
  'configsync-carries-tunnels': {
    ...ORDINARY,
    concernsHaPair: true,
    leavesRollbackIncomplete: true,
  },
  'profile-shared': TUNNEL_DRIFT,
  'vxlan-port-assumed': ORDINARY,
  'tunnel-interrupted': { ...ORDINARY, isRepeatedInPrompt: true },
  'tunnel-twin': ORDINARY,
  // The fix changes the BIG-IP's addresses, so no lease may be written with the current ones.
  'self-ip-elsewhere': { ...TUNNEL_DRIFT, blocks: 'run', bigipCheck: 'bigip-self-ip' },
  'self-ip-undeclared': { ...TUNNEL_DRIFT, bigipCheck: 'bigip-self-ip' },
  'self-ip-has-arp-entries': { ...SIDE_EFFECT, isRepeatedInPrompt: true },
  'local-address-no-self-ip': { ...NON_BLOCKING, bigipCheck: 'bigip-self-ip' },
  'route-domain-vlans': TUNNEL_DRIFT,
  'tunnel-in-use': ORDINARY,
  'tunnel-modified': { ...ORDINARY, blocks: 'run' },
  'object-differs': { ...TUNNEL_DRIFT, leavesRollbackIncomplete: true },
  'fdb-not-ours': FDB,
  'fdb-no-leases': FDB,
  'bigip-lease-missing': ORDINARY,
  'tunnel-missing': { ...SIDE_EFFECT, blocks: 'one-change' },
  'tunnel-mac': ORDINARY,
  'fdb-record-wrong': FDB,
  'node-not-annotated': ORDINARY,
  'gateway-unreachable': OMITTED_ROUTE,
  'gateway-shared': { ...OMITTED_ROUTE, staysWarning: true },
  'node-without-flannel': ORDINARY,
  'other-cluster': ORDINARY,
  'network-taken': { ...OMITTED_ROUTE, bigipCheck: 'bigip-routes' },
  'adopt-no-match': ORDINARY,
  'route-without-lease': EXTRA_ROUTE,
  'route-outside-network': EXTRA_ROUTE,
  'route-in-use': EXTRA_ROUTE,
  'wider-route': ROUTE_OBSTACLE,
  'routes-no-leases': ORDINARY,
  'routes-by-sync': OMITTED_ROUTE,
  'folder-synchronised': ROUTE_OBSTACLE,
  'other-mode-left': ORDINARY,
  'node-arp-entry': OMITTED_ROUTE,
  'cis-routes': ROUTE_OBSTACLE,
  'snat-from-pods': NON_BLOCKING,
  'read-denied': ORDINARY,
  'no-way-back': NON_BLOCKING,
  'namespace-isolated': NON_BLOCKING,
  'azure-route-table': ORDINARY,
  'next-hops-exhausted': { ...OMITTED_ROUTE, bigipCheck: 'bigip-routes' },
  'next-hop-waits': { ...ORDINARY, bigipCheck: 'bigip-routes' },
  'peer-missing': ORDINARY,
  'onboarding-deletes': ORDINARY,
  'routes-stay': { ...ORDINARY, leavesRollbackIncomplete: true },
  'rollback-maybe-unsaved': ORDINARY,
  'rollback-unverified': { ...ORDINARY, isRepeatedInPrompt: true },
  'rollback-mac-differs': LOSS,
  'rollback-incomplete': { ...ORDINARY, leavesRollbackIncomplete: true },
};

/** Returns the traits of a rule. A check without a rule, and a stored finding whose rule is unknown, get the ordinary traits. */
export function getRuleTraits(rule: RuleId | undefined): RuleTraits {
  return (rule && RULE_TRAITS[rule]) ?? ORDINARY;
}
