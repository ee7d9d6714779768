// flanneld keeps the port of its VXLAN device if the network config has none, so a return to the default port must spell it out.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fingerprintValue } from '../../src/engine/saved-plans/fingerprint.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { buildFlannelKeys, CONFIG_KEY, formatLeaseKey } from '../support/etcd/etcd-site.ts';
import { createEtcdTestClient } from '../support/etcd/test-client.ts';
import { useEtcd } from '../support/etcd/use-etcd.ts';
import { startApiServer } from '../support/kubernetes/api-server.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';
import { CONFIG_VALUE, nodeLease, siteFileHeader } from '../support/sites.ts';

const etcd = useEtcd();
const client = createEtcdTestClient(etcd, 'v3');

const NETWORK = JSON.parse(CONFIG_VALUE);
const NARROW_RANGE = { SubnetMax: '10.244.50.0' };
const withPort = (Port?: number, Type = 'vxlan') => ({ ...NETWORK, Backend: { Type, Port } });
const readConfig = async () => JSON.parse((await client.all())[CONFIG_KEY]?.value ?? '');

async function createSite(network: object) {
  const config = { value: JSON.stringify(network), expires: false };
  await client.fill({ ...buildFlannelKeys({ 11: 151, 12: 152 }), [CONFIG_KEY]: config });
  const cwd = temporaryFolder();
  const run = (...args: string[]) => runCliFast(args, { cwd });
  const confirm = (...args: string[]) => run(...args, '--confirm', 'site-a');

  const declare = (declared: object) => {
    const connection = JSON.stringify({ endpoints: etcd.endpoints, api: 'v3' });
    const sections = `etcd: ${connection}\nnetwork: ${JSON.stringify(declared)}\nbigips: []\n`;
    writeFileSync(path.join(cwd, 'flannel-bigip.yaml'), `${siteFileHeader('site-a')}${sections}`);
  };
  const apply = async (declared: object) => {
    declare(declared);
    const result = await confirm('apply');
    expect(result).toEndWith(0);
    return result;
  };
  declare(network);
  return { cwd, run, confirm, declare, apply };
}

describe('apply', () => {
  it.each([undefined, 0])('writes 8472 if Port becomes %s, and leaves no drift', async (port) => {
    const { cwd, run, apply } = await createSite(withPort(4789));

    const { stdout } = await apply(withPort(port));

    expect(await readConfig()).toEqual(withPort(8472));
    expect(stdout).toMatch(/Backend\.Port +4789 .* 8472/);
    expect(await run('diff')).toEndWith(0);
    expect(await run('doctor', '--only', 'etcd')).toEndWith(0);
    writeFileSync(path.join(cwd, 'config.json'), JSON.stringify(withPort(port)));
    const connection = ['--endpoints', etcd.endpoints.join(), '--etcd-api', 'v3'];
    expect(await run('validate', 'config.json', '--live', ...connection)).toEndWith(0);
  });

  it('keeps 8472 when the range changes, because a node may not have restarted yet', async () => {
    const { run, apply } = await createSite(withPort(4789));
    await apply(withPort());

    const { stdout } = await apply({ ...withPort(), ...NARROW_RANGE });

    expect(await readConfig()).toEqual({ ...withPort(8472), ...NARROW_RANGE });
    expect(stdout).not.toMatch(/Backend\.Port|restart flanneld/);
    expect(await run('diff')).toEndWith(0);
  });

  it('adds no Port to a config that has none', async () => {
    await (await createSite(withPort())).apply({ ...withPort(), ...NARROW_RANGE });

    expect(await readConfig()).toEqual({ ...withPort(), ...NARROW_RANGE });
  });

  it.each([
    ['belongs to the udp backend', withPort(4789, 'udp'), withPort(undefined, 'udp')],
    ['goes with the vxlan backend', withPort(4789), withPort(undefined, 'host-gw')],
  ])('removes a Port that %s', async (_, before, after) => {
    await (await createSite(before)).apply(after);

    expect(await readConfig()).toEqual(after);
  });
});

describe('a saved plan that also annotates Nodes', () => {
  const FRESH_RISK = 'A new port can give each node a new MAC';
  const SAVED_RISK = 'A flanneld that already uses 4789 keeps that port even after a restart.';

  /** Turns a plan into one that removes the port, as release 0.17 did with any port, and 0.18 with 8472. */
  function removePortFromSavedPlan(file: string, dangers: readonly string[]): void {
    const { checksum: _, ...plan } = JSON.parse(readFileSync(file, 'utf8'));
    const [change] = plan.changes;
    const value = JSON.stringify({ ...change.after, Backend: withPort().Backend });
    const fields = [
      ...change.fields.filter(({ field }: { field: string }) => field !== 'Backend.Port'),
      { field: 'Backend.Port', before: change.before.Backend.Port, byDefault: 8472 },
    ];
    Object.assign(change, { value, after: JSON.parse(value), fields });
    plan.dangers = dangers;
    writeFileSync(file, JSON.stringify({ ...plan, checksum: fingerprintValue(plan) }));
  }

  async function savePlan(stored: object = withPort(4789), declared: object = withPort()) {
    const { cwd, run, declare } = await createSite(stored);
    const server = await startApiServer([nodeObject(151), nodeObject(152)]);
    onTestFinished(() => server.stop());
    const cluster = ['--kubeconfig', server.kubeconfig('admin')];
    declare(declared);
    expect(await run('diff', '--save', 'plan.json', ...cluster)).toEndWith(2);

    const applyPlan = (...flags: string[]) =>
      run('apply', '--plan', 'plan.json', ...cluster, ...flags);
    return { file: path.join(cwd, 'plan.json'), server, run, applyPlan };
  }

  it('writes 8472, and shows the risk of a new port', async () => {
    const { applyPlan } = await savePlan();

    expect(await applyPlan('--confirm', 'site-a')).toEndWith(0, { stdout: [FRESH_RISK] });
    expect(await readConfig()).toEqual(withPort(8472));
  });

  it.each([false, true])(
    'removes Port as reviewed, and shows the saved risk, with a new node: %s',
    async (hasNewNode) => {
      const { file, server, applyPlan } = await savePlan();
      removePortFromSavedPlan(file, [SAVED_RISK]);
      if (hasNewNode) {
        server.store.create(nodeObject(153));
        await client.put(formatLeaseKey(13), nodeLease('10.1.10.153', '5a:7d:2e:91:00:99'), 3600);
      }

      expect(await applyPlan()).toEndWith(64);
      expect(await applyPlan('--confirm', 'site-a')).toEndWith(0, {
        stdout: [SAVED_RISK, expect.not.stringContaining(FRESH_RISK)],
      });
      expect(await readConfig()).toEqual(withPort());
    },
  );

  it('removes a Port of 8472 as reviewed, and can be rolled back', async () => {
    const declared = { ...withPort(), ...NARROW_RANGE };
    const { file, run, applyPlan } = await savePlan(withPort(8472), declared);
    removePortFromSavedPlan(file, []);

    const applied = await applyPlan();

    expect(applied).toEndWith(0);
    expect(await readConfig()).toEqual(declared);
    expect(await run(...extractRollbackArgs(applied), '--yes')).toEndWith(0);
    expect(await readConfig()).toEqual(withPort(8472));
  });

  it('needs --confirm to remove Port from running nodes, even if it was saved without a risk', async () => {
    const { file, applyPlan } = await savePlan();
    removePortFromSavedPlan(file, []);

    expect(await applyPlan()).toEndWith(64);
    expect(await readConfig()).toEqual(withPort(4789));
  });
});

describe('restore RUN', () => {
  it('writes 8472 in place of the port that the run added, and can itself be undone', async () => {
    const { run, confirm, declare, apply } = await createSite(withPort());
    const rollback = extractRollbackArgs(await apply(withPort(4789)));
    declare(withPort());

    const result = await confirm(...rollback);

    expect(result).toEndWith(0, { stdout: ['The rollback is complete.'] });
    expect(await readConfig()).toEqual(withPort(8472));
    expect(await run('diff')).toEndWith(0);
    expect(await confirm(...rollback)).toEndWith(0, { stdout: ['Nothing is left'] });
    expect(await confirm(...extractRollbackArgs(result))).toEndWith(0);
    expect(await readConfig()).toEqual(withPort(4789));
  });

  it('then still rolls back an earlier run, and keeps the port', async () => {
    const { confirm, apply } = await createSite(withPort());
    const rangeRun = await apply({ ...withPort(), ...NARROW_RANGE });
    const portRun = await apply({ ...withPort(4789), ...NARROW_RANGE });

    expect(await confirm(...extractRollbackArgs(portRun))).toEndWith(0);
    expect(await confirm(...extractRollbackArgs(rangeRun))).toEndWith(0);
    expect(await readConfig()).toEqual(withPort(8472));
  });

  it('finishes a rollback that first had to keep the range', async () => {
    const { confirm, apply } = await createSite(withPort());
    const rollback = extractRollbackArgs(await apply({ ...withPort(4789), ...NARROW_RANGE }));
    await client.put(formatLeaseKey(60), nodeLease('10.1.10.245', '00:0c:29:2e:db:2e'));

    expect(await confirm(...rollback)).toEndWith(1, { stdout: ['Restored and verified'] });
    expect(await readConfig()).toEqual({ ...withPort(8472), ...NARROW_RANGE });

    await client.remove(formatLeaseKey(60));
    expect(await confirm(...rollback)).toEndWith(0);
    expect(await readConfig()).toEqual(withPort(8472));
  });

  it('keeps a Port of 8472 that the run added', async () => {
    const { confirm, apply } = await createSite(withPort());
    const rollback = extractRollbackArgs(await apply({ ...withPort(8472), ...NARROW_RANGE }));

    expect(await confirm(...rollback)).toEndWith(0, { stdout: ['The rollback is complete.'] });
    expect(await readConfig()).toEqual(withPort(8472));
    expect(await confirm(...rollback)).toEndWith(0, { stdout: ['Nothing is left'] });
  });
});

it('restore FILE writes 8472, and keeps it when it is repeated', async () => {
  const { run, confirm, apply } = await createSite(withPort());
  await run('backup', 'keys.json');
  await apply(withPort(4789));

  expect(await confirm('restore', 'keys.json')).toEndWith(0);
  expect(await confirm('restore', 'keys.json')).toEndWith(0, { stdout: ['No changes'] });
  expect(await readConfig()).toEqual(withPort(8472));
});

it('restore FILE keeps 8472 when it brings back the range', async () => {
  const { run, confirm, apply } = await createSite(withPort());
  await run('backup', 'keys.json');
  await apply({ ...withPort(8472), ...NARROW_RANGE });

  expect(await confirm('restore', 'keys.json')).toEndWith(0);
  expect(await readConfig()).toEqual(withPort(8472));
});
