/** The values that flanneld writes to its `subnet.env` file for the CNI plugin. */
export interface SubnetEnv {
  /** The first host address of the node's subnet with its prefix length, e.g. `10.244.10.1/24`. */
  readonly subnet: string | null;
  readonly mtu: number | null;
  /** The address of Docker's bridge, in the format of `subnet`. `mk-docker-opts.sh -d` can replace the file with Docker's options. */
  readonly dockerBridgeAddress: string | null;
}

/** Parses flanneld's `subnet.env` file. Missing values are null. */
export function parseSubnetEnv(text: string): SubnetEnv {
  const values = new Map<string, string>();
  for (const line of text.split('\n')) {
    const match = /^\s*(?:export\s+)?(\w+)=["']?([^"'\s]*)/.exec(line);
    if (match) values.set(match[1] ?? '', match[2] ?? '');
  }
  const mtu = Number(values.get('FLANNEL_MTU'));
  return {
    subnet: values.get('FLANNEL_SUBNET') || null,
    mtu: mtu > 0 ? mtu : null,
    dockerBridgeAddress: values.get('DOCKER_OPT_BIP')?.replace(/^--bip=/, '') || null,
  };
}
