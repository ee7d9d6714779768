import { parseMac } from '../../../util/net/mac.ts';

interface ShownTunnel {
  /** Null if the tunnel's heading was not pasted. */
  readonly name: string | null;
  readonly mac: string;
}

/**
 * Extracts each tunnel's name and MAC from the output of `tmsh show net tunnels tunnel
 * all-properties`. Prompts and other lines are ignored.
 */
export function parseShowTunnelsOutput(output: string): ShownTunnel[] {
  const tunnels: ShownTunnel[] = [];
  let name: string | null = null;
  for (const line of output.split(/\r?\n/)) {
    name = /^\s*Net::Tunnel:?\s+(\S+)/i.exec(line)?.[1] ?? name;
    const mac = parseMac(/^\s*MAC Address\s+(\S+)/i.exec(line)?.[1] ?? '');
    if (mac === null) continue;
    tunnels.push({ name, mac });
    name = null;
  }
  return tunnels;
}
