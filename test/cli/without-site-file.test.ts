/** A user of `add` has no site file, so errors must name the command that works without one. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { BIGIP_FLAGS } from '../add/keys.ts';
import { runCliFast } from '../support/cli/built-cli.ts';
import { temporaryFolder } from '../support/cli/process.ts';
import { extractRollbackArgs } from '../support/cli/rollback-command.ts';
import { findAdvice } from '../support/cli/usable-advice.ts';
import {
  clusterStoreJson,
  expectedNodeAnnotations,
  startCluster,
} from '../support/kubernetes/cluster.ts';
import { nodeObject } from '../support/kubernetes/nodes.ts';

const ETCD_FLAGS = ['--endpoints', 'file:store.json'];

async function startSite() {
  const cluster = await startCluster([nodeObject(21)], [21]);
  onTestFinished(() => cluster.api.stop());
  const cwd = temporaryFolder({ 'store.json': clusterStoreJson([21]) });
  return {
    cluster,
    kubeconfigFlags: ['--kubeconfig', cluster.api.kubeconfig('annotator')],
    run: (...args: string[]) => runCliFast(args, { cwd }),
  };
}

function findAdvisedArgs(name: string, output: string): string[] | undefined {
  return findAdvice(output)
    .commandLines.map((line) => line.replace(/^flannel-bigip /, '').split(' '))
    .find(([word]) => word === name);
}

describe('apply', () => {
  it('names --only nodes if it has a kubeconfig', async () => {
    const { run, kubeconfigFlags, cluster } = await startSite();
    const result = await run('apply', ...ETCD_FLAGS, ...kubeconfigFlags);
    expect(result).toEndWith(3, {
      stderr: ['No site file was found', 'To update the Node annotations', '--only nodes'],
    });

    expect(await run(...(findAdvisedArgs('apply', result.stderr) ?? []), '--yes')).toEndWith(0);
    expect(cluster.annotations()['node-21']).toEqual(expectedNodeAnnotations(21));
  });

  it('does not name --only nodes without a kubeconfig, which that command needs', async () => {
    const result = await runCliFast(['apply', ...ETCD_FLAGS]);
    expect(result).toEndWith(3, { stderr: ['flannel-bigip init'] });
    expect(result.stderr).not.toMatch(/--only nodes|--public-ip/);
  });
});

describe('diff', () => {
  it('names the arguments of add, and --only nodes if it has a kubeconfig', async () => {
    const { run, kubeconfigFlags } = await startSite();
    const { stderr } = await run('diff', ...ETCD_FLAGS, ...kubeconfigFlags);
    expect(await run(...(findAdvisedArgs('diff', stderr) ?? []))).toEndWith(2);

    const values = { SUBNET: '10.244.200.0/24', IP: '10.1.10.250', MAC: '00:0c:29:2e:db:50' };
    const withoutKubeconfig = await run('diff', ...ETCD_FLAGS);
    const diff = findAdvisedArgs('diff', withoutKubeconfig.stderr)?.map(
      (word) => values[word as 'IP'] ?? word,
    );
    expect(await run(...(diff ?? []))).toEndWith(2, { stdout: ['+ subnets/10.244.200.0-24'] });
  });

  it.each([[['--tmsh']], [['--save', 'plan.json']]])(
    'names only a site file for %j, which needs one',
    async (flags) => {
      const result = await runCliFast(['diff', '--kubeconfig', 'admin.conf', ...flags]);
      expect(result).toEndWith(3, { stderr: ['flannel-bigip init'] });
      expect(result.stderr).not.toMatch(/--only nodes|--dry-run/);
    },
  );
});

it('restore RUN asks for a kubeconfig, and does not offer a node list that it cannot write', async () => {
  const { run, kubeconfigFlags } = await startSite();
  const added = await run(
    'add',
    '10.244.200.0/24',
    '--public-ip',
    '10.1.10.250',
    '--vtep-mac',
    '00:0c:29:2e:db:50',
    ...ETCD_FLAGS,
    ...kubeconfigFlags,
    '--yes',
  );
  const [, runId = ''] = extractRollbackArgs(added);

  const result = await run('restore', runId, ...ETCD_FLAGS, '--yes');
  expect(result).toEndWith(64, { stderr: ['Pass --kubeconfig'] });
  expect(result.stderr).not.toContain('--node-list');
});

it('add names the store in which it finds no network config', async () => {
  expect(await runCliFast(['add', ...BIGIP_FLAGS, ...ETCD_FLAGS])).toEndWith(1, {
    stderr: [/^error: .*store\.json.* has no network config under \/coreos\.com\/network/],
  });
});
