// The iptables rules that Docker 20.10, flanneld v0.12 and kube-proxy 1.18 write on a node of the network 10.244.0.0/16.

const DOCKER_FORWARDING = [
  '-A FORWARD -j DOCKER-USER',
  '-A FORWARD -o docker0 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
  '-A FORWARD -o docker0 -j DOCKER',
  '-A FORWARD -i docker0 ! -o docker0 -j ACCEPT',
  '-A FORWARD -i docker0 -o docker0 -j ACCEPT',
  '-A DOCKER-USER -j RETURN',
];

export const FLANNELD_FORWARDING = [
  '-A FORWARD -s 10.244.0.0/16 -j ACCEPT',
  '-A FORWARD -d 10.244.0.0/16 -j ACCEPT',
];

export const KUBE_PROXY_FORWARDING = [
  '-A FORWARD -m comment --comment "kubernetes forwarding rules" -j KUBE-FORWARD',
  '-A KUBE-FORWARD -m conntrack --ctstate INVALID -j DROP',
  '-A KUBE-FORWARD -m comment --comment "kubernetes forwarding rules" -m mark --mark 0x4000/0x4000 -j ACCEPT',
  '-A KUBE-FORWARD -d 10.244.0.0/16 -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
];

export const KUBE_PROXY_NAT = [
  '-A POSTROUTING -m comment --comment "kubernetes postrouting rules" -j KUBE-POSTROUTING',
  '-A KUBE-POSTROUTING -m mark ! --mark 0x4000/0x4000 -j RETURN',
  '-A KUBE-POSTROUTING -j MARK --set-xmark 0x4000/0x0',
  '-A KUBE-POSTROUTING -j MASQUERADE',
];

/** The rules of `flanneld --ip-masq` that concern a pod's packets. */
export const FLANNELD_NAT = [
  '-A POSTROUTING -s 10.244.0.0/16 -d 10.244.0.0/16 -j RETURN',
  '-A POSTROUTING -s 10.244.0.0/16 ! -d 224.0.0.0/4 -j MASQUERADE',
];

export function dockerMasquerading(subnet: string): string {
  return `-A POSTROUTING -s ${subnet} ! -o docker0 -j MASQUERADE`;
}

export interface DockerRules {
  readonly nat?: readonly string[];
  /** The rules that follow Docker's own in the filter table. */
  readonly filter?: readonly string[];
  readonly policy?: 'ACCEPT' | 'DROP';
}

/** Renders a node's rules in the format of `iptables-save -c`. */
export function renderDockerRules({ nat = [], filter = [], policy = 'DROP' }: DockerRules): string {
  return [
    renderTable('nat', { POSTROUTING: 'ACCEPT' }, nat),
    renderTable('filter', { INPUT: 'ACCEPT', FORWARD: policy, DOCKER: '-' }, [
      ...DOCKER_FORWARDING,
      ...filter,
    ]),
  ].join('');
}

function renderTable(name: string, policies: Record<string, string>, rules: readonly string[]) {
  const chains = [...Object.keys(policies), ...rules.map((rule) => rule.split(' ')[1] ?? '')];
  return [
    `*${name}`,
    ...[...new Set(chains)].map((chain) => `:${chain} ${policies[chain] ?? '-'} [0:0]`),
    ...rules.map((rule) => `[0:0] ${rule}`),
    'COMMIT\n',
  ].join('\n');
}
