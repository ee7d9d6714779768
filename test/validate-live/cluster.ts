// Builds the clusters of these tests. The network is 10.244.0.0/16, and a number stands for the subnet with that third octet.
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { configWithRange, WIDE_CONFIG } from '../add/keys.ts';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { LEASE_VALUE, nodeLease, storeWith } from '../support/sites.ts';

export type Range = readonly [min: number, max: number];

export interface Cluster {
  /** The subnets whose leases have a TTL. */
  readonly nodes: readonly number[];
  /** The subnets whose leases have no TTL. */
  readonly reserved?: readonly number[];
  /** The network config in etcd. By default, the file has it too. */
  readonly config?: string;
  readonly file?: string;
  /** Further leases with a TTL, by name. */
  readonly otherNodes?: Readonly<Record<string, string>>;
  /** Further keys without a TTL, by name. */
  readonly otherKeys?: Readonly<Record<string, string>>;
}

export const subnetOf = (octet: number) => `10.244.${octet}.0/24`;

export const leaseOfNode = (octet: number) =>
  nodeLease(`10.1.11.${octet}`, `5a:7d:2e:91:0c:${octet.toString(16).padStart(2, '0')}`);

export const configOf = (range?: Range) => (range ? configWithRange(...range) : WIDE_CONFIG);

/** Three nodes inside the range, and a BIG-IP with its lease just above it. */
export const HEALTHY = { nodes: [12, 47, 88], reserved: [100], config: configOf([1, 99]) };

/** Reads the IPv4 range of a network config, with flannel's defaults. */
export function readRange(config: string): Range {
  const { SubnetMin = '10.244.1.0', SubnetMax = '10.244.255.0' } = JSON.parse(config);
  return [Number(SubnetMin.split('.')[2]), Number(SubnetMax.split('.')[2])];
}

interface Problem {
  readonly rule: string;
  readonly severity: string;
  readonly message: string;
  readonly fix: string | null;
}

/** Creates a folder with the file to validate, and with a file that replaces etcd. */
export function createWorkspace(cluster: Cluster, fileName = 'net-conf.json') {
  const { nodes, reserved = [], config = WIDE_CONFIG, file = config, otherNodes } = cluster;
  const toKeys = (octets: readonly number[], getValue: (octet: number) => string) =>
    Object.fromEntries(octets.map((octet) => [`subnets/10.244.${octet}.0-24`, getValue(octet)]));
  const store = storeWith(
    { config, ...toKeys(reserved, () => LEASE_VALUE), ...cluster.otherKeys },
    { ...toKeys(nodes, leaseOfNode), ...otherNodes },
  );
  const cwd = temporaryFolder({ [fileName]: file, 'store.json': store });

  const run = (line: string, columns = 0) =>
    runBuiltCli(line.trim().split(/ +/), {
      cwd,
      env: { ETCDCTL_ENDPOINTS: 'file:store.json' },
      columns,
    });
  const read = (name: string) => readFileSync(path.join(cwd, name), 'utf8');
  return {
    cwd,
    run,
    readFile: () => read(fileName),
    isFileUnchanged: () => read(fileName) === file,
    isEtcdUnchanged: () => read('store.json') === store,
    /** Runs `validate --live`, and lists the problems as `SEVERITY RULE`. */
    async validate(flags = '') {
      const { code, stdout } = await run(`validate --live ${fileName} -o json ${flags}`);
      const report = JSON.parse(stdout);
      const problems: Problem[] = [...report.files[0].problems, ...report.problems];
      return {
        code,
        report,
        problems,
        rules: problems.map(({ severity, rule }) => `${severity} ${rule}`),
        text: problems.map(({ message, fix }) => `${message} ${fix}`).join('\n'),
      };
    },
  };
}
