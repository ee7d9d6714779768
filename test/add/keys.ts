import type { Keyspace } from '../support/etcd/test-client.ts';
import { ETCD_PREFIX, nodeLease } from '../support/sites.ts';

export const CONFIG_KEY = `${ETCD_PREFIX}/config`;
export const WIDE_CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';
export const BIGIP_FLAGS = ['--public-ip', '10.1.10.245', '--vtep-mac', '00:0c:29:2e:db:2e'];
export const PEER_FLAGS = ['--public-ip', '10.1.10.246', '--vtep-mac', '00:0c:29:2e:db:3e'];
export const PEER_LEASE =
  '{"PublicIP":"10.1.10.246","BackendType":"vxlan","BackendData":{"VtepMAC":"00:0c:29:2e:db:3e"}}';

export const leaseKey = (thirdOctet: number) => `${ETCD_PREFIX}/subnets/10.244.${thirdOctet}.0-24`;
export const permanent = (value: string) => ({ value, expires: false });

export const configWithRange = (min: number, max: number) =>
  `{"Network":"10.244.0.0/16","SubnetMin":"10.244.${min}.0","SubnetMax":"10.244.${max}.0","Backend":{"Type":"vxlan"}}`;

export const NODE_LEASES: Keyspace = {
  [leaseKey(23)]: { value: nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'), expires: true },
  [leaseKey(57)]: { value: nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'), expires: true },
};

/** Returns the keys of a cluster with two nodes, and with leases without TTL by the third octet of their subnets. */
export function clusterKeys(
  config = WIDE_CONFIG,
  reservations: Readonly<Record<number, string>> = {},
): Keyspace {
  const reservationKeys = Object.entries(reservations).map(([thirdOctet, value]) => [
    leaseKey(Number(thirdOctet)),
    permanent(value),
  ]);
  return {
    [CONFIG_KEY]: permanent(config),
    ...NODE_LEASES,
    ...Object.fromEntries(reservationKeys),
  };
}

/** Gives a lease a VNI that the config does not have. Only with such a lease does a new range get the advice to restart flanneld. */
export const withOutdatedVni = (lease: string) => lease.replace('"VtepMAC"', '"VNI":7,$&');

export function clusterKeysWithOutdatedVni(config = WIDE_CONFIG): Keyspace {
  const value = withOutdatedVni(nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44'));
  return { ...clusterKeys(config), [leaseKey(23)]: { value, expires: true } };
}
