import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runBuiltCli } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, nodeLease } from '../support/sites.ts';

const WAIT_BEFORE_APPLY =
  /v0\.12.*second start.*until `flannel-bigip list` shows the node's new subnet.*`flannel-bigip apply`/;

/** Situations that people have reported: doctor names the cause, and its commands end the fault. */
class Cluster {
  readonly folder = temporaryFolder({
    'flannel-bigip.yaml': `${DEFAULT_SITE_YAML}etcd: { endpoints: ["file:store.json"] }\n`,
  });

  constructor(config: string, leases: Readonly<Record<string, string>>) {
    this.write({ [`${ETCD_PREFIX}/config`]: { value: config, revision: 1 } });
    for (const [subnet, ip] of Object.entries(leases)) this.lease(subnet, ip);
  }

  get keys(): Record<string, object> {
    return JSON.parse(readFileSync(this.store, 'utf8')).keys;
  }

  /** What flanneld does when it starts: it writes a lease, and removes the one that the range leaves out. */
  lease(subnet: string, ip: string, old?: string): void {
    const { [`${ETCD_PREFIX}/subnets/${old}-24`]: _, ...remainingKeys } = this.keys;
    const value = nodeLease(ip, `5a:7d:2e:91:0c:${ip.split('.')[3]?.slice(-2)}`);
    const expires = new Date(Date.now() + 23 * 3_600_000).toISOString();
    this.write({
      ...remainingKeys,
      [`${ETCD_PREFIX}/subnets/${subnet}-24`]: { value, revision: 2, expires },
    });
  }

  async doctor() {
    const { stdout } = await this.run('doctor -o json');
    const checks: { status: string; message: string; fix?: string[] }[] = JSON.parse(stdout).checks;
    return checks.filter(({ status }) => status === 'fail');
  }

  /** Runs one command of a fix as it is printed, and confirms it. */
  run(line: string) {
    return runBuiltCli(line.replace(/^flannel-bigip /, '').split(' '), { cwd: this.folder });
  }

  private get store(): string {
    return path.join(this.folder, 'store.json');
  }

  private write(keys: Record<string, object>): void {
    writeFileSync(this.store, JSON.stringify({ flannelBigipStore: 1, revision: 9, keys }));
  }
}

describe("a node that has taken the BIG-IP's subnet", () => {
  it('gets a new subnet after apply narrows the range, and the next apply writes the lease', async () => {
    const cluster = new Cluster('{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}', {
      '10.244.100.0': '10.1.10.21',
      '10.244.30.0': '10.1.10.22',
    });
    const [fault] = await cluster.doctor();
    expect(fault).toMatchObject({
      message:
        'flannel has allocated the subnet of bigip-1 to node 10.1.10.21. The allocation range in etcd includes that subnet.',
      fix: [
        'flannel-bigip apply',
        'systemctl restart flanneld   # on 10.1.10.21',
        'flannel-bigip apply',
      ],
      advice: expect.stringMatching(WAIT_BEFORE_APPLY),
    });
    expect((await cluster.run('doctor')).stdout).toMatch(/the last one must wait.*Run:\n/);

    const first = await cluster.run('apply --confirm site-a');
    expect(first.stderr).toMatch(/drain the node,? and restart its flanneld/i);
    expect(first.stderr).toMatch(WAIT_BEFORE_APPLY);
    expect(cluster.keys[`${ETCD_PREFIX}/config`]).toMatchObject({ value: CONFIG_VALUE });
    cluster.lease('10.244.31.0', '10.1.10.21', '10.244.100.0');
    expect(await cluster.run('apply --yes')).toEndWith(0);
    expect(await cluster.doctor()).toEqual([]);
    expect(Object.keys(cluster.keys)).toHaveLength(4);
  });
});
