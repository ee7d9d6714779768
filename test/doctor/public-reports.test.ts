// Each file in test/data/cases/reports rebuilds a public report, with invented names and addresses. The expected results are model-labelled.
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { startBigIp } from '../support/bigip/device.ts';
import { connectCluster } from '../support/cis/recorded-site.ts';

async function startReport(name: string, state: 'bigip' | 'repaired' = 'bigip') {
  const file = new URL(`../data/cases/reports/${name}.json`, import.meta.url);
  const report = JSON.parse(readFileSync(file, 'utf8'));
  const device = await startBigIp({ underlay: '10.66.1.5/24' });
  const usesCalico = report.objects.some(({ kind }: { kind: string }) => kind === 'BlockAffinity');
  for (const node of [1, 2, 3])
    device.put('net/route', {
      name: `n${node}`,
      network: `10.244.${node}.0/${usesCalico ? 26 : 24}`,
      gw: `10.66.1.2${node}`,
    });
  for (const [collection, objects] of Object.entries<Record<string, unknown>[]>(report[state]))
    for (const object of objects) device.put(collection, object);

  const site = await connectCluster(device, report.objects);
  onTestFinished(() => site.stop());
  site.api.logs.set('kube-system/cis', report.logLines);
  return site;
}

const TRACE = ['doctor', 'trace', 'shop/web'];

it.each([
  [
    'ingresslink-old-nodes',
    ['doctor'],
    0,
    ['not nodes of this cluster: 10.66.1.24', 'are not members: n3'],
  ],
  ['https-without-profile', ['doctor', 'trace', 'https://web.example.test'], 0, ['TLS']],
  [
    'namesake-deleted',
    ['doctor'],
    0,
    ['log of CIS have no error', 'rollout restart deployment/cis', 'whole partition'],
  ],
  ['namesake-deleted', TRACE, 2, ['rollout restart deployment/cis']],
  ['rollout-while-api-fails', ['doctor'], 0, ['the BIG-IP answered with code 503']],
  ['rollout-while-api-fails', TRACE, 0, ['the BIG-IP answered with code 503']],
  [
    'ratio-no-local-service',
    ['doctor', 'trace', 'http://web.example.test'],
    0,
    ['is served only by a pool of its split that was not traced'],
  ],
  [
    'local-policy-checking',
    ['doctor'],
    0,
    ['without one of its pods: 10.66.1.23.', 'has no result for these members yet'],
  ],
])('%s: %j exits with %i', async (name, args, code, stdout) => {
  const site = await startReport(name);
  const result = await site.run(...args);
  expect(result).toEndWith(code, { stdout });
  expect(result.stdout).not.toContain('Add a health monitor');
});

it.each([
  'ingresslink-old-nodes',
  'namesake-deleted',
  'rollout-while-api-fails',
  'local-policy-checking',
])('%s has no problem with its pools after the repair', async (name) => {
  const site = await startReport(name, 'repaired');
  const { checks } = JSON.parse((await site.run('doctor', '-o', 'json')).stdout);
  const problems = checks.filter(
    ({ id, status }: { id: string; status: string }) =>
      /^(bigip-pool|cis-)/.test(id) && ['warn', 'fail'].includes(status),
  );
  expect(problems).toEqual([]);
  expect(await site.run(...TRACE)).toEndWith(0);
});

it('does not offer to restart a CIS whose log it could not read', async () => {
  const site = await startReport('namesake-deleted');
  site.api.logs.delete('kube-system/cis');
  const { stdout } = await site.run('doctor');
  expect(stdout).toContain('The log of CIS was not read.');
  expect(stdout).not.toContain('restart');
});
