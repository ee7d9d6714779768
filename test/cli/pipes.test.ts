import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { CLI_COMMAND, temporaryFolder } from '../support/cli/process.ts';
import { cleanEnvironment } from '../support/etcd/server.ts';
import { DEFAULT_SITE_YAML } from '../support/sites.ts';

const CONFIG = '{"Network":"10.244.0.0/16","Backend":{"Type":"vxlan"}}';

/** Runs a script of bash in a folder; `"$@"` is the program. */
function bash(script: string, cwd: string) {
  const { stdout, stderr } = spawnSync('bash', ['-c', script, 'bash', ...CLI_COMMAND], {
    cwd,
    env: cleanEnvironment(),
    encoding: 'utf8',
  });
  return { stdout, stderr };
}

/** A folder with so many invalid files that a report on them is longer than a pipe. */
const manyFiles = () =>
  temporaryFolder(Object.fromEntries(Array.from({ length: 2_000 }, (_, n) => [`${n}.json`, '{}'])));

describe('output to a pipe or file', () => {
  it('does not stop apply if the reader has exited', () => {
    const cwd = temporaryFolder({ 's.yaml': DEFAULT_SITE_YAML });
    const apply = '"$@" apply -f s.yaml --yes --endpoints file:store.json';
    const { stdout } = bash(`${apply} | true; echo "exit \${PIPESTATUS[0]}"`, cwd);

    const { keys } = JSON.parse(readFileSync(`${cwd}/store.json`, 'utf8'));
    expect({ stdout, keys: Object.keys(keys).length }).toEqual({ stdout: 'exit 0\n', keys: 2 });
  });

  it('reports a full disk in one line', () => {
    expect(
      bash('"$@" list --endpoints file:s.json > /dev/full; echo "exit $?"', temporaryFolder()),
    ).toEqual({
      stdout: 'exit 1\n',
      stderr: 'error: Failed to write the output (ENOSPC). The disk is full.\n',
    });
  });

  it('exits with status 1 instead of 2 if the differences cannot be written', () => {
    const cwd = temporaryFolder({ 's.yaml': DEFAULT_SITE_YAML });
    const diff = '"$@" diff -f s.yaml --endpoints file:store.json';
    const script = `${diff} > plan.txt; echo "exit $?"; ${diff} > /dev/full; echo "exit $?"`;
    expect(bash(script, cwd).stdout).toBe('exit 2\nexit 1\n');
  });

  it('is the same in a file as in a pipe', () => {
    const validate = '"$@" validate "*.json"';
    const script = `${validate} > file.txt 2>&1; ${validate} 2>&1 | cmp - file.txt && wc -l < file.txt`;
    expect(Number(bash(script, manyFiles()).stdout)).toBeGreaterThan(2_000);
  });

  it('is complete for a slow reader', async () => {
    const cwd = manyFiles();
    const [program, ...words] = CLI_COMMAND;
    const child = spawn(program, [...words, 'validate', '*.json', '-o', 'junit'], {
      cwd,
      env: cleanEnvironment(),
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    let text = '';
    for await (const chunk of child.stdout) {
      text += chunk;
      await new Promise((resolve) => setImmediate(resolve));
    }

    expect(text.match(/<testsuite /g)).toHaveLength(2_000);
    expect(text.endsWith('</testsuites>\n')).toBe(true);
  });

  it('ends without an error message if the reader exits early', () => {
    const validate = '"$@" validate "*.json" -o junit';
    expect(bash(`${validate} | head -n 1; echo "exit \${PIPESTATUS[0]}"`, manyFiles())).toEqual({
      stdout: '<?xml version="1.0" encoding="UTF-8"?>\nexit 3\n',
      stderr:
        '2000 files checked, 2000 invalid: 2000 errors, 0 warnings. No BIG-IP subnet was checked (use --bigip-subnet).\n',
    });
  });
});

describe('input files', () => {
  it('can be pipes, and waiting for an idle pipe can be interrupted', () => {
    const script = `mkfifo silent.json
timeout 1 "$@" validate silent.json; echo "exit $?"
"$@" validate <(sleep 0.2; echo '${CONFIG}')`;

    expect(bash(script, temporaryFolder()).stdout).toBe(
      'exit 124\n1 file checked, all valid, 0 warnings. No BIG-IP subnet was checked (use --bigip-subnet).\n',
    );
  });

  it('are rejected if they never end', () => {
    const script =
      'for file in /dev/zero -; do "$@" validate $file < /dev/zero; echo "exit $?"; done';
    const { stdout } = bash(script, temporaryFolder());

    expect(stdout.match(/is larger than 4 MiB, which is the size limit|exit \d+/g)).toEqual([
      'is larger than 4 MiB, which is the size limit',
      'exit 3',
      'is larger than 4 MiB, which is the size limit',
      'exit 3',
    ]);
  });

  it('are left unchanged on a read-only file system', () => {
    // File permissions do not stop root, but a read-only mount does.
    const readOnly = 'mount --bind . . && mount -o remount,ro,bind . && cd . && exec "$@"';
    const fix = 'validate n.json --fix --bigip-subnet 10.244.100.0/24';
    const cwd = temporaryFolder({ 'n.json': CONFIG });
    const { stdout, stderr } = bash(
      `unshare -m bash -c '${readOnly}' bash "$@" ${fix}; echo "exit $?"`,
      cwd,
    );

    expect(stdout).toContain('exit 1\n');
    expect(stderr).toMatch(/^error: Cannot write .*n\.json \(EROFS\)/);
    expect(readFileSync(`${cwd}/n.json`, 'utf8')).toBe(CONFIG);
  });
});
