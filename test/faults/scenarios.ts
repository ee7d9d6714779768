import type { Keyspace } from '../support/etcd/test-client.ts';
import {
  CONFIG_VALUE,
  ETCD_PREFIX,
  HA_PAIR_SITE_YAML,
  LEASE_VALUE,
  nodeLease,
} from '../support/sites.ts';

export type Api = 'v2' | 'v3';

/** What both of etcd's stores hold. */
export type Stores = Readonly<Record<Api, Keyspace>>;

/** A writing command and what it is to make of etcd. */
export interface Scenario {
  readonly name: string;
  readonly args: readonly string[];
  /** How it is run again after it was stopped; like `args` where absent. */
  readonly retryArgs?: readonly string[];
  /** True if the command must run in a folder without a site file. */
  readonly hasNoSiteFile?: true;
  readonly before: Stores;
  readonly after: Stores;
  /**
   * A command that is run beforehand, on these stores, and leaves a file; on the stores of `before`
   * where absent, which ties it to their revisions.
   */
  readonly first?: { readonly args: readonly string[]; readonly stores?: Stores };
}

/** In the arguments of a scenario, this stands for the ID of the run of `first`. */
export const FIRST_RUN = '<run>';

/** The site file in the folder of a scenario. */
export const SITE_FILE = HA_PAIR_SITE_YAML;

const CONFIG = `${ETCD_PREFIX}/config`;
const subnet = (n: number) => `${ETCD_PREFIX}/subnets/10.244.${n}.0-24`;
const permanent = (value: string) => ({ value, expires: false });
const bigipLease = (n: number, mac: string, fields: object = {}) => {
  const text = LEASE_VALUE.replace('10.1.10.245', `10.1.10.${n}`).replace('2e:db:2e', mac);
  return permanent(JSON.stringify({ ...JSON.parse(text), ...fields }));
};

const pickKeys = (keys: Keyspace, ...names: readonly string[]): Keyspace =>
  Object.fromEntries(Object.entries(keys).filter(([key]) => names.includes(key)));

const NODE_VALUE = nodeLease('10.1.10.151', '5a:7d:2e:91:0c:44');
const NODE = { [subnet(23)]: { value: NODE_VALUE, expires: true } };
const SECOND_NODE = {
  [subnet(24)]: { value: nodeLease('10.1.10.152', '5a:7d:2e:91:0c:45'), expires: true },
};

/** Keys of other people: beside the network, in another network, and odd ones. */
const OTHER_API_KEYS: Keyspace = {
  '/somebody/else': permanent('untouched'),
  '/coreos.com/network2/config': permanent('{"Network":"10.99.0.0/16"}'),
  '/coreos.com/network2/subnets/10.244.100.0-24': permanent(LEASE_VALUE),
};
const FOREIGN: Keyspace = { ...OTHER_API_KEYS, ...NODE };

const DESIRED_KEYS: Keyspace = {
  ...FOREIGN,
  [CONFIG]: permanent(CONFIG_VALUE),
  [subnet(100)]: bigipLease(245, '2e:db:2e'),
  [subnet(101)]: bigipLease(246, '2e:db:3e'),
};
/** As `DESIRED_KEYS`, with another config and other MACs and addresses. */
const DRIFTED_KEYS: Keyspace = {
  ...FOREIGN,
  [CONFIG]: permanent(
    '{"Network":"10.244.0.0/16","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}',
  ),
  [subnet(100)]: bigipLease(247, '2e:db:98'),
  [subnet(101)]: bigipLease(248, '2e:db:99'),
};
/** What `apply` makes of `DRIFTED_KEYS`. */
const REPLACED_KEYS: Keyspace = {
  ...DESIRED_KEYS,
  [subnet(100)]: bigipLease(245, '2e:db:2e', { Replaced: ['10.1.10.247', '00:0c:29:2e:db:98'] }),
  [subnet(101)]: bigipLease(246, '2e:db:3e', { Replaced: ['10.1.10.248', '00:0c:29:2e:db:99'] }),
};
/** What the rollback of that `apply` makes of `REPLACED_KEYS`. */
const ROLLED_BACK_KEYS: Keyspace = {
  ...DRIFTED_KEYS,
  [subnet(100)]: bigipLease(247, '2e:db:98', { Replaced: ['10.1.10.245', '00:0c:29:2e:db:2e'] }),
  [subnet(101)]: bigipLease(248, '2e:db:99', { Replaced: ['10.1.10.246', '00:0c:29:2e:db:3e'] }),
};
const WITHOUT_BIGIPS: Keyspace = {
  ...FOREIGN,
  [CONFIG]: permanent('{ "Network": "10.244.0.0/16", "Backend": { "Type": "vxlan" } }'),
};
const SURPLUS_LEASE = { [subnet(102)]: bigipLease(249, '2e:db:4e') };

/** Every command that writes, on one of the stores; the other one must stay as it is. */
export function scenarios(api: Api): readonly Scenario[] {
  const otherApi = api === 'v2' ? 'v3' : 'v2';
  const stores = (selectedApiKeys: Keyspace, otherApiKeys: Keyspace = OTHER_API_KEYS): Stores =>
    api === 'v2'
      ? { v2: selectedApiKeys, v3: otherApiKeys }
      : { v2: otherApiKeys, v3: selectedApiKeys };
  const apiArgs = ['--etcd-api', api];
  return [
    {
      name: 'apply to nothing',
      args: ['apply', '--yes', ...apiArgs],
      before: stores(FOREIGN),
      after: stores(DESIRED_KEYS),
    },
    {
      name: 'apply over other values',
      args: ['apply', '--confirm', 'site-a', ...apiArgs],
      before: stores(DRIFTED_KEYS),
      after: stores(REPLACED_KEYS),
    },
    {
      name: 'apply --prune',
      args: ['apply', '--prune', '--confirm', 'site-a', ...apiArgs],
      before: stores({ ...DRIFTED_KEYS, ...SURPLUS_LEASE }),
      after: stores(REPLACED_KEYS),
    },
    {
      name: 'apply --rewrite',
      args: ['apply', '--rewrite', '--yes', ...apiArgs],
      before: stores(DESIRED_KEYS),
      after: stores(DESIRED_KEYS),
    },
    {
      name: 'apply --plan',
      first: { args: ['diff', '--save', 'plan.json', ...apiArgs] },
      args: ['apply', '--plan', 'plan.json', '--confirm', 'site-a', ...apiArgs],
      before: stores(DRIFTED_KEYS),
      after: stores(REPLACED_KEYS),
    },
    {
      name: 'remove',
      args: ['remove', 'bigip-1', 'bigip-2', '--yes', ...apiArgs],
      retryArgs: ['remove', 'bigip-1', 'bigip-2', '--yes', '--ignore-not-found', ...apiArgs],
      before: stores(DESIRED_KEYS),
      after: stores({ ...FOREIGN, [CONFIG]: permanent(CONFIG_VALUE) }),
    },
    {
      name: 'restore --include-nodes',
      first: { args: ['backup', 'kept.json', ...apiArgs], stores: stores(DESIRED_KEYS) },
      args: ['restore', 'kept.json', '--include-nodes', '--confirm', 'site-a', ...apiArgs],
      before: stores({ ...OTHER_API_KEYS, ...pickKeys(DRIFTED_KEYS, CONFIG, subnet(100)) }),
      after: stores({ ...DESIRED_KEYS, ...pickKeys(REPLACED_KEYS, subnet(100)) }),
    },
    {
      name: 'add',
      hasNoSiteFile: true,
      args: [
        ...['add', '10.244.100.0/24', '--public-ip', '10.1.10.245'],
        ...['--vtep-mac', '00:0c:29:2e:db:2e', '--yes', ...apiArgs],
      ],
      before: stores(WITHOUT_BIGIPS),
      after: stores({
        ...FOREIGN,
        [CONFIG]: permanent(
          '{"Network":"10.244.0.0/16","SubnetMin":"10.244.1.0","SubnetMax":"10.244.99.0","Backend":{"Type":"vxlan"}}',
        ),
        [subnet(100)]: permanent(LEASE_VALUE),
      }),
    },
    {
      name: 'restore RUN of a first apply',
      first: { args: ['apply', '--yes', '-o', 'json', ...apiArgs], stores: stores(WITHOUT_BIGIPS) },
      args: ['restore', FIRST_RUN, '--yes', ...apiArgs],
      before: stores(DESIRED_KEYS),
      after: stores(WITHOUT_BIGIPS),
    },
    {
      name: 'restore RUN of apply --prune',
      first: {
        args: ['apply', '--prune', '--confirm', 'site-a', '-o', 'json', ...apiArgs],
        stores: stores({ ...DRIFTED_KEYS, ...SURPLUS_LEASE }),
      },
      args: ['restore', FIRST_RUN, '--confirm', 'site-a', ...apiArgs],
      before: stores(REPLACED_KEYS),
      after: stores({ ...ROLLED_BACK_KEYS, ...SURPLUS_LEASE }),
    },
    {
      name: `migrate --from ${otherApi} --to ${api}`,
      args: ['migrate', '--from', otherApi, '--to', api, '--yes'],
      before: stores(OTHER_API_KEYS, { ...DESIRED_KEYS, ...SECOND_NODE }),
      after: stores({ ...DESIRED_KEYS, ...SECOND_NODE }, { ...DESIRED_KEYS, ...SECOND_NODE }),
    },
    {
      name: `migrate --retire ${api}`,
      args: ['migrate', '--retire', api, '--yes'],
      before: stores(
        { ...OTHER_API_KEYS, ...pickKeys(DESIRED_KEYS, CONFIG, subnet(100)) },
        DESIRED_KEYS,
      ),
      after: stores(OTHER_API_KEYS, DESIRED_KEYS),
    },
  ];
}
