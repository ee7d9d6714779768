/** Runs the jobs of "A pipeline with approval" in docs/guides/ci.md in a shell, against a file store. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { createSite } from '../show/files.ts';
import { buildEnvironment } from '../support/cli/built-cli.ts';
import { readPage } from './markdown.ts';

const VXLAN = { Type: 'vxlan' };
const DEFINE_COMMAND = `flannel-bigip() { '${process.execPath}' '${path.resolve('bin/flannel-bigip.js')}' "$@"; }`;

function readPipeline() {
  const [text = ''] = readPage('docs/guides/ci.md')
    .filter(({ title }) => title === 'A pipeline with approval')
    .flatMap(({ blocks }) => blocks)
    .flatMap((block) => (block.kind === 'fence' && block.info === 'yaml' ? block.text : []));
  return parse(text);
}

function runJob(name: string, cwd: string, variables: Record<string, string> = {}) {
  const script = [DEFINE_COMMAND, ...readPipeline()[name].script].join('\n');
  const env = buildEnvironment(cwd, { CI: 'true', ...variables });
  return spawnSync('bash', ['-e', '-c', script], { cwd, env, encoding: 'utf8' });
}

it('saves and shows a plan, and writes only in the job that waits for approval', () => {
  const site = createSite(VXLAN, VXLAN);
  expect(readPipeline()).toMatchObject({
    plan: { artifacts: { paths: ['plan.json'], access: 'none' } },
    apply: { when: 'manual', allow_failure: false },
  });

  expect(runJob('plan', site.cwd).status).toBe(0);
  expect(runJob('review', site.cwd)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('10.1.10.245'),
  });
  expect(site.read('store.json')).not.toContain('10.1.10.245');
  expect(runJob('apply', site.cwd).status).toBe(0);
  expect(site.read('store.json')).toContain('10.1.10.245');

  expect(['plan', 'review', 'apply'].map((job) => runJob(job, site.cwd).status)).toEqual([0, 0, 0]);
});

it('applies a disruptive change only with the variable CONFIRM', () => {
  const site = createSite(VXLAN, { ...VXLAN, VNI: 7 });
  expect(runJob('plan', site.cwd).status).toBe(0);
  expect(runJob('apply', site.cwd).status).toBe(64);
  expect(runJob('apply', site.cwd, { CONFIRM: 'site-a' }).status).toBe(0);
});

it('fails if etcd cannot be read', () => {
  const site = createSite(VXLAN, VXLAN);
  site.write('store.json', '{');
  expect(runJob('plan', site.cwd).status).toBe(1);
});
