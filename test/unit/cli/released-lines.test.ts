import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { isSeq, parseAllDocuments } from 'yaml';
import { parseCommandLine } from '../../../src/cli/main.ts';
import { CliError } from '../../../src/core/model/errors.ts';
import type { Runtime } from '../../../src/io/output/runtime.ts';
import { temporaryFolder } from '../../support/cli/process.ts';
import { copyReleasedFiles, RELEASES } from '../../support/released.ts';
import { HA_PAIR_SITE_YAML } from '../../support/sites.ts';

let world: Pick<Runtime, 'cwd' | 'env' | 'stdout'>;

beforeAll(() => {
  const site = HA_PAIR_SITE_YAML.replace(
    /selfIP: 10.244.10(.).*/g,
    '$&\n    management: { url: "https://127.0.0.1:844$1" }',
  );
  const cwd = temporaryFolder({ 'flannel-bigip.yaml': site, 'site.yaml': site });
  world = { cwd, env: { KUBECONFIG: 'own.conf' }, stdout: process.stdout };
});

/** Describes how a command line is parsed, without running the command. */
async function describeParsedCommand(line: string): Promise<string> {
  try {
    const parsed = await parseCommandLine(line.split(' '), world as Runtime);
    if ('printed' in parsed) return 'prints a text';
    // `restore` takes more than one file in later releases.
    const { more, ...given } = parsed.flags;
    const later = [more ?? []].flat().length > 0 ? { more } : {};
    return [parsed.words, JSON.stringify({ ...given, ...later })].join(' ');
  } catch (error) {
    if (error instanceof CliError) return `refused with exit code ${error.exit}`;
    throw error;
  }
}

/** `node service` applies its default kubeconfig after parsing, because it first looks at the kubelet's unit. */
function omitKubeconfigDefault(line: string): string {
  if (!line.includes('=> node service ')) return line;
  return line.replace(',"kubeconfig":"/etc/kubernetes/kubelet.conf"', '');
}

/** The timeout is long because each release has hundreds of command lines. */
const LONG = 120_000;
const PART_COUNT = 3;

describe('the command lines of earlier releases', { timeout: LONG }, () => {
  const parts = RELEASES.flatMap((release) =>
    Array.from({ length: PART_COUNT }, (_, part) => [release, part] as const),
  );

  it.each(parts)('from %s are accepted and keep their meaning (part %i)', async (release, part) => {
    const file = path.join(copyReleasedFiles(release), 'command-lines.txt');
    const allLines = readFileSync(file, 'utf8').trimEnd().split('\n');
    const lines = allLines.filter((_, index) => index % PART_COUNT === part);
    const currentMeanings: string[] = [];
    for (const line of lines) {
      const commandLine = line.replace(/ {2}=> .*/, '');
      currentMeanings.push(`${commandLine}  => ${await describeParsedCommand(commandLine)}`);
    }
    // The recorded wording of a usage error may change, but the line must still be rejected.
    const expected = lines.map((line) =>
      omitKubeconfigDefault(line).replace(/=> refused: .*/, '=> refused with exit code 64'),
    );
    expect(currentMeanings).toEqual(expected);
  });

  it.each(RELEASES)(
    'in the service units and Deployment of %s still start the same commands',
    async (release) => {
      const meanings = await Promise.all(installedLines(release).map(describeParsedCommand));
      expect(meanings.map((meaning) => meaning.replace(/ \{.*$/, '')).toSorted()).toEqual([
        'node annotate',
        'node annotate',
        'node pin-mac',
        'watch',
        'watch',
      ]);
    },
  );
});

it.each([
  [
    'pin-mac --state-dir /var/lib/flannel-bigip --wait 30s',
    'node pin-mac --state-dir /var/lib/flannel-bigip --wait 30s',
  ],
  [
    'annotate --self --yes --wait 20s --kubeconfig kubelet.conf --etcd-api v2',
    'node annotate --yes --wait 20s --kubeconfig kubelet.conf --etcd-api v2',
  ],
  ['watch --keep=annotations --listen=:9100', 'watch --only=nodes --listen=:9100'],
])('the installed command line %s means %s', async (line, currentLine) => {
  expect(await describeParsedCommand(line)).toMatch(/^(node|watch) /);
  expect(await describeParsedCommand(line)).toBe(await describeParsedCommand(currentLine));
});

it.each([
  'bigip apply --yes',
  'service install --yes',
  'annotate --yes',
  'annotate --self --remove',
  'annotate --self --node node-2',
  'annotate --self node-2',
  'watch --keep=leases',
  'watch --keep=annotations --only etcd',
  'apply --scope etcd',
  'apply --entries --force',
  'backup --keep 1',
])('the removed command line %s is a usage error', async (line) => {
  expect(await describeParsedCommand(line)).toBe('refused with exit code 64');
});

/** Returns the command lines in the systemd units and the Deployment of a release. */
function installedLines(release: string): string[] {
  const folder = copyReleasedFiles(release);
  const units = readdirSync(path.join(folder, 'units')).flatMap((name) => {
    const text = readFileSync(path.join(folder, 'units', name), 'utf8');
    return [...text.matchAll(/^ExecStart=\S+ (.+)$/gm)].map(([, line = '']) => line);
  });
  const documents = parseAllDocuments(readFileSync(path.join(folder, 'deployment.yaml'), 'utf8'));
  const args = documents.flatMap((document) => {
    const argsNode = document.getIn(['spec', 'template', 'spec', 'containers', 0, 'args']);
    return isSeq(argsNode) ? [(argsNode.toJSON() as string[]).join(' ')] : [];
  });
  return [...units, ...args];
}
