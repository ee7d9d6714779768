import type { ForeignTunnel, TunnelDestination } from '../../../traffic/foreign-tunnels.ts';

/** How a site would cut off the pool members behind a foreign tunnel. */
export interface TunnelConflict {
  readonly tunnel: ForeignTunnel;
  readonly cause: 'same-tunnel' | 'same-partition' | 'overlap' | 'deletion';
  readonly destinations: readonly TunnelDestination[];
  /** For an overlap, the networks of the planned routes or self IPs that would get the members' traffic. */
  readonly networks: readonly string[];
}
