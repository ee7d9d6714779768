import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { runCliFast } from '../support/cli/built-cli.ts';
import {
  CLI_COMMAND,
  type CliProcess,
  runCli,
  startCli,
  temporaryFolder,
} from '../support/cli/process.ts';
import { CONFIG_VALUE, DEFAULT_SITE_YAML, ETCD_PREFIX, LEASE_VALUE } from '../support/sites.ts';
import { LONG, some } from './extent.ts';

const HOOK = pathToFileURL(path.resolve('test/support/cli/hold-writes.mjs')).href;

const store = (lease: string) =>
  JSON.stringify({
    flannelBigipStore: 1,
    revision: 7,
    keys: {
      '/somebody/else': { value: 'untouched', revision: 1 },
      [`${ETCD_PREFIX}/config`]: { value: CONFIG_VALUE, revision: 6 },
      [`${ETCD_PREFIX}/subnets/10.244.100.0-24`]: { value: lease, revision: 7 },
    },
  });
const STORE = store(LEASE_VALUE.replace('2e:db:2e', '2e:db:99'));
const WIDE = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}\n';
const STORE_ARGS = ['--endpoints', 'file:etcd.json'];

/** A command that writes files, and the file that must be the old one or the new one. */
interface Case {
  readonly args: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly file: string;
  /** Only its owner may read it, and whatever else the command leaves. */
  readonly isPrivate?: boolean;
  /** The run made anew after it was stopped; like `args` where absent. */
  readonly retryArgs?: readonly string[];
}

const CASES: readonly Case[] = [
  { args: ['apply', '--confirm', 'site-a', ...STORE_ARGS], file: 'etcd.json' },
  {
    args: ['remove', '10.244.100.0/24', '--yes', ...STORE_ARGS],
    retryArgs: ['remove', '10.244.100.0/24', '--yes', '--ignore-not-found', ...STORE_ARGS],
    file: 'etcd.json',
  },
  {
    args: ['backup', 'b.json', '--force', ...STORE_ARGS],
    file: 'b.json',
    files: { 'b.json': '{}' },
    isPrivate: true,
  },
  {
    args: ['diff', '--save', 'p.json', ...STORE_ARGS],
    file: 'p.json',
    files: { 'p.json': '{"kind": "Plan"}' },
    isPrivate: true,
  },
  {
    args: ['validate', '--fix', 'n.json', '--bigip-subnet', '10.244.100.0/24'],
    file: 'n.json',
    files: { 'n.json': WIDE },
  },
  {
    args: ['init', '--from-live', '--yes', '--force', '--file', 's.yaml', ...STORE_ARGS],
    file: 's.yaml',
    files: { 's.yaml': 'old' },
  },
];

/** What a text says without the time, the run and the folder it was made in. */
const timeless = (text: string) =>
  text.replace(/"(createdAt|run)": "[^"]*"/g, '"$1": ""').replace(/\/test-\w+/g, '');

function createFolder({ files }: Case): string {
  return temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML, 'etcd.json': STORE, ...files });
}

/** Runs a case in its folder with its writes to files numbered, and kills it at one of them. */
async function runWithHeldWrites({ args }: Case, cwd: string, holdPoint = '') {
  let running: CliProcess | undefined;
  let report = '';
  running = startCli(args, {
    cwd,
    env: { NODE_OPTIONS: `--import=${HOOK}`, HOLD_AT: holdPoint },
    report: (text) => {
      report += text;
      if (text.includes('held')) running?.child.kill('SIGKILL');
    },
  });
  const result = await running.result;
  return { result, count: Number(/count (\d+)/.exec(report)?.[1] ?? 0) };
}

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => path.join(entry.parentPath, entry.name));
}

/** The old file or the new one, whole, and nothing that others may read of what they must not. */
function checkRemainingFiles(
  failures: string[],
  where: string,
  testCase: Case,
  state: StateAfterKill,
): void {
  const interrupted = readFileSync(path.join(state.cwd, testCase.file), 'utf8');
  if (interrupted !== state.old && timeless(interrupted) !== timeless(state.expectedText)) {
    failures.push(
      `${where}: ${testCase.file} is neither old nor new: ${interrupted.slice(0, 200)}`,
    );
  }
  for (const file of filesBelow(state.cwd)) {
    const isOpen = (statSync(file).mode & 0o077) !== 0;
    const isSecret = testCase.isPrivate || file.includes('/state/');
    if (isOpen && isSecret && !state.initialFiles.includes(file)) {
      failures.push(`${where}: others may read ${file}`);
    }
  }
}

/** The folder after a kill, the old and expected text of the file, and the initial file list. */
interface StateAfterKill {
  readonly cwd: string;
  readonly old: string;
  readonly expectedText: string;
  readonly initialFiles: readonly string[];
}

describe('killed at any of its writes to files', () => {
  it.for(CASES)('$args.0 $args.1 leaves the old file or the new', LONG, async (testCase) => {
    const failures: string[] = [];
    const cleanFolder = createFolder(testCase);
    const clean = await runWithHeldWrites(testCase, cleanFolder);
    const old = testCase.files?.[testCase.file] ?? STORE;
    const expectedText = readFileSync(path.join(cleanFolder, testCase.file), 'utf8');
    expect(clean.count).toBeGreaterThan(2);
    expect(clean.result.stderr).not.toContain('error');

    const points = Array.from({ length: clean.count }, (_, i) =>
      (['none', 'half'] as const).map((portion) => `${i + 1},${portion}`),
    ).flat();
    for (const point of some(points, 3)) {
      const where = `${testCase.args.join(' ')}, killed at ${point}`;
      const cwd = createFolder(testCase);
      const initialFiles = filesBelow(cwd);
      const { result } = await runWithHeldWrites(testCase, cwd, point);
      if (result.signal !== 'SIGKILL') failures.push(`${where}: not killed`);
      checkRemainingFiles(failures, where, testCase, { cwd, old, expectedText, initialFiles });
      const second = await runCliFast(testCase.retryArgs ?? testCase.args, { cwd });
      const currentText = readFileSync(path.join(cwd, testCase.file), 'utf8');
      if (second.code !== clean.result.code || timeless(currentText) !== timeless(expectedText)) {
        failures.push(`${where}: ${second.code}: ${second.stderr}${currentText.slice(0, 200)}`);
      }
    }
    expect(failures).toEqual([]);
  });
});

describe('a disk that is full', () => {
  const leases = Array.from({ length: 400 }, (_, n) => [
    `${ETCD_PREFIX}/subnets/10.244.${n % 100}.${(n % 8) * 32}-27`,
    { value: LEASE_VALUE.replace('10.1.10.245', `10.1.${n}.1`), revision: 5 },
  ]);
  const LARGE = JSON.stringify({
    ...JSON.parse(STORE),
    keys: { ...Object.fromEntries(leases), ...JSON.parse(STORE).keys },
  });

  /** Runs the executable with a small file system in `disk/`; tells what is in there then. */
  async function onSmallDisk(args: readonly string[]) {
    const cwd = temporaryFolder({ 'flannel-bigip.yaml': DEFAULT_SITE_YAML, 'etcd.json': LARGE });
    const script = `mkdir disk && mount -t tmpfs -o size=16k tmpfs disk && echo old > disk/b.json
      "$@"; code=$?; find disk -type f | sort; cat disk/b.json; exit $code`;
    const command = ['unshare', '-m', 'sh', '-c', script, 'sh', ...CLI_COMMAND] as const;
    const result = await runCli([...args, ...STORE_ARGS], { cwd, command });
    expect(readFileSync(path.join(cwd, 'etcd.json'), 'utf8')).toBe(LARGE);
    return result;
  }

  it('leaves the old backup intact, and no partial file', async () => {
    expect(await onSmallDisk(['backup', 'disk/b.json', '--force'])).toEndWith(1, {
      stdout: 'disk/b.json\nold\n',
      stderr: /Cannot write \S*b\.json \(ENOSPC\)\. The disk is full\. Free up space/,
    });
  });

  it('stops apply from changing anything that it could not back up', async () => {
    expect(await onSmallDisk(['apply', '--confirm', 'site-a', '--backup-dir', 'disk'])).toEndWith(
      1,
      {
        stdout: /disk\/b\.json\nold\n$/,
        stderr:
          /Cannot write a backup to \S+\/disk \(ENOSPC\)\. The disk is full\. Nothing was changed\. Free up space/,
      },
    );
  });
});
