// A rule whose path no longer matches any file passes silently. This test adds forbidden imports to empty copies of real files, so
// it fails if a rule stops working, or if a file that it names is moved.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/cli/process.ts';

const CONFIG_FILE = '.dependency-cruiser.cjs';

/** For each rule, the imports that violate it. Paths are relative to `src/`. */
const FORBIDDEN_IMPORTS: Record<string, [from: string, to: string][]> = {
  'no-cycles': [
    ['util/once.ts', 'util/clock.ts'],
    ['util/clock.ts', 'util/once.ts'],
  ],
  'imports-only-lower-layers': [
    ['cli/main.ts', 'start.ts'],
    ['commands/apply/job.ts', 'cli/parser.ts'],
    ['engine/run.ts', 'commands/diff/job.ts'],
    ['providers/etcd/provider.ts', 'engine/write.ts'],
    ['providers/etcd/provider.ts', 'providers/bigip/client.ts'],
    ['providers/bigip/provider.ts', 'providers/kubernetes/client.ts'],
    ['providers/kubernetes/provider.ts', 'providers/host/ip.ts'],
    ['providers/host/provider.ts', 'providers/etcd/store.ts'],
    ['io/command-line/options.ts', 'providers/etcd/store.ts'],
    ['io/output/runtime.ts', 'io/files/backup.ts'],
    ['io/files/text-file.ts', 'io/output/next-step.ts'],
    ['io/process/runtime.ts', 'io/files/home-folder.ts'],
    ['core/validate/lint.ts', 'io/files/backup.ts'],
    ['core/plan/apply.ts', 'core/validate/document.ts'],
    ['core/traffic/traffic.ts', 'core/plan/options.ts'],
    ['core/cis/flags.ts', 'core/traffic/cluster-view.ts'],
    ['core/leases/leases.ts', 'core/cis/log.ts'],
    ['core/leases/conflicts.ts', 'core/cluster/clouds.ts'],
    ['core/site/site.ts', 'core/leases/rules.ts'],
    ['core/allocation/verdict.ts', 'core/site/read-site.ts'],
    ['core/cni/driver.ts', 'core/site/read-site.ts'],
    ['core/model/state.ts', 'core/cni/registry.ts'],
    ['core/flannel/lease.ts', 'core/model/risk.ts'],
    ['util/wording.ts', 'core/flannel/snapshot.ts'],
  ],
  'every-folder-has-a-layer': [
    ['unlisted/file.ts', 'util/wording.ts'],
    ['unlisted.ts', 'util/wording.ts'],
    ['core/unlisted/file.ts', 'util/wording.ts'],
    ['core/unlisted.ts', 'util/wording.ts'],
    ['io/unlisted/file.ts', 'util/wording.ts'],
    ['commands/list/unlisted/file.ts', 'util/wording.ts'],
    ['engine/run.ts', 'providers/unlisted/file.ts'],
  ],
  'command-uses-only-listed-commands': [
    ['commands/apply/job.ts', 'commands/doctor/pure/check.ts'],
    ['commands/add/job.ts', 'commands/doctor/pure/check.ts'],
    ['commands/diff/job.ts', 'commands/doctor/pure/check.ts'],
    ['commands/init/options.ts', 'commands/doctor/pure/check.ts'],
    ['commands/doctor/ping.ts', 'commands/watch/log.ts'],
    ['commands/watch/page.ts', 'commands/init/pure/answers.ts'],
  ],
  'only-the-index-imports-a-command-definition': [
    ['commands/watch/watch.ts', 'commands/watch/command.ts'],
  ],
  'shared-command-files-import-no-command': [['commands/completion.ts', 'commands/apply/job.ts']],
  'watch-uses-only-the-diagnosis-and-its-output': [
    ['commands/watch/page.ts', 'commands/doctor/probes/collect.ts'],
  ],
  'pure-part-imports-only-pure-code': [
    ['commands/doctor/pure/diagnose.ts', 'commands/doctor/probes/collect.ts'],
    ['commands/init/pure/fill.ts', 'io/files/backup.ts'],
  ],
  'output-and-files-import-only-their-kind-and-pure-code': [
    ['commands/doctor/output/text.ts', 'engine/write.ts'],
    ['commands/node/files/unit-files.ts', 'io/output/next-step.ts'],
  ],
  'probes-and-wizard-import-only-lower-parts': [
    ['commands/doctor/probes/ping.ts', 'commands/init/wizard/context.ts'],
    ['commands/init/wizard/add.ts', 'commands/init/connect.ts'],
  ],
  'work-imports-no-command-line-code': [
    ['commands/diff/tmsh-job.ts', 'commands/diff/tmsh.ts'],
    ['commands/watch/watch.ts', 'commands/descriptions.ts'],
  ],
  'only-command-definitions-read-flags': [
    ['commands/diff/save-plan.ts', 'engine/connect/providers.ts'],
    ['commands/restore/restore-files.ts', 'engine/connect/providers.ts'],
    ['engine/run.ts', 'engine/connect/providers.ts'],
    ['providers/etcd/provider.ts', 'io/command-line/duration.ts'],
    ['commands/watch/watch.ts', 'engine/connect/providers.ts'],
    ['commands/init/wizard/add.ts', 'engine/connect/providers.ts'],
    ['commands/apply/job.ts', 'io/command-line/duration.ts'],
  ],
  'providers-print-nothing': [['providers/etcd/provider.ts', 'io/output/next-step.ts']],
  'net-and-syntax-stand-above-other-utilities': [
    ['util/wording.ts', 'util/net/address.ts'],
    ['util/net/mac.ts', 'util/syntax/ast.ts'],
  ],
  'decisions-do-no-io': [
    ['core/plan/apply.ts', 'fs'],
    ['core/plan/apply.ts', 'undici'],
    ['util/wording.ts', 'tinyglobby'],
    ['commands/doctor/pure/diagnose.ts', 'etcd3'],
    ['generated/rule-ids.ts', 'undici'],
    ['util/wording.ts', 'fs'],
    ['commands/doctor/pure/diagnose.ts', 'fs'],
    ['commands/init/pure/fill.ts', 'fs'],
  ],
  'only-start-imports-the-system-clock': [['engine/run.ts', 'system-clock.ts']],
  'only-output-uses-colour': [['engine/run.ts', 'chalk']],
};

const isSourceFile = (name: string) => name.endsWith('.ts');
const IMPORTS = Object.values(FORBIDDEN_IMPORTS).flat();
const FILES = [...new Set(IMPORTS.flat().filter(isSourceFile))];

/** Creates a project whose files contain nothing but the forbidden imports. */
function createViolatingProject(): string {
  const project = temporaryFolder();
  for (const file of [CONFIG_FILE, 'tsconfig.json']) cpSync(file, path.join(project, file));
  symlinkSync(path.resolve('node_modules'), path.join(project, 'node_modules'));

  for (const file of FILES) {
    const folder = path.dirname(file);
    const lines = IMPORTS.filter(([from]) => from === file).map(
      ([, to]) => `import '${isSourceFile(to) ? `./${path.relative(folder, to)}` : to}';\n`,
    );
    mkdirSync(path.join(project, 'src', folder), { recursive: true });
    writeFileSync(path.join(project, 'src', file), lines.join(''));
  }
  return project;
}

it('has a forbidden import between real files for each rule', () => {
  const { forbidden } = createRequire(import.meta.url)(path.resolve(CONFIG_FILE));
  const ruleNames = forbidden.map(({ name }: { name: string }) => name);

  expect(new Set(Object.keys(FORBIDDEN_IMPORTS))).toEqual(new Set(ruleNames));
  const realFiles = FILES.filter((file) => !file.includes('unlisted'));
  expect(realFiles.filter((file) => !existsSync(path.join('src', file)))).toEqual([]);
});

it('reports each forbidden import under its rule', () => {
  const { stdout } = spawnSync(
    path.resolve('node_modules/.bin/depcruise'),
    ['--output-type=json', 'src'],
    { cwd: createViolatingProject(), encoding: 'utf8' },
  );

  const shorten = (file: string) =>
    /node_modules\/([^/]+)/.exec(file)?.[1] ?? file.replace('src/', '');
  const violations: { from: string; to: string; rule: { name: string } }[] =
    JSON.parse(stdout).summary.violations;
  const reported = violations.map(
    ({ rule, from, to }) => `${rule.name}: ${shorten(from)} ${shorten(to)}`,
  );
  const unreported = Object.entries(FORBIDDEN_IMPORTS)
    .flatMap(([rule, imports]) => imports.map(([from, to]) => `${rule}: ${from} ${to}`))
    .filter((violation) => !reported.includes(violation));
  // A cycle is reported only once.
  expect(unreported).toEqual(['no-cycles: util/once.ts util/clock.ts']);
});
